import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import { WriteCopies } from '#protocol/ottla/write-copies.js'
import { buildFiller } from '#protocol/records/foreign-producers.js'
import { HeldThreads } from '../../storage/queue/support.js'
import { inTransaction, sourceBatch, sourceBatches, sourceMarker } from '../../support/copied-batches.js'
import { answerOf, FAR, readLog, startCopy, TIMEOUT_MS, WRITER } from './support.js'

const FOREIGN = 2 ** 44
const ALL = [1, 2, 3]
const range = (length: number) => Array.from({ length }, (_, index) => index)

test('a batch changes only in its leader epoch and producer id, whatever the options of the topic', async () => {
  const { write, logOf } = await startCopy({
    maxMessageBytes: 10,
    compressionType: 'gzip',
    messageTimestampType: 'LogAppendTime',
  })
  const build = (producerId: number, partitionLeaderEpoch: number) =>
    Buffer.concat([
      sourceBatch(3, { partitionLeaderEpoch }),
      sourceBatch(FAR, { ...inTransaction(producerId), partitionLeaderEpoch, compression: 'lz4' }),
    ])
  assert.equal(await write({ records: build(7, 77) }), `0-${FAR + 1}`)
  for (const id of ALL) assert.deepEqual(readLog(logOf(id)), build(FOREIGN + 7, 0))
})

