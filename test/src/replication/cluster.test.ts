import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { registrationChange } from '#src/controller/nodes/broker-changes.js'
import { CommitWaits } from '#src/health/commit-waits.js'
import { checkInSync } from '#src/replication/housekeeping/replica-chores.js'
import type { Partition } from '#src/replication/partition/partition.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import { ThrottledReplicas } from '#src/replication/replication-quota.js'
import { recordsFrom } from '../../support/clients/partition-requests.js'
import type { DiskMachine } from '../../support/disks/sim-disk.js'
import { ReplicaCluster, type ReplicaClusterOptions } from '../../support/replica-cluster.js'
import type { WireClient } from '../../support/wire-client.js'
import { batchOf, breakDirectory, type ProduceOptions, produceRequest } from '../handlers/replica-support.js'

const VERSION = 9

function send(client: WireClient, values: string[], options: ProduceOptions = {}): void {
  client.send(Produce, options.version ?? VERSION, produceRequest(batchOf(values), options))
}

/** The result of the partition in the response, if there is a response. */
function answerOf(client: WireClient): { error: string; baseOffset: number } {
  const { errorCode, baseOffset } = client.receive(Produce, VERSION).responses[0]!.partitionResponses[0]!
  return { error: errorName(errorCode), baseOffset }
}

/** All values of a log, including those before its log start offset. */
function valuesOf({ log }: Partition): string[] {
  const read = log.read(log.logStartOffset, 1_000_000, log.logEndOffset, true)
  return [...recordsFrom(read?.buffer ?? null)].map(({ text }) => text)
}

/** Log end offset and high watermark of each replica. */
function ends(cluster: ReplicaCluster, topic = 't'): [number, number][] {
  return [...cluster.nodes.keys()].map(id => {
    const { log, highWatermark } = cluster.replica(id, topic)
    return [log.logEndOffset, highWatermark]
  })
}

interface Setup extends ReplicaClusterOptions {
  readonly topic?: Partial<PartitionConfig>
  readonly partitions?: number
}

/** Starts three brokers with the topic `t`, and lets `settleMs` pass. */
async function start(replicas: number[], settleMs: number, { topic, partitions, ...options }: Setup = {}) {
  const cluster = await ReplicaCluster.start(options)
  cluster.createTopic('t', replicas, topic, partitions)
  await cluster.clock.advance(settleMs)
  return cluster
}

async function followerWithTwoDirectories() {
  const cluster = await start([1, 2], 100, { logDirs: ['/one', '/two'] })
  const [from, to] = cluster.node(2).broker.directories
  return { cluster, replica: cluster.replica(2, 't'), from: from!, to: to! }
}

test('a record is acknowledged when all in-sync replicas have it, with the same bytes', async () => {
  const cluster = await start([1, 2, 3], 50)
  const client = cluster.client(1)
  send(client, ['a', 'b'])
  await cluster.clock.settle()
  assert.throws(() => answerOf(client), /no answer/)
  await cluster.clock.advance(20)
  assert.deepEqual(answerOf(client), { error: 'NONE', baseOffset: 0 })
  await cluster.clock.advance(600)
  assert.deepEqual(ends(cluster), [
    [2, 2],
    [2, 2],
    [2, 2],
  ])
  const bytes = [1, 2, 3].map(id => cluster.replica(id, 't').log.read(0, 1000, 2, true)!.buffer.toString('hex'))
  assert.equal(new Set(bytes).size, 1)
})

