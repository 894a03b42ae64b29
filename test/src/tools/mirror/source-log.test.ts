import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { baseOffset, batchPositions } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { buildFiller, isFiller } from '#protocol/records/foreign-producers.js'
import { refusal } from '#src/kafka-client/failure.js'
import { SourceLog } from '#src/tools/mirror/source/source-log.js'
import type { HistoryRow } from '#src/tools/mirror/target/state.js'

interface Start {
  readonly leader?: number
  readonly history?: HistoryRow
  readonly isCompacted?: boolean
  readonly wasComplete?: boolean
  readonly topic?: string
  readonly hasTransaction?: boolean
}

/** Returns a log that is ready to fetch. By default, its topic is not compacted and its initial copy is unfinished. */
function resume(endOffset: number, start: Start = {}): SourceLog {
  const { leader = 1, history, isCompacted = false, wasComplete = false, topic = 't' } = start
  const open = start.hasTransaction ? [{ producerId: 7, producerEpoch: 0, firstOffset: 1 }] : []
  const copy = { topic, topicId: 'id', partition: 0, name: `${topic}-0`, startOffset: 0, endOffset, open }
  const log = new SourceLog(copy, 'id', history, 0, wasComplete)
  log.compaction = { isOn: isCompacted, tombstoneMs: 1000 }
  log.setLeader(leader, 0, 0)
  log.passCheck(true)
  return log
}

function batchAt(offset: number, count = 1, producerId = -1): Buffer {
  const records = Array.from({ length: count }, () => ({ timestamp: 1, key: null, value: null }))
  const producer = producerId < 0 ? {} : { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true }
  return buildBatch({ baseOffset: offset, partitionLeaderEpoch: 0, records, ...producer })
}

function take(log: SourceLog, ...batches: Buffer[]) {
  const records = Buffer.concat(batches)
  return log.take({ records, gaps: log.gaps.find(records, log.fetchOffset) }, 0, 0)
}

test("a gap from another leader endangers a first copy's transactions only before the offset where it caught up", () => {
  const table = { isCompacted: true, hasTransaction: true }
  const first = resume(10, table)
  const isAtRisk = (endOffset: number, nowMs: number) =>
    resume(endOffset, { ...table, leader: 2, history: first.history }).findTransactionsAtRisk(
      { records: buildFiller(20), gaps: [] },
      nowMs,
    ).length > 0
  assert.equal(isAtRisk(10, 0), true)
  first.seeEnd(10, 0)
  assert.deepEqual([isAtRisk(9, 0), isAtRisk(10, 0), isAtRisk(10, 499), isAtRisk(10, 500)], [true, false, false, true])
})

test('a new gap may hide a tombstone if the known options allow no compaction', () => {
  const isSuspect = (isCompacted: boolean, nextOffset: number) => {
    const log = resume(10, { isCompacted })
    log.seeEnd(10, 0)
    take(log, batchAt(nextOffset))
    return log.history.mayLackTombstones
  }
  assert.deepEqual([isSuspect(false, 20), isSuspect(false, 10), isSuspect(true, 20)], [true, false, false])
})

test('gaps are losses unless the topic is or was compacted', () => {
  const findMissing = (start: Start, wasCompacted = false) => {
    const log = resume(10, start)
    log.remember({ wasCompacted })
    take(log, batchAt(12), batchAt(20))
    return log.history.missing
  }
  assert.deepEqual(findMissing({}), { startOffset: 10, endOffset: 20 })
  assert.deepEqual([findMissing({ isCompacted: true }), findMissing({}, true)], [undefined, undefined])
})

test('a gap before a transaction is no loss, and voids no checkpoint', () => {
  const log = resume(10)
  log.seeEnd(10, 0)
  const { generation } = log
  take(log, batchAt(11, 1, 5))
  assert.deepEqual([log.generation, log.gapCounts], [generation, { suspect: 0, ofTransactions: 1 }])
  assert.equal(log.history.missing, undefined)
  take(log, batchAt(14, 1, 5))
  assert.deepEqual([log.generation, log.gapCounts], [generation + 1, { suspect: 1, ofTransactions: 1 }])
})

