import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { appendFetched } from '#src/replication/follower/follower-log.js'
import { NO_HOOKS } from '#src/replication/hooks.js'
import { startMs } from '../../../storage/support.js'
import { tiered } from '../../../storage/tiered-support.js'
import {
  batchOf,
  produceRequest,
  produceTo,
  replicaSetting,
  restartBroker,
  settingWithTopic,
} from '../../handlers/replica-support.js'
import { alone, pretendHighWatermark, refusalOf, settle, TestReplica } from './support.js'

async function leading() {
  const { broker, client, partition } = await settingWithTopic(1, { replicas: [1, 2], isr: [1], leaderEpoch: 4 })
  produceTo(client, batchOf(['a', 'b']))
  const image = broker.metadata.topics.partition('t', 0)!
  return { partition, image }
}

test('a decreasing leader epoch violates an invariant', async () => {
  const { partition, image } = await leading()
  const older = { ...image, leaderEpoch: 3, partitionEpoch: image.partitionEpoch + 1 }
  assert.throws(() => partition.apply(older), /epochs never decrease: t-0 1@4 -> 1@3/)
})

test('a high watermark outside of the log violates an invariant', async () => {
  const { partition } = await leading()
  assert.equal(partition.lastStableOffset, 2)
  pretendHighWatermark(partition, 3)
  assert.throws(() => partition.lastStableOffset, /offsets are in order: t-0 has start 0, .* high watermark 3, end 2/)
  pretendHighWatermark(partition, 2)
  partition.deleteRecords(2)
  pretendHighWatermark(partition, 1)
  assert.throws(() => partition.lastStableOffset, /offsets are in order: t-0 has start 2, .* high watermark 1, end 2/)
})

test('wrong offsets from a leader are refused and leave the offsets of the follower in order', async () => {
  const { broker, partition } = await settingWithTopic(1, { replicas: [1, 2], isr: [1, 2] })
  broker.changePartition('t', 0, { leader: 2 })
  const batchAt = (baseOffset: bigint) => {
    const batch = Buffer.from(batchOf([...'abcdefghij']))
    batch.writeBigInt64BE(baseOffset)
    return batch
  }
  const cases = [
    [batchAt(-1n), 'UNEXPECTED_APPEND_OFFSET'],
    [Buffer.concat([batchAt(0n), batchAt(0n)]), 'CORRUPT_MESSAGE'],
  ] as const
  for (const [records, code] of cases) {
    partition.restartAt(5)
    const data = { records, highWatermark: 10, logStartOffset: 5 }
    assert.throws(() => appendFetched(partition, 1, data, 0, NO_HOOKS.repair), { code })
    assert.ok(partition.log.logStartOffset >= 0)
    assert.equal(partition.lastStableOffset, partition.log.logEndOffset)
  }
})

test('a second leader in the same epoch violates an invariant', async () => {
  const { partition, image } = await leading()
  const other = { ...image, leader: 2, partitionEpoch: image.partitionEpoch + 1 }
  assert.throws(() => partition.apply(other), /one leader per epoch: t-0 1@4 -> 2@4/)
})

test('older metadata is ignored', async () => {
  const { partition, image } = await leading()
  partition.apply({ ...image, leader: 2, leaderEpoch: 3, partitionEpoch: image.partitionEpoch - 1 })
  assert.equal(partition.isLeader, true)
})

test('a leader that truncates its log violates an invariant', async () => {
  const { partition } = await leading()
  assert.throws(() => partition.truncateTo(1), /the high watermark never decreases/)
  assert.throws(() => partition.restartAt(5), /the high watermark never decreases/)
  assert.equal(partition.log.logEndOffset, 2)
})