test('below min.insync.replicas records are rejected, or fail with NOT_ENOUGH_REPLICAS_AFTER_APPEND', async () => {
  const cluster = await start([1, 2, 3], 100, { config: { replicaLagMsMax: 2000 }, topic: { minInsyncReplicas: 2 } })
  const client = cluster.client(1)
  cluster.stopSilently(2)
  cluster.stopSilently(3)
  send(client, ['waits'], { timeoutMs: 60_000 })
  await cluster.clock.advance(100)
  cluster.fence(2)
  cluster.fence(3)
  await cluster.clock.advance(100)
  const partition = cluster.replica(1, 't')
  assert.deepEqual(partition.isr, [1])
  assert.deepEqual(
    [partition.log.logEndOffset, partition.highWatermark],
    [1, 0],
    'the ISR is too small to commit records',
  )
  const other = cluster.client(1)
  send(other, ['refused'])
  assert.equal(answerOf(other).error, 'NOT_ENOUGH_REPLICAS')
  const leaderAlone = cluster.client(1)
  send(leaderAlone, ['not committed'], { acks: 1 })
  assert.equal(answerOf(leaderAlone).error, 'NONE')
  cluster.restart(2)
  await cluster.clock.advance(3000)
  assert.equal(answerOf(client).error, 'NONE')
  assert.deepEqual(partition.isr, [1, 2])
  assert.equal(partition.highWatermark, 2)
})

test('a lagging follower leaves the ISR and joins it again after catching up', async () => {
  const cluster = await start([1, 2, 3], 100, { config: { replicaLagMsMax: 2000 } })
  cluster.network.cut('node-1', 'node-3')
  const client = cluster.client(1)
  send(client, ['a'], { timeoutMs: 60_000 })
  await cluster.clock.advance(1000)
  assert.throws(() => answerOf(client), /no answer/)
  await cluster.clock.advance(3000)
  assert.equal(answerOf(client).error, 'NONE')
  assert.deepEqual([...cluster.partition('t').isr], [1, 2])
  cluster.network.heal()
  await cluster.clock.advance(2000)
  assert.deepEqual([...cluster.partition('t').isr].sort(), [1, 2, 3])
})

test('a failed ISR change is retried, and records need its replicas meanwhile', async () => {
  const cluster = await start([1, 2, 3], 100, { config: { replicaLagMsMax: 2000 } })
  cluster.kill(3)
  cluster.refusal = ErrorCode.INELIGIBLE_REPLICA
  cluster.restart(3)
  await cluster.clock.advance(2000)
  assert.deepEqual([...cluster.partition('t').isr], [1, 2])
  const asked = cluster.alterPartitions
  assert.ok(asked > 1, 'each fetch proposes the change again')
  cluster.refusal = null
  await cluster.clock.advance(1000)
  assert.deepEqual([...cluster.partition('t').isr], [1, 2, 3])
})

test('waiting producers get an error as soon as the leader changes', async () => {
  const cluster = await start([1, 2, 3], 100)
  cluster.network.cut('node-1', 'node-2')
  cluster.network.cut('node-1', 'node-3')
  const client = cluster.client(1)
  send(client, ['lost'], { timeoutMs: 60_000 })
  await cluster.clock.advance(50)
  cluster.change('t', 0, { leader: 2 })
  await cluster.clock.advance(5)
  assert.equal(answerOf(client).error, 'NOT_LEADER_OR_FOLLOWER')
  const second = cluster.client(2)
  cluster.change('t', 0, { isr: [2, 3] })
  await cluster.clock.advance(1000)
  send(second, ['kept'])
  await cluster.clock.advance(100)
  assert.deepEqual(answerOf(second), { error: 'NONE', baseOffset: 0 })
  cluster.network.heal()
  await cluster.clock.advance(5000)
  assert.deepEqual(valuesOf(cluster.replica(1, 't')), ['kept'], 'the old leader truncates records that only it had')
})

test("a leader that missed another leader's epoch acknowledges only records that its followers have now", async () => {
  const cluster = await start([1, 2, 3], 100, { topic: { minInsyncReplicas: 2 } })
  cluster.network.cut('node-1', 'node-2')
  const client = cluster.client(1)
  send(client, ['a'], { timeoutMs: 60_000 })
  await cluster.clock.advance(50)
  assert.equal(cluster.replica(3, 't').log.logEndOffset, 1)
  const first = cluster.node(1)
  first.isAlive = false
  cluster.change('t', 0, { leader: 2 })
  await cluster.clock.advance(50)
  send(cluster.client(2), ['x'], { acks: 1 })
  await cluster.clock.advance(50)
  assert.deepEqual(valuesOf(cluster.replica(3, 't')), ['x'], 'the follower truncates records that its leader lacks')
  first.isAlive = true
  cluster.kill(2)
  await cluster.clock.advance(1)
  assert.equal(cluster.replica(1, 't').leaderEpoch, 2)
  assert.equal(client.receiveFrame(), null, 'no other replica has the record')
  await cluster.clock.advance(1000)
  assert.deepEqual(answerOf(client), { error: 'NONE', baseOffset: 0 })
  assert.deepEqual(valuesOf(cluster.replica(3, 't')), ['a'])
})

