import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { GetTelemetrySubscriptions } from '#protocol/messages/get-telemetry-subscriptions.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { PushTelemetry } from '#protocol/messages/push-telemetry.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { startBroker } from '#src/index.js'
import { ResourceType } from '#src/metadata/image.js'
import { askAddress } from '../../support/cluster-client.js'
import { startBrokerFor } from '../../support/system/started-nodes.js'
import { until } from '../../support/wait.js'
import { fieldsAt, startMockCollector } from '../services/metrics/mock-collector.js'
import { scrape } from '../services/metrics/scrape.js'
import { metricsData } from '../telemetry/support.js'

const NAME = 'kafka_client_producer_sent_total'

/** Subscribes to all metrics and pushes one. Returns the instance id. */
async function pushTo(address: string): Promise<string> {
  const resource = {
    resourceType: ResourceType.CLIENT_METRICS,
    resourceName: 'all',
    configs: [{ name: 'metrics', value: '*', configOperation: 0 }],
  }
  await askAddress(address, IncrementalAlterConfigs, { resources: [resource], validateOnly: false })
  const { clientInstanceId, subscriptionId, requestedMetrics } = await askAddress(address, GetTelemetrySubscriptions, {
    clientInstanceId: ZERO_UUID,
  })
  const metrics = metricsData([{ name: 'org.apache.kafka.producer.sent', value: 3, sum: 'delta' }])
  const { errorCode } = await askAddress(address, PushTelemetry, {
    clientInstanceId,
    subscriptionId,
    metrics,
    terminating: false,
    compressionType: 0,
  })
  assert.deepEqual([requestedMetrics, errorCode], [['*'], 0])
  return clientInstanceId
}

async function advertisedKeys(address: string): Promise<number[]> {
  const { apiKeys } = await askAddress(address, ApiVersions, {}, 0)
  return apiKeys.map(({ apiKey }) => apiKey).filter(key => key === 71 || key === 72)
}

test('a node that exports nothing answers, but does not advertise the APIs', async t => {
  const broker = await startBrokerFor(t)
  await pushTo(broker.bootstrapServers)
  assert.deepEqual(await advertisedKeys(broker.bootstrapServers), [])
})

test('client metrics appear in /metrics and at the collector', async t => {
  const collector = await startMockCollector()
  t.after(collector.close)
  const broker = await startBrokerFor(t, {
    options: { 'http.listener': 0, 'metrics.otlp.endpoint': collector.url, 'metrics.otlp.interval.ms': 100 },
  })
  assert.deepEqual(await advertisedKeys(broker.bootstrapServers), [71, 72])
  const id = await pushTo(broker.bootstrapServers)
  assert.equal((await scrape(broker)).get(`${NAME}{client_id="test",client_instance_id="${id}"}`), 3)
  const exported = async () =>
    fieldsAt((await collector.next())[1], 1, 2, 2).find(metric => String(fieldsAt(metric, 1)) === NAME)
  const [point] = fieldsAt((await until(exported, Boolean))!, 7, 1)
  assert.deepEqual([fieldsAt(point!, 7, 2, 1).map(String), fieldsAt(point!, 4)[0]!.readDoubleLE()], [['test', id], 3])
})

test('a secured node shows no client metrics without a token', async t => {
  const options = {
    'http.listener': 0,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  const broker = await startBrokerFor(t, { options })
  await pushTo(broker.bootstrapServers)
  assert.doesNotMatch([...(await scrape(broker)).keys()].join(), /kafka_client_/)
})

test('a node with test controls advertises the APIs only while it has a subscription', async () => {
  await using broker = await startBroker({ http: true })
  assert.deepEqual(await advertisedKeys(broker.bootstrapServers), [])
  const id = await pushTo(broker.bootstrapServers)
  assert.deepEqual(await advertisedKeys(broker.bootstrapServers), [71, 72])
  assert.equal((await scrape(broker)).get(`${NAME}{client_id="test",client_instance_id="${id}"}`), 3)
  await broker.reset()
  assert.deepEqual(await advertisedKeys(broker.bootstrapServers), [])
})
