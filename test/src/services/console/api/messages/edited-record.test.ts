import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import avsc from 'avsc'
import { registryClient } from '../../../../../compat/console/registry-client.js'
import { randomFor } from '../../../../../support/random.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { RandomTypes, sized, varint } from '../../../../serde/formats/avro/random-values.js'
import { record } from '../../../../serde/formats/examples.js'
import { callsTo } from './console-calls.js'

const kafka = await startBrokerFor({ after }, { console: true, registry: true, topics: ['pay'] })
const { ok, fails } = await callsTo(kafka.consoleUrl!)
const registry = registryClient(kafka.registryUrl!)
const register = (more: string) =>
  registry('/subjects/pay-value/versions', {
    schemaType: 'PROTOBUF',
    schema: `syntax = "proto3"; message A {} message B { int32 n = 1; ${more} }`,
  })
await register('')
await register('bool newer = 2;')
const guid = (await registry('/subjects/pay-value/versions/1')).guid.replaceAll('-', '')
const hex = (text: string) => ({ format: 'hex', text })
const ID_HEADER = '__value_schema_id'
const edit = { format: 'schema', text: '{"n":2}', message: 'B' }

/** Writes a message, sends it again with changes, and returns the stored value and headers of the second. */
async function resent(value: string, header: string | null, changes: object): Promise<string[]> {
  const headers = header === null ? [] : [{ name: ID_HEADER, value: hex(header) }]
  const source = { topic: 'pay', ...(await ok('POST /messages?topic=pay', { value: hex(value), headers })) }
  const { offset } = await ok('POST /messages?topic=pay', { source, ...changes })
  const stored = await ok(`GET /message?topic=pay&partition=0&offset=${offset}&valueAs=hex`)
  return [stored.value?.text, ...stored.headers.map(({ value }: { value: { text: string } }) => value.text)]
}

const prefixOf = (schemaId: number) => schemaId.toString(16).padStart(10, '0')

async function registerAvro(name: string, schema: unknown): Promise<number> {
  return (await registry(`/subjects/${name}-value/versions`, { schema: JSON.stringify(schema) })).id
}

async function detailsOf(value: string) {
  const { offset } = await ok('POST /messages?topic=pay', { value: hex(value) })
  return ok(`GET /message?topic=pay&partition=0&offset=${offset}`)
}

/** avsc refuses a long that a number cannot hold, unless it gets another type for longs. */
const EXACT_LONG = avsc.types.LongType.__with({
  fromBuffer: (bytes: Buffer) => (bytes.readInt32LE(4) === 0 ? bytes.readUInt32LE() : bytes.readBigInt64LE()),
  toBuffer: assert.fail,
  fromJSON: BigInt,
  toJSON: Number,
  isValid: () => true,
  compare: () => 0,
})

/** Reads a framed value with avsc, which uses the size of a block to skip a field that `reader` lacks. */
function readWith(reader: unknown, writer: unknown, framed: string) {
  const typeOf = (schema: unknown) =>
    avsc.Type.forSchema(JSON.parse(JSON.stringify(schema).replaceAll('__proto__', 'proto')), {
      wrapUnions: true,
      typeHook: (one: unknown) =>
        one === 'long' || (one as { type?: unknown }).type === 'long' ? EXACT_LONG : undefined,
    })
  const type = typeOf(reader)
  const resolver = reader === writer ? undefined : type.createResolver(typeOf(writer))
  return structuredClone(type.fromBuffer(Buffer.from(framed, 'hex').subarray(5), resolver))
}

test('an edited value names its schema as the original did: in a header, or by its GUID', async () => {
  for (const header of ['00000000010202', `01${guid}0202`]) {
    assert.deepEqual(await resent('0801', header, { value: edit }), ['0802', header])
    assert.deepEqual(await resent('0801', header, { value: edit, headers: [] }), [`${header}0802`])
  }
  assert.deepEqual(await resent(`01${guid}02020801`, null, { value: edit }), [`01${guid}02020802`])
})

