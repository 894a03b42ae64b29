import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from 'ottla'
import { startPipeline } from './pipeline.js'

const kafka = await startBroker({ topics: ['payments', 'receipts'] })
after(() => kafka.close())

const receipts = async options => (await kafka.records('receipts', options)).map(record => record.value)

test('a crash before the commit neither loses nor repeats a receipt', async t => {
  const first = await startPipeline(kafka.brokers)
  t.after(first.stop)
  await kafka.produce('payments', '10')
  await kafka.consumed('receipts', { timeout: '20s' })

  // EndTxn is the request that commits. The client does not retry after this error.
  kafka.fault({ api: 'EndTxn', error: 'INVALID_TXN_STATE', times: 1 })
  await kafka.produce('payments', '25')
  await first.crashed

  const second = await startPipeline(kafka.brokers)
  t.after(second.stop)
  await kafka.consumed('receipts', { timeout: '20s' })

  assert.deepEqual(await receipts({ count: 2 }), ['received 10', 'received 25'])
  assert.deepEqual(await receipts({ uncommitted: true }), ['received 10', 'received 25', 'received 25'])
})