test('an empty tail counts as reached, but the next fetch asks for it again', () => {
  const log = resume(10, { isCompacted: true })
  log.seeEnd(30, 0)
  assert.equal(log.hasCaughtUp, false)
  log.seeEmptyTail(30, 0)
  log.seeEnd(30, 0)
  assert.deepEqual([log.hasCaughtUp, log.fetchOffset, log.withEmptyTail(9), log.withEmptyTail(10)], [true, 10, 9, 30])
  const { generation } = log
  assert.equal(take(log, batchAt(10))?.endOffset, 11)
  assert.deepEqual([log.reachedOffset, log.generation], [11, generation + 1])
  log.seeEmptyTail(30, 0)
  log.setLeader(2, 1, 0)
  assert.equal(log.reachedOffset, 11)
})

test('deleted records are a loss, unless a first copy begins after them or Kafka Streams has purged them', () => {
  const skip = (log: SourceLog) => {
    log.skipTo(50, new Map())
    return log.history.deleted
  }
  const [caughtUp, withTail, withShortTail] = [resume(0), resume(10), resume(10)]
  caughtUp.seeEnd(0, 0)
  withTail.seeEmptyTail(50, 0)
  withShortTail.seeEmptyTail(49, 0)
  assert.deepEqual(
    [resume(1), resume(0, { wasComplete: true }), caughtUp, withShortTail].map(log => skip(log)?.startOffset),
    [1, 0, 0, 49],
  )
  for (const log of [resume(0), resume(10, { topic: 'app-x-repartition' }), withTail])
    assert.equal(skip(log), undefined)
})

test('a log whose records are all deleted gets a marker for each open transaction, and a filler', () => {
  const padTo = (offset: number) => {
    const log = resume(10, { hasTransaction: true })
    log.skipTo(offset, new Map())
    const { records } = log.padToStart()
    return [...batchPositions(records)].map(at => `${baseOffset(records, at)} ${isFiller(records, at)}`)
  }
  assert.deepEqual([padTo(11), padTo(12)], [['10 false'], ['10 false', '11 true']])
})

test('batches before the position are skipped, and one that overlaps it stops the partition', () => {
  const log = resume(10)
  assert.equal(take(log, batchAt(8, 2)), null)
  assert.equal(take(log, batchAt(8, 2), batchAt(10))?.records.length, batchAt(10).length)
  assert.equal(take(log, batchAt(10, 2)), null)
  assert.deepEqual([log.stage.name, log.endOffset], ['stopped', 11])
})

test('a partition goes through its stages', () => {
  const log = resume(10)
  const seen: string[] = []
  const note = (change: () => void) => {
    const { generation } = log
    change()
    seen.push(`${log.stage.name} +${log.generation - generation} ${log.stopped} ${log.outage?.count}`)
  }
  const fail = (errorCode: number) => note(() => log.fail(refusal({ errorCode }, 't-0'), 5))
  note(() => log.setLeader(1, 0, 0))
  fail(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  fail(ErrorCode.REQUEST_TIMED_OUT)
  note(() => log.passCheck(false))
  note(() => log.seeEnd(10, 0))
  note(() => log.stop('damage'))
  note(() => log.requireRecheck())
  note(() => log.passCheck(false))
  note(() => log.setLeader(1, 1, 0))
  note(() => log.passCheck(true))
  note(() => log.setAbsent('deleted'))
  note(() => log.requireRecheck())
  fail(ErrorCode.REQUEST_TIMED_OUT)
  note(() => log.setLeader(null, -1, 0))
  note(() => log.setLeader(null, -1, 0))
  const forbidden = 'the source does not let this user read it'
  assert.deepEqual(seen, [
    'copying +0 null undefined',
    `checking +1 ${forbidden} 1`,
    `checking +1 ${forbidden} 2`,
    `copying +0 ${forbidden} 2`,
    'copying +0 null undefined',
    'stopped +1 damage undefined',
    'checking +1 damage undefined',
    'stopped +0 damage undefined',
    'checking +1 damage undefined',
    'copying +0 null undefined',
    'absent +1 deleted undefined',
    'absent +0 deleted undefined',
    'absent +0 deleted undefined',
    'checking +2 null 1',
    'checking +0 null 1',
  ])
  assert.equal(log.hasOldLeader, true)
  log.setLeader(1, 1, 0)
  assert.equal(log.hasOldLeader, false)
})
