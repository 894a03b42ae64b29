import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import { folderWith } from '../../../../support/system/scratch-folder.js'
import { PATIENT, valuesOf } from '../data/own-nodes.js'
import { askRegistry, COUNT, COUNT_2, hexOf, PAYMENT, PROTO_FILES } from './support.js'

const BYTES = { format: 'bytes' } as const

test('records gives exact numbers and readable times, and produce writes them as the same bytes', async () => {
  await using kafka = await startBroker({ schemas: { 'pay-value': PAYMENT, 'pay-key': '"string"' } })
  const at = '2025-01-31T12:00:00.123Z'
  await kafka.produce('pay', [
    { key: 'a', value: { id: 2n ** 60n + 1n, amount: '12345678901234567890.12', at: new Date(at) }, timestamp: at },
    { key: '42', value: { id: 7n, amount: 12.5, token: Uint8Array.of(0, 255) } },
    { key: 'a', value: null },
  ])
  const records = await kafka.records('pay')
  assert.deepEqual(records, [
    { key: 'a', value: { id: 2n ** 60n + 1n, amount: '12345678901234567890.12', at, token: null } },
    { key: '42', value: { id: 7, amount: 12.5, at: null, token: { hex: '00ff' } } },
    { key: 'a', value: null },
  ])
  assert.equal(records[1]!.value.id, 7)
  assert.equal((await kafka.records('pay', { metadata: true }))[0]!.timestamp, Date.parse(at))
  await kafka.produce('pay', records)
  const stored = hexOf(await kafka.records('pay', BYTES))
  assert.equal(stored[1], '0000000002043432 00000000010e0404e200020400ff')
  assert.deepEqual(stored.slice(3), stored.slice(0, 3))
})

test('a record that does not fit is refused with its field, and nothing is written', async () => {
  await using kafka = await startBroker({ topics: ['pay'], schemas: { 'pay-value': PAYMENT } })
  const good = { value: { id: 1, amount: 1 } }
  const refuses = (value: object | string, message: RegExp) =>
    assert.rejects(kafka.produce('pay', [good, { value }]), { name: 'TypeError', message })
  await refuses({ id: 1, amount: 1.005 }, /^records\[1\]\.value: .*\/amount: /)
  await refuses({ id: 1, amount: 1, at: new Date(Number.NaN) }, /^records\[1\]\.value: .*\/at is an invalid Date/)
  await refuses('broken', /^records\[1\]\.value: .*format text/)
  await assert.rejects(kafka.produce('pay', good, { valueSubject: 'other' }), /other.* not found/)
  await assert.rejects(kafka.produce('pay', good, { valueFormat: 'long', valueSubject: 'a' }), /cannot be combined/)
  assert.deepEqual(await kafka.records('pay'), [])
  await kafka.produce('pay', [{ value: 'broken', valueFormat: 'text' }, { value: Buffer.from('0000000001ff', 'hex') }])
  await assert.rejects(kafka.records('pay'), /cannot decode the value at partition 0, offset 1: Schema 1/)
  const values = valuesOf(await kafka.records('pay', { valueFormat: 'auto' }))
  assert.deepEqual(values, ['broken', Buffer.from('0000000001ff', 'hex')])
})

test('a subject that a client has registered applies only with the argument schemas, or on request', async () => {
  for (const schemas of [undefined, {}]) {
    await using kafka = await startBroker({ registry: true, ...(schemas && { schemas }) })
    await askRegistry(kafka.registryUrl, '/subjects/t-value/versions', { schema: JSON.stringify(COUNT) })
    await kafka.produce('t', { key: 1, value: { n: 1 } }, { keyFormat: 'short' })
    await kafka.produce('t', { value: { n: 2 } }, { valueFormat: 'schema' })
    const first = schemas ? '000000000102' : Buffer.from('{"n":1}').toString('hex')
    assert.deepEqual(hexOf(await kafka.records('t', BYTES)), [`0001 ${first}`, 'null 000000000104'])
    const last = async (options = {}) => (await kafka.records('t', { ...options, fromOffset: 1 }))[0]!.value
    assert.deepEqual(await last(), schemas ? { n: 2 } : '\0\0\0\0\x01\x04')
    assert.deepEqual(
      [await last({ valueFormat: 'schema' }), await last({ format: 'text' })],
      [{ n: 2 }, '\0\0\0\0\x01\x04'],
    )
    await kafka.produce('plain', [{ key: 'k', value: { data: Buffer.of(1), n: Number.NaN } }, 'text'])
    assert.deepEqual(valuesOf(await kafka.records('plain')), ['{"data":{"type":"Buffer","data":[1]},"n":null}', 'text'])
  }
})

