import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionSegments } from '#src/tiered/metadata/partition-segments.js'
import { type Lineage, SegmentState } from '#src/tiered/remote-segment.js'
import { finished, lineageOf, replay, segmentOf } from '../segments.js'

const { COPY_FINISHED, DELETE_STARTED, DELETE_FINISHED } = SegmentState

function piecesOf(segments: PartitionSegments, lineage: Lineage): string[] {
  return [...segments.rangesFrom(lineage, 0)].map(piece => `${piece.segment.id} ${piece.fromOffset}-${piece.endOffset}`)
}

test('only finished segments are found, and a state never goes back', () => {
  const segments = finished()
  const segment = segmentOf('a', 0, 9)
  replay(segments, segment, DELETE_FINISHED)
  assert.deepEqual([segments.byId('a')?.state, segments.segmentAt(0, 5)], [0, undefined])
  replay(segments, segment, COPY_FINISHED, COPY_FINISHED)
  assert.deepEqual(
    [segments.segmentAt(0, 5)?.id, segments.finishedBytes, segments.segmentAt(1, 5)],
    ['a', 10, undefined],
  )
  replay(segments, segment, DELETE_STARTED, COPY_FINISHED)
  assert.deepEqual([segments.byId('a')?.state, segments.finishedBytes, segments.segmentAt(0, 5)], [2, 0, undefined])
  replay(segments, segment, DELETE_FINISHED)
  assert.equal(segments.size, 0)
})

test('leaders that roll at different offsets make one history', () => {
  const segments = finished(segmentOf('a', 0, 9), segmentOf('b', 10, 19), segmentOf('c', 5, 29, '0@5 1@25'))
  assert.deepEqual(piecesOf(segments, lineageOf('0@0 1@25', 40)), ['a 0-9', 'c 10-29'])
  assert.deepEqual(piecesOf(segments, lineageOf('1@27', 40, 27)), ['c 27-29'])
  assert.equal(segments.highestOffset(lineageOf('0@0 1@25', 40), 0), 29)
})

test('an epoch without records does not separate histories', () => {
  const segments = finished(segmentOf('a', 0, 19, '0@0 1@10 2@10'))
  assert.deepEqual(piecesOf(segments, lineageOf('0@0 2@10', 20)), ['a 0-19'])
})

test('after an unclean election, a segment counts only as far as the epochs agree', () => {
  const segments = finished(segmentOf('a', 0, 9), segmentOf('old', 10, 29), segmentOf('older', 30, 39))
  const lineage = lineageOf('0@0 1@15', 50)
  assert.deepEqual(piecesOf(segments, lineage), ['a 0-9', 'old 10-14'])
  assert.equal(segments.highestOffset(lineage, 0), 9, 'the local segment at 10 must be copied again')
  replay(segments, segmentOf('new', 10, 19, '0@10 1@15'), COPY_FINISHED)
  assert.deepEqual(piecesOf(segments, lineage), ['a 0-9', 'new 10-19'])
  assert.deepEqual([segments.segmentAt(0, 12)?.id, segments.highestOffset(lineage, 0)], ['new', 19])
})

test('a segment whose first epoch is unknown belongs to a history only if its known part does', () => {
  const segments = finished(segmentOf('a', 0, 19, '3@12'))
  assert.deepEqual(piecesOf(segments, lineageOf('0@0 3@10', 30)), ['a 0-19'])
  assert.deepEqual(piecesOf(segments, lineageOf('0@0 4@10', 30)), [])
})

test('a replica that has lost its oldest epochs still finds its segments', () => {
  const segments = finished(segmentOf('a', 0, 9), segmentOf('b', 10, 19, '1@10'), segmentOf('c', 20, 29, '2@20'))
  assert.deepEqual(piecesOf(segments, lineageOf('2@20', 40)), ['a 0-9', 'b 10-19', 'c 20-29'])
})

test('the highest remote offset stops at the first local record that the store lacks', () => {
  const segments = finished(segmentOf('a', 0, 9), segmentOf('b', 10, 19), segmentOf('c', 20, 29))
  const lineage = lineageOf('0@0', 40)
  replay(segments, segmentOf('b', 10, 19), DELETE_STARTED)
  assert.deepEqual(
    [0, 10, 20, 30, 35].map(localStart => segments.highestOffset(lineage, localStart)),
    [9, 9, 29, 29, 29],
  )
  assert.equal(segments.highestOffset(lineageOf('0@0', 25), 20), 19, 'this follower lacks the end of the segment')
  assert.equal(finished().highestOffset(lineage, 0), -1)
})

test('offsets of which no record tells are not accounted for', () => {
  const segments = finished(segmentOf('a', 10, 19), segmentOf('b', 20, 29), segmentOf('d', 40, 49))
  replay(segments, segmentOf('a', 10, 19), DELETE_STARTED, DELETE_FINISHED)
  replay(segments, segmentOf('failed', 50, 59), DELETE_STARTED, DELETE_FINISHED)
  assert.deepEqual(
    [0, 10, 20, 30, 40, 50, 60].filter(offset => segments.accountsFor(offset)),
    [10, 20, 40, 50],
  )
})