test('repeated batches are skipped, and a write that would leave a hole is refused', async () => {
  const { write, list } = await startCopy()
  assert.equal(await write({ records: sourceBatches([1, 3]) }), '0-4')
  assert.equal(await write({ records: sourceBatches([1, 3, 6]) }), '0-7')
  assert.equal(await write({ records: sourceBatches([9]), afterOffset: 8 }), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  assert.equal(await write({ records: buildFiller(19), afterOffset: 7 }), '0-20')
  assert.deepEqual(list(3), [1, 3, 6, '19 filler'])
  assert.equal(await write({ startOffset: 99 }), '20-20')
})

test('a write with an invalid batch appends nothing', async () => {
  const { write, list } = await startCopy()
  for (const last of [
    sourceBatch(5),
    sourceBatch(2 ** 53),
    sourceBatch(6, { lastOffset: 2 ** 31 }),
    sourceBatch(6).subarray(0, -1),
    sourceBatch(6).fill(9, 65, 66),
    sourceBatch(6).fill(1, 16, 17),
    sourceBatch(FAR, { isControl: true, producerId: 1 }),
  ]) {
    assert.equal(await write({ records: Buffer.concat([sourceBatch(5), last]) }), 'INVALID_RECORD')
  }
  assert.deepEqual(list(1), [])
})

test('a leader refuses other writers, and lets a writer that knows more than it try again', async () => {
  const { write } = await startCopy()
  assert.equal(await write({}, 1, { ...WRITER, epoch: 1 }), 'PRODUCER_FENCED')
  assert.equal(await write({}, 1, { ...WRITER, nonce: 'other' }), 'PRODUCER_FENCED')
  assert.equal(await write({}, 1, { ...WRITER, epoch: 3 }), 'UNKNOWN_LEADER_EPOCH')
  assert.equal(await write({ leaderEpochMin: 1, afterOffset: 5 }), 'UNKNOWN_LEADER_EPOCH')
  assert.equal(await write({}, 2), 'NOT_LEADER_OR_FOLLOWER')
  assert.equal(await write({ partition: -1 }), 'UNKNOWN_TOPIC_OR_PARTITION')
})

test('a leader that may be deposed does not tell where the log ends', async t => {
  const { cluster, write } = await startCopy()
  t.mock.method(cluster.node(1).broker.replicas, 'mayBeDeposed', () => true)
  for (const afterOffset of [0, 5]) assert.equal(await write({ afterOffset }), 'NOT_LEADER_OR_FOLLOWER')
})

test('even an empty or repeated write waits for enough in-sync replicas', async () => {
  const { cluster, clock, send, write } = await startCopy({ minInsyncReplicas: 2 })
  cluster.stopSilently(2)
  assert.equal(await write({ records: sourceBatch(4) }), 'REQUEST_TIMED_OUT')
  const clients = [send({ records: sourceBatch(4) }), send()]
  await clock.advance(1000)
  assert.deepEqual(clients.map(answerOf), ['waits', 'waits'])
  cluster.fence(2)
  await clock.advance(100)
  assert.deepEqual(clients.map(answerOf), ['0-5', '0-5'])
  cluster.kill(3)
  await clock.advance(100)
  assert.equal(await write(), 'NOT_ENOUGH_REPLICAS')
})

test('open transactions outlive the expiry of producers and a leader change, until the writer aborts them', async () => {
  const config = { producerExpirationCheckMs: 100, initialTaskDelayMs: 0 }
  const { cluster, clock, send, write, list, logOf } = await startCopy({}, { config })
  const batches = [0, 1, 2].map(offset => sourceBatch(offset, inTransaction(9 - offset)))
  await write({ records: Buffer.concat([...batches, sourceMarker(3, 'COMMIT', 8)]) })
  cluster.kill(1)
  await clock.advance(2000)
  assert.equal(logOf(2).activeProducers().length, 2)
  const client = send()
  await clock.advance(100)
  assert.deepEqual(client.receive(WriteCopies, 1).copies!.results[0]!.open, [
    { producerId: FOREIGN + 9, producerEpoch: 5, firstOffset: 0 },
    { producerId: FOREIGN + 7, producerEpoch: 5, firstOffset: 2 },
  ])
  assert.equal(cluster.replica(2, 't').lastStableOffset, 0)
  for (const _ of [1, 2]) assert.equal(await write({ abortsOpen: true }), '0-6')
  assert.deepEqual(list(3), [0, 1, 2, '3 COMMIT', '4 ABORT', '5 ABORT'])
  assert.equal(cluster.replica(2, 't').lastStableOffset, 6)
  assert.deepEqual(
    logOf(3)
      .abortedTransactions(0, 6)
      .map(({ firstOffset }) => firstOffset),
    [0, 2],
  )
})

test('the write that aborts open transactions waits for a sync, even if there are none', async () => {
  const { cluster, clock, send, write, logOf } = await startCopy()
  await write({ records: sourceBatch(4) })
  const release = cluster.node(1).disk.holdSyncs()
  const client = send({ abortsOpen: true })
  await clock.advance(100)
  assert.equal(answerOf(client), 'waits')
  release()
  await clock.advance(100)
  assert.deepEqual([answerOf(client), logOf(1).durableEnd], ['0-5', 5])
})

test('a former leader drops uncommitted records that lie in a gap of its successors', async () => {
  const { cluster, clock, write, list } = await startCopy()
  await write({ records: sourceBatch(0) })
  for (const host of ['node-2', 'node-3']) cluster.network.cut('node-1', host)
  assert.equal(await write({ records: sourceBatch(5) }), 'REQUEST_TIMED_OUT')
  cluster.kill(1)
  cluster.network.heal()
  await clock.advance(100)
  assert.equal(await write({ records: sourceBatch(9) }), '0-10')
  cluster.change('t', 0, { leader: 3 })
  cluster.restart(1)
  await clock.advance(3000)
  for (const id of ALL) assert.deepEqual(list(id), [0, '1 filler', 9])
})

test('a large write is divided into segments, and holds no memory while it waits for replication', async () => {
  const { cluster, clock, send, logOf } = await startCopy({ segmentBytes: 1 << 20 })
  for (const id of [2, 3]) cluster.stopSilently(id)
  const { budget } = cluster.node(1).broker
  const { left } = budget
  const client = send({ records: sourceBatches(range(40), { bytes: 100_000 }) })
  await clock.advance(100)
  assert.deepEqual([answerOf(client), logOf(1).logEndOffset, logOf(1).segmentCount], ['waits', 40, 4])
  assert.ok(left - budget.left < 1 << 20)
})

test('a write yields to the event loop, and stops if its writer is fenced meanwhile', async t => {
  const { cluster, clock, send, list } = await startCopy()
  const { appender } = cluster.replica(1, 't')
  const [now, append] = [clock.now.bind(clock), appender.appendCopied.bind(appender)]
  t.mock.method(appender, 'appendCopied', (...given: Parameters<typeof append>) => {
    append(...given)
    t.mock.method(clock, 'now', () => now() + 10)
  })
  const client = send({ records: sourceBatches([0, FAR]) })
  cluster.node(1).broker.setConfig('t', { copyWriter: { ...WRITER, epoch: 3 } })
  await clock.advance(100)
  assert.deepEqual([answerOf(client), list(1)], ['PRODUCER_FENCED', [0]])
})

test('with a queued disk, a write is acknowledged when it is written, and waits while the queue is full', async t => {
  const { cluster, clock, send, logOf } = await startCopy({}, { ioMode: 'queued' })
  const threads = new HeldThreads(cluster.node(1).disk)
  const first = send({ records: sourceBatch(4) })
  await clock.advance(100)
  assert.equal(answerOf(first), 'waits')
  await threads.release()
  await clock.advance(100)
  assert.equal(answerOf(first), '0-5')
  t.mock.getter(logOf(1).io, 'isFull', () => true)
  t.mock.method(logOf(1).io, 'whenRoom', () => new Promise(() => {}))
  const second = send({ records: sourceBatch(6) })
  await clock.advance(TIMEOUT_MS + 100)
  assert.deepEqual([answerOf(second), logOf(1).logEndOffset], ['REQUEST_TIMED_OUT', 5])
})

test('retention deletes the old records of a write and keeps the new ones', async () => {
  const config = { retentionCheckMs: 500, initialTaskDelayMs: 0 }
  const { clock, write, list } = await startCopy({ retentionMs: 60_000, segmentMs: 60_000 }, { config })
  await write({ records: Buffer.concat([sourceBatches([2, 4]), sourceBatch(8, { timestamp: clock.wallTime() })]) })
  await clock.advance(2000)
  for (const id of ALL) assert.deepEqual(list(id), [8])
})

test('compaction works across large gaps, and the writer can raise the start of a compacted log', async () => {
  const config = { cleanerEnabled: true, cleanerBackoffMs: 200, initialTaskDelayMs: 0 }
  const options = { cleanupPolicy: { compact: true, delete: false }, minCleanableDirtyRatio: 0 }
  const { clock, write, list } = await startCopy(options, { config })
  const kept = sourceBatch(FAR, { key: 'other' })
  await write({ records: Buffer.concat([kept, sourceBatches([FAR + 1, 2 * FAR, 3 * FAR, 3 * FAR + 1, 4 * FAR])]) })
  await clock.advance(3000)
  for (const id of ALL) assert.deepEqual(list(id), [FAR, 3 * FAR + 1, 4 * FAR])
  await write({ startOffset: 2 * FAR })
  for (const id of ALL) assert.deepEqual(list(id), [3 * FAR + 1, 4 * FAR])
})

test('a copy moves to another directory and to another broker while it is written', async () => {
  const { cluster, clock, write, list } = await startCopy({}, { brokers: 4, logDirs: ['/a', '/b'] })
  await write({ records: sourceBatches([FAR, 2 * FAR]), startOffset: 7 })
  const path = cluster.replica(1, 't').directory.path === '/a' ? '/b' : '/a'
  cluster.client(1).send(AlterReplicaLogDirs, 2, { dirs: [{ path, topics: [{ name: 't', partitions: [0] }] }] })
  await write({ records: sourceBatch(3 * FAR) })
  await clock.advance(2000)
  assert.equal(cluster.replica(1, 't').directory.path, path)
  cluster.change('t', 0, { replicas: [1, 2, 3, 4] })
  await write({ records: sourceBatch(4 * FAR) })
  await clock.advance(3000)
  for (const id of [1, 4]) assert.deepEqual(list(id), [FAR, 2 * FAR, 3 * FAR, 4 * FAR])
  assert.ok(cluster.partition('t').isr.includes(4))
})

test('the start offset of a released copy survives a crash', async () => {
  const { cluster, clock, write, logOf } = await startCopy()
  await write({ records: sourceBatches([3, 8]), startOffset: 5 })
  cluster.node(2).broker.setConfig('t', { copyWriter: null })
  await clock.advance(10)
  for (const id of ALL) cluster.kill(id)
  cluster.restart(2)
  assert.equal(logOf(2).logStartOffset, 5)
})

test('consumers of a topic that is being restored get a retriable error, and their fetches wait', async () => {
  const restore = { ...WRITER, kind: 'restore' as const }
  const { cluster, clock, write } = await startCopy({ copyWriter: restore })
  const [lister, ...fetchers] = [1, 1, 2].map(id => cluster.client(id))
  const topics = [
    { topic: 't', partitions: [{ partition: 0, fetchOffset: 50, partitionMaxBytes: 1000, leaderEpoch: 0 }] },
  ]
  for (const client of fetchers) client.send(Fetch, 12, { maxWaitMs: 500, minBytes: 1, topics })
  assert.equal(await write({ records: sourceBatch(3) }, 1, restore), '0-4')
  assert.ok(fetchers.every(client => !client.hasFrame))
  lister!.send(ListOffsets, 7, {
    replicaId: -1,
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
  })
  lister!.send(OffsetForLeaderEpoch, 4, { replicaId: -1, topics })
  await clock.advance(500)
  const results = [
    ...fetchers.map(client => client.receive(Fetch, 12).responses),
    lister!.receive(ListOffsets, 7).topics,
    lister!.receive(OffsetForLeaderEpoch, 4).topics,
  ]
  for (const [topic] of results) assert.equal(errorName(topic!.partitions[0]!.errorCode), 'REPLICA_NOT_AVAILABLE')
})
