import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { Produce } from '#protocol/messages/produce.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import { PROBE_ANSWER_TAG, PROBE_TAG } from '#protocol/ottla/probe-tag.js'
import { TRANSACTION_TOPIC } from '#src/controller/internal-topics.js'
import { CommitWaits } from '#src/health/commit-waits.js'
import { demotionIn } from '#src/metadata/demotion.js'
import { ResourceType } from '#src/metadata/image.js'
import { CONSOLE_CLIENT_ID } from '#src/request/audit/request-audit.js'
import { batchOf, produceRequest } from '../handlers/replica-support.js'
import { StallingCluster } from './stalling-cluster.js'

const { NONE, NOT_LEADER_OR_FOLLOWER } = ErrorCode
const CONTROLLER_PORT = 9093

/** Starts a cluster in which broker 2 leads the topic `t`, and node 1 is the active controller. */
async function begin(t: TestContext, options: Record<string, string> = {}, replicas = [2, 1, 3]) {
  const cluster = await StallingCluster.start(t, options)
  await cluster.createTopic('t', [replicas])
  assert.equal(await cluster.produce(replicas[0]!, 't'), NONE)
  assert.equal(cluster.nodes[2].broker.parts!.quorum.leaderPlace.leaderId, 1)
  const isolate = (id: number) => {
    for (const other of [1, 2, 3]) cluster.network.cut(`node${id}`, `node${other}`)
  }
  const demotedId = () => demotionIn(cluster.nodes[2].broker.parts!.image())?.brokerId ?? null
  /** Cuts broker 2 off from the controllers only. Returns when it is fenced, which only its peers can tell it. */
  const depose = () => {
    for (const other of [1, 3]) cluster.network.cut('node2', `node${other}`, CONTROLLER_PORT)
    return cluster.until(() => cluster.isFenced(2), 10_000)
  }
  return { cluster, two: cluster.nodes[1], isolate, depose, demotedId }
}

/** A fetch as kafkajs sends it, without a leader epoch. */
function fetchAt(fetchOffset: number, maxWaitMs: number) {
  const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }]
  return { maxWaitMs, minBytes: 1, topics }
}

test('an active controller that is cut off is replaced when its session expires', async t => {
  const { cluster, isolate } = await begin(t, {}, [1, 2, 3])
  isolate(1)
  await cluster.until(() => cluster.state('t') === '2: 2,3', 10_000)
})

test("with sick.broker.timeout.ms=0, a cut link changes nothing before Kafka's timeouts", async t => {
  const { cluster } = await begin(t, { 'sick.broker.timeout.ms': '0' })
  cluster.network.cut('node2', 'node3')
  await cluster.clock.advance(8000)
  assert.equal(cluster.state('t'), '2: 1,2,3')
})

