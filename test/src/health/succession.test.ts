/** Failover: a short fault moves no leader, and a lasting one loses no accepted record. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchOf, produceRequest } from '../handlers/replica-support.js'
import { StallingCluster } from './stalling-cluster.js'

const { NONE, NOT_LEADER_OR_FOLLOWER } = ErrorCode
/** Writing down a default changes nothing. */
const WRITTEN_DEFAULTS = { 'sick.broker.timeout.ms': '2000', 'log.dir.stall.timeout.ms': '2000' }

/** Starts a cluster in which broker 2 leads the topic `led`, and follows in `followed`. Node 1 is the controller. */
async function begin(t: TestContext, options: Record<string, string> = {}) {
  const cluster = await StallingCluster.start(t, { 'log.dirs': '/a', ...options })
  await cluster.createTopic('led', [[2, 1, 3]])
  await cluster.createTopic('followed', [[3, 2, 1]])
  assert.deepEqual([await cluster.produce(2, 'led'), await cluster.produce(3, 'followed')], [NONE, NONE])
  assert.equal(cluster.nodes[2].broker.activeControllerId, 1)

  const replicasOf = (id: number) => cluster.nodes[id - 1]!.broker.parts!.broker!.replicas
  /** Sends a record to broker 2 on a new connection, without waiting for the response. */
  const send = (acks: number, topic = 'led') => {
    const producer = cluster.nodes[1].connect()
    producer.send(Produce, 9, produceRequest(batchOf(['record']), { topic, acks, timeoutMs: 30_000 }))
    const code = () => producer.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode
    return { producer, code }
  }
  const setCopying = (isCopying: boolean, topic = 'led') => {
    for (const replicas of [replicasOf(1), replicasOf(3)]) {
      const partition = replicas.partitionOf(topic, 0)
      if (isCopying) replicas.cluster!.follow([partition], replicas.image!)
      else replicas.cluster!.fetchers.stop(partition)
    }
  }
  const cut = (...peers: readonly number[]) => {
    for (const id of peers) cluster.network.cut('node2', `node${id}`)
  }
  return { cluster, replicasOf, send, setCopying, cut }
}

test('a leader that is cut off for five seconds leaves only the ISRs of others, and fails no request', async t => {
  const { cluster, send, cut } = await begin(t, WRITTEN_DEFAULTS)
  cut(1, 3)
  assert.equal(await cluster.produce(3, 'followed', 0, 3000), NONE)
  const [withAll, withOne] = [send(-1), send(1)]
  await cluster.clock.advance(2500)
  assert.deepEqual([cluster.state('led'), cluster.state('followed')], ['2: 1,2,3', '3: 1,3'])

  cluster.network.heal()
  await cluster.until(() => withAll.producer.hasFrame && cluster.state('followed') === '3: 1,2,3', 15_000)
  assert.deepEqual([withAll.code(), withOne.code(), cluster.partition('led').leaderEpoch], [NONE, NONE, 0])
})

test('a leader that reaches nobody keeps its partition and its clients until its session has expired', async t => {
  const { cluster, send, cut } = await begin(t)
  const consumer = cluster.nodes[1].connect()
  const topics = [{ topic: 'led', partitions: [{ partition: 0, fetchOffset: 1, partitionMaxBytes: 1000 }] }]
  consumer.send(Fetch, 11, { maxWaitMs: 30_000, minBytes: 1, topics })
  cut(1, 3)
  await cluster.until(() => consumer.transport.isDestroyed, 10_000)
  assert.deepEqual([cluster.isFenced(2), cluster.state('led')], [true, '1: 1,3'])

  const late = send(-1)
  await cluster.clock.advance(50)
  assert.equal(late.code(), NOT_LEADER_OR_FOLLOWER)
})

