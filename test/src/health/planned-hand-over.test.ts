/** No planned leader move drops an accepted record, and none waits for long. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { Produce } from '#protocol/messages/produce.js'
import { PLANNED_MOVES_TAG } from '#protocol/ottla/planned-moves-tag.js'
import { PlannedHandOver } from '#src/health/planned-hand-over.js'
import { HAND_OVER_FEATURE } from '#src/metadata/registration/hand-over-feature.js'
import { batchOf, produceRequest } from '../handlers/replica-support.js'
import { StallingCluster } from './stalling-cluster.js'

const { NONE, NOT_LEADER_OR_FOLLOWER, PREFERRED_LEADER_NOT_AVAILABLE, REQUEST_TIMED_OUT } = ErrorCode
/** A slow follower stays in the ISR in these tests. */
const OPTIONS = { 'log.dirs': '/a', 'sick.broker.timeout.ms': '0' }

/** Starts a cluster with the topic `t`, which has one committed record. Node 1 is the active controller. */
async function begin(t: TestContext, replicas = [2, 1, 3], options: Record<string, string> = {}) {
  const cluster = await StallingCluster.start(t, { ...OPTIONS, ...options })
  await cluster.createTopic('t', [replicas])
  assert.equal(await cluster.produce(replicas[0]!, 't'), NONE)
  assert.equal(cluster.nodes[2].broker.activeControllerId, 1)

  const { clock } = cluster
  const replicasOf = (id: number) => cluster.nodes[id - 1]!.broker.parts!.broker!.replicas
  const replicaOf = (id: number) => replicasOf(id).partitionOf('t', 0)
  const send = (id: number, acks = 1) => {
    const producer = cluster.nodes[id - 1]!.connect()
    producer.send(Produce, 9, produceRequest(batchOf(['record']), { acks, timeoutMs: 30_000 }))
    const code = () =>
      producer.hasFrame ? producer.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode : 'none'
    return code
  }
  const copyAfter = (ms: number, id: number) =>
    clock.at(clock.now() + ms, () => replicasOf(id).cluster!.follow([replicaOf(id)], replicasOf(id).image!))
  /** Has the leader accept a second record, which these followers do not copy. */
  const acceptWithout = async (ids: readonly number[], acks = 1) => {
    for (const id of ids) replicasOf(id).cluster!.fetchers.stop(replicaOf(id))
    const code = send(cluster.partition('t').leader, acks)
    await clock.advance(50)
    assert.equal(code(), acks === 0 ? 'none' : NONE)
  }
  const reassign = async (replicas: number[] | null) => {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
    const { responses } = await cluster.ask(3, [AlterPartitionReassignments, 0], { timeoutMs: 30_000, topics })
    return responses[0]!.partitions[0]!.errorCode
  }
  const elect = async () => {
    const request = { electionType: 0, topicPartitions: [{ topic: 't', partitions: [0] }], timeoutMs: 30_000 }
    return (await cluster.ask(3, [ElectLeaders, 2], request)).replicaElectionResults[0]!.partitionResult[0]!.errorCode
  }
  const stop = async (id: number) => {
    const start = clock.now()
    await cluster.finish(cluster.nodes[id - 1]!.broker.stop())
    return clock.now() - start
  }
  const leading = () => {
    const { leader } = cluster.partition('t')
    return { leader, records: replicaOf(leader).log.logEndOffset }
  }
  const setAsideOn = async (id: number) => {
    const read = () => replicasOf(id).directories[0]!.setAside.entries
    await cluster.until(() => read().length > 0)
    return read().map(({ startOffset, endOffset }) => ({ startOffset, endOffset }))
  }
  return { cluster, replicasOf, send, copyAfter, acceptWithout, reassign, elect, stop, leading, setAsideOn }
}

/** Makes the brokers register as Kafka's do, so that the controller moves their leaderships as Kafka's would. */
function withoutFeature(t: TestContext): void {
  const { name } = HAND_OVER_FEATURE
  t.after(() => Object.defineProperty(HAND_OVER_FEATURE, 'name', { value: name }))
  // The controller never finds a feature whose name differs at each read.
  let reads = 0
  Object.defineProperty(HAND_OVER_FEATURE, 'name', { get: () => `${name}.${reads++}` })
}

for (const acks of [0, 1]) {
  test(`a leader that stops first lets its followers copy a record with acks=${acks}`, async t => {
    const { acceptWithout, copyAfter, stop, leading } = await begin(t)
    await acceptWithout([1, 3], acks)
    for (const id of [1, 3]) copyAfter(200, id)
    await stop(2)
    assert.deepEqual(leading(), { leader: 1, records: 2 })
  })

  test(`a preferred election waits for a record with acks=${acks}, and answers when it is done`, async t => {
    const { acceptWithout, copyAfter, reassign, elect, leading } = await begin(t)
    await reassign([3, 2, 1])
    await acceptWithout([3], acks)
    copyAfter(200, 3)
    assert.deepEqual([await elect(), leading()], [NONE, { leader: 3, records: 2 }])
  })
}