test('a cut link that only transaction markers use leads to a demotion', async t => {
  const { cluster, two, demotedId } = await begin(t, {}, [3, 1])
  await cluster.createTopic(TRANSACTION_TOPIC, [[2, 1]])
  const init = { transactionalId: 'a', transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await cluster.ask(2, [InitProducerId, 1], init)
  const producer = { transactionalId: 'a', producerId, producerEpoch, transactionVersion: 2 }
  const { coordinator } = two.broker.parts!.broker!.transactions
  await cluster.finish(coordinator.addPartitions({ ...producer, topics: [{ name: 't', partitions: [0] }] }))
  cluster.network.cut('node2', 'node3')
  await cluster.clock.advance(3000)
  assert.equal(demotedId(), null)

  await cluster.finish(coordinator.end({ ...producer, isCommit: true }))
  await cluster.until(() => demotedId() === 3, 3000)
})

test('a demoted broker rejoins an ISR that needs it', async t => {
  const { cluster, demotedId } = await begin(t, {}, [1, 2, 3])
  await cluster.createTopic('other', [[2, 3, 1]])
  cluster.network.cut('node2', 'node3')
  await cluster.until(() => demotedId() !== null, 3000)
  const { partitionEpoch } = cluster.partition('t')
  await cluster.clock.advance(2000)
  assert.equal(cluster.partition('t').partitionEpoch, partitionEpoch)

  const sickId = demotedId()
  const configs = [{ name: 'min.insync.replicas', configOperation: 0, value: '3' }]
  const resources = [{ resourceType: ResourceType.TOPIC, resourceName: 't', configs }]
  await cluster.ask(1, [IncrementalAlterConfigs, 1], { resources, validateOnly: false })
  await cluster.until(() => cluster.state('t') === '1: 1,2,3', 1000)
  assert.equal(demotedId(), sickId)
})

for (const side of ['leader', 'follower'])
  test(`a ${side} throttle spares a replica after a demotion or a hand-over, but not after a restart`, async t => {
    const { cluster, two, isolate } = await begin(t)
    const configs = [{ name: `${side}.replication.throttled.rate`, configOperation: 0, value: '1' }]
    const resources = [{ resourceType: ResourceType.BROKER, resourceName: '', configs }]
    await cluster.ask(3, [IncrementalAlterConfigs, 1], { resources, validateOnly: false })
    await cluster.createTopic('slow', [[1, 2, 3]], { [`${side}.replication.throttled.replicas`]: '*' })
    const writeFor = async (seconds: number) => {
      for (let second = 0; second < seconds; second++) {
        assert.equal(await cluster.produce(1, 'slow', 0, 3000, batchOf(['x'.repeat(600_000)])), NONE)
        await cluster.clock.advance(1000)
      }
    }
    isolate(2)
    await writeFor(4)
    assert.equal(cluster.state('slow'), '1: 1,3')
    cluster.network.heal()
    await writeFor(12)
    assert.equal(cluster.state('slow'), '1: 1,2,3')

    two.stall(two.pathOf('slow'))
    await writeFor(4)
    assert.equal(cluster.state('slow'), '1: 1,3')
    two.recover()
    await writeFor(15)
    assert.equal(cluster.state('slow'), '1: 1,2,3')

    isolate(2)
    await writeFor(4)
    two.kill()
    cluster.network.heal()
    await cluster.finish(two.start())
    await writeFor(3)
    assert.equal(cluster.state('slow'), '1: 1,3')
  })

test('an isolated broker closes the connections of consumers, but still serves them and admin tools', async t => {
  const { cluster, two, isolate } = await begin(t)
  const [waiting, idle, admin] = [two.connect(), two.connect(), two.connect()]
  waiting.send(Fetch, 11, fetchAt(1, 30_000))
  idle.send(Fetch, 11, fetchAt(0, 0))
  admin.send(Metadata, 9, { topics: null })
  isolate(2)
  await cluster.until(() => waiting.transport.isDestroyed, 10_000)
  assert.equal(idle.transport.isDestroyed, false)

  idle.send(Fetch, 11, fetchAt(0, 0))
  admin.send(Metadata, 9, { topics: null })
  assert.deepEqual([idle.transport.isDestroyed, admin.transport.isDestroyed], [true, false])
  const { responses } = await cluster.ask(2, [Fetch, 11], fetchAt(0, 0))
  assert.ok(responses[0]!.partitions[0]!.records!.length > 0)
})

test('an isolated broker keeps the connection of the console', async t => {
  const { cluster, two, isolate } = await begin(t)
  const [consumer, ofConsole] = [two.connect(), two.connect()]
  ofConsole.clientId = CONSOLE_CLIENT_ID
  for (const client of [consumer, ofConsole]) client.send(Fetch, 11, fetchAt(1, 30_000))
  isolate(2)
  await cluster.until(() => consumer.transport.isDestroyed, 10_000)
  assert.equal(ofConsole.transport.isDestroyed, false)
})

test('an isolated broker takes writes with acks=1, but sends a new producer with acks=all away at once', async t => {
  const { cluster, two, isolate } = await begin(t)
  isolate(2)
  await cluster.clock.advance(12_000)
  const producer = two.connect()
  const write = async (acks: number) => {
    producer.send(Produce, 9, produceRequest(batchOf(['record']), { acks }))
    await cluster.clock.advance(50)
    if (producer.transport.isDestroyed) return 'closed'
    return producer.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode
  }
  assert.deepEqual([await write(1), await write(-1), await write(-1)], [NONE, NOT_LEADER_OR_FOLLOWER, 'closed'])
})

test('an isolated coordinator answers NOT_COORDINATOR, but can still be found', async t => {
  const { cluster, isolate } = await begin(t, { 'offsets.topic.num.partitions': '1' })
  const { nodeId } = await cluster.ask(2, [FindCoordinator, 2], { key: 'group' })
  await cluster.clock.advance(500)
  const consumer = cluster.nodes[nodeId - 1]!.connect()
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }]
  const commit = async (msMax: number) => {
    consumer.send(OffsetCommit, 5, { groupId: 'group', memberId: '', topics: [{ name: 't', partitions }] })
    await cluster.until(() => consumer.hasFrame, msMax)
    return consumer.receive(OffsetCommit, 5).topics[0]!.partitions[0]!.errorCode
  }
  assert.equal(await commit(500), NONE)
  isolate(nodeId)
  assert.deepEqual([await commit(10_000), await commit(100)], [ErrorCode.NOT_COORDINATOR, ErrorCode.NOT_COORDINATOR])

  consumer.send(FindCoordinator, 2, { key: 'group' })
  await cluster.until(() => consumer.hasFrame, 100)
  assert.equal(consumer.receive(FindCoordinator, 2).nodeId, nodeId)
})

