/** Which remote segments the leader of a partition deletes. */
import type { Lineage } from '../catalog.js'
import { lastEpochOf, sharedEndOf } from '../metadata/lineage.js'
import type { PartitionSegments, Piece } from '../metadata/partition-segments.js'
import { type RemoteSegment, SegmentState } from '../remote-segment.js'

export interface Retention {
  /** Both count local and remote records together; -1 for no limit. */
  readonly retentionMs: number
  readonly retentionBytes: number
  /** Bytes of the local segments that are not copied. */
  readonly onlyLocalBytes: number
  readonly highWatermark: number
  readonly nowMs: number
}

/** The log start offset that retention asks for. It moves only over whole segments of this history. */
export function retainedStart(segments: PartitionSegments, lineage: Lineage, retention: Retention): number {
  const { retentionMs, retentionBytes, onlyLocalBytes, highWatermark, nowMs } = retention
  const pieces = () => segments.piecesFrom(lineage, 0)
  let excess = retentionBytes < 0 ? -1 : onlyLocalBytes + segments.finishedBytes - retentionBytes
  // That total includes segments of other histories. The exact one takes longer, and is seldom needed.
  const first = pieces().next().value
  if (first !== undefined && excess >= certainBytesOf(first)) {
    excess = onlyLocalBytes - retentionBytes
    for (const piece of pieces()) excess += certainBytesOf(piece)
  }
  let start = lineage.logStartOffset
  for (const piece of pieces()) {
    const { segment, endOffset } = piece
    const bytes = certainBytesOf(piece)
    const isOld = retentionMs >= 0 && segment.maxTimestampMs < nowMs - retentionMs
    if (endOffset >= highWatermark || !(isOld || excess >= bytes)) break
    excess -= bytes
    start = endOffset + 1
  }
  return start
}

/**
 * Nothing tells the size of a part of a segment, so a part counts as empty. Kafka counts the whole segment, and so
 * deletes records within `retention.bytes` if the segments of two leaders overlap.
 */
function certainBytesOf({ segment, fromOffset, endOffset }: Piece): number {
  return fromOffset === segment.startOffset && endOffset === segment.endOffset ? segment.size : 0
}

export interface Leadership {
  readonly leaderEpoch: number
  /** A replica that is not in sync may have another history, and an unclean election may bring that back. */
  readonly areAllInSync: boolean
  /** The uploads of this leader that have failed before it tried to mark them as finished. */
  readonly failedIds: ReadonlySet<string>
  /** Finished segments that are not below the log start are deleted if their last change is older than this. */
  readonly settledBeforeMs: number
  /** Records that are older than this are past `retention.ms`. */
  readonly expiredBeforeMs: number
}

/**
 * The segments that nobody needs, oldest first.
 *
 * The record that finishes a copy may still be on its way, and replicas delete local segments as soon as they have read
 * it. So an unfinished copy is deleted only if it cannot be finished, or if other segments have its records. Its age
 * proves nothing: a frozen leader may finish it at any time.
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
  // A segment with a later epoch shows that there is a newer leader, whose history may be another one.
  return useless.filter(segment => lastEpochOf(segment) <= leaderEpoch)
}

/**
 * Finished segments that the history does not use: copies that overlap others completely, and those of a history that
 * an unclean election has given up. No replica could set the records of those aside, so they stay for `retention.ms`.
 * This takes time for each segment of the partition.
 */
export function unusedSegments(segments: PartitionSegments, lineage: Lineage, leader: Leadership): RemoteSegment[] {
  if (!leader.areAllInSync) return []
  const used = new Set<RemoteSegment>()
  for (const { segment } of segments.piecesFrom(lineage, 0)) used.add(segment)
  const isSettled = (segment: RemoteSegment): boolean =>
    segment.eventMs < leader.settledBeforeMs && lastEpochOf(segment) < leader.leaderEpoch
  // A replica that has lost its oldest epochs cannot tell the histories apart there.
  const knownFrom = lineage.epochs[0]?.[1] ?? Infinity
  if (knownFrom > lineage.logStartOffset) return []
  const mayGo = (segment: RemoteSegment): boolean =>
    !isOfOtherHistory(segment, lineage) || segment.maxTimestampMs < leader.expiredBeforeMs
  return [...segments.finished].filter(segment => !used.has(segment) && isSettled(segment) && mayGo(segment))
}

/** Whether the segment has records above the log start that this history lacks. */
export function isOfOtherHistory(segment: RemoteSegment, lineage: Lineage): boolean {
  return sharedEndOf(segment, lineage, Math.max(segment.startOffset, lineage.logStartOffset)) < segment.endOffset
}