test('the active controller hands over its partitions before it stops', async t => {
  const { acceptWithout, copyAfter, stop, leading } = await begin(t, [1, 2, 3])
  await acceptWithout([2, 3])
  for (const id of [2, 3]) copyAfter(200, id)
  await stop(1)
  assert.deepEqual(leading(), { leader: 2, records: 2 })
})

test('a shutdown needs nothing from the controller that Kafka lacks', async t => {
  t.mock.method(PLANNED_MOVES_TAG, 'write', () => ({}))
  withoutFeature(t)
  const { acceptWithout, copyAfter, stop, leading } = await begin(t)
  await acceptWithout([1, 3])
  for (const id of [1, 3]) copyAfter(200, id)
  await stop(2)
  assert.deepEqual(leading(), { leader: 1, records: 2 })
})

test('a write that arrives during a shutdown is not appended, and is sent to the next leader', async t => {
  const { cluster, acceptWithout, copyAfter, send, stop, leading } = await begin(t)
  await acceptWithout([1, 3])
  for (const id of [1, 3]) copyAfter(200, id)
  let code = (): unknown => 'not sent'
  cluster.clock.at(cluster.clock.now() + 100, () => (code = send(2)))
  await stop(2)
  assert.deepEqual([code(), leading()], [NOT_LEADER_OR_FOLLOWER, { leader: 1, records: 2 }])
})

test('a leader whose followers have everything stops without delay', async t => {
  const { stop } = await begin(t)
  assert.ok((await stop(2)) <= 200)
})

test('a shutdown passes over a slow follower if another one has all records', async t => {
  const { acceptWithout, stop, leading } = await begin(t)
  await acceptWithout([1])
  assert.ok((await stop(2)) < 1000)
  assert.deepEqual(leading(), { leader: 3, records: 2 })
})

test('a shutdown passes over a slow follower that a reassignment puts first just before the election', async t => {
  const { cluster, acceptWithout, stop, leading } = await begin(t)
  await acceptWithout([3])
  const { drain } = PlannedHandOver.prototype
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [3, 1, 2] }] }]
  t.mock.method(PlannedHandOver.prototype, 'drain', async function (this: PlannedHandOver) {
    await drain.call(this)
    await cluster.nodes[0].broker.callController(AlterPartitionReassignments, { timeoutMs: 30_000, topics })
  })
  await stop(2)
  assert.deepEqual([cluster.partition('t').replicas, leading()], [[3, 1, 2], { leader: 1, records: 2 }])
  t.mock.restoreAll()
})

test('slow followers do not block a shutdown, and the records that they lack are set aside', async t => {
  const { cluster, acceptWithout, stop, leading, setAsideOn } = await begin(t)
  await acceptWithout([1, 3])
  assert.ok((await stop(2)) < 2500)
  assert.deepEqual(leading(), { leader: 1, records: 1 })

  const [, two] = cluster.nodes
  assert.ok(two.logger.lines.some(({ level, message }) => level === 'warn' && message.startsWith('stopping before')))
  two.kill()
  await cluster.finish(two.start())
  assert.deepEqual(await setAsideOn(2), [{ startOffset: 1, endOffset: 2 }])
})

test('an election for a follower that does not catch up fails, and the leader takes writes again', async t => {
  const { cluster, acceptWithout, reassign, elect, send, leading } = await begin(t)
  await reassign([3, 2, 1])
  await acceptWithout([3])
  let code = (): unknown => 'not sent'
  cluster.clock.at(cluster.clock.now() + 100, () => (code = send(2)))
  assert.deepEqual(
    [await elect(), code(), leading()],
    [PREFERRED_LEADER_NOT_AVAILABLE, NONE, { leader: 2, records: 3 }],
  )
})

test('an election does not fail for a slow follower that is not the successor', async t => {
  const { acceptWithout, reassign, elect, leading } = await begin(t)
  await reassign([3, 2, 1])
  await acceptWithout([1])
  assert.deepEqual([await elect(), leading()], [NONE, { leader: 3, records: 2 }])
})

test('automatic leader balancing waits for the accepted records', async t => {
  const options = { 'auto.leader.rebalance.enable': 'true', 'leader.imbalance.check.interval.seconds': '3' }
  const { cluster, acceptWithout, copyAfter, reassign, leading } = await begin(t, [2, 1, 3], options)
  await acceptWithout([3])
  await reassign([3, 2, 1])
  copyAfter(4000, 3)
  await cluster.until(() => cluster.partition('t').leader === 3)
  assert.deepEqual(leading(), { leader: 3, records: 2 })
})

test('a reassignment that only removes the leader waits for the accepted records', async t => {
  const { cluster, acceptWithout, copyAfter, reassign, leading } = await begin(t)
  await acceptWithout([1, 3])
  for (const id of [1, 3]) copyAfter(200, id)
  assert.deepEqual([await reassign([3, 1]), leading()], [NONE, { leader: 3, records: 2 }])
  assert.deepEqual(cluster.partition('t').replicas, [3, 1])
})