/** Lets broker 2 coordinate the transactional ids 'b' and 'a', with different orders of replicas, and cuts it off. */
async function beginCutOff(t: TestContext, standing: string) {
  const { cluster, isolate, depose } = await begin(t)
  await cluster.createTopic(TRANSACTION_TOPIC, [
    [2, 1, 3],
    [2, 3, 1],
  ])
  const initIdempotent = async () =>
    (await cluster.ask(2, [InitProducerId, 4], { transactionalId: null, transactionTimeoutMs: -1 })).errorCode
  assert.equal(await initIdempotent(), NONE)
  if (standing === 'isolated') isolate(2)
  await depose()
  await cluster.clock.advance(2000)
  return { cluster, initIdempotent }
}

for (const standing of ['deposed', 'isolated']) {
  test(`a broker that is ${standing} names the new coordinators of transactional producers`, async t => {
    const { cluster } = await beginCutOff(t, standing)
    for (const [key, successor] of Object.entries({ a: 3, b: 1 })) {
      const find = async (id: number) => (await cluster.ask(id, [FindCoordinator, 1], { key, keyType: 1 })).nodeId
      assert.deepEqual({ named: await find(2), elected: await find(3) }, { named: successor, elected: successor })
    }
  })

  test(`a broker that is ${standing} gives ids to idempotent producers, which have no coordinator`, async t => {
    const { initIdempotent } = await beginCutOff(t, standing)
    assert.equal(await initIdempotent(), NONE)
  })
}

for (const [fault, apply] of Object.entries({
  'misses a peer': (cluster: StallingCluster) => cluster.clock.advance(1500),
  'was paused': (cluster: StallingCluster) => cluster.clock.jump(3000),
}))
  test(`a transaction coordinator that ${fault} refuses no producer for good`, async t => {
    const { cluster, two } = await begin(t)
    await cluster.createTopic(TRANSACTION_TOPIC, [[2, 3]])
    const { transactions } = two.broker.parts!.broker!
    const unknown = { transactionalId: 'a', producerId: 7, producerEpoch: 0, transactionVersion: 2 }
    const request = { ...unknown, isCommit: true, topics: [{ name: 't', partitions: [0] }] }
    const ask = async () =>
      new Set([
        await transactions.coordinator.addPartitions(request),
        (await transactions.coordinator.verifyPartitions(request))[0]!.partitions[0]!.errorCode,
        (await transactions.coordinator.end(request)).errorCode,
      ])
    assert.deepEqual(await cluster.finish(ask()), new Set([ErrorCode.INVALID_PRODUCER_ID_MAPPING]))

    cluster.network.cut('node1', 'node2')
    await apply(cluster)
    assert.deepEqual(await cluster.finish(ask()), new Set([ErrorCode.COORDINATOR_NOT_AVAILABLE]))
  })

