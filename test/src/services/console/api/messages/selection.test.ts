import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import type { ScanRequest } from '#src/services/console/api/messages/types.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { callsTo } from './console-calls.js'

const kafka = await startBrokerFor({ after }, { console: true, registry: true, topics: { payments: 2, states: 3 } })
const { ok, fails, step, all } = await callsTo(kafka.consoleUrl!)

const fields = [
  { name: 'customer', type: 'string' },
  { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 12, scale: 2 } },
]
const schema = JSON.stringify({ type: 'record', name: 'Payment', fields })
await ok('POST /subject/version?subject=payments-value', { type: 'AVRO', schema })
for (const [at, amount] of ['100.00', '100.01', '99.99', '250.00'].entries()) {
  await ok('POST /messages?topic=payments', {
    key: { format: 'long', text: `${25200129 + at}` },
    value: { format: 'schema', text: `{"customer":"${at < 3 ? 'Müller' : 'Meier'}","amount":${amount}}` },
    headers: [{ name: 'source', value: { format: 'text', text: `shop-${at}` } }],
  })
}
const keysOf = async (request: ScanRequest) => (await all('payments', request)).map(({ key }) => key!.text).sort()

test('a filter and a search select together, and long keys are numbers for both', async () => {
  assert.deepEqual(await keysOf({ filter: 'value.amount > 100.00' }), ['25200130', '25200132'])
  assert.deepEqual(await keysOf({ filter: 'value.amount > 100.00', search: 'müller' }), ['25200130'])
  assert.deepEqual(await keysOf({ filter: 'key == 25200129 || headers.source == "shop-2"' }), ['25200129', '25200131'])
  assert.deepEqual(await keysOf({ search: '25200131' }), ['25200131'])
  await fails(400, /^filter: /, 'POST /messages/scan?topic=payments', { filter: 'value.amount >' })
})

test('columns have the fields of each message, and a step offers their paths', async () => {
  const columns = ['value.amount', 'headers.source', 'value.absent']
  const { messages, paths } = await step('payments', { filter: 'key == 25200129', columns })
  assert.deepEqual(messages[0]!.fields, ['100.00', '"shop-0"', null])
  assert.deepEqual(paths, ['value.customer', 'value.amount', 'headers.source'])
  await fails(400, /^columns: /, 'POST /messages/scan?topic=payments', { columns: ['amount'] })
})

test('over all pages, each message that the filter cannot judge is counted once', async () => {
  await kafka.createTopics({ mixed: 3 })
  await kafka.produce(
    'mixed',
    Array.from({ length: 60 }, (_, n) => ({ partition: n % 3, value: n % 4 === 0 ? { n } : { m: n } })),
  )
  for (const direction of ['older', 'newer'] as const) {
    let [found, undecided] = [0, 0]
    for (let cursor: ScanRequest['cursor'], ahead = 1; ahead > 0;) {
      const page = await step('mixed', { direction, cursor, limit: 2, filter: 'value.n >= 0' })
      found += page.messages.length
      undecided += page.undecided?.count ?? 0
      cursor = page.to
      ahead = page.ahead
    }
    assert.deepEqual([found, undecided], [15, 45])
  }
})

test('a text that is no symbol of an enum is reported for the messages of all partitions', async () => {
  const schema = JSON.stringify({ type: 'enum', name: 'Status', symbols: ['PAID', 'FAILED'] })
  await ok('POST /subject/version?subject=states-value', { type: 'AVRO', schema })
  for (const partition of [0, 1, 2]) {
    await ok('POST /messages?topic=states', {
      partition,
      key: null,
      value: { format: 'schema', text: '"PAID"' },
      headers: [],
    })
  }
  const filter = 'value != "FAILD"'
  const { messages, undecided } = await step('states', { filter })
  assert.deepEqual(
    [messages, undecided],
    [[], { count: 3, reason: 'value has no symbol "FAILD"; did you mean "FAILED"?' }],
  )
  await assert.rejects(kafka.records('states', { filter }), /no result for any record.*did you mean "FAILED"/)
})
