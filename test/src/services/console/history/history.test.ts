import assert from 'node:assert/strict'
import { test } from 'node:test'
import { poll } from '#src/base/retry.js'
import type { Broker } from '#src/broker/create-broker.js'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { NodeTransport } from '#src/kafka-client/node-transport.js'
import { silentLogger } from '#src/runtime/logger.js'
import type { Overview } from '#src/services/console/api/health/types.js'
import type { HistoryPoint } from '#src/services/console/api/topics/types.js'
import { History } from '#src/services/console/history/history.js'
import { summarizeVisible } from '#src/services/console/history/snapshot.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'
import { joinIdle } from '../../../../support/idle-member.js'
import { startNodes } from '../../../../support/registry/schemas-topic.js'
import { VirtualClock } from '../../../../support/virtual-clock.js'
import { logIn, startGuarded } from '../api/callers.js'

/** A history that measures when the test says so, ten seconds after the last time. */
function historyOf(broker: () => Broker, entriesMax = Infinity) {
  const clock = new VirtualClock()
  const history = new History({ broker, clock, logger: silentLogger, entriesMax })
  const measure = async () => {
    await clock.advance(10_000)
    await history.measure()
    return history.snapshots.at(-1)!
  }
  return { clock, history, measure }
}

test('a node measures the partitions and groups of other nodes, and marks what is offline as unknown', async t => {
  const topics = { spread: { partitions: 3, replicationFactor: 1 }, idle: {} }
  const { cluster, nodes, broker } = await startNodes(t, { brokers: 3, topics })
  const client = await clientFor(t, cluster.bootstrapServers)
  const names = ['a', 'b', 'c', 'd']
  for (const [offset, group] of names.entries()) {
    await groupOffsets(client, group).write([{ topic: 'spread', partition: offset % 3, offset }])
  }
  await (await joinIdle(client, 'share', 'queue', 'spread'))()
  await groupOffsets(client, 'queue', 'share').write([{ topic: 'spread', partition: 0, offset: 0 }])
  const { measure } = historyOf(() => broker)
  await measure()
  await cluster.produce(
    'spread',
    Array.from({ length: 30 }, (_, at) => ({ value: 'x', partition: at % 3 })),
  )
  const snapshot = await measure()
  const idOf = (name: string) => broker.parts!.image().topics.byName(name)!.id
  const seen = (topic: string, groups: string[], at = snapshot) => {
    const { rate, lag } = summarizeVisible(at, new Map([[idOf(topic), new Set(groups)]]), groups.length > 0)
    return [rate, lag]
  }
  assert.deepEqual(
    [...names, 'queue'].map(group => seen('spread', [group])[1]),
    [10, 9, 8, 7, 30],
  )
  assert.deepEqual(
    [seen('spread', []), seen('idle', names)],
    [
      [3, null],
      [0, 0],
    ],
  )
  assert.ok(!snapshot.rates.topicIds.includes(idOf('idle')))
  await nodes[2]!.stop()
  assert.equal(seen('spread', [], await measure())[0], null)
})

test('the history is bounded in time and size, and begins anew with each run of the node', async t => {
  const { cluster, nodes } = await startNodes(t, { topics: ['a', 'b'] })
  const { history, measure } = historyOf(() => nodes[0]!.running!, 4)
  for (let round = 0; round < 70; round++) await measure()
  assert.equal(history.snapshots.length, 61)
  for (let round = 0; round < 3; round++) {
    for (const topic of ['a', 'b']) await cluster.produce(topic, ['x'])
    await measure()
  }
  assert.equal(history.snapshots.length, 2)
  await cluster.reset()
  assert.equal(history.snapshots.length, 0)
})

test("a group's history begins with its first commit, and has zeros while it has no lag", async t => {
  const { cluster, broker } = await startNodes(t, { topics: ['a'] })
  const client = await clientFor(t, cluster.bootstrapServers)
  const { history, measure } = historyOf(() => broker)
  await cluster.produce('a', ['x', 'y'])
  for (let round = 0; round < 3; round++) await measure()
  for (const offset of [0, 2]) {
    await groupOffsets(client, 'late').write([{ topic: 'a', partition: 0, offset }])
    await measure()
  }
  const topicIds = new Set([broker.parts!.image().topics.byName('a')!.id])
  assert.deepEqual(
    history.lagsOf('late', topicIds).map(({ lag }) => lag),
    [2, 0],
  )
})

test('only a second slow measurement delays the next one', async t => {
  const { broker } = await startNodes(t)
  const { clock, history } = historyOf(() => broker)
  const { toBroker } = NodeTransport.prototype
  t.mock.method(NodeTransport.prototype, 'toBroker', async function (this: NodeTransport, ...args: unknown[]) {
    await clock.advance(2000)
    return await Reflect.apply(toBroker, this, args)
  })
  const usualMs = history.pauseMs
  await history.measure()
  assert.equal(history.pauseMs, usualMs)
  await history.measure()
  assert.equal(history.pauseMs, 40_000)
})

test('the wait for a frozen broker does not delay the next measurement', async t => {
  const { broker } = await startNodes(t)
  const { clock, history } = historyOf(() => broker)
  const usualMs = history.pauseMs
  t.mock.method(NodeTransport.prototype, 'toBroker', async () => {
    await clock.advance(2000)
    throw new Failure('no response', Status.UNREACHABLE)
  })
  await history.measure()
  await history.measure()
  assert.equal(history.pauseMs, usualMs)
})

test('a history that was closed leaves no timer', async t => {
  const { broker } = await startNodes(t)
  const { clock, history } = historyOf(() => broker)
  history.start()
  assert.equal(clock.timerCount, 1)
  history.close()
  assert.equal(clock.timerCount, 0)
})

test('the first overview of a user has a history, without the topics and groups that they may not see', async () => {
  const { kafka, client, guest } = await startGuarded([
    { allow: 'read', topic: 'open' },
    { allow: 'read', group: 'known' },
    // With this, the user can list all groups, but not read their offsets.
    { allow: 'describe', cluster: true },
  ])
  await kafka.produce('open', ['a', 'b', 'c'])
  await kafka.produce('secret', ['a', 'b', 'c', 'd', 'e'])
  const offsets = { known: { open: 2, secret: 0 }, stranger: { open: 0 } }
  for (const [group, byTopic] of Object.entries(offsets)) {
    await groupOffsets(client, group).write(
      Object.entries(byTopic).map(([topic, offset]) => ({ topic, partition: 0, offset })),
    )
  }
  // Each login has its own samples, so all points before its last one are from the node.
  const earlier = async (caller: typeof guest) => (await caller.ok<Overview>('overview')).history.slice(0, -1)
  const since = Date.now()
  let last: HistoryPoint | undefined
  const isMeasured = async () => {
    last = (await earlier(await logIn(kafka.consoleUrl!, 'admin', 'secret'))).at(-1)
    return last !== undefined && last.time > since
  }
  assert.ok(await poll(120_000, 200, isMeasured))
  const { time, lag } = last!
  assert.deepEqual([lag, (await earlier(guest)).find(point => point.time === time)?.lag], [5, 1])
})
