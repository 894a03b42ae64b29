// batches.ts explains the notation of batches: '10p7C' is the COMMIT marker of producer 7 at offset 10.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { baseOffset, batchPositions, producerId } from '#protocol/records/batch.js'
import { isFiller } from '#protocol/records/foreign-producers.js'
import { refusal } from '#src/kafka-client/failure.js'
import type { SourceLog } from '#src/tools/mirror/source/source-log.js'
import { listBatches } from '../../../../support/copied-batches.js'
import { batchesOf } from '../../transfer/batches.js'
import { logAt, type Start, take } from './sources.js'

const COMPACTED = { isCompacted: true }
/** Half the retention of tombstones. After this time without catching up, the mirror may have missed a removal. */
const LATE_MS = 500

/** Lets a fetch reach the source's high watermark. */
function catchUp(log: SourceLog, timeMs = 0): SourceLog {
  log.seeEnd(log.endOffset, timeMs)
  return log
}

/** Returns the producers whose markers may be gone if these batches come next. By default, they follow a gap. */
function producersAtRisk(log: SourceLog, nowMs: number, batches = '20'): number[] {
  return log.findTransactionsAtRisk({ records: batchesOf(batches), gaps: [] }, nowMs).map(part => part.producerId)
}

for (const [title, { batches, atRisk }] of Object.entries({
  'batches without a gap put no transaction at risk': { batches: '10 11p7 12', atRisk: [] },
  'a gap before the first batch puts all open transactions at risk': { batches: '11', atRisk: [7, 8] },
  'a transaction with a record before the gap is still at risk': { batches: '10p7 12', atRisk: [7, 8] },
  'a transaction with its marker before the gap is not at risk': { batches: '10p7C 12', atRisk: [8] },
  'an emptied marker puts the transactions at risk that are still open': { batches: '10p7A 11p9E', atRisk: [8] },
})) {
  test(title, () => {
    assert.deepEqual(producersAtRisk(logAt(10, { ...COMPACTED, open: [7, 8] }), LATE_MS, batches), atRisk)
  })
}

const withTransaction = (start: Start = {}) => logAt(10, { ...start, open: [7] })
const BEGUN_ON_OTHER_REPLICA = { history: { firstLeader: 2 } }

test('markers of any topic may be gone if no mirror ran for a long time', () => {
  assert.deepEqual(producersAtRisk(withTransaction(), LATE_MS - 1), [])
  assert.deepEqual(producersAtRisk(withTransaction(), LATE_MS), [7])
})

test('markers may be gone if the clock went far back', () => {
  assert.deepEqual(producersAtRisk(withTransaction(), -LATE_MS), [7])
})

test('markers of a topic without compaction are safe once the mirror has caught up', () => {
  assert.deepEqual(producersAtRisk(catchUp(withTransaction()), LATE_MS), [])
})

test('markers of a compacted topic are safe only if a recent fetch has reached the end', () => {
  const log = withTransaction(COMPACTED)
  log.seeEnd(11, LATE_MS - 100)
  assert.deepEqual(producersAtRisk(log, LATE_MS), [7])
  assert.deepEqual(producersAtRisk(catchUp(withTransaction(COMPACTED), 1), LATE_MS), [])
})

test('no transaction is at risk if the source has deleted all copied records', () => {
  const log = withTransaction(COMPACTED)
  log.skipTo(11, new Map())
  assert.deepEqual(producersAtRisk(log, LATE_MS), [])
})

test('markers may be gone at once if a first copy continues on another replica', () => {
  assert.deepEqual(producersAtRisk(withTransaction(COMPACTED), 0), [])
  assert.deepEqual(producersAtRisk(withTransaction({ ...COMPACTED, ...BEGUN_ON_OTHER_REPLICA }), 0), [7])
})

test('another replica is no risk to a copy that was complete before', () => {
  const log = withTransaction({ ...COMPACTED, ...BEGUN_ON_OTHER_REPLICA, wasComplete: true })
  assert.deepEqual(producersAtRisk(log, 0), [])
})

