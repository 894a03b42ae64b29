import assert from 'node:assert/strict'
import { test } from 'node:test'
import { baseOffset } from '#protocol/records/batch.js'
import { stampForeignProducer } from '#protocol/records/foreign-producers.js'
import type { SavedPartition } from '#src/tools/transfer/saved.js'
import { SavedLog } from '#src/tools/transfer/source/saved-log.js'
import { legacyMessage } from '../../../../storage/log/support.js'
import { listBatches } from '../../../../support/copied-batches.js'
import { batchesOf } from '../batches.js'

const NONE = new Set<never>()
const COMPACTED = { isCompacted: true }
const range = (startOffset: number, endOffset: number) => ({ startOffset, endOffset })

/** Returns a log that has sampled these high watermarks. The last one is its target. */
function logTo(samples: number[], previous: SavedPartition | null = null, fields: Partial<SavedLog> = {}): SavedLog {
  const log = new SavedLog({ topic: 't', partition: 0, knownTopicId: 'id' }, previous)
  Object.assign(log, { leaderEpoch: 0, ...fields })
  for (const [slot, offset] of samples.entries()) log.setSample(slot, offset)
  return log
}

/** Passes batches to the log. Returns the offsets of those that it accepts, or the reason why it accepts none. */
function take(log: SavedLog, words: string, nowMs = 0): string | null {
  const taken = log.take(batchesOf(words), nowMs, nowMs)
  return taken === null || typeof taken === 'string' ? taken : listBatches(taken.bytes).join()
}

/** Returns the manifest entry of a partition that was backed up completely at time 0. */
function savedOf(words: string, end: number, fields: Partial<SavedLog> = {}): SavedPartition {
  const log = logTo([end], null, fields)
  take(log, words)
  if (!log.isDone) log.takeNothing()
  return log.saved(NONE, 0)
}

test('a log takes the new batches that begin before its target', () => {
  const log = logTo([4])
  log.startAt(1)
  const first = log.take(batchesOf('0 1 2'), 0, 0)
  assert.ok(typeof first === 'object' && first !== null)
  assert.equal(first.baseOffset, 1)
  assert.equal(first.endOffset, 3)
  assert.equal(first.maxTimestamp, 1)
  assert.deepEqual(first.after, log.after)
  assert.deepEqual(first.bytes, batchesOf('1 2'))
  assert.equal(first.after.bytes, first.bytes.length)
  assert.equal(log.isDone, false)
  assert.equal(take(log, '1 2'), null)
  assert.equal(take(log, '2 3 4'), '3')
  assert.equal(log.isDone, true)
  assert.equal(log.endOffset, 4)
  assert.equal(log.holes.areNew, false)
  assert.equal('missing' in log.saved(NONE, 0), false)
  assert.equal('unread' in log.after!, false)
})

test('a saved log without new records is done, unless it needs a check', () => {
  const previous = savedOf('0 1', 2)
  assert.equal(logTo([2], previous).isDone, true)
  assert.equal(logTo([2], previous, { needsCheck: true }).isDone, false)
})

test('a saved log is continued only after the source has shown its last batch again', () => {
  const log = logTo([4], savedOf('0 1', 2), { mayBeRolledBack: true })
  assert.equal(log.fetchOffset, 1)
  assert.equal(take(log, '0 1=other 2'), 'diverged')
  assert.equal(log.takeNothing(), 'unproven')

  assert.equal(take(log, '0 1'), null)
  assert.equal(log.fetchOffset, 2)
  assert.equal(log.mayBeRolledBack, false)

  assert.equal(take(log, '2'), '2')
  log.setSample(1, 5)
  assert.equal(log.fetchOffset, 3, 'a later sample needs no second check')
})

test('a new log has no batch to check', () => {
  assert.equal(logTo([2], null, { needsCheck: true }).fetchOffset, 0)
  assert.equal(logTo([2]).needsCheck, false)
})

