import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { METRICS } from '#src/services/metrics/catalog.js'
import { SERIES_MAX } from '#src/services/metrics/collector.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { until } from '../../../support/wait.js'
import { batchOf, commit, produce } from './requests.js'
import { scrape } from './scrape.js'

const options = { 'http.listener': 0 }
const TRAFFIC = 'kafka_server_brokertopicmetrics'

test('a node without a store, backups and copies reports every other metric, counts traffic exactly, and keeps the totals of a deleted topic', async t => {
  const broker = await startBrokerFor(t, { options, topics: { orders: { config: { 'max.message.bytes': 1000 } } } })
  const address = broker.bootstrapServers
  const [small, large] = [batchOf(5), batchOf(1, 2000)]
  assert.equal(await produce(address, 'orders', small), ErrorCode.NONE)
  assert.equal(await produce(address, 'orders', large), ErrorCode.MESSAGE_TOO_LARGE)
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }] }]
  await askAddress(address, Fetch, { maxWaitMs: 0, minBytes: 0, topics }, 12)
  await commit(address, 'jobs', 'orders', [2])
  const series = await scrape(broker)
  const expected = {
    [`${TRAFFIC}_messagesin_total{topic="orders"}`]: 5,
    [`${TRAFFIC}_bytesin_total{topic="orders"}`]: small.length,
    [`${TRAFFIC}_bytesout_total{topic="orders"}`]: small.length,
    [`${TRAFFIC}_bytesrejected_total{topic="orders"}`]: large.length,
    [`${TRAFFIC}_totalproducerequests_total`]: 2,
    [`${TRAFFIC}_failedproducerequests_total`]: 1,
    'kafka_log_log_size{topic="orders",partition="0"}': small.length,
    'kafka_network_requestmetrics_requests_total{request="Produce"}': 2,
    'kafka_network_requestmetrics_requests_total{request="FetchConsumer"}': 1,
    'kafka_consumergroup_lag{consumergroup="jobs",topic="orders",partition="0"}': 3,
    kafka_controller_kafkacontroller_activecontrollercount: 1,
    kafka_server_kafkaserver_brokerstate: 3,
  }
  for (const [name, value] of Object.entries(expected)) assert.equal(series.get(name), value, name)
  assert.ok(series.get('kafka_network_requestmetrics_totaltimems{request="Produce",quantile="0.99"}')! > 0)
  const names = Object.keys(METRICS)
    .filter(name => process.platform === 'linux' || !name.endsWith('_fds'))
    .filter(name => !/remote|upload|backup|mirror|topic_copy/.test(name))
  assert.deepEqual(new Set([...series.keys()].map(key => key.split('{')[0])), new Set(names))

  await askAddress(address, DeleteTopics, { topicNames: ['orders'], timeoutMs: 60_000 }, 5)
  const later = await until(
    () => scrape(broker),
    found => ![...found.keys()].join().includes('orders'),
  )
  assert.equal(later.get(`${TRAFFIC}_bytesout_total`), small.length)
})

test('the lag includes partitions of other nodes, and leaves out those of a node that does not answer', async t => {
  const cluster = await startClusterFor(t, {
    brokers: 3,
    options: { ...options, 'broker.session.timeout.ms': 60_000 },
    topics: { orders: { partitions: 3, replicationFactor: 1 } },
    records: { orders: Array.from({ length: 15 }, (_, i) => ({ value: 'x', partition: i % 3 })) },
  })
  const id = await commit(cluster.brokers[0]!, 'jobs', 'orders', [1, 1, 1])
  const coordinator = cluster.nodes.find(({ nodeId }) => nodeId === id)!
  const other = cluster.nodes.find(({ nodeId }) => nodeId !== id && nodeId !== cluster.activeControllerId)!
  const lagOn = async (node: typeof other) => {
    const series = await scrape(node)
    return [
      series.get('kafka_consumergroup_lag_sum{consumergroup="jobs",topic="orders"}'),
      series.get('ottla_consumergroup_unknown_lags'),
    ]
  }
  assert.deepEqual(await lagOn(coordinator), [12, 0])
  assert.deepEqual(await lagOn(other), [undefined, 0])
  cluster.partition([id], [other.nodeId])
  assert.deepEqual(await lagOn(coordinator), [8, 1])
  cluster.heal()
  await until(
    () => lagOn(coordinator),
    ([lag]) => lag === 12,
  )
})

test('series beyond the limit are counted, and the sums stay complete', async t => {
  const partitions = 250
  const broker = await startBrokerFor(t, { options, topics: { orders: partitions } })
  const groups = SERIES_MAX / partitions + 1
  for (let i = 0; i < groups; i++)
    await commit(broker.bootstrapServers, `g${i}`, 'orders', new Array(partitions).fill(0))
  const series = await scrape(broker)
  const countOf = (name: string) => [...series.keys()].filter(key => key.startsWith(`${name}{`)).length
  assert.deepEqual([countOf('kafka_consumergroup_lag'), countOf('kafka_consumergroup_lag_sum')], [SERIES_MAX, groups])
  assert.equal(series.get('ottla_metrics_omitted_series'), 2 * partitions)
})

test('a blocked event loop shows in its delay', async t => {
  const broker = await startBrokerFor(t, { options })
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400)
  const series = await scrape(broker)
  assert.ok(series.get('ottla_event_loop_delay_seconds{quantile="1"}')! > 0.29)
  assert.ok(series.get('ottla_event_loop_blocked_seconds_total')! > 0.29)
})
