import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import type { BrokerTraffic, TopicTraffic } from '#src/services/console/api/traffic/types.js'
import { eventually } from '../../../../../support/wait.js'
import { startGuarded, startStandalone } from '../callers.js'

test('traffic needs Describe on the topic or on the cluster', async () => {
  const { kafka, admin, guest } = await startGuarded([{ allow: 'describe', topic: 'open' }])
  await kafka.createTopics({ open: 2, secret: 1 })
  await eventually(async () => {
    await kafka.produce('open', ['x'])
    const { points, ...scope } = await guest.ok<TopicTraffic>('traffic/topic?topic=open')
    assert.deepEqual(scope, { measuredBroker: 1, partitions: 2, hosted: 2, led: 2 })
    assert.ok(points.some(({ bytesIn }) => bytesIn > 0))
  }, 120_000)
  await guest.fails(403, /./, 'traffic/topic?topic=secret')
  await guest.fails(403, /Describe on the cluster/, 'traffic/broker?broker=1')
  assert.ok((await admin.ok<BrokerTraffic>('traffic/broker?broker=1')).points.length > 0)
  assert.deepEqual(await admin.ok('traffic/broker?broker=2'), { measuredBroker: 1, points: [] })
  await admin.fails(400, /broker/, 'traffic/broker?broker=one')
})

test('`ottla console` measures no broker', async t => {
  await using kafka = await startBroker({ topics: ['open'] })
  const { ok } = await startStandalone(t, kafka)
  for (const path of ['traffic/broker?broker=1', 'traffic/topic?topic=open']) {
    const { measuredBroker, points } = await ok<BrokerTraffic>(path)
    assert.deepEqual([measuredBroker, points], [null, []])
  }
})