test('a log is unfinished until a backup has completed it, and remembers its first size', () => {
  const first = logTo([3])
  take(first, '0')
  const size = first.after!.bytes
  const describe = (previous: SavedPartition) => {
    const log = logTo([3], previous)
    take(log, '0 1')
    const { isUnfinished, bytes, firstBytes } = log.after!
    return { isUnfinished, batches: bytes / size, firstBatches: firstBytes / size }
  }
  assert.deepEqual(describe(first.after!), { isUnfinished: true, batches: 2, firstBatches: 2 })
  assert.deepEqual(describe(first.saved(NONE, 0)), { isUnfinished: undefined, batches: 2, firstBatches: 1 })
})

const AS_SAVED = { isSameLog: true, endOffset: 4, openTransactions: 1, missing: range(2, 3), unread: range(1, 3) }
const EMPTY = { openTransactions: 0, missing: null, unread: null }

/** Describes a log that was saved from offset 1 on, after the source has reported this start offset. */
function startedAt(offset: number) {
  const previous = { ...savedOf('1p7 3', 4), startOffset: 1, missing: AS_SAVED.missing, unread: AS_SAVED.unread }
  const log = logTo([9], previous)
  log.startAt(offset)
  const { log: id, endOffset, openTransactions } = log.saved(NONE, 0)
  const { missing, unread } = log
  return { isSameLog: id === previous.log, endOffset, openTransactions: openTransactions.length, missing, unread }
}

test('a start offset within the saved log drops only what lies before it', () => {
  assert.deepEqual(startedAt(1), AS_SAVED)
  assert.deepEqual(startedAt(2), { ...AS_SAVED, unread: range(2, 3) })
  assert.deepEqual(startedAt(4), { ...EMPTY, isSameLog: true, endOffset: 4 })
})

test('a log begins again if the start offset has passed its end', () => {
  assert.deepEqual(startedAt(5), { ...EMPTY, isSameLog: false, endOffset: 5 })
})

test('a log begins again if the start offset has gone back', () => {
  assert.deepEqual(startedAt(0), { ...EMPTY, isSameLog: false, endOffset: 0 })
})

test('a restart forgets the batches, the samples, the transactions and that tombstones may be missing', () => {
  const log = logTo([9], null, { isCompacted: true })
  log.holes.limitTombstones(10)
  take(log, '0p7')
  take(log, '5', 5)
  assert.equal(log.holes.mayLackTombstones, true)
  log.restart()
  assert.equal(log.offset, 0)
  assert.equal(log.sampleCount, 0)
  assert.deepEqual(log.parts, [])
  assert.equal(log.holes.mayLackTombstones, false)
})

test('a gap counts only up to the target', () => {
  const [cut, whole] = [logTo([6]), logTo([6])]
  take(cut, '0 7')
  take(whole, '0 1 2 3 4 5 7')
  assert.deepEqual([cut.holes.areNew, cut.missing], [true, range(1, 6)])
  assert.deepEqual([whole.holes.areNew, whole.missing], [false, null])
})

test('gaps of this run are no losses if compaction is turned on meanwhile, but earlier ones stay', () => {
  const log = logTo([9], savedOf('0 2', 3))
  take(log, '2 5')
  assert.deepEqual(log.missing, range(1, 5))
  log.isCompacted = true
  assert.deepEqual(log.missing, range(1, 2))
})

/** Continues a compacted log that was saved with a batch at offset 0, and an empty tail up to offset 3. */
function afterEmptyTail({ fetched = '', target = 4, leaderEpoch = 0 }) {
  const log = logTo([target], savedOf('0', 3, COMPACTED), { ...COMPACTED, leaderEpoch })
  assert.equal(log.isDone, false)
  assert.equal(log.endOffset, 3)
  const taken = fetched ? take(log, fetched) : log.takeNothing()
  return { taken, isDone: log.isDone, isNewHole: log.holes.areNew }
}