test('another replica is no risk to a copy that caught up before compaction was turned on', () => {
  const log = catchUp(withTransaction(BEGUN_ON_OTHER_REPLICA))
  log.compaction = { isOn: true, tombstoneMs: 1000 }
  assert.deepEqual(producersAtRisk(log, 0), [])
})

test('another replica is a risk to a first copy only before the offset where it caught up', () => {
  const first = withTransaction({ ...COMPACTED, history: null })
  const resumedAt = (offset: number) => logAt(offset, { ...COMPACTED, open: [7], leader: 2, history: first.history })
  assert.deepEqual(producersAtRisk(resumedAt(10), 0), [7])

  catchUp(first)
  assert.deepEqual(producersAtRisk(resumedAt(9), 0), [7])
  assert.deepEqual(producersAtRisk(resumedAt(10), 0), [])
  assert.deepEqual(producersAtRisk(resumedAt(10), LATE_MS - 1), [])
  assert.deepEqual(producersAtRisk(resumedAt(10), LATE_MS), [7])
})

const TRUSTED = { suspectGaps: 0, mayLackTombstones: false }
const SUSPECT = { suspectGaps: 1, mayLackTombstones: true }

function tombstonesAfter(log: SourceLog, batches: string, nowMs = 0) {
  take(log, batches, nowMs)
  return { suspectGaps: log.gapCounts.suspect, mayLackTombstones: log.history.mayLackTombstones }
}

/** Returns a first copy that has taken offset 0 at time 0. */
function begun(start: Start = {}): SourceLog {
  const log = logAt(0, start)
  take(log, '0')
  return log
}

test('a gap in a first copy may hide a tombstone, although the configs show no compaction', () => {
  assert.deepEqual(tombstonesAfter(begun(), '2'), SUSPECT)
  assert.deepEqual(tombstonesAfter(catchUp(begun()), '2'), SUSPECT)
})

test('a gap that transactions explain may hide a tombstone only if the mirror is late', () => {
  const after = (nowMs: number, tombstoneMs: number) => {
    const log = Object.assign(catchUp(logAt(1)), { compaction: { isOn: true, tombstoneMs } })
    return tombstonesAfter(log, '1p7C 3p7', nowMs)
  }
  assert.deepEqual([after(LATE_MS - 1, 1000), after(LATE_MS, 1000)], [TRUSTED, SUSPECT])
  assert.deepEqual([after(1999, Infinity), after(2000, Infinity)], [TRUSTED, SUSPECT])
})

test('an empty copy needs no tombstones', () => {
  assert.deepEqual(tombstonesAfter(catchUp(logAt(0)), '2'), TRUSTED)
  assert.deepEqual(tombstonesAfter(logAt(0, COMPACTED), '2', LATE_MS), TRUSTED)
})

test('a copy whose records are all deleted in the source needs no tombstones', () => {
  const log = logAt(1)
  log.skipTo(5, new Map())
  assert.deepEqual(tombstonesAfter(log, '6'), TRUSTED)
})

test('an empty tail from the time when no mirror ran may hide a tombstone', () => {
  const log = logAt(1)
  log.seeEmptyTail(5, 0)
  assert.equal(log.history.mayLackTombstones, true)
})

test('a new gap may hide a tombstone, whatever the known configs are', () => {
  assert.deepEqual(tombstonesAfter(catchUp(logAt(10)), '20'), SUSPECT)
  assert.deepEqual(tombstonesAfter(catchUp(logAt(10, COMPACTED)), '20'), SUSPECT)
})

test('a copy without a stored history and without gaps lacks no tombstones', () => {
  assert.deepEqual(tombstonesAfter(catchUp(logAt(10, { history: null })), '10'), TRUSTED)
})

test('a gap between transactions hides no tombstone once the mirror has caught up', () => {
  const log = catchUp(logAt(1, { history: { wasCompacted: true } }))
  assert.deepEqual(tombstonesAfter(log, '1p7C 3p7'), TRUSTED)
})

