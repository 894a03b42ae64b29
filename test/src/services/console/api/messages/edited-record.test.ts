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
  assert.deepEqual(await resent('0801', header, { value: null }), [undefined])
  assert.deepEqual(await resent('0801', header, { value: hex('0803') }), ['0803', header])
  assert.deepEqual(await resent('0801', header, { key: { format: 'long', text: '1' } }), ['0801', header])
})

test('a JSON header keeps its escapes when another header is edited', async () => {
  const json = (text: string) => ({ name: 'who', value: { format: 'json', text } })
  const source = { topic: 'pay', ...(await ok('POST /messages?topic=pay', { headers: [json('["\\u00fc"]')] })) }
  const { offset } = await ok('POST /messages?topic=pay', { source, headers: [json('["ü"]'), json('["ä"]')] })
  const { headers } = await ok(`GET /message?topic=pay&partition=0&offset=${offset}`)
  assert.deepEqual([headers[0].value.size, headers[1].value.size], [10, 6])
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