test('a header with a schema id does not outlive the content that it describes', async () => {
  const header = '00000000010202'
  const framed = '000000000202020802'
  assert.deepEqual(await resent('0801', header, { value: { ...edit, subject: 'pay-value' } }), [framed])
  const headers = [{ name: ID_HEADER, value: hex(header) }]
  assert.deepEqual(await resent('0801', header, { value: { ...edit, schemaId: 2 }, headers }), [framed])
  assert.deepEqual(await resent('0801', header, { value: { format: 'text', text: 'a' } }), ['61'])
  const asText = { format: 'text', text: 'b', isExact: true }
  assert.deepEqual(await resent('61', header, { value: asText }), ['62', header])
  assert.deepEqual(await resent('0801', header, { value: null }), [undefined])
  assert.deepEqual(await resent('0801', header, { value: hex('0803') }), ['0803', header])
  assert.deepEqual(await resent('0801', header, { key: { format: 'long', text: '1' } }), ['0801', header])
})

test('the details have the exact text of a header, which is written as it is', async () => {
  const exact = '\ufeff["\\u00fc"]'
  const headers = [{ name: 'who', value: { format: 'json', text: exact, isExact: true } }]
  const { offset } = await ok('POST /messages?topic=pay', { headers })
  const stored = await ok(`GET /message?topic=pay&partition=0&offset=${offset}`)
  assert.deepEqual(stored.headers[0].value, { format: 'json', text: '\ufeff["ü"]', size: 13, exact })
  const invalid = { format: 'json', text: '[', isExact: true }
  await fails(400, /^value: invalid JSON/, 'POST /messages?topic=pay', { value: invalid })
})

test('an edited Protobuf value is encoded again, and keeps unknown fields and presence', async () => {
  const schema = 'syntax = "proto3"; message M { int32 n = 1; optional int32 zero = 2; int64 id = 3; }'
  const { id } = await registry('/subjects/kept-value/versions', { schemaType: 'PROTOBUF', schema })
  const [prefix, rest] = [`${prefixOf(id)}00`, '1000188180808080808080107803']
  const { value } = await detailsOf(`${prefix}${rest}0805`)
  const edited = { format: 'schema', schemaId: id, text: value.text.replace('"n":5', '"n":6') }
  assert.deepEqual(await resent(`${prefix}${rest}0805`, null, { value: edited }), [`${prefix}0806${rest}`])
})

test('an edited Protobuf value gets no message indexes if the original has none', async () => {
  const schema = 'syntax = "proto3"; message M { int32 n = 1; }'
  const { id } = await registry('/subjects/unindexed-value/versions', { schemaType: 'PROTOBUF', schema })
  const value = { format: 'schema', schemaId: id, text: '{"n":300}' }
  for (const payload of ['0805', ''])
    assert.deepEqual(await resent(prefixOf(id) + payload, null, { value }), [`${prefixOf(id)}08ac02`])
})

test('the lack of message indexes is no reason to warn that other bytes may change', async () => {
  const schema = 'syntax = "proto3"; message M { int32 n = 1; int32 m = 2; }'
  const { id } = await registry('/subjects/unwarned-value/versions', { schemaType: 'PROTOBUF', schema })
  const isForeign = async (payload: string) => (await detailsOf(prefixOf(id) + payload)).value.isForeign
  assert.deepEqual(
    { inOrder: await isForeign('08051006'), swapped: await isForeign('10060805') },
    { inOrder: undefined, swapped: true },
  )
})

test('an edit inside a sized block leaves the later fields to a reader that skips the block', async () => {
  const items = { type: 'array', items: record('Item', { sku: 'string', qty: 'int' }) }
  const schema = record('Order', { id: 'long', items, total: 'long', status: 'string' })
  const schemaId = await registerAvro('orders', schema)
  const stored = `${prefixOf(schemaId)}0e03140674656104066d756702009e1f064e4557`
  const text = (await detailsOf(stored)).value.text.replace('tea', 'green-tea')
  const [sent] = await resent(stored, null, { value: { format: 'schema', schemaId, text } })
  const reader = record('Order', { total: 'long', status: 'string' })
  assert.deepEqual(readWith(reader, schema, sent!), { total: 1999, status: 'NEW' })
})