test('a copy forgets an earlier history only if it begins again', () => {
  const history = { firstLeader: 2, caughtUpOffset: 3, mayLackTombstones: true }
  const historyWhenResumedAt = (endOffset: number) => {
    const log = logAt(endOffset, { history })
    take(log, `${endOffset}`)
    const { firstLeader, caughtUpOffset, mayLackTombstones } = log.history
    return { firstLeader, caughtUpOffset, mayLackTombstones }
  }
  assert.deepEqual(historyWhenResumedAt(0), { firstLeader: 1, caughtUpOffset: null, mayLackTombstones: false })
  assert.deepEqual(historyWhenResumedAt(1), history)
})

test('a gap before a transaction is no loss and voids no checkpoint, unlike a gap within it', () => {
  const log = catchUp(logAt(10))
  const { generation } = log
  take(log, '11p5')
  assert.equal(log.generation, generation)
  assert.deepEqual(log.gapCounts, { suspect: 0, ofTransactions: 1 })
  assert.equal(log.history.missing, undefined)

  take(log, '14p5')
  assert.equal(log.generation, generation + 1)
  assert.deepEqual(log.gapCounts, { suspect: 1, ofTransactions: 1 })
})

/** `currentMs` is the last time at which a copy that ends at offset 10 was up to date. */
function progressOf({ sourceEndOffset, freshness, hasCaughtUp, history }: SourceLog) {
  return { sourceEndOffset, currentMs: freshness.currentMs(10), hasCaughtUp, caughtUpAt: history.caughtUpOffset }
}

test('a high watermark behind the copy is ignored', () => {
  const log = logAt(10, COMPACTED)
  log.seeEnd(9, 1)
  assert.deepEqual(progressOf(log), { sourceEndOffset: 10, currentMs: 0, hasCaughtUp: false, caughtUpAt: undefined })
})

test('a compacted log remembers the offset where it first caught up', () => {
  const log = catchUp(logAt(10, COMPACTED), 2)
  assert.deepEqual(progressOf(log), { sourceEndOffset: 10, currentMs: 2, hasCaughtUp: true, caughtUpAt: 10 })
  take(log, '10')
  catchUp(log, 3)
  assert.deepEqual(progressOf(log), { sourceEndOffset: 11, currentMs: 2, hasCaughtUp: true, caughtUpAt: 10 })
})

test('a log without compaction does not remember where it caught up', () => {
  assert.equal(catchUp(logAt(10)).history.caughtUpOffset, undefined)
})

for (const [title, { afterOffset, batches, end, lastBatchEnd, openTransactions }] of Object.entries({
  'a staged chunk is replayed from the end of the log on': {
    afterOffset: 0,
    batches: '0p8 1p7 2',
    end: 3,
    lastBatchEnd: 3,
    openTransactions: 1,
  },
  'a replayed filler is not taken for the last batch of the source': {
    afterOffset: 1,
    batches: '1p7 2F',
    end: 3,
    lastBatchEnd: undefined,
    openTransactions: 1,
  },
  'a staged chunk is not replayed if batches before it are lost': {
    afterOffset: 2,
    batches: '2',
    end: 1,
    lastBatchEnd: undefined,
    openTransactions: 0,
  },
})) {
  test(title, () => {
    const log = logAt(1)
    log.replay({ copy: log.copy, afterOffset, endOffset: 3, records: batchesOf(batches) })
    for (const name of ['endOffset', 'storedOffset', 'sourceEndOffset'] as const) assert.equal(log[name], end, name)
    assert.equal(log.lastBatch?.endOffset, lastBatchEnd)
    assert.equal(log.transactions.open.size, openTransactions)
  })
}

test("a skip to the source's start offset moves the next fetch, and voids a checkpoint", () => {
  const log = logAt(10)
  const { generation } = log
  log.skipTo(20, new Map())
  assert.equal(log.fetchOffset, 20)
  assert.equal(log.generation, generation + 1)
})