test("a new replica starts at the leader's log start offset and joins the ISR after catching up", async () => {
  const cluster = await start([1], 50)
  const client = cluster.client(1)
  for (const value of ['a', 'b', 'c', 'd']) send(client, [value])
  await cluster.clock.settle()
  cluster.replica(1, 't').deleteRecords(2)
  cluster.change('t', 0, { replicas: [1, 2], adding: [2] })
  await cluster.clock.advance(1500)
  const added = cluster.replica(2, 't')
  assert.deepEqual([added.log.logStartOffset, added.log.logEndOffset, added.highWatermark], [2, 4, 4])
  assert.deepEqual([...cluster.partition('t').isr], [1, 2])
  cluster.change('t', 0, { replicas: [2], isr: [2], leader: 2, adding: [] })
  await cluster.clock.advance(50)
  assert.throws(() => cluster.replica(1, 't'), /NOT_LEADER_OR_FOLLOWER/)
  assert.equal(cluster.replica(2, 't').isLeader, true)
})

test('a follower copies the whole first batch of a log that starts within it', async () => {
  const cluster = await start([1], 50)
  send(cluster.client(1), ['a', 'b', 'c', 'd'])
  await cluster.clock.settle()
  cluster.replica(1, 't').deleteRecords(2)
  cluster.change('t', 0, { replicas: [1, 2] })
  await cluster.clock.advance(1500)
  const { log, highWatermark } = cluster.replica(2, 't')
  assert.deepEqual([log.logStartOffset, log.logEndOffset, highWatermark], [2, 4, 4])
  assert.deepEqual(valuesOf(cluster.replica(2, 't')), ['a', 'b', 'c', 'd'])
})

test('DeleteRecords completes when all replicas have deleted the records', async () => {
  const cluster = await start([1, 2, 3], 50)
  const client = cluster.client(1)
  for (const value of ['a', 'b', 'c']) send(client, [value])
  await cluster.clock.advance(600)
  let lowWatermark = -1
  const { replicas } = cluster.node(1).broker
  void replicas.deleteRecords(cluster.replica(1, 't'), 2, 10_000).then(found => {
    lowWatermark = found
  })
  await cluster.clock.settle()
  assert.equal(lowWatermark, -1)
  await cluster.clock.advance(1100)
  assert.equal(lowWatermark, 2)
  for (const id of [2, 3]) assert.equal(cluster.replica(id, 't').log.logStartOffset, 2)
})

test('DeleteRecords waits until the followers have stored the new start, while replication goes on', async () => {
  const cluster = await start([1, 2, 3], 50)
  const client = cluster.client(1)
  send(client, ['a', 'b', 'c'])
  await cluster.clock.advance(600)
  answerOf(client)
  await Promise.all([1, 2, 3].map(id => cluster.replica(id, 't').log.sync()))
  const release = cluster.node(3).disk.holdSyncs()
  let lowWatermark = -1
  const { replicas } = cluster.node(1).broker
  void replicas.deleteRecords(cluster.replica(1, 't'), 2, 10_000).then(found => {
    lowWatermark = found
  })
  await cluster.clock.advance(2000)
  send(client, ['d'])
  await cluster.clock.advance(20)
  assert.deepEqual(answerOf(client), { error: 'NONE', baseOffset: 3 })
  assert.equal(lowWatermark, -1)

  release()
  await cluster.clock.advance(600)
  assert.equal(lowWatermark, 2)
  for (const id of [1, 2, 3]) cluster.stopSilently(id)
  for (const id of [1, 2, 3]) {
    cluster.restart(id, id)
    assert.equal(cluster.node(id).broker.directories[0]!.get('t', 0)!.logStartOffset, 2)
  }
})

