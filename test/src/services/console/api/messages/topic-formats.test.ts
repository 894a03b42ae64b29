import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { registryClient } from '../../../../../compat/console/registry-client.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { callsTo } from './console-calls.js'

const kafka = await startBrokerFor({ after }, { console: true, registry: true })
const { ok, fails } = await callsTo(kafka.consoleUrl!)
const registry = registryClient(kafka.registryUrl!)
const register = async (subject: string, schema: string, schemaType = 'AVRO'): Promise<number> =>
  (await registry(`/subjects/${subject}/versions`, { schema, schemaType })).id
const record = (name: string) => JSON.stringify({ type: 'record', name, fields: [{ name: 'n', type: 'string' }] })
const formatsOf = (topic: string) => ok(`GET /messages/formats?topic=${topic}`)
const send = (topic: string, message: object) => ok(`POST /messages?topic=${topic}`, message)
const [text, PROTO] = [{ format: 'text' }, 'syntax = "proto3"; message A {} message B { int32 n = 1; }']
const withSubject = (subject: string) => ({ format: 'schema', subject })

test("a topic's subjects give its formats, and its newest messages tell the rest", async () => {
  await kafka.createTopics(['pay'])
  assert.deepEqual(await formatsOf('pay'), { key: text, value: text })
  await register('pay-value', PROTO, 'PROTOBUF')
  await register('pay-old-key', record('Other'))
  await register('pay-notes', record('Other'))
  assert.deepEqual(await formatsOf('pay'), { key: text, value: withSubject('pay-value') })
  await send('pay', { key: { format: 'long', text: '7' }, value: { format: 'schema', text: '{}', message: 'B' } })
  await send('pay', { key: null, value: null })
  const value = { ...withSubject('pay-value'), message: 'B' }
  assert.deepEqual(await formatsOf('pay'), { key: { format: 'long' }, value })
  await fetch(`${kafka.registryUrl}/subjects/pay-value`, { method: 'DELETE' })
  assert.deepEqual((await formatsOf('pay')).value, { format: 'schema', schemaId: 1, message: 'B' })
})

test('subjects may have the names of their records', async () => {
  await kafka.createTopics(['shop'])
  for (const name of ['a.OrderKey', 'a.Order', 'a.Refund']) await register(`shop-${name}`, record(name))
  assert.deepEqual(await formatsOf('shop'), { key: withSubject('shop-a.OrderKey'), value: withSubject('shop-a.Order') })
  await send('shop', { key: { ...text, text: 'k' }, value: { ...withSubject('shop-a.Refund'), text: '{"n":"tea"}' } })
  assert.deepEqual(await formatsOf('shop'), { key: text, value: withSubject('shop-a.Refund') })
})

test('a template is given for a subject or an id, and for each Protobuf message', async () => {
  const schemaId = await register('forms', PROTO, 'PROTOBUF')
  const expected = { type: 'PROTOBUF', schemaId, messages: ['A', 'B'] }
  assert.deepEqual(await ok('GET /messages/template?subject=forms'), { ...expected, template: '{}' })
  const byId = `GET /messages/template?subject=none&schemaId=${schemaId}&message=B`
  assert.deepEqual(await ok(byId), { ...expected, template: '{"n":0}' })
  assert.deepEqual((await ok('GET /messages/template?subject=forms')).messages, ['A', 'B'])
  await fails(404, /not found/, 'GET /messages/template?subject=none')
})

test('a user who may only write still learns the schema', async () => {
  await using secured = await startBroker({
    console: true,
    registry: true,
    topics: ['in'],
    users: { ann: 'ann' },
    acls: [{ user: 'ann', allow: 'write', topic: 'in' }],
  })
  const headers = { 'content-type': 'application/json', authorization: `Basic ${btoa('ann:ann')}` }
  await fetch(`${secured.registryUrl}/subjects/in-value/versions`, {
    method: 'POST',
    headers,
    body: '{"schema":"\\"int\\""}',
  })
  await secured.produce('in', { value: Buffer.from('000000000102', 'hex') })
  const formats = await (await callsTo(secured.consoleUrl!, 'ann')).ok('GET /messages/formats?topic=in')
  assert.deepEqual(formats, { key: text, value: withSubject('in-value') })
})

test('without a registry, a schema id in the newest message is a reason to warn', async () => {
  const records = { typed: [{ value: Buffer.from('000000000102', 'hex') }], plain: ['text'] }
  await using bare = await startBroker({ console: true, records })
  const calls = await callsTo(bare.consoleUrl!)
  assert.match((await calls.ok('GET /messages/formats?topic=typed')).problem, /Schema 1: there is no schema registry/)
  assert.deepEqual(await calls.ok('GET /messages/formats?topic=plain'), { key: text, value: text })
})