for (const [unreplicated, expected] of [
  ['offsets.topic', { commit: NONE, transaction: ErrorCode.NOT_COORDINATOR }],
  ['transaction.state.log', { commit: ErrorCode.NOT_COORDINATOR, transaction: NONE }],
] as const)
  test(`a deposed broker keeps the clients of a coordinator with ${unreplicated}.replication.factor=1`, async t => {
    const { cluster, depose } = await begin(t, {
      'offsets.topic.num.partitions': '3',
      'transaction.state.log.num.partitions': '3',
      'transaction.state.log.min.isr': '1',
      [`${unreplicated}.replication.factor`]: '1',
    })
    const findKeyOfTwo = async (keyType: number) => {
      const { coordinators } = await cluster.ask(2, [FindCoordinator, 4], { coordinatorKeys: ['a', 'b', 'c'], keyType })
      return coordinators.find(({ nodeId }) => nodeId === 2)!.key
    }
    const [groupId, transactionalId] = [await findKeyOfTwo(0), await findKeyOfTwo(1)]
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
    const askBoth = async () => {
      const commit = await cluster.ask(2, [OffsetCommit, 5], { groupId, memberId: '', topics })
      const init = await cluster.ask(2, [InitProducerId, 1], { transactionalId, transactionTimeoutMs: 60_000 })
      return { commit: commit.topics[0]!.partitions[0]!.errorCode, transaction: init.errorCode }
    }
    await cluster.clock.advance(500)
    assert.deepEqual(await askBoth(), { commit: NONE, transaction: NONE })

    await depose()
    await cluster.clock.advance(2000)
    assert.deepEqual(await askBoth(), expected)
  })

test('a leader that gets no metadata learns from a peer that it is fenced, and closes its clients', async t => {
  const { cluster, two, depose } = await begin(t)
  const consumer = two.connect()
  consumer.send(Fetch, 11, fetchAt(1, 30_000))
  await depose()
  await cluster.until(() => consumer.transport.isDestroyed, 2000)
  assert.equal(cluster.state('t'), '1: 1,3')
})

test('the answer to the probe of a fenced broker has isFenced, which versions up to 0.31.0 need', async t => {
  const { cluster, depose } = await begin(t)
  const isFenced = async () => {
    const probe = PROBE_TAG.write({ brokerId: 2, alerts: false, padding: Buffer.alloc(0) })
    return PROBE_ANSWER_TAG.read(await cluster.ask(1, [DescribeLogDirs, 2], { topics: [], ...probe }))!.isFenced
  }
  assert.equal(await isFenced(), false)
  await depose()
  await cluster.clock.advance(500)
  assert.equal(await isFenced(), true)
})

for (const fault of ['stalled', 'isolated'] as const) {
  test(`a replaced leader that is ${fault} does not call the offsets of its successor out of range`, async t => {
    const { cluster, two, isolate } = await begin(t)
    const errorAt = async (nodeId: number, offset: number) =>
      (await cluster.ask(nodeId, [Fetch, 11], fetchAt(offset, 0))).responses[0]!.partitions[0]!.errorCode
    assert.equal(await errorAt(2, 2), ErrorCode.OFFSET_OUT_OF_RANGE)

    if (fault === 'stalled') two.stall('/a', '/b', '/metadata')
    else isolate(2)
    await cluster.until(() => cluster.state('t') === '1: 1,3')
    assert.equal(await cluster.produce(1, 't'), NONE)
    assert.deepEqual([await errorAt(1, 2), await errorAt(2, 2)], [NONE, NOT_LEADER_OR_FOLLOWER])
    // An offset before the log's start is out of range for the successor too. A stalled broker serves nobody.
    if (fault === 'isolated') assert.equal(await errorAt(2, -5), ErrorCode.OFFSET_OUT_OF_RANGE)
  })
}