test('flush.messages=1: records from a killed process count only after a sync', async () => {
  const config = { flushMessages: 1 }
  const first = await settingWithTopic(1, { config })
  const releaseFirst = first.disk.holdSyncs()
  const batch = batchOf(['a'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  first.client.send(Produce, 9, produceRequest(batch))
  await first.clock.settle()
  assert.equal(first.client.receiveFrame(), null)
  const disk = first.disk.killed()
  releaseFirst()
  const release = disk.holdSyncs()
  const { broker, client, clock } = await restartBroker(first, { config, leaderEpoch: 1 }, { disk })
  const partition = broker.replicas.partitionOf('t', 0)
  assert.deepEqual([partition.log.logEndOffset, partition.highWatermark], [1, 0])
  client.send(Produce, 9, produceRequest(batch))
  await clock.settle()
  assert.equal(client.receiveFrame(), null, 'the repeated batch is not acknowledged either')
  release()
  await clock.settle()
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.baseOffset, 0)
  assert.equal(partition.highWatermark, 1)
})

test('a follower prunes share state only when the newer snapshots are on its device', async () => {
  const { broker, disk, clock } = await replicaSetting()
  broker.createTopic('__share_group_state', 1, { replicas: [1, 2], isr: [1] })
  const partition = broker.replicas.partitionOf('__share_group_state', 0)
  partition.appender.appendFromCoordinator(batchOf(['old', 'new']), 0)
  broker.changePartition('__share_group_state', 0, { leader: 2, isr: [1, 2] })
  partition.followLeader(3, 1)
  await clock.settle()
  const release = disk.holdSyncs()
  partition.followLeader(2, 1)
  await clock.settle()
  assert.equal(partition.log.logStartOffset, 0)
  release()
  await clock.settle()
  assert.deepEqual([partition.log.logStartOffset, partition.log.recoveryPoint], [1, 2])
})

test('a batch of a coordinator above max.message.bytes is replicated and recovered', async () => {
  const { partition } = await leading()
  partition.appender.appendFromCoordinator(batchOf(['x'.repeat(3_000_000)]), 0, 0, null, true)
  const follower = await settingWithTopic(1, { replicas: [2, 1] })
  for (const offset of [0, 2]) {
    const records = Buffer.from(partition.log.read(offset, 1, 3, true)!.buffer)
    appendFetched(follower.partition, 4, { records, highWatermark: 0, logStartOffset: 0 }, 0, NO_HOOKS.repair)
  }
  const { broker } = await restartBroker(follower, { leaderEpoch: 5 })
  assert.ok(broker.replicas.partitionOf('t', 0).log.read(2, 1, 3, true)!.buffer.length > 3_000_000)
})

test('a coordinator cannot append a batch that recovery and followers would refuse', async () => {
  const { partition } = await leading()
  const batch = Buffer.alloc(129 * 1024 * 1024)
  batchOf(['a']).copy(batch)
  batch.writeInt32BE(batch.length - 12, 8)
  assert.throws(() => partition.appender.appendFromCoordinator(batch, 0, 0, null, true), { code: 'MESSAGE_TOO_LARGE' })
})

test("a follower that ends inside the leader's first batch starts anew only if its records are deleted", async () => {
  const { broker, client, partition } = await settingWithTopic(1, { replicas: [1, 2], isr: [1, 2] })
  for (const value of 'abc') produceTo(client, batchOf([value]), { acks: 1 })
  broker.changePartition('t', 0, { leader: 2 })
  const records = Buffer.from(batchOf([...'xyz']))
  records.writeBigInt64BE(2n)
  const append = (logStartOffset: number) =>
    appendFetched(partition, 1, { records, highWatermark: 5, logStartOffset }, 0, NO_HOOKS.repair)
  assert.throws(() => append(2), { code: 'UNEXPECTED_APPEND_OFFSET' })
  assert.deepEqual([partition.log.logStartOffset, partition.log.logEndOffset], [0, 3])
  append(3)
  assert.deepEqual([partition.log.logStartOffset, partition.log.logEndOffset], [3, 5])
})

/* ---- Role ---- */

test('a checkpointed high watermark beyond the log is capped at the log end', () => {
  assert.equal(new TestReplica({ records: 3, highWatermark: 9 }).partition.highWatermark, 3)
})

test('a request needs the current leader epoch, an online replica, and the leader if it asks for it', () => {
  const replica = new TestReplica().elect(1, { leaderEpoch: 5 })
  const { partition } = replica
  const refusal = (epoch: number, onlyLeader = true) => refusalOf(() => partition.requireEpoch(epoch, onlyLeader))
  assert.deepEqual([refusal(-1), refusal(5), partition.isServing], ['NONE', 'NONE', true])
  assert.deepEqual([refusal(4), refusal(6)], ['FENCED_LEADER_EPOCH', 'UNKNOWN_LEADER_EPOCH'])
  replica.elect(2)
  assert.deepEqual([refusal(6), refusal(6, false), partition.isServing], ['NOT_LEADER_OR_FOLLOWER', 'NONE', false])
  partition.goOffline()
  assert.equal(refusal(6, false), 'KAFKA_STORAGE_ERROR')
})

test('consumers cannot read a partition that is being restored, but can read one that is mirrored', () => {
  const refusal = (kind: 'restore' | 'mirror') => {
    const { partition } = new TestReplica({ config: { copyWriter: { kind, epoch: 1, nonce: 'n', name: 'copy' } } })
    return refusalOf(() => partition.requireReadable())
  }
  assert.deepEqual([refusal('restore'), refusal('mirror')], ['REPLICA_NOT_AVAILABLE', 'NONE'])
})

test('gathered batches are written before their leader epoch ends, and not for a change of the ISR', () => {
  const endAfter = (change: (replica: TestReplica) => unknown) => {
    const replica = new TestReplica().elect(1)
    replica.gather()
    change(replica)
    return [replica.partition.log.logEndOffset, replica.partition.leaderEpochStartOffset]
  }
  const reelected = endAfter(replica => replica.elect(1))
  const deposed = endAfter(replica => replica.elect(2))
  const resigned = endAfter(replica => replica.partition.resign())
  const shrunk = endAfter(replica => replica.change({ isr: [1] }))
  const expected = { reelected: [1, 1], deposed: [1, -1], resigned: [1, -1], shrunk: [0, 0] }
  assert.deepEqual({ reelected, deposed, resigned, shrunk }, expected)
})

test('a leader that has resigned leads again only in a later leader epoch', () => {
  const replica = new TestReplica().elect(1)
  replica.partition.resign()
  assert.equal(replica.change({ isr: [1] }).partition.isLeader, false)
  assert.equal(replica.elect(1).partition.isLeader, true)
})

test('metadata that shrinks the ISR commits records, and keeps the start of the leader epoch', () => {
  const replica = new TestReplica({ records: 2 }).elect(1)
  replica.produce()
  const { highWatermark, leaderEpochStartOffset, isr } = replica.change({ isr: [1] }).partition
  assert.deepEqual([highWatermark, leaderEpochStartOffset, isr], [3, 2, [1]])
})

test('a leader that is elected again keeps its waiting writes and the offsets of its followers', () => {
  const replica = new TestReplica({ records: 2 }).elect(1, { replicas: [1, 2, 3], isr: [1, 2, 3] })
  const write = replica.wait('whenCommitted', 2)
  replica.fetch(2, 2)
  replica.elect(1, { isr: [1, 2] })
  assert.equal(write.outcome, 'reached')
})

test('a leader epoch enters the history of the log at its first use, and only while this broker leads', () => {
  const replica = new TestReplica({ records: 2 }).elect(1)
  const { partition } = replica
  assert.deepEqual([partition.log.latestEpoch, partition.logWithEpoch.latestEpoch], [0, 1])
  replica.elect(1).elect(2)
  assert.equal(partition.logWithEpoch.latestEpoch, 1)
})

const losses: Record<string, readonly [(replica: TestReplica) => unknown, string]> = {
  'another broker is elected': [replica => replica.elect(2), 'NOT_LEADER_OR_FOLLOWER'],
  'the leader resigns': [replica => replica.partition.resign(), 'NOT_LEADER_OR_FOLLOWER'],
  'the replica is removed': [replica => replica.partition.markRemoved(), 'NOT_LEADER_OR_FOLLOWER'],
  'the replica goes offline': [replica => replica.partition.goOffline(), 'KAFKA_STORAGE_ERROR'],
}

for (const [name, [lose, error]] of Object.entries(losses)) {
  test(`when ${name}, waiting and later writes fail with ${error}, and fetches wake`, () => {
    const replica = new TestReplica({ config: { flushMessages: 1 } }).elect(1)
    replica.produce()
    const waiting = (['whenStored', 'whenCommitted', 'whenConfirmed'] as const).map(until => replica.wait(until, 1))
    assert.ok(replica.isWokenBy(() => lose(replica)))
    const later = [replica.wait('whenCommitted', 1), replica.wait('whenConfirmed', 1)]
    for (const { outcome } of [...waiting, ...later]) assert.equal(outcome, error)
  })
}

test('a write whose sync is pending fails at once on a replica that is offline or removed', () => {
  for (const name of ['the replica is removed', 'the replica goes offline']) {
    const [lose, error] = losses[name]!
    const replica = new TestReplica({ config: { flushMessages: 1 } }).elect(1)
    replica.produce()
    lose(replica)
    assert.equal(replica.wait('whenStored', 1).outcome, error)
  }
})

test('a follower tells its loss listeners of a new leader epoch and, once, that it is offline', () => {
  const replica = new TestReplica().elect(2)
  let calls = 0
  replica.partition.waiting.lossListeners.add(() => calls++)
  replica.change({ isr: [2] })
  assert.equal(calls, 0)
  replica.elect(2)
  assert.equal(calls, 1)
  replica.partition.goOffline()
  replica.partition.goOffline()
  assert.equal(calls, 2)
})

test('new metadata wakes the fetches of a partition, if it has any', () => {
  const replica = new TestReplica().elect(1)
  assert.equal(replica.host.asked.wakeUps, 0)
  assert.ok(replica.isWokenBy(() => replica.change({ isr: [1] })))
})

/* ---- Changes of the ISR and of the topic config ---- */

/**
 * Returns a leader that has two records from an earlier epoch,
 * and has proposed to remove its lagging follower from the ISR.
 */
function shrinking(minInsyncReplicas = 1) {
  const replica = new TestReplica({ records: 2, config: { minInsyncReplicas } }).elect(1)
  replica.host.nowMs = 40_000
  const proposal = replica.partition.leader!.shrink(2, 40_000)!
  const response = { ...proposal, errorCode: ErrorCode.NONE, partitionEpoch: proposal.partitionEpoch + 1 }
  return { replica, partition: replica.partition, accept: () => replica.partition.settleIsr(proposal, response) }
}

test('an ISR that the controller has accepted takes effect before the metadata shows it', () => {
  const { replica, partition, accept } = shrinking()
  assert.deepEqual([accept(), partition.isr, partition.highWatermark], ['committed', [1], 2])
  partition.apply(replica.image)
  assert.deepEqual(partition.isr, [1])
})

test('the metadata of an accepted ISR is still applied, because only it shows that the ELR is empty', () => {
  const { replica, partition, accept } = shrinking(2)
  assert.deepEqual([accept(), partition.highWatermark], ['committed', 0])
  replica.change({ isr: [1], elr: [] })
  assert.equal(partition.highWatermark, 2)
})

test('a follower ignores the response to a proposal from its time as leader', () => {
  const { replica, partition, accept } = shrinking()
  replica.elect(2)
  assert.deepEqual([accept(), partition.isr], ['superseded', [1, 2]])
})

test('records stop waiting for a replica when the controller refuses to add it to the ISR', () => {
  const replica = new TestReplica().elect(1, { isr: [1] })
  const { partition } = replica
  replica.fetch(2, 0)
  const proposal = partition.leader!.expand(2, 0, 0)!
  replica.host.nowMs = 40_000
  replica.produce()
  const refuse = (errorCode: number) => [
    partition.settleIsr(proposal, { ...proposal, errorCode }),
    partition.highWatermark,
  ]
  assert.deepEqual(refuse(ErrorCode.NOT_CONTROLLER), ['retry', 0])
  assert.deepEqual(refuse(ErrorCode.INELIGIBLE_REPLICA), ['rolled back', 1])
})

test('a lower min.insync.replicas commits the records that were waiting for it', () => {
  const replica = new TestReplica({ config: { minInsyncReplicas: 2 } }).elect(1, { isr: [1] })
  replica.produce()
  assert.equal(replica.partition.highWatermark, 0)
  replica.configure({ minInsyncReplicas: 1 })
  assert.equal(replica.partition.highWatermark, 1)
})

test('a new topic config reaches the log, the future replica and the validation of batches', () => {
  const replica = new TestReplica().elect(2)
  const future = replica.startMove(0)
  replica.configure({ maxMessageBytes: 500 })
  const { log, appender } = replica.partition
  const limits = [log.config.maxMessageBytes, future.log.config.maxMessageBytes, appender.policy.messageBytesMax]
  assert.deepEqual(limits, [500, 500, 500])
})

test('only a config that turns tiering on or off checkpoints the log start offset and wakes fetches', () => {
  const replica = new TestReplica().elect(2)
  const checkpoint = mock.method(replica.partition.directory, 'checkpointLogStartOffsets').mock
  const effects = [{ retentionMs: 5 }, tiered(), { tiering: null }].map(config => {
    return `woken ${replica.isWokenBy(() => replica.configure(config))}, checkpoints ${checkpoint.callCount()}`
  })
  assert.deepEqual(effects, ['woken false, checkpoints 0', 'woken true, checkpoints 1', 'woken true, checkpoints 2'])
})

/* ---- The log of a follower ---- */

test("a follower adopts the leader's offsets up to its own log end, and never lowers them", () => {
  const replica = new TestReplica({ records: 5 }).elect(2)
  const { partition } = replica
  const follow = (highWatermark: number, logStartOffset: number) => {
    assert.ok(replica.isWokenBy(() => partition.followLeader(highWatermark, logStartOffset)))
    return [partition.highWatermark, partition.log.logStartOffset]
  }
  assert.deepEqual(follow(3, 1), [3, 1])
  assert.deepEqual(follow(2, 0), [3, 1])
  assert.deepEqual(follow(9, 7), [5, 5])
})

/** Returns a follower of `__share_group_state` that has three unsynced records. */
const shareFollower = () => new TestReplica({ topic: '__share_group_state', records: 3 }).elect(2)

test('a follower syncs share state only to prune it, and only if it has all committed records', async () => {
  const { partition } = shareFollower()
  partition.log.sync = () => assert.fail('the log is synced')
  partition.followLeader(3, 0)
  partition.followLeader(4, 2)
  await settle()
  assert.equal(partition.log.logStartOffset, 0)
})

const duringPruning: Record<string, readonly [(replica: TestReplica) => unknown, number]> = {
  'nothing else happens': [() => {}, 2],
  'the log is truncated': [({ partition }) => partition.truncateTo(2), 0],
  'the log is replaced': [replica => replica.startMove(3).finish(), 0],
  'the replica is removed': [({ partition }) => partition.markRemoved(), 0],
  'the replica goes offline': [({ partition }) => partition.goOffline(), 0],
  'the replica is elected': [replica => replica.elect(1), 0],
}

for (const [name, [happen, start]] of Object.entries(duringPruning)) {
  test(`share state is ${start > 0 ? 'pruned' : 'kept'} if ${name} during its sync`, async () => {
    const replica = shareFollower()
    const { log } = replica.partition
    replica.partition.followLeader(3, 2)
    happen(replica)
    await settle()
    assert.deepEqual([log.logStartOffset, replica.host.syncFailures], [start, []])
  })
}

test('share state is kept if its sync fails, and the broker is told', async () => {
  const { partition, disk, host } = shareFollower()
  disk.isReadOnly = true
  partition.followLeader(3, 2)
  await settle()
  assert.deepEqual([partition.log.logStartOffset, host.syncFailures], [0, ['KAFKA_STORAGE_ERROR']])
})

test('a truncation waits for the data of both logs, and fails only with the current log', async () => {
  const replica = new TestReplica({ records: 3 }).elect(2)
  const { partition } = replica
  const future = replica.startMove(3)
  assert.equal(partition.prepareTruncation(1), null)
  const steps: string[] = []
  future.log.prepareTruncation = async () => {
    await settle()
    steps.push('the future replica fails')
    throw new Error('future')
  }
  await partition.prepareTruncation(1)
  assert.deepEqual(steps, ['the future replica fails'])
  partition.log.prepareTruncation = () => Promise.reject(new Error('current'))
  await assert.rejects(partition.prepareTruncation(1)!, /current/)
})

test('a truncation cuts the future replica too, and lowers the high watermark only if it must', () => {
  const replica = new TestReplica({ records: 5, highWatermark: 3 }).elect(2)
  const { partition, host } = replica
  const future = replica.startMove(5)
  const truncate = (offset: number) => {
    assert.ok(replica.isWokenBy(() => partition.truncateTo(offset)))
    assert.deepEqual([partition.log.logEndOffset, future.log.logEndOffset], [offset, offset])
    return { highWatermark: partition.highWatermark, checkpoints: host.asked.checkpoints }
  }
  assert.deepEqual(truncate(4), { highWatermark: 3, checkpoints: 0 })
  assert.deepEqual(truncate(2), { highWatermark: 2, checkpoints: 1 })
  assert.deepEqual(truncate(1), { highWatermark: 1, checkpoints: 1 })
})

test('a failing disk of the future replica does not fail a truncation', () => {
  const replica = new TestReplica({ records: 5 }).elect(2)
  const future = replica.startMove(5)
  future.disk.isReadOnly = true
  replica.partition.truncateTo(2)
  assert.deepEqual([replica.partition.log.logEndOffset, future.directory.offline !== null], [2, true])
})

test('a log that restarts at a later offset takes the high watermark and the future replica along', () => {
  const replica = new TestReplica({ records: 3 }).elect(2)
  const { partition } = replica
  const future = replica.startMove(3)
  partition.restartAt(10)
  assert.deepEqual([partition.log.logStartOffset, partition.highWatermark, future.log.logStartOffset], [10, 10, 10])
})

test('a tiered log restarts after its remote records, whose leader epochs it keeps', async () => {
  const { partition } = new TestReplica({ config: tiered() }).elect(2)
  const { producerSnapshot } = await partition.log.localBeginning()
  partition.restartAt({ offset: 10, logStartOffset: 4, epochs: [[1, 0]], producerSnapshot })
  const { log, highWatermark } = partition
  assert.deepEqual([log.logStartOffset, log.localStartOffset, highWatermark, log.epochOf(5)], [4, 10, 10, 1])
})

/* ---- Moves between directories ---- */

test('a moved leader keeps its leader epoch and the transactions that it is verifying', () => {
  const replica = new TestReplica({ records: 2 }).elect(1)
  const { partition } = replica
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  assert.equal(partition.logWithEpoch.latestEpoch, 1)
  const guard = partition.appender.beginVerification(producer, startMs)
  const future = replica.startMove(2)
  future.finish()
  assert.ok(partition.log === future.log && partition.directory === future.directory && partition.future === null)
  assert.equal(partition.logWithEpoch.latestEpoch, 1)
  assert.equal(partition.appender.beginVerification(producer, startMs), guard)
})

test('the high watermark rises to the start of a new log that begins later than the old one', () => {
  const replica = new TestReplica({ records: 5, highWatermark: 1 }).elect(2)
  const future = replica.startMove(5)
  future.log.advanceStart(3)
  future.finish()
  assert.equal(replica.partition.highWatermark, 3)
})

test('a move without deleted records checkpoints the start only for a tiered log, which keeps its remote offset', () => {
  const move = (config: object) => {
    const replica = new TestReplica({ records: 3, config }).elect(2)
    replica.partition.log.noteUploaded(1)
    const future = replica.startMove(3)
    future.finish()
    return [future.disk.exists('/data/log-start-offset-checkpoint'), future.log.highestRemoteOffset]
  }
  assert.deepEqual(move({}), [false, -1])
  assert.deepEqual(move(tiered()), [true, 1])
})

/* ---- The high watermark ---- */

test('a write is committed when all in-sync replicas have its last record', () => {
  const replica = new TestReplica({ records: 3 }).elect(1)
  const writes = [2, 3].map(endOffset => replica.wait('whenCommitted', endOffset))
  assert.ok(replica.isWokenBy(() => replica.fetch(2, 2)))
  writes.push(replica.wait('whenCommitted', 2))
  const outcomes = writes.map(({ outcome }) => outcome)
  assert.deepEqual(outcomes, ['reached', 'waiting', 'reached'])
  assert.ok(!replica.isWokenBy(() => replica.fetch(2, 2)), 'nothing has changed')
})

test('the broker is asked once per checkpoint to write a high watermark that has moved', () => {
  const replica = new TestReplica({ records: 3 }).elect(1)
  assert.equal(replica.host.asked.checkpoints, 0)
  for (const offset of [1, 2]) replica.fetch(2, offset)
  assert.equal(replica.host.asked.checkpoints, 1)
})

test('an offline leader commits nothing', () => {
  const replica = new TestReplica({ records: 3 }).elect(1)
  replica.partition.goOffline()
  replica.fetch(2, 3)
  assert.equal(replica.partition.highWatermark, 0)
})

test('new records wake the fetches of followers before they are committed', () => {
  const replica = new TestReplica().elect(1)
  assert.ok(replica.isWokenBy(() => replica.produce()))
})

test('records are committed at once only without other replicas, and if no write or sync is pending', () => {
  const commitsAtOnce = (replica: TestReplica) => {
    replica.gather()
    return replica.partition.commitsAtOnce
  }
  assert.equal(commitsAtOnce(new TestReplica().elect(1, alone)), true)
  assert.equal(commitsAtOnce(new TestReplica().elect(1, { isr: [1] })), false)
  assert.equal(commitsAtOnce(new TestReplica({ config: { flushMessages: 1 } }).elect(1, alone)), false)
  assert.equal(commitsAtOnce(new TestReplica({ ioMode: 'queued' }).elect(1, alone)), false)
})

/* ---- Leadership in doubt ---- */

test('a pause puts the leadership in doubt, unless there is no other replica', () => {
  const isInDoubt = (replica: TestReplica, hasPaused: boolean) => {
    replica.host.hasPaused = hasPaused
    return replica.partition.isLeadershipInDoubt
  }
  assert.equal(isInDoubt(new TestReplica().elect(1), false), false)
  assert.equal(isInDoubt(new TestReplica().elect(1), true), true)
  assert.equal(isInDoubt(new TestReplica().elect(1, alone), true), false)
})

test('after a pause, the only member of the ISR commits and confirms nothing until its leadership is confirmed', () => {
  const replica = new TestReplica().elect(1, { isr: [1] })
  const { partition, host } = replica
  replica.produce()
  host.hasPaused = true
  replica.produce()
  const write = replica.wait('whenConfirmed', 1)
  partition.onConfirmed()
  assert.deepEqual([partition.highWatermark, write.outcome], [1, 'waiting'])
  host.isInDoubt = false
  partition.onConfirmed()
  assert.deepEqual([partition.highWatermark, write.outcome], [2, 'reached'])
})

test('a leader with nothing to commit does not read the clock to look for a pause', () => {
  const { partition, host } = new TestReplica().elect(1, { isr: [1] })
  partition.advanceHighWatermark()
  assert.equal(host.asked.pauseChecks, 0)
})

test('after a pause, a leader without other replicas goes on committing', () => {
  const replica = new TestReplica().elect(1, alone)
  replica.host.hasPaused = true
  replica.produce()
  assert.deepEqual([replica.partition.highWatermark, replica.wait('whenConfirmed', 1).outcome], [1, 'reached'])
})

test('while the leadership is in doubt, a write is confirmed by in-sync followers or by the controller', () => {
  const replica = new TestReplica({ records: 2 }).elect(1)
  replica.host.isInDoubt = true
  const writes = [1, 2].map(endOffset => replica.wait('whenConfirmed', endOffset))
  const outcomes = () => writes.map(({ outcome }) => outcome)
  replica.fetch(2, 1)
  writes.push(replica.wait('whenConfirmed', 1))
  assert.deepEqual(outcomes(), ['reached', 'waiting', 'reached'])
  replica.host.isInDoubt = false
  replica.partition.onConfirmed()
  assert.deepEqual(outcomes(), ['reached', 'reached', 'reached'])
  assert.equal(replica.elect(2).partition.dependsOnLeadership(2), false)
})

/* ---- The log start offset ---- */

test('DeleteRecords deletes only committed records, and -1 means all of them', () => {
  const replica = new TestReplica({ records: 5, highWatermark: 3 }).elect(1)
  const { partition } = replica
  const refusal = (offset: number) => refusalOf(() => partition.deleteRecords(offset))
  assert.deepEqual([refusal(-2), refusal(4), refusal(0)], ['OFFSET_OUT_OF_RANGE', 'OFFSET_OUT_OF_RANGE', 'NONE'])
  assert.deepEqual([partition.deleteRecords(1), partition.log.logStartOffset], [1, 1])
  assert.deepEqual([partition.deleteRecords(-1), partition.log.logStartOffset], [3, 3])
  replica.elect(2)
  assert.equal(refusal(3), 'NOT_LEADER_OR_FOLLOWER')
})

test('DeleteRecords is refused only if the cleanup policy is compact without delete', () => {
  const refusal = (compact: boolean, deletes: boolean) => {
    const { partition } = new TestReplica({ config: { cleanupPolicy: { compact, delete: deletes } } }).elect(1)
    return refusalOf(() => partition.deleteRecords(0))
  }
  const refusals = [refusal(true, false), refusal(true, true), refusal(false, false)]
  assert.deepEqual(refusals, ['POLICY_VIOLATION', 'NONE', 'NONE'])
})

test('DeleteRecords raises the start of the future replica too, and wakes the fetches of followers', () => {
  const replica = new TestReplica({ records: 5, highWatermark: 3 }).elect(1)
  const future = replica.startMove(4)
  assert.ok(replica.isWokenBy(() => replica.partition.deleteRecords(2)))
  assert.equal(future.log.logStartOffset, 2)
})

test('the low watermark is the lowest stored start of the log, its followers and its future replica', async () => {
  const replica = new TestReplica({ records: 5, highWatermark: 5 }).elect(1)
  const { partition } = replica
  partition.deleteRecords(3)
  replica.fetch(2, 5, 2)
  assert.equal(partition.lowWatermark, 0)
  await partition.storeStart()
  assert.equal(partition.lowWatermark, 2)
  replica.startMove(5)
  assert.equal(partition.lowWatermark, 0)
})

test('a failed checkpoint of the log start is reported, and none is tried in an offline or closed directory', async () => {
  const failing = new TestReplica({ records: 3, config: tiered() })
  failing.partition.log.advanceStart(1)
  failing.disk.isReadOnly = true
  for (let attempt = 0; attempt < 2; attempt++) {
    failing.partition.checkpointStart()
    await settle()
  }
  assert.deepEqual(failing.host.syncFailures, ['KAFKA_STORAGE_ERROR'])
  const { partition } = new TestReplica()
  const checkpoint = mock.method(partition.directory, 'checkpointLogStartOffsets').mock
  partition.directory.abandon()
  partition.checkpointStart()
  assert.equal(checkpoint.callCount(), 0)
})
