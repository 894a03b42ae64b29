import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  expectBeginningWithin,
  expectDeletionStarted,
  expectDispensable,
  expectExpired,
  expectOrphans,
} from '#src/tiered/invariants.js'
import { SegmentState } from '#src/tiered/remote-segment.js'
import { keysOf } from '#src/tiered/segment-objects.js'
import { finished, lineageOf, replay, segmentOf } from './segments.js'

test('deleting the last segment with an offset of the log violates an invariant', () => {
  const segments = finished(
    segmentOf('a', 0, 9),
    segmentOf('b', 10, 19),
    segmentOf('twin', 5, 14),
    segmentOf('other', 15, 19, '1@15'),
  )
  const deleting = (start: number, ...ids: string[]) =>
    expectDispensable(
      segments,
      lineageOf('0@0', 20, start),
      ids.map(id => segments.byId(id)!),
    )
  deleting(0, 'twin', 'other')
  deleting(5, 'a')
  assert.throws(() => deleting(0, 'b'), /records within retention are readable: .* offset 15/)
  assert.throws(() => deleting(5, 'a', 'twin'), /records within retention are readable: .* offset 5/)
})

test('moving the log start over young records violates an invariant', () => {
  const segments = finished(segmentOf('a', 0, 9), segmentOf('b', 10, 19))
  const moving = (start: number, retentionMs: number) =>
    expectExpired(segments, lineageOf('0@0', 20), start, { retentionMs, retentionBytes: -1 }, 100)
  moving(10, 90)
  assert.throws(() => moving(20, 90), /records within retention are readable: offset 10/)
  assert.throws(() => moving(10, -1), /records within retention are readable: offset 0/)
})

test('removing the objects of a listed segment, or foreign ones, violates an invariant', () => {
  const segment = segmentOf('L'.repeat(22), 0, 9)
  const segments = finished(segment)
  const key = keysOf(segment).log
  assert.throws(() => expectDeletionStarted(segments, segment), /live objects stay/)
  assert.throws(() => expectOrphans(segments, [key], false), /live objects stay/)
  for (const foreign of [`${key}.copy`, key.replace('/0/', '/1/')]) {
    assert.throws(() => expectOrphans(segments, [foreign], true), /live objects stay/)
  }
  expectOrphans(segments, [key], true)
  replay(segments, segment, SegmentState.DELETE_STARTED)
  expectDeletionStarted(segments, segment)
})

test('a follower that skips records which the store or the leader lacks violates an invariant', () => {
  const segment = finished(segmentOf('a', 0, 9)).byId('a')!
  const skipping = (offset: number, epochEndOffset: number) =>
    expectBeginningWithin(segment, { offset: 5, epoch: 0, epochEndOffset, logStartOffset: 0 }, { offset })
  skipping(10, 20)
  assert.throws(() => skipping(11, 20), /local segments wait for their copy/)
  assert.throws(() => skipping(10, 8), /local segments wait for their copy/)
})