test('an empty tail must be shown again in each run, and is a new hole only if it has grown', () => {
  assert.deepEqual(afterEmptyTail({ target: 3 }), { taken: null, isDone: true, isNewHole: false })
  assert.deepEqual(afterEmptyTail({ target: 4 }), { taken: null, isDone: true, isNewHole: true })
})

test('an empty tail before a new batch is a new hole only on another leader', () => {
  assert.deepEqual(afterEmptyTail({ fetched: '0 3' }), { taken: '3', isDone: true, isNewHole: false })
  assert.deepEqual(afterEmptyTail({ fetched: '0 3', leaderEpoch: 1 }), { taken: '3', isDone: true, isNewHole: true })
})

test('a batch within an empty tail shows that the previous backup has skipped records', () => {
  assert.deepEqual(afterEmptyTail({ fetched: '0 2' }), { taken: 'skipped', isDone: false, isNewHole: false })
})

test('a new leader of a table whose first copy is unfinished may lack tombstones', () => {
  const first = logTo([3])
  take(first, '0')
  const continuedInEpoch = (leaderEpoch: number) => {
    const log = logTo([3], first.after, { isCompacted: true, leaderEpoch })
    take(log, '0 1')
    return { mayLackTombstones: log.holes.mayLackTombstones, isNewHole: log.holes.areNew }
  }
  assert.deepEqual(continuedInEpoch(0), { mayLackTombstones: false, isNewHole: false })
  assert.deepEqual(continuedInEpoch(1), { mayLackTombstones: true, isNewHole: false })
})

test('the age of a hole counts from the first batch, or from the last complete snapshot', () => {
  const mayLackTombstones = ({ completeMs, holeMs }: { completeMs?: number; holeMs: number }) => {
    const log = logTo([9])
    log.holes.limitTombstones(100)
    take(log, '0', 1000)
    log.beginCut(completeMs ?? 0)
    log.setSample(0, 9)
    if (completeMs !== undefined) log.complete()
    take(log, '2', holeMs)
    return log.holes.mayLackTombstones
  }
  assert.equal(mayLackTombstones({ holeMs: 1049 }), false)
  assert.equal(mayLackTombstones({ holeMs: 1050 }), true)
  assert.equal(mayLackTombstones({ completeMs: 1001, holeMs: 1050 }), false)
})

test('a batch from a later leader than the one that was sampled beyond it shows a divergence', () => {
  // The high watermark 1 is sampled in epoch 0, and the high watermark 2 in `leaderEpoch`.
  const takeInEpoch = (leaderEpoch: number, words: string) => {
    const log = Object.assign(logTo([1]), { leaderEpoch })
    log.setSample(1, 2)
    return take(log, words)
  }
  assert.equal(takeInEpoch(1, '0 1e1'), '0,1')
  assert.equal(takeInEpoch(1, '0e1'), 'diverged')
  assert.equal(takeInEpoch(0, '0e1 1e1'), '0,1')
})

test('skipped records are remembered as unread, and a later run continues after them', () => {
  const log = logTo([9], savedOf('0', 1))
  for (const offset of [3, 5]) log.skipUnread(offset)
  const saved = log.savedAsStale(NONE)
  assert.equal(log.fetchOffset, 5)
  assert.deepEqual(saved.unread, range(1, 5))
  assert.equal(logTo([9], saved).offset, 5)
})

/**
 * Returns a log with three samples. Producer 1 commits within the first. In the last, producer 2 commits, 3 continues
 * with a new epoch, 4 aborts, and 9 has a marker without records.
 */
function withTransactions(fields: Partial<SavedLog> = {}): SavedLog {
  const log = logTo([3, 7, 12], null, fields)
  const batchesOfSamples = ['0p1 1p1C 2p2', '3p2 4p2 5p3 6p4', '7p2C 8p3/1 9p4A 10p9C 11']
  take(log, batchesOfSamples.join(' '))
  return log
}