const ACTIVE_PRODUCER = 7
const IDLE_PRODUCER = 8
const NO_PRODUCER = -1

/** Describes the chunk that follows a skip from offset 10, where both producers have an open transaction. */
function chunkAfterSkip({ startOffset, fetched }: { startOffset: number; fetched: string }) {
  const log = logAt(10, { open: [ACTIVE_PRODUCER, IDLE_PRODUCER] })
  log.skipTo(startOffset, new Map([[ACTIVE_PRODUCER, Infinity]]))
  const { records, hasCommit } = take(log, fetched)!
  const producers = [...batchPositions(records)].map(at => producerId(records, at))
  return { batches: listBatches(records), producers, hasCommit }
}

test('open transactions are aborted at the offsets that the source has deleted', () => {
  assert.deepEqual(chunkAfterSkip({ startOffset: 20, fetched: '20p9C 21' }), {
    batches: ['10 ABORT', '11 ABORT', '20 COMMIT', 21],
    producers: [IDLE_PRODUCER, ACTIVE_PRODUCER, 9, NO_PRODUCER],
    hasCommit: true,
  })
})

test('if the deleted offsets have room for only one ABORT marker, the idle producer gets it', () => {
  assert.deepEqual(chunkAfterSkip({ startOffset: 11, fetched: '10 11' }), {
    batches: ['10 ABORT', 11],
    producers: [IDLE_PRODUCER, NO_PRODUCER],
    hasCommit: false,
  })
})

test('nothing is aborted if the first batch covers the deleted offsets', () => {
  const chunk = chunkAfterSkip({ startOffset: 20, fetched: '10-20' })
  assert.deepEqual(chunk, { batches: [10], producers: [NO_PRODUCER], hasCommit: false })
})

test('nothing is aborted in a gap above the start offset', () => {
  assert.deepEqual(listBatches(take(logAt(10, { open: [7, 8] }), '12')!.records), [12])
})

test('a log whose records are all deleted gets a marker for each open transaction, and a filler if one fits', () => {
  const padTo = (offset: number) => {
    const log = withTransaction()
    log.skipTo(offset, new Map())
    const { records } = log.padToStart()
    return [...batchPositions(records)].map(at => ({ offset: baseOffset(records, at), filler: isFiller(records, at) }))
  }
  const marker = { offset: 10, filler: false }
  assert.deepEqual(padTo(11), [marker])
  assert.deepEqual(padTo(12), [marker, { offset: 11, filler: true }])
})

function lossAfterSkipTo(startOffset: number, log: SourceLog) {
  log.skipTo(startOffset, new Map())
  return log.history.deleted
}

function withEmptyTailTo(endOffset: number, start: Start = {}): SourceLog {
  const log = logAt(10, start)
  log.seeEmptyTail(endOffset, 0)
  return log
}

test('a loss includes the earlier records that the target has lost since', () => {
  const shortened = logAt(10, { history: { deleted: { startOffset: 30, endOffset: 40 } } })
  assert.deepEqual(lossAfterSkipTo(50, shortened), { startOffset: 10, endOffset: 50 })
})

test('deleted records are a loss, unless a first copy begins after them', () => {
  assert.deepEqual(lossAfterSkipTo(50, logAt(1)), { startOffset: 1, endOffset: 50 })
  assert.equal(lossAfterSkipTo(50, logAt(0)), undefined)
})

test('deleted records are a loss to an empty copy that has been up to date', () => {
  assert.deepEqual(lossAfterSkipTo(50, logAt(0, { wasComplete: true })), { startOffset: 0, endOffset: 50 })
  assert.deepEqual(lossAfterSkipTo(50, catchUp(logAt(0))), { startOffset: 0, endOffset: 50 })
})

test('deleted offsets are a loss only beyond an empty tail', () => {
  assert.deepEqual(lossAfterSkipTo(50, withEmptyTailTo(49)), { startOffset: 49, endOffset: 50 })
  assert.equal(lossAfterSkipTo(50, withEmptyTailTo(50)), undefined)
})

