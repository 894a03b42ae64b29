import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { scrape } from '../metrics/scrape.js'

const options = { 'http.listener': 0 }
const END = 'kafka_log_log_logendoffset{topic="orders",partition="0"}'

test('the server leaves the globals alone, answers during a reset, and ends with its broker', async t => {
  const globals = () => [Reflect.ownKeys(globalThis), fetch, Request, Response, Headers]
  // The first access loads them.
  globals()
  const before = globals()
  const broker = await startBrokerFor(t, { options })
  assert.deepEqual(globals(), before)
  const { httpUrl } = broker
  assert.match(httpUrl!, /^http:\/\/127\.0\.0\.1:\d+$/)
  await broker.produce('orders', ['a', 'b'])
  assert.equal((await scrape(broker)).get(END), 2)
  await Promise.all([scrape(broker), broker.reset(), scrape(broker)])
  await broker.produce('orders', 'c')
  assert.equal((await scrape(broker)).get(END), 1)
  assert.deepEqual(await (await fetch(`${httpUrl}/readyz`)).json(), { ok: true, reasons: [] })
  await assert.rejects(startBroker({ options: { 'http.listener': new URL(httpUrl!).port } }), /the port is in use/)
  await broker.close()
  await assert.rejects(fetch(`${httpUrl}/livez`))
})

test('a secured node names topics only to those who have its token', async t => {
  const secured = { users: { alice: 'secret' }, records: { orders: ['a'] } }
  const open = await startBrokerFor(t, { ...secured, options })
  const series = await scrape(open)
  assert.doesNotMatch([...series.keys()].join(), /orders|alice|topic=|consumergroup/)
  assert.ok(series.get('kafka_server_brokertopicmetrics_messagesin_total')! >= 1)
  const closed = await startBrokerFor(t, { ...secured, options: { ...options, 'http.token': 'key' } })
  const statusOf = async (path: string) => (await fetch(closed.httpUrl + path)).status
  assert.deepEqual(await Promise.all(['/livez', '/readyz', '/metrics'].map(statusOf)), [200, 200, 401])
  assert.equal((await scrape(closed, 'key')).get(END), 1)
})

test('only a node that hides names reports that it does, so that an alert can say so', async t => {
  const users = { alice: 'secret' }
  const isHiding = async (choices: Parameters<typeof startBrokerFor>[1], token?: string) =>
    (await scrape(await startBrokerFor(t, choices), token)).get('ottla_metrics_names_hidden')
  assert.equal(await isHiding({ users, options }), 1)
  assert.equal(await isHiding({ users, options: { ...options, 'http.token': 'key' } }, 'key'), 0)
  assert.equal(await isHiding({ options }), 0)
})
