import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compress, compressionTypes } from '#protocol/records/compression/compression.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { ClientTelemetry, INSTANCES_MAX } from '#src/telemetry/client-telemetry.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { SeededRandom } from '../../support/random.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { metricsData } from './support.js'

function start() {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const subscriptions: Record<string, Record<string, string>> = { all: { metrics: 'a', 'interval.ms': '1000' } }
  const configs = {
    resourceNames: () => Object.keys(subscriptions),
    of: (_type: number, name: string) => new Map(Object.entries(subscriptions[name]!)),
  }
  let changes = 0
  const image = () => ({ changeNumber: changes++, configs })
  const telemetry = new ClientTelemetry({
    image,
    bytesMax: 1000,
    isExported: () => true,
    clock,
    random: new SeededRandom(1),
    logger,
  })
  const watchers = new Set<() => void>()
  const onClose = (forget: () => void) => {
    watchers.add(forget)
    return () => watchers.delete(forget)
  }
  const client = { clientId: 'billing-1', clientAddress: '::1', onClose }
  const subscribe = async (id = ZERO_UUID) => {
    const { clientInstanceId = '', subscriptionId = 0, requestedMetrics } = await telemetry.subscribe(id, client)
    const request = {
      clientInstanceId,
      subscriptionId,
      terminating: false,
      compressionType: 0,
      metrics: metricsData([{ name: 'a', value: 1 }]),
    }
    const push = (fields: Partial<typeof request> = {}) => telemetry.push({ ...request, ...fields }, client)
    return { id: clientInstanceId, requestedMetrics, push }
  }
  const seriesCount = () => [...telemetry.metrics.series(clock.now())].length
  return { clock, logger, subscriptions, watchers, subscribe, seriesCount }
}

test('a client pushes once per interval and once when it closes, and is then forgotten', async () => {
  const { clock, subscribe, seriesCount } = start()
  const { id, push } = await subscribe()
  await push()
  await clock.advance(999)
  await assert.rejects(push(), /THROTTLING_QUOTA_EXCEEDED/)
  await assert.rejects(subscribe(id), /THROTTLING_QUOTA_EXCEEDED/)
  await clock.advance(1)
  await push()
  await push({ terminating: true })
  await assert.rejects(push({ terminating: true }), /INVALID_REQUEST/)
  assert.equal(seriesCount(), 1)
  await clock.advance(120_000)
  assert.equal(seriesCount(), 0)
  await push()
})

test('after a change, a client gets the metrics of all subscriptions that match it', async () => {
  const { subscribe, subscriptions, logger } = start()
  const { id, push } = await subscribe()
  subscriptions.b = { metrics: 'b', match: 'client_id=billing-.*, client_source_address=0:0:0:0:0:0:0:1' }
  subscriptions.c = { metrics: 'c', match: 'client_id=billing' }
  subscriptions.d = { metrics: 'd', match: 'client_id=(?!x).*' }
  await assert.rejects(push(), /UNKNOWN_SUBSCRIPTION_ID/)
  assert.deepEqual((await subscribe(id)).requestedMetrics, ['a', 'b'])
  assert.deepEqual(
    logger.lines.map(({ fields }) => fields),
    [{ subscription: 'd', attribute: 'client_id' }],
  )
})

test('an instance stays with its first connection, and may ask again when that has closed', async () => {
  const { subscribe, watchers } = start()
  const { id } = await subscribe()
  const [onClosed] = watchers
  await assert.rejects(subscribe(id), /THROTTLING_QUOTA_EXCEEDED/)
  assert.deepEqual([...watchers], [onClosed])
  onClosed!()
  await subscribe(id)
})

test('every compression is read, up to the limit', async () => {
  const { subscribe, seriesCount } = start()
  for (const [compressionType, type] of compressionTypes.entries()) {
    const push = async (metrics: Buffer) => (await subscribe()).push({ compressionType, metrics })
    await push(compress(type, metricsData([{ name: 'a', value: 1 }])))
    const large = compress(type, metricsData([{ name: 'a'.repeat(1000), value: 1 }]))
    await assert.rejects(push(large), type === 'none' ? /TELEMETRY_TOO_LARGE/ : /INVALID_RECORD/)
    await assert.rejects(push(Buffer.alloc(30, 255)), /INVALID_RECORD/)
  }
  assert.equal(seriesCount(), compressionTypes.length)
})

test('the number of instances is limited, and a forgotten one goes on', async () => {
  const { subscribe, watchers } = start()
  const first = await subscribe()
  for (let count = 0; count < INSTANCES_MAX; count++) await subscribe()
  await first.push()
  assert.equal(watchers.size, INSTANCES_MAX)
})
