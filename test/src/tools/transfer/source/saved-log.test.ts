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
const range = (startOffset: number, endOffset: number) => ({ startOffset, endOffset })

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
  assert.deepEqual([first.baseOffset, first.endOffset, first.maxTimestamp, first.after], [1, 3, 1, log.after])
  assert.deepEqual([first.bytes, first.after.bytes, log.isDone], [batchesOf('1 2'), first.bytes.length, false])
  assert.deepEqual([take(log, '1 2'), take(log, '2 3 4'), log.isDone, log.endOffset], [null, '3', true, 4])
  assert.deepEqual([log.holes.areNew, 'missing' in log.saved(NONE, 0), 'unread' in log.after!], [false, false, false])
})

test('a saved log is continued only after the source has shown its last batch again', () => {
  const previous = savedOf('0 1', 2)
  assert.deepEqual([logTo([2], previous).isDone, logTo([2], previous, { needsCheck: true }).isDone], [true, false])
  const log = logTo([4], previous, { mayBeRolledBack: true })
  assert.deepEqual([log.fetchOffset, take(log, '0 1=other 2'), log.takeNothing()], [1, 'diverged', 'unproven'])
  assert.deepEqual([take(log, '0 1'), log.fetchOffset, log.mayBeRolledBack], [null, 2, false])
  assert.equal(take(log, '2'), '2')
  log.setSample(1, 5)
  assert.equal(log.fetchOffset, 3)
  assert.deepEqual([logTo([2], null, { needsCheck: true }).fetchOffset, logTo([2]).needsCheck], [0, false])
})

test('a log is unfinished until a backup has completed it, and remembers its first size', () => {
  const first = logTo([3])
  take(first, '0')
  const size = first.after!.bytes
  const describe = (previous: SavedPartition) => {
    const log = logTo([3], previous)
    take(log, '0 1')
    const { isUnfinished, bytes, firstBytes } = log.after!
    return [isUnfinished, bytes / size, firstBytes / size]
  }
  assert.deepEqual(describe(first.after!), [true, 2, 2])
  assert.deepEqual(describe(first.saved(NONE, 0)), [undefined, 2, 1])
})

test('a log begins again if the start offset has passed its end or gone back', () => {
  const previous = { ...savedOf('1p7 3', 4), startOffset: 1, missing: range(2, 3), unread: range(1, 3) }
  const startAt = (offset: number) => {
    const log = logTo([9], previous)
    log.startAt(offset)
    const { log: id, endOffset, openTransactions } = log.saved(NONE, 0)
    return [id === previous.log, endOffset, openTransactions.length, log.missing, log.unread]
  }
  assert.deepEqual([1, 2, 4, 5, 0].map(startAt), [
    [true, 4, 1, range(2, 3), range(1, 3)],
    [true, 4, 1, range(2, 3), range(2, 3)],
    [true, 4, 0, null, null],
    [false, 5, 0, null, null],
    [false, 0, 0, null, null],
  ])
})

test('a restart forgets the batches, the samples, the transactions and the doubts', () => {
  const log = logTo([9], null, { isCompacted: true })
  log.holes.limitTombstones(10)
  take(log, '0p7')
  take(log, '5', 5)
  assert.equal(log.holes.mayLackTombstones, true)
  log.restart()
  assert.deepEqual([log.offset, log.sampleCount, log.parts, log.holes.mayLackTombstones], [0, 0, [], false])
})

test('a gap is a hole, and also a loss unless compaction or transactions explain it', () => {
  const cases: [string, Partial<SavedLog>, boolean, object | null][] = [
    ['0 2 3 5', {}, true, range(1, 5)],
    ['0 7', {}, true, range(1, 6)],
    ['0 2', { isCompacted: true }, true, null],
    ['0 2', { wasCompacted: true }, true, null],
    ['0-1 3', {}, true, null],
    ['0p7C 2p7', {}, false, null],
    ['0p7C 2p7', { isCompacted: true }, true, null],
    ['0 1 2 3 4 5 7', {}, false, null],
  ]
  for (const [words, fields, isHole, missing] of cases) {
    const log = logTo([6], null, fields)
    take(log, words)
    assert.deepEqual([log.holes.areNew, log.saved(NONE, 0).missing ?? null], [isHole, missing], words)
  }
})

test('gaps of this run are no losses if compaction is turned on meanwhile, but earlier ones stay', () => {
  const log = logTo([9], savedOf('0 2', 3))
  take(log, '2 5')
  assert.deepEqual([log.missing, Object.assign(log, { isCompacted: true }).missing], [range(1, 5), range(1, 2)])
})