test('the plain formats need no registry, and a long key is not taken for a payload', async () => {
  await using kafka = await startBroker()
  const id = '123e4567-e89b-12d3-a456-426614174000'
  const cases = [
    ['long', 2n ** 63n - 1n, '7fffffffffffffff'],
    ['integer', -2, 'fffffffe'],
    ['double', Number.NaN, '7ff8000000000000'],
    ['double', 1e20, '4415af1d78b58c40'],
    ['hex', '00ff', '00ff'],
    ['uuid', id, Buffer.from(id).toString('hex')],
    [
      'json',
      [2n ** 64n, { rawJSON: '0.10000000000000001' }],
      Buffer.from(`[${2n ** 64n},0.10000000000000001]`).toString('hex'),
    ],
  ] as const
  for (const [offset, [keyFormat, key, hex]] of cases.entries()) {
    await kafka.produce('t', [{ key, value: null, keyFormat }])
    await kafka.produce('u', [{ key, value: null }], { keyFormat })
    for (const topic of ['t', 'u']) {
      assert.deepEqual(hexOf(await kafka.records(topic, { ...BYTES, fromOffset: offset })), [`${hex} null`])
    }
    assert.deepEqual(await kafka.records('t', { keyFormat, fromOffset: offset }), [{ key, value: null }])
  }
  await assert.rejects(
    kafka.produce('t', { key: 1.5, value: 'a' }, { keyFormat: 'long' }),
    /records\[0\]\.key: expected a whole/,
  )
  await assert.rejects(kafka.records('t', { valueFormat: 'schema' }), /valueFormat needs a schema registry/)
  await using other = await startBroker({ schemas: { 'a-value': { ...COUNT } } })
  await other.produce('t', { key: 25200129, keyFormat: 'long', value: 'a' })
  assert.deepEqual(await other.records('t', { keyFormat: 'auto' }), [{ key: 25200129, value: 'a' }])
})

test('a schema file writes and reads payloads without a registry', async t => {
  const valueSchema = join(folderWith(t, PROTO_FILES), 'order.proto')
  await using kafka = await startBroker()
  await kafka.produce('t', { value: { price: { cents: 2n ** 60n }, code: Buffer.of(255) } }, { valueSchema })
  await kafka.produce(
    'u',
    { key: { n: 1 }, value: { reason: 'a' } },
    { keySchema: COUNT, valueSchema, valueMessage: 'Refund' },
  )
  assert.deepEqual(hexOf(await kafka.records('t', BYTES)), ['null 0a0a088080808080808080101201ff'])
  const { value } = (await kafka.records('t', { valueSchema }))[0]!
  assert.equal(String(value.price.cents), String(2n ** 60n))
  assert.deepEqual(await kafka.records('u', { keySchema: COUNT, valueSchema, valueMessage: 'Refund' }), [
    { key: { n: 1 }, value: { reason: 'a' } },
  ])
  await assert.rejects(
    kafka.records('t', { valueSchema: 'absent.avsc' }),
    /^TypeError: valueSchema: absent.avsc: there is no/,
  )
})

test('calls keep their order and their input, and choose versions, also while a node is down', async () => {
  await using kafka = await startCluster({ topics: ['t'], schemas: { 't-value': [COUNT, COUNT_2] } })
  await kafka.nodes[0]!.stop()
  const value = { n: 1 }
  const first = kafka.produce('t', { value }, { valueVersion: 1 })
  value.n = 2
  await Promise.all([first, kafka.produce('t', { value }), kafka.produce('t', { value, valueSchemaId: 1 })])
  assert.deepEqual(valuesOf(await kafka.records('t', PATIENT)), [{ n: 1 }, { n: 2, unit: 'kg' }, { n: 2 }])
})

test('a filter selects and counts records, and tells if it fits none', async () => {
  const records = [100, 100.01, 7].map((amount, id) => ({ value: { id, amount } }))
  await using kafka = await startBroker({ schemas: { 'pay-value': PAYMENT }, records: { pay: records } })
  const filter = 'value.amount > 100.00'
  const waiting = kafka.records('pay', { filter, count: 2, ...PATIENT })
  await assert.rejects(kafka.records('pay', { filter, count: 2, timeout: 0 }), /"amount":100.01.*\n.* has seen 3 /)
  await kafka.produce('pay', { value: { id: 3, amount: 200 } })
  assert.deepEqual(
    (await waiting).map(({ value }) => value.id),
    [1, 3],
  )
  assert.deepEqual(await kafka.records('pay', { filter: 'value.id == 9' }), [])
  await assert.rejects(kafka.records('pay', { filter: 'value.amout > 1' }), /no result for any record.*amout/)
  await assert.rejects(kafka.records('pay', { filter: 'value.id >' }), /^TypeError: filter: /)
})

