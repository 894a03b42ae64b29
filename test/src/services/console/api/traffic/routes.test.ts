import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import type { BrokerTraffic, TopicTraffic } from '#src/services/console/api/traffic/types.js'
import { eventually } from '../../../../../support/wait.js'
import { callerOf, startGuarded, startStandalone } from '../callers.js'

test('traffic needs Describe on the topic or on the cluster', async () => {
  const { kafka, admin, guest } = await startGuarded([{ allow: 'describe', topic: 'open' }])
  await kafka.createTopics({ open: 2, secret: 1 })
  await eventually(async () => {
    await kafka.produce('open', ['x'])
    const { intervals } = await guest.ok<TopicTraffic>('traffic/topic?topic=open')
    assert.ok(intervals.some(({ rates }) => rates !== null && rates.bytesIn > 0))
  }, 120_000)
  await guest.fails(403, /./, 'traffic/topic?topic=secret')
  await guest.fails(403, /Describe on the cluster/, 'traffic/broker?broker=1')
  assert.ok((await admin.ok<BrokerTraffic>('traffic/broker?broker=1')).intervals.some(({ rates }) => rates !== null))
  await guest.fails(403, /Describe on the cluster/, 'traffic/broker?broker=2')
  const { intervals } = await admin.ok<BrokerTraffic>('traffic/broker?broker=2')
  assert.ok(intervals.every(({ rates }) => rates === null))
  await admin.fails(400, /broker/, 'traffic/broker?broker=one')
})

test('a node measures another broker', async () => {
  await using kafka = await startCluster({ brokers: 2, console: true })
  await eventually(async () => {
    const { intervals } = await callerOf(kafka.consoleUrl!).ok<BrokerTraffic>('traffic/broker?broker=2')
    assert.equal(intervals.at(-1)?.rates?.bytesIn, 0)
  }, 120_000)
})

test('`ottla console` takes its first reading when a page asks', async t => {
  await using kafka = await startBroker({ topics: ['open'] })
  const { ok } = await startStandalone(t, kafka)
  for (const path of ['traffic/broker?broker=1', 'traffic/topic?topic=open']) {
    const { intervals } = await ok<BrokerTraffic>(path)
    assert.deepEqual(intervals[0]?.missing, [{ broker: 1, reason: 'pending' }])
  }
})
