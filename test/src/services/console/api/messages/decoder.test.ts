import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { randomFor } from '../../../../../support/random.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { callsTo } from './console-calls.js'

const kafka = await startBrokerFor(
  { after },
  {
    console: true,
    registry: true,
    users: { root: 'root', bob: 'bob' },
    superUsers: ['root'],
    acls: [{ user: 'bob', allow: 'read', topic: 'copies' }],
    topics: ['AVRO', 'JSON', 'PROTOBUF', 'secret', 'copies'],
  },
)
const { ok, fails, all, values } = await callsTo(kafka.consoleUrl!, 'root')

const ORDER = '{"total":{"cents":9007199254740993}}'
const FORMATS = [
  {
    type: 'AVRO',
    name: 'Money',
    money: '{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}',
    order: '{"type":"record","name":"Order","fields":[{"name":"total","type":"Money"}]}',
    payload: '8280808080808020',
  },
  {
    type: 'JSON',
    name: 'money.json',
    money: '{"type":"object","properties":{"cents":{"type":"integer"}}}',
    order: '{"type":"object","properties":{"total":{"$ref":"money.json"}}}',
    payload: Buffer.from(ORDER).toString('hex'),
  },
  {
    type: 'PROTOBUF',
    name: 'money.proto',
    money: 'syntax = "proto3"; message Money { int64 cents = 1; }',
    order: 'syntax = "proto3"; import "money.proto"; message Other {} message Order { Money total = 1; }',
    message: 'Order',
    payload: '02020a09088180808080808010',
  },
]

for (const { type, name, money, order, message, payload } of FORMATS) {
  test(`${type} with a reference is written, decoded and searched, and random payloads do no harm`, async t => {
    await ok(`POST /subject/version?subject=${name}`, { type, schema: money })
    const references = [{ name, subject: name, version: 1 }]
    const { id } = await ok(`POST /subject/version?subject=${type}-value`, { type, schema: order, references })
    const { messages } = await ok(`GET /messages/template?subject=${type}-value`)
    assert.deepEqual(messages, message ? ['Other', 'Order'] : [])
    const produce = `POST /messages?topic=${type}`
    await fails(400, /^value: /, produce, { value: { format: 'schema', text: '{"total":{"cents":true}}', message } })
    await ok(produce, { value: { format: 'schema', text: ORDER, message } })
    const { value } = (await all(type, { search: '9007199254740993' }))[0]!
    assert.deepEqual([value!.format, value!.schemaId, value!.message], [type, id, message])
    await ok(produce, { value: { format: 'schema', text: value!.text, schemaId: id, message } })
    const prefix = id.toString(16).padStart(10, '0')
    assert.equal(await values(type, { valueAs: 'bytes' }), `${prefix}${payload} ${prefix}${payload}`)

    const random = randomFor(t)
    const damaged = () => Buffer.from(prefix + payload, 'hex').map(byte => (random.below(8) ? byte : random.below(256)))
    await kafka.produce(
      type,
      Array.from({ length: 100 }, () => ({ value: damaged().subarray(0, random.below(50)) })),
    )
    const found = await all(type, { valueAs: 'schema' })
    assert.equal(found.filter(one => one.value!.schemaId !== undefined || one.value!.problem).length, 102)
  })
}

test('a schema that one user has loaded decodes nothing for a user who may not read it', async () => {
  const schema = '{"type":"enum","name":"Plan","symbols":["TAKEOVER"]}'
  await ok('POST /subject/version?subject=secret-value', { type: 'AVRO', schema })
  await ok('POST /messages?topic=copies', { value: { format: 'schema', subject: 'secret-value', text: '"TAKEOVER"' } })
  assert.equal(await values('copies'), '"TAKEOVER"')
  const bob = await callsTo(kafka.consoleUrl!, 'bob')
  assert.equal((await bob.all('copies'))[0]!.value!.format, 'bytes')
  const { messages, searchProblem } = await bob.step('copies', { search: 'takeover' })
  assert.deepEqual(messages, [])
  assert.match(searchProblem!, /^Schema \d+: /)
})

test('references are resolved in the context of their schema', async () => {
  const { type, name, money, order } = FORMATS[0]!
  await ok('POST /subject/version?subject=:.eu:coins', { type, schema: money.replace('cents', 'euros') })
  await ok('POST /subject/version?subject=:.eu:sales-value', {
    type,
    schema: order,
    references: [{ name, subject: 'coins', version: 1 }],
  })
  await kafka.createTopics(['sales'])
  const text = '{"total":{"euros":5}}'
  await ok('POST /messages?topic=sales', { value: { format: 'schema', subject: ':.eu:sales-value', text } })
  assert.equal(await values('sales'), text)
})
