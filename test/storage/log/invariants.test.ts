import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CompactionWriter, swapSegments } from '#storage/compaction/compaction-writer.js'
import {
  expectAscendingEpochs,
  expectCommitted,
  expectKnownGap,
  expectReadyToTruncate,
  expectTruncated,
} from '#storage/log/invariants.js'
import { moveStart } from '#storage/log/retention.js'
import type { Segment } from '#storage/segment/segment.js'
import { put, rig, startMs, values } from '../support.js'

/** A log with three segments of one record each. */
function threeSegments() {
  const made = rig()
  for (const value of ['a', 'b', 'c']) {
    made.log.roll(startMs)
    put(made.log, [value])
  }
  return made
}

test('a log start offset that falls, or passes the log end offset, is a bug, and changes nothing', () => {
  const { log } = threeSegments()
  for (const offset of [-1, 4])
    assert.throws(() => moveStart(log.state, offset), /offsets are in order: the start of events-0 would move from 0/)
  assert.throws(() => log.truncateFullyAndStartAt(7, 8), /offsets are in order: events-0 would start at 8 and end at 7/)
  assert.deepEqual([values(log), log.failure], [['a', 'b', 'c'], null])
})

test('a truncation below the recovery point or with staged batches is a bug', async () => {
  const { log } = threeSegments()
  await log.sync()
  expectReadyToTruncate(log.state, 3, 0)
  assert.throws(() => expectReadyToTruncate(log.state, 2, 0), /offsets are in order: .* the durable end 3/)
  assert.throws(() => expectReadyToTruncate(log.state, 3, 70), /offsets are in order: .* 70 staged bytes/)
})

test('a truncation that leaves a later leader epoch is a bug', () => {
  const { state } = threeSegments().log
  expectTruncated(state, 3)
  state.epochs.assign(9, 4)
  assert.throws(() => expectTruncated(state, 3), /log matching: .* truncated to 3, .*"epochStart":4/)
})

test('a roll after a gap that the integrity record lacks is a bug', () => {
  const { state } = threeSegments().log
  assert.throws(() => expectKnownGap(state, 5), /no false alarm: events-0 ends at 3, but would roll at 5/)
  state.integrity.noteGap(5)
  expectKnownGap(state, 5)
})

test('a leader epoch or its start offset that does not ascend is a bug', () => {
  const follow = (epoch: number, offset: number) => expectAscendingEpochs([[2, 5] as const, [epoch, offset]])
  follow(3, 6)
  assert.throws(() => follow(2, 6), /epochs never decrease: 2@6 follows 2@5/)
  assert.throws(() => follow(3, 5), /epochs never decrease: 3@5 follows 2@5/)
})

test('a deletion of records from the high watermark on is a bug', () => {
  const { state } = threeSegments().log
  expectCommitted(state, state.active, 2)
  assert.throws(() => expectCommitted(state, state.active, 1), /offsets are in order: .* beyond the high watermark 1/)
})

test('a swap of the active segment, out of order, at another offset or for an unfinished one is a bug', async () => {
  const { log } = threeSegments()
  const [first, second, active] = log.state.segments
  const writer = new CompactionWriter(log.state, 0, startMs)
  const refuses = (old: Segment[]) =>
    assert.throws(() => swapSegments(log.state, old, [writer.segment], startMs), /log matching: segment 0 of events-0/)
  refuses([first!])
  await writer.finish(startMs)
  for (const old of [[first!, second!, active!], [first!, active!], [first!, first!], [second!], []]) refuses(old)
  assert.deepEqual(values(log), ['a', 'b', 'c'])
})

test('a damaged base offset does not make a log end before its start', async () => {
  const { disk, directory, log } = threeSegments()
  log.advanceStart(2)
  log.deleteOldSegments(startMs, 3)
  const path = log.state.active.pathOf('.log')
  await directory.close(1, () => 3)
  disk.open(path).writeAt(0, Buffer.alloc(8))
  const next = rig({}, disk.killed())
  assert.deepEqual([next.log.logStartOffset, next.log.logEndOffset], [2, 2])
  put(next.log, ['d'])
  assert.deepEqual([values(next.log), next.log.logEndOffset], [['d'], 3])
})