test('an offset commit at a broker that reaches nobody waits until it is sent to another coordinator', async t => {
  const { cluster } = await begin(t, { 'offsets.topic.num.partitions': '1' })
  const { nodeId } = await cluster.ask(2, [FindCoordinator, 2], { key: 'group' })
  await cluster.clock.advance(500)
  for (const other of [1, 2, 3]) cluster.network.cut(`node${nodeId}`, `node${other}`)
  const topics = [{ name: 'led', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
  const response = await cluster.ask(nodeId, [OffsetCommit, 5], { groupId: 'group', memberId: '', topics }, 10_000)
  assert.equal(response.topics[0]!.partitions[0]!.errorCode, ErrorCode.NOT_COORDINATOR)
})

test('while all links are down, a producer with acks=0 keeps its connection and its records', async t => {
  const { cluster, replicasOf, send, cut } = await begin(t)
  cut(1, 3)
  cluster.network.cut('node1', 'node3')
  const { producer } = send(0)
  for (let second = 0; second < 20; second++) {
    await cluster.clock.advance(1000)
    producer.send(Produce, 9, produceRequest(batchOf(['record']), { topic: 'led', acks: 0 }))
  }
  await cluster.clock.advance(50)
  assert.equal(replicasOf(2).partitionOf('led', 0).log.logEndOffset, 22)
})

for (const [peer, role] of [
  [3, 'another broker'],
  [1, 'the active controller'],
] as const)
  test(`after the link to ${role} is cut, each end leaves the ISRs of the other, and no leader moves`, async t => {
    const { cluster, cut } = await begin(t)
    await cluster.createTopic('opposite', [[peer, 2, 4 - peer]])
    cut(peer)
    const startedAt = cluster.clock.now()
    assert.deepEqual([await cluster.produce(2, 'led'), await cluster.produce(peer, 'opposite')], [NONE, NONE])
    assert.ok(cluster.clock.now() - startedAt <= 3500)
    assert.deepEqual([cluster.partition('led').leaderEpoch, cluster.partition('opposite').leaderEpoch], [0, 0])

    const end = cluster.clock.now() + 12_000
    const isrSizes = () => ['led', 'opposite'].map(topic => cluster.partition(topic).isr.length)
    await cluster.until(() => cluster.clock.now() > end || isrSizes().includes(1))
    assert.deepEqual({ isrSizes: isrSizes(), isFenced: cluster.isFenced(2) }, { isrSizes: [2, 2], isFenced: false })
  })

test('a leader whose records do not get through hands over after a lasting fault', async t => {
  const { cluster, send, setCopying } = await begin(t)
  setCopying(false)
  const waiting = send(-1)
  const tookMs = await cluster.until(() => waiting.producer.hasFrame, 8500)
  assert.ok(tookMs >= 6000, `handed over after ${tookMs} ms`)
  assert.deepEqual([waiting.code(), await cluster.produce(1, 'led')], [NOT_LEADER_OR_FOLLOWER, NONE])
})

for (const acks of [0, 1])
  test(`a sick leader keeps a partition whose followers lack a record with acks=${acks}, but gives others`, async t => {
    const { cluster, replicasOf, send, setCopying } = await begin(t)
    await cluster.createTopic('other', [[2, 1, 3]])
    setCopying(false)
    send(acks)
    await cluster.clock.advance(20_000)
    assert.deepEqual([cluster.state('led'), cluster.partition('other').leader], ['2: 1,2,3', 1])

    const later = send(1)
    await cluster.clock.advance(50)
    assert.equal(later.code(), NONE)
    setCopying(true)
    await cluster.until(() => replicasOf(1).partitionOf('led', 0).log.logEndOffset === 3, 1000)
    await cluster.clock.advance(3000)
    assert.equal(cluster.partition('led').leader, 2, 'the partition also stays when the fault ends')
  })

/** Asks broker 2 for a hand-over, as the controller would, while its followers lack a record with acks=1. */
async function beginHeld(t: TestContext) {
  const setting = await begin(t)
  const { cluster, send, setCopying } = setting
  const handOver = cluster.nodes[1].broker.parts!.broker!.additions.handOver
  setCopying(false)
  send(1)
  handOver.setAsked(true)
  t.mock.method(handOver, 'setAsked', () => {})
  await cluster.clock.advance(100)
  const held = send(1)
  await cluster.clock.advance(100)
  assert.equal(held.producer.hasFrame, false)
  return { ...setting, held }
}

test('a leader holds new writes until its followers have caught up, and then sends them to the new leader', async t => {
  const { cluster, replicasOf, setCopying, held } = await beginHeld(t)
  setCopying(true)
  await cluster.until(() => held.producer.hasFrame, 800)
  assert.deepEqual([held.code(), replicasOf(1).partitionOf('led', 0).log.logEndOffset], [NOT_LEADER_OR_FOLLOWER, 2])
})

test('held writes are appended after a moment if the followers do not catch up', async t => {
  const { cluster, held } = await beginHeld(t)
  await cluster.until(() => held.producer.hasFrame, 1000)
  assert.deepEqual([held.code(), cluster.state('led')], [NONE, '2: 1,2,3'])
})

test('writes stay held while the controller has not answered an offer', async t => {
  const { cluster, replicasOf, send, cut } = await begin(t)
  cut(1)
  cluster.nodes[1].broker.parts!.broker!.additions.handOver.setAsked(true)
  await cluster.clock.advance(1500)
  send(1)
  await cluster.clock.advance(500)
  assert.equal(replicasOf(2).partitionOf('led', 0).log.logEndOffset, 1)
})

test('a partition stays after a write with acks=0, even if its followers have that record', async t => {
  const { cluster, send } = await begin(t)
  await cluster.createTopic('other', [[2, 1, 3]])
  send(0)
  await cluster.clock.advance(1000)
  cluster.nodes[1].broker.parts!.broker!.additions.handOver.setAsked(true)
  await cluster.clock.advance(1000)
  assert.deepEqual([cluster.partition('led').leader, cluster.partition('other').leader], [2, 1])
})

test('a disk that stalls for five seconds moves no leader, and one that stalls for longer does', async t => {
  const { cluster, send } = await begin(t, WRITTEN_DEFAULTS)
  const two = cluster.nodes[1]
  two.stall('/a')
  const early = send(-1)
  assert.equal(await cluster.produce(3, 'followed', 0, 3000), NONE)
  await cluster.clock.advance(2500)
  two.recover()
  await cluster.clock.advance(5000)
  assert.deepEqual([early.code(), cluster.state('led'), cluster.state('followed')], [NONE, '2: 1,2,3', '3: 1,2,3'])

  two.stall('/a')
  const tookMs = await cluster.until(() => cluster.state('led') === '1: 1,3', 8000)
  assert.ok(tookMs >= 6000, `handed over after ${tookMs} ms`)
})

test('a stalled leader keeps a partition whose followers lack an unwritten record with acks=0', async t => {
  const { cluster, replicasOf, send, setCopying } = await begin(t, { 'replica.lag.time.max.ms': '100000' })
  setCopying(false)
  cluster.nodes[1].stall('/a')
  send(0)
  await cluster.clock.advance(70_000)
  assert.equal(cluster.partition('led').leader, 2)
  cluster.nodes[1].recover()
  setCopying(true)
  await cluster.until(() => replicasOf(1).partitionOf('led', 0).log.logEndOffset === 2, 2000)
})

for (const metadataDirectory of ['/metadata', '/a'])
  test(`if all data disks stall together, no leader moves and no write fails; metadata in ${metadataDirectory}`, async t => {
    const { cluster, send } = await begin(t, { 'metadata.log.dir': metadataDirectory })
    for (const node of cluster.nodes) node.stall('/a')
    const waiting = send(-1)
    await cluster.clock.advance(15_000)
    for (const node of cluster.nodes) node.recover()
    await cluster.clock.advance(8000)
    assert.deepEqual(
      [waiting.code(), cluster.partition('led').leaderEpoch, cluster.state('led')],
      [NONE, 0, '2: 1,2,3'],
    )
  })
