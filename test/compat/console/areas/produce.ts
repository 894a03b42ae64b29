import assert from 'node:assert/strict'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'

const PAYMENT = JSON.stringify({
  type: 'record',
  name: 'Payment',
  fields: [
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } },
    { name: 'day', type: { type: 'int', logicalType: 'date' } },
    { name: 'note', type: ['null', 'string'], default: null },
  ],
})
const EVENTS = `syntax = "proto3"; package shop; import "confluent/type/decimal.proto";
  message Paid { int64 id = 1; } message Refunded { confluent.type.Decimal amount = 1; }`

const fieldOf = (tab: Tab, label: string) => tab.dialog.getByLabel(label, { exact: true })
const valuesOf = (tab: Tab, ...labels: string[]) => Promise.all(labels.map(label => fieldOf(tab, label).inputValue()))

export async function checks({ check, ottla, registryUrl }: ConsoleSuite): Promise<void> {
  const registry = registryClient(registryUrl)
  const register = async (subject: string, schema: string, schemaType = 'AVRO') =>
    (await registry(`/subjects/${subject}/versions`, { schema, schemaType })).id.toString(16).padStart(10, '0')
  const create = (topic: string) => ottla(['topics', 'create', topic])
  const base64 = (hex: string) => Buffer.from(hex, 'hex').toString('base64')
  /** The key and the value of each record in hex, and the number of its headers. */
  const stored = async (topic: string) =>
    (await ottla(['consume', topic, '--json']))
      .trim()
      .split('\n')
      .map(line => JSON.parse(line))
      .map(one => [
        ...['key', 'value'].map(part =>
          Buffer.from(one[part] ?? one[`${part}Base64`] ?? '', one[part] ? 'utf8' : 'base64').toString('hex'),
        ),
        Object.keys(one.headers ?? {}).length,
      ])

  await check("preselects the topic's schemas, offers templates and names a wrong field", async tab => {
    await create('produce-pay')
    const keyId = await register('produce-pay-key', '{"type":"string","pattern":"^P-\\\\d{3}$"}', 'JSON')
    const valueId = await register('produce-pay-value', PAYMENT)
    await tab.open('/messages?topic=produce-pay')
    await tab.click('Produce')
    await tab.click('Insert key template')
    await tab.click('Insert value template')
    assert.deepEqual(await valuesOf(tab, 'Key format', 'Value format', 'Value subject', 'Key', 'Value'), [
      'schema',
      'schema',
      'produce-pay-value',
      '"P-000"',
      '{\n  "amount": 0.00,\n  "day": "2025-01-31",\n  "note": ""\n}',
    ])
    await tab.audit('produce-template')
    await tab.fill({ Value: '{"amount": 12.50, "day": "2025-02-30"}' })
    await tab.click('Send')
    await tab.see(/value: .* at \/day: the day 2025-02-30 does not exist/)
    await tab.fill({ Value: '{"amount": 12.50, "day": "1970-01-02"}' })
    await tab.submit('Send')
    const key = Buffer.from('"P-000"').toString('hex')
    assert.deepEqual(await stored('produce-pay'), [[keyId + key, `${valueId}0404e20200`, 0]])
  })

  await check('warns before text goes into a topic with a schema, also in a resend', async tab => {
    await Promise.all([create('produce-typed'), create('produce-plain')])
    const id = await register('produce-typed-value', '"int"')
    await ottla(['produce', 'produce-plain'], 'hello')
    await tab.open('/messages?topic=produce-typed')
    await tab.click('Produce')
    await tab.fill({ Value: '1', 'Value format': 'json' })
    await tab.see('The values of produce-typed have a schema')
    await tab.audit('produce-warning')
    await tab.click('Use value schema')
    await tab.submit('Send')
    await tab.open('/messages?topic=produce-plain&message=0-0')
    await tab.click('Resend')
    await tab.fill({ Topic: 'produce-typed' })
    await tab.see('would be written as Text, without the schema produce-typed-value')
    await tab.submit('Send anyway')
    assert.deepEqual(await stored('produce-typed'), [
      ['', `${id}02`, 0],
      ['', '68656c6c6f', 0],
    ])
  })

  await check('what is typed before the schema is known gets the schema', async tab => {
    await create('produce-slow')
    const id = await register('produce-slow-value', '"int"')
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    await tab.page.route('**/api/messages/formats*', route => released.then(() => route.continue()))
    await tab.open('/messages?topic=produce-slow')
    await tab.click('Produce')
    await tab.fill({ Key: 'k', Value: '1' })
    assert.ok(await tab.dialog.getByRole('button', { name: 'Checking the topic…' }).isDisabled())
    release()
    await tab.submit('Send')
    assert.deepEqual(await stored('produce-slow'), [['6b', `${id}02`, 0]])
  })

  await check(
    'an edit keeps a long key, the old version and the message type; a new message follows them',
    async tab => {
      await create('produce-events')
      const oldId = await register('produce-events-value', EVENTS, 'PROTOBUF')
      const newId = await register('produce-events-value', `${EVENTS} message Lost {}`, 'PROTOBUF')
      const record = { keyBase64: base64('0000000001808601'), valueBase64: base64(`${oldId}0202`) }
      await ottla(['produce', 'produce-events', '--json'], JSON.stringify(record))
      await tab.open('/messages?topic=produce-events&message=0-0')
      await tab.click('Resend')
      await tab.fill({ 'Edit first': true })
      assert.deepEqual(await valuesOf(tab, 'Key format', 'Key', 'Value type'), ['long', '25200129', 'shop.Refunded'])
      await tab.fill({ Key: '25200130', Value: '{"amount": 0.5}' })
      await tab.audit('produce-edit')
      await tab.submit('Send')
      await tab.click('Produce')
      await tab.see('Protobuf, latest version')
      await tab.fill({ Key: '7', Value: '{}' })
      await tab.submit('Send')
      assert.deepEqual((await stored('produce-events')).slice(1), [
        ['0000000001808602', `${oldId}02020a070a010510011801`, 0],
        ['0000000000000007', `${newId}0202`, 0],
      ])
    },
  )

  await check('an edit keeps a schema id in its header, unless a subject is chosen', async tab => {
    await create('produce-header')
    const id = await register('produce-header-value', '"int"')
    await tab.open('/messages?topic=produce-header')
    await tab.click('Produce')
    await tab.click('Add header')
    await tab.fill({ 'Name of header 1': '__value_schema_id', 'Value of header 1': id, 'Format of header 1': 'hex' })
    await tab.fill({ Value: '02', 'Value format': 'hex' })
    await tab.submit('Send')
    await tab.click('Partition 0, offset 0')
    for (const changes of [{ Value: '2' }, { Value: '3', 'Value subject': 'produce-header-value' }]) {
      await tab.click('Resend')
      await tab.fill({ 'Edit first': true, ...changes })
      await tab.submit('Send')
    }
    assert.deepEqual(await stored('produce-header'), [
      ['', '02', 1],
      ['', '04', 1],
      ['', `${id}06`, 0],
    ])
  })
}
