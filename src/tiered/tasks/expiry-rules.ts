/** The rules by which the leader of a partition chooses remote segments to delete. */

import { findSharedEnd, lastEpochOf } from '../metadata/lineage.js'
import type { PartitionSegments, SegmentRange } from '../metadata/partition-segments.js'
import { type Lineage, type RemoteSegment, SegmentState } from '../remote-segment.js'

export interface RemoteRetention {
  /** `retention.ms` and `retention.bytes`, which cover local and remote records together; -1 for no limit. */
  readonly retentionMs: number
  readonly retentionBytes: number
  /** The total size of the local segments that have not been uploaded. */
  readonly onlyLocalBytes: number
  readonly highWatermark: number
  readonly nowMs: number
}

/** Computes the new log start offset: just past the replica's remote segments that exceed the retention limits. */
export function retainedStart(segments: PartitionSegments, lineage: Lineage, retention: RemoteRetention): number {
  const { retentionMs, retentionBytes, onlyLocalBytes, highWatermark, nowMs } = retention
  const ranges = () => segments.rangesFrom(lineage, 0)
  let excess = retentionBytes < 0 ? -1 : onlyLocalBytes + segments.finishedBytes - retentionBytes
  // `finishedBytes` may be too high: it includes segments that this log does not use. Recount only if it matters.
  const first = ranges().next().value
  if (first !== undefined && excess >= certainBytesOf(first)) {
    excess = onlyLocalBytes - retentionBytes
    for (const range of ranges()) excess += certainBytesOf(range)
  }
  let start = lineage.logStartOffset
  for (const range of ranges()) {
    const { segment, endOffset } = range
    const bytes = certainBytesOf(range)
    const isOld = retentionMs >= 0 && segment.maxTimestampMs < nowMs - retentionMs
    if (endOffset >= highWatermark || !(isOld || excess >= bytes)) break
    excess -= bytes
    start = endOffset + 1
  }
  return start
}

/**
 * Returns the size that a range contributes to `retention.bytes`. A range that covers only part of a segment counts as
 * 0, because its size is unknown. Kafka counts the whole segment, and so deletes too much if two leaders have uploaded
 * overlapping segments.
 */
function certainBytesOf({ segment, fromOffset, endOffset }: SegmentRange): number {
  return fromOffset === segment.startOffset && endOffset === segment.endOffset ? segment.size : 0
}

export interface Leadership {
  readonly leaderEpoch: number
  /** Whether all replicas are in the ISR. If not, one with a diverged log may yet be elected and need its segments. */
  readonly areAllInSync: boolean
  /** The segment ids of this leader's failed uploads for which no COPY_FINISHED record can have been written. */
  readonly failedIds: ReadonlySet<string>
  /** An unused segment above the log start offset is deleted only if its state last changed before this time. */
  readonly settledBeforeMs: number
  /** Records with a timestamp before this time have exceeded `retention.ms`. */
  readonly expiredBeforeMs: number
}

/**
 * Selects the segments to delete: finished segments below the log start offset, and leftover uploads and deletions.
 *
 * An unfinished upload needs care. Its COPY_FINISHED record may still be on its way, and replicas delete local segments
 * as soon as they read that record. So it is deleted only if it can never finish, or if other segments have its
 * records. Its age proves nothing: a frozen leader may finish it at any time.
 */
export function uselessSegments(segments: PartitionSegments, lineage: Lineage, leader: Leadership): RemoteSegment[] {
  const { leaderEpoch, failedIds } = leader
  const useless: RemoteSegment[] = []
  for (const segment of segments.finished) {
    if (segment.startOffset >= lineage.logStartOffset) break
    if (segment.endOffset < lineage.logStartOffset) useless.push(segment)
  }
  for (const segment of segments.unsettled.values()) {
    const { id, state, startOffset, endOffset } = segment
    const isGivenUp = state === SegmentState.DELETE_STARTED || failedIds.has(id)
    if (isGivenUp || segments.coveredEnd(lineage, startOffset, endOffset) >= endOffset) useless.push(segment)
  }
  // Keep segments with a later leader epoch. They come from a newer leader, whose log may still need them.
  return useless.filter(segment => lastEpochOf(segment) <= leaderEpoch)
}

/**
 * Selects the uploaded segments that the leader's log does not use: duplicates of other segments, and segments whose
 * records were lost in an unclean election. The latter are kept for `retention.ms`, because they may be the only copy
 * of those records. The cost is linear in the number of segments.
 */
export function unusedSegments(segments: PartitionSegments, lineage: Lineage, leader: Leadership): RemoteSegment[] {
  if (!leader.areAllInSync) return []
  const used = new Set<RemoteSegment>()
  for (const { segment } of segments.rangesFrom(lineage, 0)) used.add(segment)
  const isSettled = (segment: RemoteSegment): boolean =>
    segment.eventMs < leader.settledBeforeMs && lastEpochOf(segment) < leader.leaderEpoch
  // Delete nothing if the replica has lost its oldest leader epochs, which identify the segments that match its log.
  const knownFrom = lineage.epochs[0]?.[1] ?? Infinity
  if (knownFrom > lineage.logStartOffset) return []
  const mayGo = (segment: RemoteSegment): boolean =>
    !isOfOtherHistory(segment, lineage) || segment.maxTimestampMs < leader.expiredBeforeMs
  return [...segments.finished].filter(segment => !used.has(segment) && isSettled(segment) && mayGo(segment))
}

/** Whether the segment diverges from the replica's log anywhere above the log start offset. */
export function isOfOtherHistory(segment: RemoteSegment, lineage: Lineage): boolean {
  return findSharedEnd(segment, lineage, Math.max(segment.startOffset, lineage.logStartOffset)) < segment.endOffset
}