test('after an unclean election longer followers truncate their logs', async () => {
  const cluster = await start([1, 2], 50, { config: { replicaLagMsMax: 1000 } })
  send(cluster.client(1), ['a'])
  await cluster.clock.advance(600)
  cluster.kill(2)
  for (const value of ['b', 'c']) send(cluster.client(1), [value])
  await cluster.clock.advance(1000)
  assert.equal(cluster.replica(1, 't').highWatermark, 3)
  cluster.kill(1)
  cluster.restart(2)
  await cluster.clock.advance(100)
  cluster.change('t', 0, { leader: 2, isr: [2] })
  await cluster.clock.advance(100)
  send(cluster.client(2), ['x'])
  cluster.restart(1)
  await cluster.clock.advance(2000)
  for (const id of [1, 2]) assert.deepEqual(valuesOf(cluster.replica(id, 't')), ['a', 'x'])
  assert.deepEqual([...cluster.partition('t').isr].sort(), [1, 2])
})

test('followers distinguish a topic from a deleted one of the same name', async () => {
  const cluster = await start([1, 2, 3], 50)
  send(cluster.client(1), ['old'])
  await cluster.clock.advance(100)
  cluster.deleteTopic('t')
  cluster.createTopic('t', [3, 2, 1])
  await cluster.clock.advance(100)
  send(cluster.client(3), ['new'])
  await cluster.clock.advance(700)
  for (const id of [1, 2, 3]) assert.deepEqual(valuesOf(cluster.replica(id, 't')), ['new'])
})

const RACK_AWARE: Setup = {
  config: { replicaSelectorClass: 'org.apache.kafka.common.replica.RackAwareReplicaSelector' },
  rackOf: id => `rack-${id}`,
}

test('a consumer reads committed records from the replica in its rack', async () => {
  const cluster = await start([1, 2, 3], 50, RACK_AWARE)
  send(cluster.client(1), ['a'])
  await cluster.clock.advance(700)
  const fetchFrom = (id: number, rackId: string) => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
    const topics = [{ topicId: cluster.topicIds.get('t')!, partitions }]
    const client = cluster.client(id)
    const request = { replicaId: -1, maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [], rackId }
    const { errorCode, preferredReadReplica, records, highWatermark } = client.ask(Fetch, 13, request).responses[0]!
      .partitions[0]!
    return [errorName(errorCode), preferredReadReplica, (records?.length ?? 0) > 0, highWatermark]
  }
  assert.deepEqual(fetchFrom(1, 'rack-3'), ['NONE', 3, false, 1])
  assert.deepEqual(fetchFrom(3, 'rack-3'), ['NONE', -1, true, 1])
  assert.deepEqual(fetchFrom(1, 'rack-1'), ['NONE', -1, true, 1])
  assert.deepEqual(fetchFrom(1, 'nowhere'), ['NONE', -1, true, 1])
})

test('a fetch session names the replica in its rack when that rejoins the ISR of an idle partition', async () => {
  const cluster = await start([1, 2], 50, RACK_AWARE)
  send(cluster.client(1), ['a'])
  await cluster.clock.advance(700)
  const client = cluster.client(1)
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
  const topics = [{ topicId: cluster.topicIds.get('t')!, partitions }]
  const request = { replicaId: -1, maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [], rackId: 'rack-3' }
  const { sessionId, responses } = client.ask(Fetch, 13, { ...request, sessionEpoch: 0 })
  assert.equal(responses[0]!.partitions[0]!.preferredReadReplica, -1)

  cluster.change('t', 0, { replicas: [1, 2, 3] })
  await cluster.clock.advance(3000)
  assert.deepEqual([...cluster.partition('t').isr], [1, 2, 3])
  for (const sessionEpoch of [1, 2]) {
    const next = client.ask(Fetch, 13, { ...request, topics: [], sessionId, sessionEpoch })
    assert.equal(next.responses[0]?.partitions[0]?.preferredReadReplica, 3)
  }
})