test('an empty tail must be shown again in each run, and is a new hole only on another leader', () => {
  const table = { isCompacted: true }
  const previous = savedOf('0', 3, table)
  const after = (words: string, end: number, leaderEpoch = 0) => {
    const log = logTo([end], previous, { ...table, leaderEpoch })
    assert.deepEqual([log.isDone, log.endOffset], [false, 3])
    return [words ? take(log, words) : log.takeNothing(), log.isDone, log.holes.areNew]
  }
  assert.deepEqual(after('', 3), [null, true, false])
  assert.deepEqual(after('', 4), [null, true, true])
  assert.deepEqual(after('0 3', 4), ['3', true, false])
  assert.deepEqual(after('0 3', 4, 1), ['3', true, true])
  assert.deepEqual(after('0 2', 4), ['skipped', false, false])
})

test('a new leader of a table whose first copy is unfinished may lack tombstones', () => {
  const first = logTo([3])
  take(first, '0')
  const after = (leaderEpoch: number) => {
    const log = logTo([3], first.after, { isCompacted: true, leaderEpoch })
    take(log, '0 1')
    return [log.holes.mayLackTombstones, log.holes.areNew]
  }
  assert.deepEqual([...after(0), ...after(1)], [false, false, true, false])
})

test('the age of a hole counts from the first batch, or from the last complete snapshot', () => {
  const isDoubtful = (completeMs: number | null, holeMs: number) => {
    const log = logTo([9])
    log.holes.limitTombstones(100)
    take(log, '0', 1000)
    log.beginCut(completeMs ?? 0)
    log.setSample(0, 9)
    if (completeMs !== null) log.complete()
    take(log, '2', holeMs)
    return log.holes.mayLackTombstones
  }
  assert.deepEqual([isDoubtful(null, 1049), isDoubtful(null, 1050), isDoubtful(1001, 1050)], [false, true, false])
})

test('a batch from a later leader than the one that was sampled beyond it shows a divergence', () => {
  const after = (words: string, leaderEpoch: number) => {
    const log = Object.assign(logTo([1]), { leaderEpoch })
    log.setSample(1, 2)
    return take(log, words)
  }
  assert.deepEqual([after('0 1e1', 1), after('0e1', 1), after('0e1 1e1', 0)], ['0,1', 'diverged', '0,1'])
})

test('skipped records are remembered as unread, and a later run continues after them', () => {
  const log = logTo([9], savedOf('0', 1))
  for (const offset of [3, 5]) log.skipUnread(offset)
  const saved = log.savedAsStale(NONE)
  assert.deepEqual([log.fetchOffset, saved.unread, logTo([9], saved).offset], [5, range(1, 5), 5])
})

test('transactions are followed with the samples that include their batches', () => {
  const log = logTo([3, 7, 12])
  const seen: string[] = []
  log.onBatch = (bytes, at, part) => seen.push(`${baseOffset(bytes, at)}:${part?.producerId ?? ''}`)
  take(log, '0p1 1p1C 2p2 3p2 4p2 5p3 6p4 7p2C 8p3/1 9p4A 10p9C 11')
  const describe = () =>
    log.parts.map(one => [one.producerId, one.slots, one.marker?.isCommit, one.marker?.slot].join(' '))
  assert.deepEqual(describe(), ['2 0,1 true 2', '4 1 false 2', '3 2  '])
  assert.deepEqual([seen.join(' '), log.hasCommits, log.producerIdMax], ['0:1 2:2 3:2 4:2 5:3 6:4 8:3 11:', true, 9])
  const saved = log.saved(new Set(log.parts.slice(0, 1)), 0)
  assert.deepEqual(saved.lateCommits, [7])
  assert.deepEqual(saved.openTransactions, [{ producerId: 3, producerEpoch: 1, firstOffset: 5 }])
  log.beginCut(0)
  assert.deepEqual([describe(), logTo([12], saved).parts], [['3 0  '], log.parts])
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
  assert.deepEqual([log.offset, log.missing, log.producerIdMax], [3, range(1, 2), -1])
})

test('after a loss behind an open transaction, the source must show the last saved batch again', () => {
  const afterGap = (first: string, next: string, fields = {}) => {
    const log = logTo([20], null, fields)
    take(log, first)
    return [log, take(log, next)] as const
  }
  const [log, taken] = afterGap('0 1p7', '9p7')
  assert.deepEqual([taken, log.fetchOffset, take(log, '1p7'), take(log, '9p7')], [null, 1, null, '9'])
  assert.equal(take(afterGap('0 1p7', '9p7')[0], '9p7'), 'unproven')
  const harmless = [
    afterGap('0 1', '9'),
    afterGap('0p7', '2'),
    afterGap('0p7', '1 9'),
    afterGap('0p7', '9', { isCompacted: true }),
  ]
  assert.deepEqual(
    harmless.map(([, taken]) => taken),
    ['9', '2', '1,9', '9'],
  )
})