test('a deposed leader counts no lag against its former followers', async t => {
  const { cluster, two, depose } = await begin(t)
  const tick = t.mock.method(CommitWaits.prototype, 'tick')
  const laggingIds = () => tick.mock.calls.slice(-cluster.nodes.length).flatMap(({ result }) => [...result!.keys()])
  await depose()
  two.connect().send(Produce, 9, produceRequest(batchOf(['record'])))
  await cluster.until(() => laggingIds().length > 0, 1000)

  await cluster.clock.advance(2500)
  assert.deepEqual(laggingIds(), [])
})

test('a deposed broker refuses writes, but not to a partition that has no other replica', async t => {
  const { cluster, two, depose } = await begin(t)
  await cluster.createTopic('kept', [[2]])
  const producer = two.connect()
  await depose()
  for (let round = 0; round < 6; round++) {
    producer.send(Produce, 9, produceRequest(batchOf(['record']), { topic: 'kept' }))
    await cluster.clock.advance(500)
    assert.equal(producer.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode, NONE)
  }
  assert.equal(await cluster.produce(2, 't', 0, 100), NOT_LEADER_OR_FOLLOWER)
})

test('a deposed broker closes only the share consumers of partitions that have moved', async t => {
  const { cluster, two, depose } = await begin(t, { 'offsets.topic.num.partitions': '1' })
  await cluster.createTopic('kept', [[2]])
  const { nodeId } = await cluster.ask(2, [FindCoordinator, 2], { key: 'group' })
  await cluster.clock.advance(500)
  const consume = async (topic: string) => {
    const member = { groupId: 'group', memberId: topic }
    await cluster.ask(nodeId, [ShareGroupHeartbeat, 1], { ...member, memberEpoch: 0, subscribedTopicNames: [topic] })
    await cluster.clock.advance(2000)
    const topicId = two.broker.parts!.image().topics.byName(topic)!.id
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }]
    const limits = { maxWaitMs: 30_000, minBytes: 1, maxRecords: 1, batchSize: 1 }
    const consumer = two.connect()
    consumer.send(ShareFetch, 1, { ...member, topics, ...limits, shareSessionEpoch: 0, forgottenTopicsData: [] })
    return consumer
  }
  const [moved, kept] = [await consume('t'), await consume('kept')]
  await depose()
  await cluster.until(() => moved.transport.isDestroyed, 2000)
  assert.deepEqual(
    { isClosed: kept.transport.isDestroyed, isAnswered: kept.hasFrame },
    { isClosed: false, isAnswered: false },
  )
})

test('a replica that is handed over ends a waiting fetch with an error', async t => {
  const { cluster, two, demotedId } = await begin(t)
  two.stall(two.pathOf('t'))
  const { responses } = await cluster.ask(2, [Fetch, 11], fetchAt(1, 30_000), 8000)
  assert.deepEqual([responses[0]!.partitions[0]!.errorCode, demotedId()], [NOT_LEADER_OR_FOLLOWER, null])
})

test('a leader that is fenced sets its acks=1 records aside, and rejoins the ISR after it has healed', async t => {
  const { cluster, two, isolate } = await begin(t)
  isolate(2)
  await cluster.ask(2, [Produce, 9], produceRequest(batchOf(['only here']), { acks: 1 }))
  await cluster.until(() => cluster.state('t') === '1: 1,3', 10_000)
  cluster.network.heal()
  await cluster.until(() => cluster.state('t') === '1: 1,2,3', 15_000)
  assert.equal(two.broker.parts!.broker!.replicas.partitionOf('t', 0).directory.setAside.entries.length, 1)
})

test('connections that a firewall has forgotten are replaced, and no leader moves', async t => {
  const { cluster } = await begin(t)
  const { partitionEpoch } = cluster.partition('t')
  cluster.network.silenceOpenConnections()
  assert.equal(await cluster.produce(2, 't', 0, 1750), NONE)
  const start = cluster.clock.now()
  await cluster.createTopic('forwarded', [[1, 2, 3]])
  assert.ok(cluster.clock.now() - start < 2500)
  await cluster.clock.advance(10_000)
  assert.equal(cluster.partition('t').partitionEpoch, partitionEpoch)
})