test('records that Kafka Streams has purged are no loss', () => {
  assert.equal(lossAfterSkipTo(50, logAt(10, { topic: 'app-x-repartition' })), undefined)
})

const epochsOf = (log: SourceLog) => log.history.epochs.map(([epoch, startOffset]) => ({ epoch, startOffset }))
const EPOCHS_0_TO_4 = '0 1 2e1 3e2 4e3 5e4'

test('the history changes only with a new leader epoch, and then keeps the four epochs before it', () => {
  const log = logAt(0)
  take(log, EPOCHS_0_TO_4)
  const { history, generation } = log
  take(log, '6e4')
  assert.equal(log.history, history)

  take(log, '7e5')
  assert.deepEqual(epochsOf(log), [
    { epoch: 1, startOffset: 2 },
    { epoch: 2, startOffset: 3 },
    { epoch: 3, startOffset: 4 },
    { epoch: 4, startOffset: 5 },
    { epoch: 5, startOffset: 7 },
  ])
  assert.equal(log.lastEpoch, 5)
  assert.equal(log.lastBatch?.leaderEpoch, 5)
  assert.equal(log.generation, generation)
})

test('the history drops the leader epochs of records that the target has lost', () => {
  const log = logAt(0)
  take(log, EPOCHS_0_TO_4)
  const shorter = logAt(3, { history: log.history })
  assert.equal(shorter.lastEpoch, 1)
  assert.equal(shorter.hasOldLeader, true)
  take(shorter, '3e1')
  assert.deepEqual(epochsOf(shorter), [
    { epoch: 0, startOffset: 0 },
    { epoch: 1, startOffset: 2 },
  ])
})

test('the row of the history is replaced only by a change, so that nothing is stored in vain', () => {
  const log = logAt(0)
  const { history } = log
  log.remember({ stopped: null })
  assert.equal(log.history, history)
})

for (const [title, { leader, epoch, isOutage }] of Object.entries({
  'a new leader needs a check': { leader: 2, epoch: 0, isOutage: false },
  'a new leader epoch needs a check': { leader: 1, epoch: 1, isOutage: false },
  'a missing leader needs a check, and is an outage': { leader: null, epoch: 0, isOutage: true },
})) {
  test(title, () => {
    const log = logAt(10)
    log.setLeader(leader, epoch, 0)
    assert.equal(log.stage.name, 'checking')
    assert.equal(log.outage !== null, isOutage)
  })
}

test('fetched batches are passed on without a copy', () => {
  const records = Buffer.from(new Uint8Array(batchesOf('0')).buffer)
  assert.equal(logAt(0).take({ records, gaps: [] }, 0, 0)!.records.buffer, records.buffer)
})

test('a batch at the end of an empty tail voids no checkpoint by itself', () => {
  const log = logAt(10)
  log.seeEmptyTail(12, 0)
  const { generation } = log
  log.take({ records: batchesOf('12'), gaps: [] }, 0, 0)
  assert.equal(log.generation, generation)
})

test('an empty tail counts as reached, but the next fetch asks for it again', () => {
  const log = logAt(10, COMPACTED)
  log.seeEnd(30, 0)
  assert.equal(log.hasCaughtUp, false)
  log.seeEmptyTail(30, 0)
  log.seeEnd(30, 0)
  assert.equal(log.hasCaughtUp, true)
  assert.equal(log.fetchOffset, 10)
  assert.equal(log.withEmptyTail(9), 9)
  assert.equal(log.withEmptyTail(10), 30)
})

test('a batch within an empty tail is taken, and voids the tail and a checkpoint', () => {
  const log = withEmptyTailTo(30, COMPACTED)
  const { generation } = log
  assert.equal(take(log, '10')?.endOffset, 11)
  assert.equal(log.reachedOffset, 11)
  assert.equal(log.generation, generation + 1)
})

