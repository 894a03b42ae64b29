import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CompactionWriter, swapSegments } from '#storage/compaction/compaction-writer.js'
import { expectReadyToTruncate } from '#storage/log/invariants.js'
import { moveStart } from '#storage/log/retention.js'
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

test('a log start offset above the log end offset is a bug, and changes nothing', () => {
  const { log } = threeSegments()
  assert.throws(() => moveStart(log.state, 4), /offsets are in order: events-0 would start at 4 and end at 3/)
  assert.throws(() => log.truncateFullyAndStartAt(7, 8), /offsets are in order: events-0 would start at 8 and end at 7/)
  assert.deepEqual([values(log), log.failure], [['a', 'b', 'c'], null])
})

test('a truncation below the recovery point or with staged batches is a bug', async () => {
  const { log } = threeSegments()
  await log.sync()
  expectReadyToTruncate(log.state, 3, 0)
  assert.throws(() => expectReadyToTruncate(log.state, 2, 0), /offsets are in order: .* the recovery point 3/)
  assert.throws(() => expectReadyToTruncate(log.state, 3, 70), /offsets are in order: .* 70 staged bytes/)
})

test('a swap of the active segment, of segments out of order or with another base offset is a bug', () => {
  const { log } = threeSegments()
  const [first, second, active] = log.state.segments
  const writer = new CompactionWriter(log.state, 0, startMs)
  for (const old of [[first!, second!, active!], [first!, active!], [first!, first!], [second!], []]) {
    assert.throws(
      () => swapSegments(log.state, old, [writer.segment], startMs),
      /log matching: segment 0 of events-0 cannot replace/,
    )
  }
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
