/*
 * Sorts out the segments that a log has deleted, but that are in its folder again. A power failure can undo a deletion.
 * An operator may have rescued the files from retention, or may have copied the folder onto an older copy of it.
 */

import type { Segment } from '../../segment/segment.js'
import type { RecordContent } from './record-format.js'
import { readDigest, readEnd } from './segment-ends.js'

export interface Circumstances {
  /** Segments that come back below this offset are deleted again. */
  readonly rescuedFrom: number
  readonly isClean: boolean
  readonly isOnlyReplica: boolean
}

export interface SortedSegments {
  readonly kept: Segment[]
  /** The segments whose files must be removed. */
  readonly removed: readonly Segment[]
  /** Those of the removed segments that somebody may have put back on purpose, so that they must be set aside. */
  readonly saved: readonly Segment[]
}

/** Rescued segments count again, as in Kafka, if they lead up to the log's recorded beginning without a gap. */
export function sortOutRevived(segments: Segment[], content: RecordContent, known: Circumstances): SortedSegments {
  const { rescuedFrom, isClean, isOnlyReplica } = known
  let first = segments.slice(0, -1).filter(({ baseOffset }) => baseOffset < content.firstOffset).length
  for (; first > 0; first--) {
    const previous = segments[first - 1]!
    if (previous.baseOffset < rescuedFrom || readEnd(previous) !== segments[first]!.baseOffset) break
  }

  // A copy of a running node may lack the later records for which compaction has removed earlier ones. If no other
  // replica can supply those, a salvage keeps the batches of all files.
  const merged = findMerged(isOnlyReplica && !isClean ? [] : segments.slice(first, -1), content, isClean)
  const early = segments.slice(0, first)
  return {
    kept: segments.slice(first).filter(segment => !merged.has(segment)),
    removed: [...early, ...merged],
    saved: [...early.filter(({ baseOffset }) => baseOffset >= rescuedFrom), ...merged],
  }
}

/**
 * Returns the unlisted segments that compaction has merged into the listed one before them. The proof is that this
 * segment has its digest, and reaches into the first of them. A segment beyond its last batch may also be unlisted
 * because a compaction was under way, unless the shutdown was clean.
 */
function findMerged(closed: readonly Segment[], content: RecordContent, isClean: boolean): Set<Segment> {
  const digests = new Map(content.segments.map(([baseOffset, , , digest]) => [baseOffset, digest]))
  const merged = new Set<Segment>()
  let mergedEnd = 0
  for (const [index, segment] of closed.entries()) {
    const previous = closed[index - 1]
    if (previous === undefined || digests.has(segment.baseOffset) || segment.baseOffset >= content.compactedBelow)
      continue

    if (digests.has(previous.baseOffset)) {
      const end = readEnd(previous)
      const isProven = end > segment.baseOffset && readDigest(previous).digest === digests.get(previous.baseOffset)
      mergedEnd = !isProven ? 0 : isClean ? Infinity : end
    }
    if (segment.baseOffset < mergedEnd) merged.add(segment)
  }
  return merged
}