test('a new leader voids an empty tail', () => {
  const log = withEmptyTailTo(30, COMPACTED)
  log.setLeader(2, 1, 0)
  assert.equal(log.reachedOffset, 10)
})

test('batches before the fetch offset are skipped', () => {
  const log = logAt(10)
  assert.equal(take(log, '8-9'), null)
  assert.deepEqual(take(log, '8-9 10')?.records, batchesOf('10'))
})

test('a batch that overlaps the copied records stops the partition', () => {
  const log = logAt(11)
  assert.equal(take(log, '10-11'), null)
  assert.equal(log.stage.name, 'stopped')
  assert.equal(log.endOffset, 11)
})

/** Returns a log that is copying. `state` counts generations from now on, and leaves out the fields that are unset. */
function copying() {
  const log = logAt(10, { history: null })
  const firstGeneration = log.generation
  const state = () => ({
    stage: log.stage.name,
    generation: log.generation - firstGeneration,
    ...(log.stopped !== null && { stopped: log.stopped }),
    ...(log.outage !== null && { failures: log.outage.count }),
  })
  return { log, state, fail: (errorCode: number) => log.fail(refusal({ errorCode }, 't-0'), 5) }
}

test('an unchanged leader needs no check', () => {
  const { log, state } = copying()
  log.setLeader(1, 0, 0)
  assert.deepEqual(state(), { stage: 'copying', generation: 0 })
})

test('a forbidden partition counts as stopped until a fetch succeeds', () => {
  const { log, state, fail } = copying()
  const stopped = 'the source does not let this user read it'
  fail(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  assert.deepEqual(state(), { stage: 'checking', generation: 1, stopped, failures: 1 })
  fail(ErrorCode.REQUEST_TIMED_OUT)
  assert.deepEqual(state(), { stage: 'checking', generation: 2, stopped, failures: 2 })
  log.passCheck(false)
  assert.deepEqual(state(), { stage: 'copying', generation: 2, stopped, failures: 2 })
  catchUp(log)
  assert.deepEqual(state(), { stage: 'copying', generation: 2 })
})

test('a stopped partition resumes only if a check finds its last batch in the source', () => {
  const { log, state } = copying()
  log.stop('damage')
  assert.deepEqual(state(), { stage: 'stopped', generation: 1, stopped: 'damage' })
  log.requireRecheck()
  assert.deepEqual(state(), { stage: 'checking', generation: 2, stopped: 'damage' })
  log.passCheck(false)
  assert.deepEqual(state(), { stage: 'stopped', generation: 2, stopped: 'damage' })
  log.setLeader(1, 1, 0)
  assert.deepEqual(state(), { stage: 'checking', generation: 3, stopped: 'damage' })
  log.passCheck(true)
  assert.deepEqual(state(), { stage: 'copying', generation: 3 })
})

test('an absent partition ignores failures and requests for a check', () => {
  const { log, state, fail } = copying()
  const absent = { stage: 'absent', generation: 1, stopped: 'deleted' }
  log.setAbsent('deleted')
  assert.deepEqual(state(), absent)
  log.requireRecheck()
  assert.deepEqual(state(), absent)
  fail(ErrorCode.REQUEST_TIMED_OUT)
  assert.deepEqual(state(), absent)
})

test('an absent partition that returns without a leader has one failure, however often that is reported', () => {
  const { log, state } = copying()
  log.setAbsent('deleted')
  for (let report = 0; report < 2; report++) {
    log.setLeader(null, -1, 0)
    assert.deepEqual(state(), { stage: 'checking', generation: 3, failures: 1 })
  }
})

test('the highest leader epoch is remembered while a partition is absent', () => {
  const { log } = copying()
  log.setLeader(1, 1, 0)
  log.setAbsent('deleted')
  log.setLeader(null, -1, 0)
  assert.equal(log.hasOldLeader, true)
  log.setLeader(1, 1, 0)
  assert.equal(log.hasOldLeader, false)
})
