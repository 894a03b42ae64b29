import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildFiller } from '#protocol/records/foreign-producers.js'
import { SourceLog } from '#src/tools/mirror/source/source-log.js'
import type { HistoryRow } from '#src/tools/mirror/target/state.js'

/** An unfinished first copy of a compacted partition, with an open transaction. */
function resume(endOffset: number, leader: number, history?: HistoryRow): SourceLog {
  const open = [{ producerId: 7, producerEpoch: 0, firstOffset: 1 }]
  const copy = { topic: 't', topicId: 'id', partition: 0, name: 't-0', startOffset: 0, endOffset, open }
  return Object.assign(new SourceLog(copy, 'id', history, 0, false), { leader, isCompacted: true, tombstoneMs: 1000 })
}

test("a gap from another leader endangers a first copy's transactions only before the offset where it caught up", () => {
  const first = resume(10, 1)
  const isEndangered = (endOffset: number, nowMs: number) =>
    resume(endOffset, 2, first.history).findEndangered(buildFiller(20), nowMs).length > 0
  assert.equal(isEndangered(10, 0), true)
  first.seeEnd(10, 0)
  assert.deepEqual([isEndangered(9, 0), isEndangered(10, 0), isEndangered(10, 500)], [true, false, true])
})

test('a new gap may hide a tombstone if the known options allow no compaction', () => {
  const hasDoubt = (isCompacted: boolean, nextOffset: number) => {
    const log = Object.assign(resume(10, 1), { isCompacted })
    log.seeEnd(10, 0)
    log.take(buildFiller(nextOffset), 0, 0)
    return log.history.mayLackTombstones
  }
  assert.deepEqual([hasDoubt(false, 20), hasDoubt(false, 10), hasDoubt(true, 20)], [true, false, false])
})