test('a reassignment stays open until the next leader has caught up, also under a new controller', async t => {
  const { cluster, acceptWithout, copyAfter, reassign, stop, leading } = await begin(t, [2, 3])
  await acceptWithout([3])
  assert.equal(await reassign([3]), NONE)
  await stop(1)
  await cluster.clock.advance(8000)
  assert.deepEqual([leading(), cluster.partition('t').removingReplicas], [{ leader: 2, records: 2 }, [2]])

  copyAfter(0, 3)
  await cluster.until(() => cluster.partition('t').replicas.length === 1, 1000)
  assert.deepEqual(leading(), { leader: 3, records: 2 })
})

test('a reassignment that ends when its new replica joins the ISR waits for the accepted records', async t => {
  const { cluster, acceptWithout, copyAfter, reassign, leading } = await begin(t, [2, 3])
  await acceptWithout([3])
  await reassign([3, 1])
  copyAfter(1000, 3)
  await cluster.until(() => cluster.partition('t').leader === 3)
  assert.deepEqual([leading(), cluster.partition('t').replicas], [{ leader: 3, records: 2 }, [3, 1]])
})

test('a cancellation that removes the leader waits for the accepted records, or fails', async t => {
  const { cluster, acceptWithout, copyAfter, reassign, elect, stop, leading } = await begin(t, [3], {
    'min.insync.replicas': '1',
  })
  await stop(2)
  await reassign([1, 2])
  await cluster.until(() => cluster.state('t') === '3: 1,3')
  assert.equal(await elect(), NONE)
  await acceptWithout([3])
  assert.deepEqual([await reassign(null), leading()], [REQUEST_TIMED_OUT, { leader: 1, records: 2 }])

  copyAfter(200, 3)
  assert.deepEqual([await reassign(null), leading()], [NONE, { leader: 3, records: 2 }])
})

test('if the controller falls silent after the offer, writes go on, and are acknowledged when committed', async t => {
  const { cluster, replicasOf, reassign, send, copyAfter } = await begin(t)
  await reassign([3, 2, 1])
  const { lifecycle } = cluster.nodes[1].broker.parts!.broker!
  const { plannedHandOver } = cluster.nodes[1].broker.parts!.broker!.additions
  const move = { topicId: replicasOf(2).partitionOf('t', 0).topic.id, partition: 0, leaderEpoch: 0, successorId: 3 }
  const tagged = PLANNED_MOVES_TAG.write({ moves: [{ ...move, plannedAtOffset: 1 }], metadataOffset: 1 })
  const response = { throttleTimeMs: 0, errorCode: NONE, isCaughtUp: true, isFenced: false, shouldShutDown: false }
  lifecycle.close()
  plannedHandOver.onHeartbeat({ ...response, ...tagged })

  replicasOf(3).cluster!.fetchers.stop(replicasOf(3).partitionOf('t', 0))
  const code = send(2)
  await cluster.clock.advance(2500)
  assert.deepEqual([code(), replicasOf(2).partitionOf('t', 0).log.logEndOffset], ['none', 2])
  copyAfter(0, 3)
  await cluster.clock.advance(600)
  assert.equal(code(), NONE)
})

test('a leader without the feature is replaced at once, and sets aside the accepted records that it truncates', async t => {
  withoutFeature(t)
  const { acceptWithout, reassign, elect, leading, setAsideOn } = await begin(t)
  await reassign([3, 2, 1])
  await acceptWithout([1, 3])
  assert.deepEqual([await elect(), leading()], [NONE, { leader: 3, records: 1 }])
  assert.deepEqual(await setAsideOn(2), [{ startOffset: 1, endOffset: 2 }])
})

test('a leader that is reassigned away without a hand-over sets aside only the records that its successor lacks', async t => {
  withoutFeature(t)
  const { acceptWithout, reassign, setAsideOn } = await begin(t)
  await acceptWithout([1, 3])
  await reassign([3, 1])
  assert.deepEqual(await setAsideOn(2), [{ startOffset: 1, endOffset: 2 }])
})

test('an election of many partitions takes as few steps as an election of one', async t => {
  const cluster = await StallingCluster.start(t, OPTIONS)
  const partitions = Array.from({ length: 200 }, (_, partitionIndex) => ({ partitionIndex, replicas: [3, 2] }))
  await cluster.createTopic('t', new Array(partitions.length).fill([2, 3]))
  await cluster.ask(3, [AlterPartitionReassignments, 0], { timeoutMs: 30_000, topics: [{ name: 't', partitions }] })

  const request = { electionType: 0, topicPartitions: null, timeoutMs: 30_000 }
  const { replicaElectionResults } = await cluster.ask(3, [ElectLeaders, 2], request, 200)
  const elected = replicaElectionResults[0]!.partitionResult.filter(({ errorCode }) => errorCode === NONE)
  assert.deepEqual([elected.length, cluster.partition('t', 199).leader], [200, 3])
})
