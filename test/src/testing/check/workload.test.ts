import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { CheckOptions } from '#src/index.js'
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