test('avsc reads each edited Avro value, also if it skips fields, and the other fields keep their values', async t => {
  const random = randomFor(t)
  for (let round = 0; round < 40; round++) {
    const types = new RandomTypes(random, { hasSizedBlocks: true })
    const [before, inner] = [types.root(), types.root()]
    const items = { type: 'array', items: record('Item', { note: 'string', inner: inner.schema }) }
    const schema = record('Edited', { before: before.schema, items, last: 'string' })
    const schemaId = await registerAvro(`random-${round}`, schema)
    const item = Buffer.concat([sized(Buffer.from('EDIT')), inner.payload(0)])
    const payload = [before.payload(0), varint(-1), sized(item), varint(0), sized(Buffer.from('end'))]
    const stored = prefixOf(schemaId) + Buffer.concat(payload).toString('hex')

    const note = 'x'.repeat(random.below(100))
    const text = (await detailsOf(stored)).value.text.replace('EDIT', note)
    const [sent] = await resent(stored, null, { value: { format: 'schema', schemaId, text } })
    const expected = readWith(schema, schema, stored)
    expected.items[0].note = note
    assert.deepEqual(readWith(schema, schema, sent!), expected)
    assert.deepEqual(readWith(record('Edited', { last: 'string' }), schema, sent!), { last: 'end' })
  }
})

test('the details say before an edit whether encoding again changes any byte', async () => {
  const prefix = prefixOf(await registerAvro('rates', { type: 'map', values: 'float' }))
  const cases = [
    { name: 'our own encoding of -0', payload: '0202610000008000', isForeign: undefined },
    { name: 'a NaN with other bits', payload: '0202610100c07f00', isForeign: true },
    { name: 'a repeated key', payload: '0402610000000002610000803f00', isForeign: true },
    { name: 'a key that is not UTF-8', payload: '0202ff0000000000', isForeign: true },
  ]
  for (const { name, payload, isForeign } of cases)
    assert.equal((await detailsOf(prefix + payload)).value.isForeign, isForeign, name)
})

test('an internal topic is written only by a page that has warned', async () => {
  assert.equal((await ok('GET /messages/formats?topic=_schemas')).isInternal, true)
  await fails(409, /_schemas is an internal topic. Nothing was sent/, 'POST /messages?topic=_schemas', {
    key: hex('00'),
  })
})

test('an error names the part and the field', async () => {
  const call = 'POST /messages?topic=pay'
  await fails(400, /^value: .* at \/n: expected a signed integer/, call, { value: { ...edit, text: '{"n":1.5}' } })
  await fails(400, /^value: it is empty/, call, { value: { ...edit, text: ' ' } })
  await fails(404, /^key: .*pay-key/, call, { key: edit })
})

test('a replayed message gets a new time and the partition of its key; another partition gives a warning', async () => {
  await kafka.createTopics({ dead: { config: { 'retention.ms': -1 } }, wide: 3 })
  await kafka.produce('dead', { key: 'ben', value: 'a', timestamp: 5 })
  const send = (request: object) => ok('POST /messages?topic=wide', request)
  const source = { topic: 'dead', partition: 0, offset: 0 }
  const [{ partition } = assert.fail()] = await kafka.produce('wide', { key: 'ben', value: 'b' })
  assert.deepEqual(await send({ source }), { partition, offset: 1 })
  assert.ok((await ok(`GET /message?topic=wide&partition=${partition}&offset=1`)).timestamp > 5)
  assert.deepEqual(await send({ source, partition }), { partition, offset: 2 })
  const { warning } = await send({ source, partition: (partition + 1) % 3 })
  assert.match(warning, new RegExp(`belongs in partition ${partition}.*loses its order`))
})
