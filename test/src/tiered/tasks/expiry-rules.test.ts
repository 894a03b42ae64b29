import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type RemoteSegment, SegmentState } from '#src/tiered/remote-segment.js'
import { retainedStart, unusedSegments, uselessSegments } from '#src/tiered/tasks/expiry-rules.js'
import { finished, lineageOf, replay, segmentOf } from '../segments.js'

const KEEP = { retentionMs: -1, retentionBytes: -1, onlyLocalBytes: 5, highWatermark: 35, nowMs: 100 }
const LEADER = {
  leaderEpoch: 1,
  areAllInSync: true,
  failedIds: new Set<string>(),
  settledBeforeMs: -Infinity,
  expiredBeforeMs: Infinity,
}
const three = () => [segmentOf('a', 0, 9), segmentOf('b', 10, 19), segmentOf('c', 20, 29)]
const idsOf = (segments: readonly RemoteSegment[]) => segments.map(({ id }) => id).join(' ')

test('retention deletes whole segments by time and by the size of both tiers', () => {
  const start = (change: object) => retainedStart(finished(...three()), lineageOf('0@0', 35), { ...KEEP, ...change })
  assert.deepEqual([start({}), start({ retentionMs: 81 }), start({ retentionMs: 80 })], [0, 10, 20])
  assert.deepEqual(
    [start({ retentionBytes: 26 }), start({ retentionBytes: 25 }), start({ retentionBytes: 0 })],
    [0, 10, 30],
  )
  assert.equal(start({ retentionBytes: 0, highWatermark: 25 }), 20)
})

test('a young segment keeps the older ones behind it', () => {
  const [first, ...rest] = three()
  const segments = finished({ ...first!, maxTimestampMs: 99 }, ...rest)
  assert.equal(retainedStart(segments, lineageOf('0@0', 35), { ...KEEP, retentionMs: 10 }), 0)
})

test('second copies and other histories do not count against retention.bytes', () => {
  const segments = finished(...three(), segmentOf('again', 10, 19), segmentOf('other', 30, 99, '7@30'))
  assert.equal(retainedStart(segments, lineageOf('0@0', 35), { ...KEEP, retentionBytes: 35 }), 0)
})

test('records that overlapping segments share do not count twice against retention.bytes', () => {
  const segments = finished(segmentOf('a', 0, 9), segmentOf('b', 10, 19), segmentOf('overlap', 11, 29))
  const start = (retentionBytes: number) => retainedStart(segments, lineageOf('0@0', 35), { ...KEEP, retentionBytes })
  assert.deepEqual([start(26), start(15)], [0, 10])
})

test('segments below the log start go, unless a newer leader has copied them', () => {
  const segments = finished(...three(), segmentOf('newer', 0, 5, '2@0'))
  assert.equal(idsOf(uselessSegments(segments, lineageOf('0@25', 35, 25), LEADER)), 'a b')
})

test('an unfinished copy stays as long as it may become the only one', () => {
  const segments = finished(segmentOf('a', 0, 9))
  const useless = (change: object) => idsOf(uselessSegments(segments, lineageOf('0@0', 35), { ...LEADER, ...change }))
  replay(segments, segmentOf('open', 10, 19))
  assert.equal(useless({ settledBeforeMs: Infinity }), '', 'its leader may only be frozen')
  assert.equal(useless({ failedIds: new Set(['open']) }), 'open')
  replay(segments, segmentOf('short', 10, 18), SegmentState.COPY_FINISHED)
  assert.equal(useless({}), '')
  replay(segments, segmentOf('next', 19, 29), SegmentState.COPY_FINISHED)
  assert.equal(useless({}), 'open')
})

test('a history that was given up goes after the safe age, except for the part that is still read', () => {
  const segments = finished(...three())
  const settled = { ...LEADER, settledBeforeMs: 2000 }
  assert.equal(idsOf(unusedSegments(segments, lineageOf('0@0 1@15', 35), LEADER)), '')
  assert.equal(idsOf(unusedSegments(segments, lineageOf('0@0 1@15', 35), settled)), 'c')
  assert.equal(idsOf(unusedSegments(segments, lineageOf('1@15', 35), settled)), '', 'the oldest epochs are lost')
  const oneAway = { ...settled, areAllInSync: false }
  assert.equal(idsOf(unusedSegments(segments, lineageOf('0@0 1@15', 35), oneAway)), '', 'a replica may still have it')
})

test('the records that an unclean leader lacks stay for their retention, and second copies do not', () => {
  const segments = finished(...three(), segmentOf('again', 2, 8))
  const unused = (epochs: string, end: number, expiredBeforeMs: number) =>
    idsOf(unusedSegments(segments, lineageOf(epochs, end), { ...LEADER, settledBeforeMs: 2000, expiredBeforeMs }))
  assert.equal(unused('1@0', 0, -Infinity), '')
  assert.equal(unused('0@0 1@10', 35, -Infinity), 'again')
  assert.equal(unused('0@0 1@10', 35, 20), 'again b')
})
