import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { registryClient } from '../../../../../compat/console/registry-client.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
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

test("an edit keeps another library's encoding of the other fields, where they mean the same", async () => {
  const [prefix, newer] = ['00000000020202', { ...edit, schemaId: 2, text: '{"n":2,"newer":true}' }]
  const cases = [
    { name: 'another order', stored: '10010805', edited: '10010802' },
    { name: 'a padded number', stored: '0805108100', edited: '0802108100' },
    { name: 'a default that would undo the edit', stored: '08051000', edited: '08021001' },
  ]
  for (const { name, stored, edited } of cases) {
    assert.deepEqual(await resent(prefix + stored, null, { value: newer }), [prefix + edited], name)
  }
})

test('an edit keeps the blocks of an Avro array, and the details say that they are not ours', async () => {
  const fields = [
    { name: 'list', type: { type: 'array', items: 'int' } },
    { name: 'text', type: 'string' },
  ]
  const schema = JSON.stringify({ type: 'record', name: 'R', fields })
  const { id: schemaId } = await registry('/subjects/blocks-value/versions', { schema })
  const prefix = schemaId.toString(16).padStart(10, '0')
  const value = { format: 'schema', schemaId, text: '{"list":[5,6],"text":"bc"}' }
  for (const [list, isForeign] of [
    ['020a020c00', true],
    ['040a0c00', undefined],
  ] as const) {
    assert.deepEqual(await resent(`${prefix}${list}0261`, null, { value }), [`${prefix}${list}046263`])
    const { offset } = await ok('POST /messages?topic=pay', { value: hex(`${prefix}${list}0261`) })
    assert.equal((await ok(`GET /message?topic=pay&partition=0&offset=${offset}`)).value.isForeign, isForeign)
  }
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
  assert.match(warning, new RegExp(`sends it to partition ${partition}.*loses its order`))
})