test('a connection whose request is only slow is kept', async t => {
  const { cluster, demotedId } = await begin(t, { 'replica.fetch.wait.max.ms': '5000' })
  await cluster.clock.advance(12_000)
  const warnings = cluster.nodes.flatMap(({ logger }) => logger.lines).filter(({ level }) => level === 'warn')
  assert.deepEqual([warnings.filter(({ message }) => /replacing|clients/.test(message)), demotedId()], [[], null])
})

test('writes do not pile up behind one that has waited for a second', async t => {
  const { cluster, two, isolate } = await begin(t, { 'sick.broker.timeout.ms': '0' })
  const { log } = two.broker.parts!.broker!.replicas.partitionOf('t', 0)
  const [producer, before] = [two.connect(), log.logEndOffset]
  isolate(2)
  for (let sent = 0; sent < 10; sent++) {
    producer.send(Produce, 9, produceRequest(batchOf(['record']), { timeoutMs: 30_000 }))
    await cluster.clock.advance(400)
  }
  assert.equal(log.logEndOffset - before, 4)
})

test('a follower that answers probes but copies nothing is demoted', async t => {
  const { cluster, demotedId } = await begin(t)
  cluster.nodes[2].broker.parts!.broker!.replicas.cluster!.fetchers.close()
  assert.deepEqual([await cluster.produce(2, 't', 0, 2750), demotedId()], [NONE, 3])
})

test('followers that all have a backlog to copy are not blamed, and neither is their leader', async t => {
  const { cluster, two, demotedId } = await begin(t)
  const { health } = two.broker.parts!.broker!.replicas.hooks
  const served = health.onFollowerServed
  health.onFollowerServed = id => served(id, 1_000_000)
  await cluster.clock.advance(600)
  for (const id of [0, 2]) cluster.nodes[id]!.broker.parts!.broker!.replicas.cluster!.fetchers.close()
  await cluster.clock.advance(50)
  two.connect().send(Produce, 9, produceRequest(batchOf(['record'])))
  await cluster.clock.advance(8000)
  assert.equal(demotedId(), null)
})

test('a follower with a backlog is blamed while its peer keeps up with ease, and only then', async t => {
  const { cluster, two, demotedId } = await begin(t)
  const { health } = two.broker.parts!.broker!.replicas.hooks
  const served = health.onFollowerServed
  let onServed = (_id: number): void => {}
  health.onFollowerServed = id => onServed(id)
  for (const id of [1, 3]) served(id, 1_000_000)
  cluster.nodes[2].broker.parts!.broker!.replicas.cluster!.fetchers.close()
  two.connect().send(Produce, 9, produceRequest(batchOf(['record'])))
  await cluster.clock.advance(5000)
  assert.equal(demotedId(), null)

  onServed = id => served(id, id === 1 ? 0 : 1_000_000)
  await cluster.until(() => demotedId() === 3, 3000)
})

test('a demoted node gives up the leadership of the quorum', async t => {
  const { cluster, two, demotedId } = await begin(t)
  await cluster.createTopic('strict', [[2, 1, 3]], { 'min.insync.replicas': '3' })
  cluster.nodes[0].broker.parts!.broker!.replicas.cluster!.fetchers.close()
  two.connect().send(Produce, 9, produceRequest(batchOf(['record']), { topic: 'strict' }))
  await cluster.until(() => demotedId() === 1, 3000)
  await cluster.until(() => cluster.nodes[2].broker.parts!.quorum.leaderPlace.leaderId > 1, 7000)
})

test('records that wait for replica.fetch.min.bytes demote nobody', async t => {
  const batching = { 'replica.fetch.min.bytes': '100000', 'replica.fetch.wait.max.ms': '4000' }
  const { cluster, demotedId } = await begin(t, batching)
  assert.deepEqual([await cluster.produce(2, 't'), demotedId()], [NONE, null])
})

test('a timeout that an idle link would reach is refused', async t => {
  await assert.rejects(begin(t, { 'sick.broker.timeout.ms': '2' }), /must be 0 or at least 1000/)
})