test('only throttled replicas are limited by the replication quota', async () => {
  const config = { leaderBytesPerSecondMax: 1000, replicaFetchBytesMax: 5000 }
  const topic = { leaderThrottledReplicas: ThrottledReplicas.of(['0:1']) }
  const cluster = await start([1], 50, { config, topic })
  const client = cluster.client(1)
  for (let i = 0; i < 40; i++) send(client, ['x'.repeat(1000)])
  await cluster.clock.settle()
  cluster.change('t', 0, { replicas: [1, 2], adding: [2] })
  await cluster.clock.advance(3000)
  assert.deepEqual([...cluster.partition('t').isr], [1])
  await cluster.clock.advance(90_000)
  assert.deepEqual([...cluster.partition('t').isr], [1, 2])
})

test('a failed log directory stops only its own followers', async () => {
  const cluster = await start([1, 2], 50, { logDirs: ['/one', '/two'], partitions: 2 })
  const [first, second] = [0, 1].map(index => cluster.replica(2, 't', index))
  assert.notEqual(first!.directory, second!.directory)
  cluster.node(2).disk.failAt(1, 'EIO')
  send(cluster.client(1), ['a'])
  await cluster.clock.advance(700)
  assert.deepEqual([first!.isOffline, second!.isOffline], [true, false])
  send(cluster.client(1), ['b'], { partition: 1 })
  await cluster.clock.advance(700)
  assert.equal(second!.log.logEndOffset, 1)
})

test('a log directory that fails when a replica starts to follow takes only its own replicas offline', async () => {
  const cluster = await start([1, 2], 50, { logDirs: ['/one', '/two'], partitions: 2 })
  const { directory, log } = cluster.replica(2, 't')
  for (const partition of [0, 1]) send(cluster.client(1), ['a'], { partition })
  await cluster.clock.advance(700)
  // After a clean shutdown, leader epochs are not read until they are needed.
  const closed = cluster.node(2).broker.close()
  await cluster.clock.advance(50)
  await closed
  cluster.kill(2)
  const { disk } = cluster.node(2)
  const before = disk.killed.bind(disk)
  disk.killed = () => {
    const after = before()
    after.machine = failingReads(`${log.directoryPath}/leader-epoch-checkpoint`)
    return after
  }
  cluster.restart(2)
  await cluster.clock.advance(50)
  const [first, second] = [0, 1].map(index => cluster.replica(2, 't', index))
  assert.deepEqual([first!.isOffline, second!.isOffline], [true, false])
  assert.equal(first!.directory.path, directory.path)
  send(cluster.client(1), ['b'], { partition: 1 })
  await cluster.clock.advance(700)
  assert.equal(second!.log.logEndOffset, 2)
})

/** A disk that cannot read one file. */
function failingReads(file: string): DiskMachine {
  return {
    beforeIo: () => {},
    beforeRead: path => {
      if (path === file) throw Object.assign(new Error(`EIO: i/o error, read ${path}`), { code: 'EIO' })
    },
    waitForDevice: () => Promise.resolve(),
    blockOnDevice: () => {},
    changed: () => {},
    wallTime: () => 0,
  }
}

test('the controller learns the log directory of a replica, and the new one before a move completes', async () => {
  const { cluster, replica, from, to } = await followerWithTwoDirectories()
  const told = () => cluster.assignments.filter(each => each.brokerId === 2).map(({ directoryId }) => directoryId)
  assert.deepEqual(told(), [from.metaProperties!.directoryId])
  send(cluster.client(1), ['a'])
  await cluster.clock.advance(700)
  cluster.node(2).broker.replicas.futures.move(replica, to)
  cluster.metadataDelayMs = () => 200
  await cluster.clock.advance(150)
  assert.equal(replica.directory, from, 'the move waits for the controller')
  await cluster.clock.advance(600)
  assert.equal(replica.directory, to)
  assert.deepEqual(
    told(),
    [from, to].map(directory => directory.metaProperties!.directoryId),
  )
  send(cluster.client(1), ['b'])
  await cluster.clock.advance(700)
  assert.deepEqual(valuesOf(replica), ['a', 'b'])
})