test('the HTTP controls keep digits, take schemas as text, and read no files', async t => {
  await using kafka = await startBroker({ http: true, schemas: { 'pay-value': PAYMENT } })
  const post = async (name: string, body: string) => {
    const response = await fetch(`${kafka.httpUrl}/test/${name}`, { method: 'POST', body })
    return `${response.status} ${(await response.text()).trim()}`
  }
  const record = '{"key":9007199254740993,"value":{"id":9007199254740993,"amount":12.50,"at":null,"token":null}}'
  assert.match(await post('produce', `{"topic":"pay","keyFormat":"long","records":[${record}]}`), /^200/)
  assert.equal(await post('records', '{"topic":"pay","keyFormat":"long","filter":"key > 5"}'), `200 [${record}]`)
  assert.match(
    await post('records', '{"topic":"pay","keyFormat":"bytes"}'),
    /^200 \[\{"keyBase64":"ACAAAAAAAAE=","value":\{/,
  )
  assert.match(
    await post('produce', '{"topic":"pay","records":[{"value":{"id":"x"}}]}'),
    /^400 .*records\[0\]\.value: .*\/id/,
  )
  const options = `"topic":"t","valueSchema":${JSON.stringify(COUNT)}`
  await post('produce', `{${options},"records":[{"value":{"n":3}}]}`)
  assert.equal(await post('records', `{${options}}`), '200 [{"key":null,"value":{"n":3}}]')
  const folder = folderWith(t, PROTO_FILES)
  const file = join(folder, 'order.proto')
  for (const valueSchema of [file, { file }, { schema: PROTO_FILES['order.proto'], importPaths: [folder] }]) {
    assert.match(await post('records', JSON.stringify({ topic: 't', valueSchema })), /^400 .*cannot name files/)
  }
})

test('a tombstone does not hide that a filter has a misspelled field', async () => {
  await using kafka = await startBroker({ records: { t: [{ value: { id: 1 } }, { value: null }] } })
  await assert.rejects(kafka.records('t', { filter: 'value.idd == 1' }), /no result for any record.*idd/)
  assert.equal((await kafka.records('t', { filter: 'value == null || value.idd == 1' })).length, 1)
})

test('large doubles stay numbers, bytes stay bytes in a union, and text that looks like JSON stays text', async () => {
  const fields = [
    { name: 'sizes', type: { type: 'array', items: ['double', 'long'] } },
    { name: 'blob', type: ['null', 'string', 'bytes'] },
  ]
  const proto = 'syntax = "proto3"; message P { double total_size = 1; }'
  const schemas = { 'a-key': '"string"', 'a-value': { type: 'record', name: 'A', fields }, 'p-value': proto }
  await using kafka = await startBroker({ schemas })
  const sizes = [{ double: 2 ** 60 }, { long: 2n ** 60n }]
  const keys = ['{"text":"a"}', '[1]', '[INFO] started']
  await kafka.produce(
    'a',
    keys.map(key => ({ key, value: { sizes, blob: Buffer.of(255) } })),
  )
  assert.deepEqual(
    await kafka.records('a'),
    keys.map(key => ({ key, value: { sizes, blob: { bytes: { hex: 'ff' } } } })),
  )
  await kafka.produce('p', { value: { total_size: 1e18 } })
  assert.deepEqual(valuesOf(await kafka.records('p')), [{ totalSize: 1e18 }])
})

test('a subject with the name of a topic does not let its records become JSON unnoticed', async () => {
  const [schemas, record] = [{ t: COUNT }, { value: { n: 1 } }]
  await assert.rejects(startBroker({ schemas, records: { t: [record] } }), /records\.t\[0\]\.value: .*name it t-value/)
  await using kafka = await startBroker({ schemas })
  await assert.rejects(kafka.produce('t', record), /records\[0\]\.value: .*name it t-value/)
  await kafka.produce('t', record, { valueSubject: 't' })
  await kafka.produce('t', { ...record, valueFormat: 'json' })
  assert.deepEqual(valuesOf(await kafka.records('t')), [{ n: 1 }, '{"n":1}'])
})

test('null in a list of types is the type null, as people write it in YAML', async () => {
  const list = { name: 'b', type: { type: 'array', items: [null, 'int'] }, default: [null] }
  const avro = { type: 'record', name: 'A', fields: [{ name: 'a', type: [null, 'int'], default: null }, list] }
  const json = { properties: { a: { type: ['integer', null], enum: [1, null] } } }
  const records = { a: [{ value: {} }], j: [{ value: { a: null } }] }
  await using kafka = await startBroker({ schemas: { 'a-value': avro, 'j-value': json }, records })
  assert.deepEqual(valuesOf(await kafka.records('a')), [{ a: null, b: [null] }])
  assert.deepEqual(valuesOf(await kafka.records('j')), [{ a: null }])
})