function transactionsOf({ parts }: SavedLog) {
  return parts.map(({ producerId, slots, marker }) => ({
    producerId,
    slots,
    marker: marker && { isCommit: marker.isCommit, slot: marker.slot },
  }))
}

test('transactions are followed with the samples that include their batches', () => {
  const log = withTransactions()
  assert.deepEqual(transactionsOf(log), [
    { producerId: 2, slots: [0, 1], marker: { isCommit: true, slot: 2 } },
    { producerId: 4, slots: [1], marker: { isCommit: false, slot: 2 } },
    { producerId: 3, slots: [2], marker: null },
  ])
  assert.equal(log.hasCommits, true)
  assert.equal(log.producerIdMax, 9)
})

test('each data batch is reported with its transaction', () => {
  const seen: { offset: number; producerId: number | undefined }[] = []
  withTransactions({
    onBatch: (bytes, at, part) => seen.push({ offset: baseOffset(bytes, at), producerId: part?.producerId }),
  })
  assert.deepEqual(seen, [
    { offset: 0, producerId: 1 },
    { offset: 2, producerId: 2 },
    { offset: 3, producerId: 2 },
    { offset: 4, producerId: 2 },
    { offset: 5, producerId: 3 },
    { offset: 6, producerId: 4 },
    { offset: 8, producerId: 3 },
    { offset: 11, producerId: undefined },
  ])
})

test('the manifest lists late commits and open transactions', () => {
  const log = withTransactions()
  const late = new Set(log.parts.filter(part => part.producerId === 2))
  const saved = log.saved(late, 0)
  assert.deepEqual(saved.lateCommits, [7])
  assert.deepEqual(saved.openTransactions, [{ producerId: 3, producerEpoch: 1, firstOffset: 5 }])
})

test('the next snapshot begins with only the open transactions, as does the next backup', () => {
  const log = withTransactions()
  const nextBackup = logTo([12], log.saved(NONE, 0))
  log.beginCut(0)
  assert.deepEqual(transactionsOf(log), [{ producerId: 3, slots: [0], marker: null }])
  assert.deepEqual(nextBackup.parts, log.parts)
})

test('the ids of producers from another cluster do not count as used', () => {
  const [log, bytes] = [logTo([1]), batchesOf('0p7')]
  stampForeignProducer(bytes, 0)
  log.take(bytes, 0, 0)
  assert.equal(log.producerIdMax, -1)
})

test('messages of an old format are saved with their gaps, and belong to no producer', () => {
  const log = logTo([3])
  log.onBatch = () => assert.fail('a message is no batch')
  log.take(Buffer.concat([0, 2, 3].map(offset => legacyMessage(offset))), 0, 0)
  assert.equal(log.offset, 3)
  assert.deepEqual(log.missing, range(1, 2))
  assert.equal(log.producerIdMax, -1)
})

function logWith(batches: string, fields: Partial<SavedLog> = {}): SavedLog {
  const log = logTo([20], null, fields)
  take(log, batches)
  return log
}

test('after a loss behind an open transaction, the source must show the last saved batch again', () => {
  const log = logWith('0 1p7')
  assert.equal(take(log, '9p7'), null)
  assert.equal(log.fetchOffset, 1)
  assert.equal(take(log, '1p7'), null)
  assert.equal(take(log, '9p7'), '9')
})

test('a log is unproven if a loss behind an open transaction includes the last saved batch', () => {
  const log = logWith('0 1p7')
  take(log, '9p7')
  assert.equal(take(log, '9p7'), 'unproven')
})

test('a gap needs no check unless it is a loss at the start of a response, behind an open transaction', () => {
  assert.equal(take(logWith('0 1'), '9'), '9', 'no transaction is open')
  assert.equal(take(logWith('0p7'), '2'), '2', 'a transaction explains one offset')
  assert.equal(take(logWith('0p7'), '1 9'), '1,9', 'the gap is in the middle of the response')
  assert.equal(take(logWith('0p7', COMPACTED), '9'), '9', 'the topic is compacted')
})