test('a move completes although the controller has refused its directory for a while', async () => {
  const { cluster, replica, from, to } = await followerWithTwoDirectories()
  cluster.assignmentCode = ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
  cluster.node(2).broker.replicas.futures.move(replica, to)
  await cluster.clock.advance(2500)
  assert.equal(replica.directory.path, from.path)
  cluster.assignmentCode = ErrorCode.NONE
  await cluster.clock.advance(1500)
  assert.equal(replica.directory.path, to.path)
})

test('after a failed move the controller learns the old log directory again', async () => {
  const { cluster, replica, from, to } = await followerWithTwoDirectories()
  cluster.node(2).broker.replicas.futures.move(replica, to)
  cluster.metadataDelayMs = () => 200
  await cluster.clock.advance(50)
  assert.equal(replica.directory, from, 'the move waits for the controller')
  breakDirectory(cluster.node(2).disk, from)
  await cluster.clock.advance(2000)
  assert.deepEqual([replica.directory, replica.isOffline], [from, true])
  assert.equal(cluster.partition('t').directories[1], from.metaProperties!.directoryId)
})

test('the controller learns the directory of a replica that was removed and added in one metadata change', async () => {
  const { cluster, replica } = await followerWithTwoDirectories()
  cluster.assignments.length = 0
  cluster.change('t', 0, { replicas: [1], isr: [1] })
  cluster.change('t', 0, { replicas: [1, 2], isr: [1] })
  assert.equal(cluster.partition('t').directories[1], 'AAAAAAAAAAAAAAAAAAAAAQ')
  await cluster.clock.advance(100)
  assert.equal(cluster.replica(2, 't'), replica)
  const directoryId = replica.directory.metaProperties!.directoryId
  assert.equal(cluster.partition('t').directories[1], directoryId)
  const told = cluster.assignments.filter(each => each.brokerId === 2)
  assert.deepEqual(told, [{ brokerId: 2, directoryId, partition: 0 }])
})

test("with flush.messages a follower's records count only after its sync", async () => {
  const cluster = await start([1, 2], 50, { topic: { flushMessages: 1 } })
  const release = cluster.node(2).disk.holdSyncs()
  const client = cluster.client(1)
  send(client, ['a'], { timeoutMs: 10_000 })
  await cluster.clock.advance(1000)
  assert.equal(cluster.replica(2, 't').log.logEndOffset, 1)
  assert.throws(() => answerOf(client), /no answer/)
  release()
  await cluster.clock.advance(100)
  assert.equal(answerOf(client).error, 'NONE')
})

test('a fetch with an old broker epoch is rejected', async () => {
  const cluster = await start([1, 2], 50)
  const partitions = [{ partition: 0, currentLeaderEpoch: 0, fetchOffset: 0, logStartOffset: 0, partitionMaxBytes: 1 }]
  const ask = (replicaEpoch: number) => {
    const topics = [{ topicId: cluster.topicIds.get('t')!, partitions }]
    const replicaState = { replicaId: 2, replicaEpoch }
    const request = { maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [], replicaState }
    const { responses } = cluster.client(1).ask(Fetch, 15, request)
    return errorName(responses[0]!.partitions[0]!.errorCode)
  }
  assert.equal(ask(cluster.node(2).brokerEpoch), 'NONE')
  assert.equal(ask(cluster.node(2).brokerEpoch - 1), 'NOT_LEADER_OR_FOLLOWER')
  assert.equal(ask(-1), 'NONE')
})

