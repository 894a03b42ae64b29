import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findOffset, type OffsetQuery } from '#src/replication/partition/offset-lookup.js'
import type { Tier } from '#src/tiered/tier.js'
import { startMs } from '../../../storage/support.js'
import { tiered } from '../../../storage/tiered-support.js'
import { alone, fill, nameOf, settle, TestReplica } from './support.js'

const [LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD] = [-1, -2, -3, -4, -5, -6]

/** Returns the offset that ListOffsets finds, or the name of its error. */
function ask({ partition }: TestReplica, timestamp: number, query: Partial<OffsetQuery> = {}) {
  const defaults = { currentLeaderEpoch: -1, reader: 'uncommitted', onlyLeader: true } as const
  return findOffset(partition, { timestamp, ...defaults, ...query }).then(({ offset }) => offset, nameOf)
}

function askAll(replica: TestReplica, timestamps: number[], query: Partial<OffsetQuery> = {}) {
  return Promise.all(timestamps.map(timestamp => ask(replica, timestamp, query)))
}

test('each kind of reader has its own latest offset', async () => {
  const replica = new TestReplica({ records: 1 }).elect(1)
  replica.host.verification.transactionVerification = false
  replica.gather({ producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  replica.produce()
  replica.fetch(2, 2)
  const readers = ['committed', 'uncommitted', 'replica'] as const
  assert.deepEqual(await Promise.all(readers.map(reader => ask(replica, LATEST, { reader }))), [1, 2, 3])
})

test('a search by time finds only committed records', async () => {
  const replica = new TestReplica({ records: 4, highWatermark: 2 }).elect(2)
  const times = [startMs + 1, startMs + 2, startMs + 9, MAX_TIMESTAMP]
  assert.deepEqual(await askAll(replica, times, { onlyLeader: false }), [1, -1, -1, -1])
  assert.deepEqual(await askAll(replica, times, { onlyLeader: false, reader: 'replica' }), [1, 2, -1, 3])
})

test('a new leader tells clients no offset that depends on its high watermark until that has caught up', async () => {
  const replica = new TestReplica({ records: 4, highWatermark: 2 }).elect(1)
  const times = [LATEST, startMs + 2, startMs + 1, EARLIEST]
  assert.deepEqual(await askAll(replica, times), ['OFFSET_NOT_AVAILABLE', 'OFFSET_NOT_AVAILABLE', 1, 0])
  assert.deepEqual(await askAll(replica, times, { reader: 'replica' }), [4, 2, 1, 0])
  replica.fetch(2, 4)
  assert.deepEqual(await askAll(replica, times), [4, 2, 1, 0])
})

test('a new leader whose high watermark lags does not say that no record is that recent', async () => {
  const replica = new TestReplica({ records: 4, highWatermark: 2 }).elect(1)
  assert.equal(await ask(replica, startMs + 9), 'OFFSET_NOT_AVAILABLE')
  assert.equal(await ask(replica, startMs + 9, { reader: 'replica' }), -1)
  replica.fetch(2, 4)
  assert.equal(await ask(replica, startMs + 9), -1)
})

test('only replicas get the offsets of a partition that is being restored, and a wrong epoch is reported first', async () => {
  const copyWriter = { kind: 'restore', epoch: 1, nonce: 'n', name: 'backup' } as const
  const replica = new TestReplica({ records: 2, config: { copyWriter } }).elect(1, alone)
  assert.equal(await ask(replica, LATEST), 'REPLICA_NOT_AVAILABLE')
  assert.equal(await ask(replica, LATEST, { reader: 'replica' }), 2)
  assert.equal(await ask(replica, LATEST, { currentLeaderEpoch: 0 }), 'FENCED_LEADER_EPOCH')
})

test('a lookup that has waited for the disk checks the leader epoch again, and the latest offset never waits', async () => {
  const replica = new TestReplica({ records: 2 }).elect(1, alone)
  const { log } = replica.partition
  let loading: Promise<void> | null = settle().then(() => {
    loading = null
  })
  log.prepare = () => loading
  const query = { currentLeaderEpoch: 1 }
  const answers = [askAll(replica, [LATEST, EARLIEST], query), ask(replica, LATEST, { ...query, reader: 'committed' })]
  replica.elect(1)
  assert.deepEqual(await Promise.all(answers), [[2, 'FENCED_LEADER_EPOCH'], 'FENCED_LEADER_EPOCH'])
})

test('a search by time fails if the leader is deposed right after the request has arrived', async () => {
  const replica = new TestReplica({ records: 2, highWatermark: 2 }).elect(1)
  replica.partition.log.offsetForTime = () => settle().then(() => null)
  const answer = ask(replica, startMs)
  replica.elect(2)
  assert.equal(await answer, 'NOT_LEADER_OR_FOLLOWER')
})

/* ---- Tiered storage ---- */

test('a log that is not tiered has no tiered offset and no pending upload', async () => {
  const replica = new TestReplica({ records: 4 }).elect(1, alone)
  replica.partition.deleteRecords(1)
  assert.deepEqual(await askAll(replica, [EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD]), [1, 1, -1, -1])
})

test('the pending upload begins after the last tiered offset, but not before the log start', async () => {
  const replica = new TestReplica({ records: 5, config: tiered() }).elect(1, alone)
  const offsets = () => askAll(replica, [LATEST_TIERED, PENDING_UPLOAD])
  assert.deepEqual(await offsets(), [-1, 0])
  replica.partition.log.noteUploaded(1)
  assert.deepEqual(await offsets(), [1, 2])
  replica.partition.deleteRecords(3)
  assert.equal(await ask(replica, PENDING_UPLOAD), 3)
})

test('a tiered offset is told only if it is below the high watermark', async () => {
  const replica = new TestReplica({ records: 3, highWatermark: 2, config: tiered() }).elect(2)
  const offsets = () => askAll(replica, [LATEST_TIERED, PENDING_UPLOAD], { onlyLeader: false })
  replica.partition.log.noteUploaded(1)
  assert.deepEqual(await offsets(), [1, -1])
  replica.elect(1)
  assert.deepEqual(await offsets(), [1, 'OFFSET_NOT_AVAILABLE'])
})

/** Returns a leader whose offsets 4 to 9 are only in the object store, and whose offsets 10 and 11 are only local. */
async function withRemotePart(): Promise<TestReplica> {
  const replica = new TestReplica({ config: tiered() }).elect(2)
  const { partition } = replica
  const { producerSnapshot } = await partition.log.localBeginning()
  partition.restartAt({ offset: 10, logStartOffset: 4, epochs: [[0, 0]], producerSnapshot })
  fill(partition.log, 2)
  return replica.elect(1, alone)
}

test('the pending upload is unknown while the end of the remote records is unknown', async () => {
  const replica = await withRemotePart()
  assert.deepEqual(await askAll(replica, [EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD]), [4, 10, 9, 10])
  replica.partition.log.noteUploaded(-1)
  assert.deepEqual(await askAll(replica, [LATEST_TIERED, PENDING_UPLOAD]), [-1, -1])
})

test('a search by time prefers a remote record, and needs an object store to look for one', async () => {
  const replica = await withRemotePart()
  assert.equal(await ask(replica, startMs), 'REPLICA_NOT_AVAILABLE')
  const searches: unknown[] = []
  const search: Tier['reader']['search'] = async (_, query) => {
    searches.push(query)
    return query.timestamp <= startMs + 5 ? { timestamp: startMs + 5, offset: 5, leaderEpoch: 0 } : null
  }
  replica.host.hooks.tier = { reader: { search } } as Tier
  assert.deepEqual([await ask(replica, startMs), await ask(replica, startMs + 6)], [5, 10])
  assert.equal(await ask(replica, MAX_TIMESTAMP), 11)
  assert.deepEqual(searches, [
    { timestamp: startMs, isLargest: false },
    { timestamp: startMs + 6, isLargest: false },
    { timestamp: startMs + 11, isLargest: true },
  ])
})
