import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { CheckOptions, RecordToProduce } from '#src/index.js'
import { planOf } from '#src/testing/check/check-plan.js'
import { workloadOf } from '#src/testing/check/workload.js'

const workload = (options: Partial<CheckOptions>) =>
  workloadOf(planOf({ command: ['app'], topic: 't', group: 'g', done: 'done.txt', ...options }))

test('generated keys are unique, also between checks, unless the records should share them', () => {
  const [first, second, shared] = [workload({}), workload({}), workload({ keys: 2 })]
  assert.equal(new Set([first(0).key, first(1).key, second(0).key]).size, 3)
  assert.equal(shared(0).key, shared(2).key)
  assert.notEqual(shared(0).key, shared(1).key)
})

test('a list is reused with keys of the same form, and ids in values change with the key', () => {
  const uuid = '0f8fad5b-d9cb-469f-a165-70867728950e'
  const binary = Buffer.from([0xff, 0])
  const recordAt = workload({
    records: [
      { key: 'ink', value: '{"ink": "ink", "note": "pink \\"ink\\"", "big": 12345678901234567890}', timestamp: 1 },
      { key: 7, value: { order: { id: 7 }, count: 70 } },
      { key: Buffer.from('9'), value: Buffer.from('{"id":9,"price":9.5}') },
      { key: uuid, value: binary },
    ],
  })
  const copies = [4, 5, 6].map(index => recordAt(index).record)
  assert.deepEqual(copies, [
    {
      key: 'ink~1',
      value: '{"ink": "ink~1", "note": "pink \\"ink\\"", "big": 12345678901234567890}',
      timestamp: undefined,
    },
    { key: 17, value: { order: { id: 17 }, count: 70 }, timestamp: undefined },
    { key: '19', value: '{"id":19,"price":9.5}', timestamp: undefined },
  ])
  assert.match(recordAt(7).key, /^[\da-f]{8}-d9cb-/)
  assert.equal(recordAt(7).record.value, binary)
  assert.equal(new Set(Array.from({ length: 400 }, (_, index) => recordAt(index).key)).size, 400)
})

test('a key that cannot be a line is refused', () => {
  for (const key of ['a\nb', ' a', '', { id: 1 }, Buffer.from([0xff])]) {
    assert.throws(() => workload({ records: [{ key, value: '' }] }), /^TypeError: check\.records\[0\]\.key: expected/)
  }
})

test('each copy gets its own event id, and keeps its other ids', () => {
  const value = { id: 'a', eventId: '0b9c1c0e-6f0a-4a53-9a54-3c1d2e4f5a6b', customerId: 'c' }
  const records = [{ key: 'a', value: JSON.stringify(value) }]
  const recordAt = workloadOf(planOf({ command: ['app'], topic: 't', group: 'g', done: 'done.txt', records }))
  const values = [0, 1, 2].map(index => JSON.parse(recordAt(index).record.value as string))
  const distinct = (name: string) => new Set(values.map(each => each[name])).size
  assert.deepEqual({ events: distinct('eventId'), customers: distinct('customerId') }, { events: 3, customers: 1 })
})

/** Returns the first copy of a record. */
const copyOf = (record: RecordToProduce) => workload({ records: [record] })(1).record

test('a key is replaced however JSON spells and nests it', () => {
  for (const [key, value, copy] of [
    ['café', '{"id":"caf\\u00e9","note":"\\u00e9"}', '{"id":"café~1","note":"\\u00e9"}'],
    ['a/😀', '\ufeff{"id": "a\\/\\uD83D\\uDE00"}', '\ufeff{"id": "a/😀~1"}'],
    ['ink', '[{"id":"ink"}]', '[{"id":"ink~1"}]'],
    ['ink', '"ink"', '"ink~1"'],
    ['ink', '{"payload":"{\\"id\\":\\"ink\\"}"}', '{"payload":"{\\"id\\":\\"ink~1\\"}"}'],
    ['ink', { lines: [{ id: 'ink' }] }, { lines: [{ id: 'ink~1' }] }],
    ['7', '{"id":7.0,"debt":-7}', '{"id":15.0,"debt":-7}'],
    ['1.5', { price: 1.5 }, { price: 1.5 }],
  ] as const) {
    assert.deepEqual(copyOf({ key, value }).value, copy)
  }
})

test('an event id is renewed however its name is spelled', () => {
  for (const name of ['Event Id', 'EVENT_ID', ' event.id ', 'Event\u00a0ID', 'X-Request-Id', 'eventUuid']) {
    assert.deepEqual(copyOf({ key: 'a', value: { [name]: 'e' } }).value, { [name]: 'e~1' })
    assert.equal(copyOf({ key: 'a', value: `{"${name}":"\\u00e9"}` }).value, `{"${name}":"é~1"}`)
  }
  const nested = '{"event":{"type":{},"id":"e"},"id":"f","message":{"key":"g"}}'
  assert.equal(copyOf({ key: 'a', value: nested }).value, nested.replace('"e"', '"e~1"'))
})

test('headers get the new key and event id, but a version stays', () => {
  const headers = { order: 'ink', ce_id: Buffer.from('e') }
  assert.deepEqual(copyOf({ key: 'ink', value: '', headers }).headers, { order: 'ink~1', ce_id: Buffer.from('e~1') })
  assert.deepEqual(copyOf({ key: 1, value: '', headers: { version: '1' } }).headers, { version: '1' })
})

test('numeric event ids stay unique, unless different keys share one', () => {
  const idsAfter = (...ids: number[]) => {
    const recordAt = workload({ records: ids.map((id, index) => ({ key: `k${index}`, value: `{"Event Id":${id}}` })) })
    return [2, 3, 4].map(index => JSON.parse(recordAt(index).record.value as string)['Event Id'])
  }
  assert.deepEqual(
    { unique: idsAfter(100, 102), shared: idsAfter(5, 5) },
    { unique: [103, 105, 106], shared: [5, 5, 5] },
  )
})

test('a key that ends with a number keeps its length, and meets no other key', () => {
  const records = ['ORD-000001', 'ORD-000002', '000002', '2'].map(key => ({ key, value: 'v' }))
  const work = workload({ records })
  assert.deepEqual(
    [4, 5, 6, 7].map(index => work(index).key),
    ['ORD-000004', 'ORD-000005', '000005', '5'],
  )
})
