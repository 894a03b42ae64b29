import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../cli/admin/run.js'
import { callsTo } from '../services/console/api/messages/console-calls.js'

const SCHEMA = `syntax = "proto3"; message Order { string item = 1; int32 count = 2; }
  message Refund { int32 cents = 1; } message Stock { int32 left = 1; }`
/** What @kafkajs/confluent-schema-registry 4.1.0 writes for three orders. The last one has the size of a long. */
const ORDERS = ['00000000010a03696e6b1002', '0000000001', '00000000010a0161']
const REFUND = '00000000010805'

test('Protobuf without message indexes is accepted, decoded, filtered, and exported with its bytes', async () => {
  const topics = { t: { config: { 'confluent.value.schema.validation': true } }, copy: 1 }
  await using kafka = await startBroker({ topics, console: true, schemas: { 't-value': SCHEMA } })
  const { ok } = commandsFor(kafka)
  const registry = `--registry ${kafka.registryUrl}`
  for (const hex of ORDERS) await kafka.produce('t', { value: Buffer.from(hex, 'hex') })
  assert.deepEqual(
    (await kafka.records('t')).map(({ value }) => value),
    [
      { item: 'ink', count: 2 },
      { item: '', count: 0 },
      { item: 'a', count: 0 },
    ],
  )
  assert.equal(await ok(`consume t ${registry} --filter value.count==2`), '{"item":"ink","count":2}\n')
  const calls = await callsTo(kafka.consoleUrl!)
  const { ticket } = await calls.ok('POST /messages/exports?topic=t', { format: 'csv', columns: ['value.count'] })
  const download = await fetch(`${kafka.consoleUrl}/api/messages/download?ticket=${ticket}`)
  assert.equal(await download.text(), 'value.count\r\n2\r\n0\r\n0\r\n')
  await ok(`produce copy ${registry} --format csv`, { input: await ok(`consume t ${registry} --csv`) })

  await kafka.produce('t', { value: Buffer.from(REFUND, 'hex') })
  const input = await ok(`consume t ${registry} --from 3 --value-message Refund --filter value.cents==5 --json`)
  assert.deepEqual(JSON.parse(input).value, { cents: 5 })
  await ok(`produce copy ${registry} --format records`, { input })
  assert.equal(await ok('consume copy --value-format hex'), `${[...ORDERS, REFUND].join('\n')}\n`)
})