test("a follower's fetch reads only changed partitions, and misses none", async () => {
  const cluster = await start([1, 2, 3], 2000, { config: { replicaLagMsMax: 2000 }, partitions: 50 })
  const { replicas } = cluster.node(1).broker
  const unsettled = () => [...replicas.sessions.all()].map(({ followerSession }) => followerSession!.unsettled.size)
  assert.deepEqual(unsettled(), [0, 0])
  assert.ok(replicas.parking.size === 2, 'the fetches are waiting')
  const client = cluster.client(1)
  send(client, ['a'], { partition: 7 })
  await cluster.clock.settle()
  assert.deepEqual(unsettled(), [1, 1])
  await cluster.clock.advance(700)
  assert.equal(answerOf(client).error, 'NONE')
  assert.deepEqual(unsettled(), [0, 0])
  for (const id of [1, 2, 3]) assert.equal(cluster.replica(id, 't', 7).highWatermark, 1)
  // The ISR of a partition that was idle for longer than replica.lag.time.max.ms does not shrink after a new record.
  await cluster.clock.advance(10_000)
  send(client, ['b'], { partition: 8 })
  await cluster.clock.advance(0)
  for (const _ of checkInSync(replicas));
  await cluster.clock.advance(20)
  assert.equal(answerOf(client).error, 'NONE')
  assert.equal(cluster.alterPartitions, 0)
  // The followers learn the new log start offset and the new epoch.
  replicas.partitionOf('t', 7).deleteRecords(1)
  cluster.change('t', 9, { leader: 1 })
  await cluster.clock.advance(1500)
  for (const id of [2, 3]) assert.equal(cluster.replica(id, 't', 7).log.logStartOffset, 1)
  send(client, ['c'], { partition: 9 })
  await cluster.clock.advance(100)
  assert.equal(answerOf(client).error, 'NONE')
})

test('a record does not wait for a follower that has not fetched since it left the ISR', async () => {
  const cluster = await start([1, 2, 3], 100)
  cluster.stopSilently(3)
  cluster.change('t', 0, { isr: [1, 2] })
  const client = cluster.client(1)
  send(client, ['a'])
  await cluster.clock.advance(20)
  assert.equal(answerOf(client).error, 'NONE')
})

/** Follower 3 has left the ISR, and has fetched since. It was caught up and may join, so a record waits for it. */
async function waitForFormerMember(): Promise<{ cluster: ReplicaCluster; client: WireClient }> {
  const cluster = await start([1, 2, 3], 100, { config: { replicaLagMsMax: 10_000 } })
  cluster.refusal = ErrorCode.INELIGIBLE_REPLICA
  cluster.change('t', 0, { isr: [1, 2] })
  await cluster.clock.advance(600)
  cluster.stopSilently(3)
  const client = cluster.client(1)
  send(client, ['a'], { timeoutMs: 60_000 })
  await cluster.clock.advance(2000)
  assert.throws(() => answerOf(client), /no answer/)
  return { cluster, client }
}

test('a record stops waiting for a follower outside the ISR when that is fenced', async () => {
  const { cluster, client } = await waitForFormerMember()
  cluster.fence(3)
  await cluster.clock.advance(20)
  assert.equal(answerOf(client).error, 'NONE')
})

test('a record stops waiting for a follower outside the ISR when its log directory fails', async () => {
  const { cluster, client } = await waitForFormerMember()
  const { brokerEpoch } = cluster.node(3)
  cluster.write(registrationChange(2, { brokerId: 3, brokerEpoch, logDirs: [cluster.random.uuid()] }))
  await cluster.clock.advance(20)
  assert.equal(answerOf(client).error, 'NONE')
})

test('a record stops waiting for a follower outside the ISR when that has lagged for too long', async () => {
  const { cluster, client } = await waitForFormerMember()
  await cluster.clock.advance(14_000)
  assert.equal(answerOf(client).error, 'NONE')
})

test('a record stops waiting for a follower outside the ISR at the timeout for sick brokers', async () => {
  const { cluster, client } = await waitForFormerMember()
  const waits = new CommitWaits(1)
  waits.watch(cluster.replica(1, 't', 0))
  const waitedMs = Array.from({ length: 6 }, () => waits.tick(cluster.clock.now(), 1000).get(3) ?? 0)
  assert.deepEqual(waitedMs, [0, 250, 500, 750, 1000, 0])
  await cluster.clock.advance(20)
  assert.equal(answerOf(client).error, 'NONE')
})
