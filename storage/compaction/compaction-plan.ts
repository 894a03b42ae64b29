import type { PartitionLog } from '../log/log.js'
import type { LogConfig } from '../log/log-config.js'
import type { Segment } from '../segment/segment.js'

/** The work of one round of compaction. */
export interface CompactionPlan {
  /** The first offset that was not compacted yet. */
  readonly firstDirtyOffset: number
  /** The offset at which the compaction round ends. It is a segment boundary. */
  readonly firstUncleanableOffset: number
  readonly cleanableBytes: number
  /** The share of the bytes that is not compacted yet, from 0 to 1. */
  readonly dirtyRatio: number
  /** When `max.compaction.lag.ms` ends for the oldest record that the round would compact; Infinity if never. */
  readonly dueMs: number
  /** The same for the records of the active segment, which must be rolled first. */
  readonly rollDueMs: number
  /** Whether the round may run only to remove the tombstones that earlier rounds have left. */
  readonly mayPurge: boolean
  /** The log's truncation count when the plan was made. A later truncation aborts the round. */
  readonly truncations: number
}

/** Whether `max.compaction.lag.ms` is set. Such a log is compacted on time, even if nothing is written to it. */
export function hasCompactionDeadline({ maxCompactionLagMs }: LogConfig): boolean {
  return maxCompactionLagMs < Number.MAX_SAFE_INTEGER
}

/**
 * Plans a compaction round. `checkpoint` is the offset at which the previous round ended. The round stops at the first
 * of: the last stable offset, the active segment, or a segment younger than `min.compaction.lag.ms`. Planning reads
 * segment timestamps and is safe to retry.
 */
export function planCompaction(
  { state }: PartitionLog,
  checkpoint: number | undefined,
  lastStableOffset: number,
  nowMs: number,
): CompactionPlan {
  const { config, segments, active, logStartOffset, logEndOffset } = state
  const isValid = checkpoint !== undefined && checkpoint >= logStartOffset && checkpoint <= logEndOffset
  const firstDirtyOffset = isValid ? checkpoint : logStartOffset
  const dirty = state.segmentsFrom(firstDirtyOffset).slice(0, -1)

  const young = config.minCompactionLagMs > 0 ? dirty.find(segment => isYoung(segment, config, nowMs)) : undefined
  const bound = Math.min(lastStableOffset, active.baseOffset, young?.baseOffset ?? Infinity)
  // Round down to a segment boundary, because only whole segments are compacted.
  const firstUncleanable = segments[Math.max(0, state.segmentIndexOf(Math.max(bound, firstDirtyOffset)))]!
  const firstUncleanableOffset = firstUncleanable.baseOffset

  let cleanBytes = 0
  let cleanableBytes = 0
  for (const segment of segments) if (segment.baseOffset < firstDirtyOffset) cleanBytes += segment.size
  for (const segment of dirty) if (segment.baseOffset < firstUncleanableOffset) cleanableBytes += segment.size

  const hasDeadline = hasCompactionDeadline(config)
  const dueMsOf = (segment: Segment): number =>
    hasDeadline && segment.size > 0 ? segment.firstRecordMs(nowMs) + config.maxCompactionLagMs : Infinity
  const dueMs = dirty.reduce((earliest, segment) => Math.min(earliest, dueMsOf(segment)), Infinity)
  const isCleanPartStable = firstDirtyOffset <= Math.min(lastStableOffset, firstUncleanableOffset)
  return {
    firstDirtyOffset,
    firstUncleanableOffset,
    cleanableBytes,
    dirtyRatio: cleanableBytes === 0 ? 0 : cleanableBytes / (cleanBytes + cleanableBytes),
    dueMs: cleanableBytes === 0 ? Infinity : dueMs,
    rollDueMs: lastStableOffset > active.baseOffset && active.damage.length === 0 ? dueMsOf(active) : Infinity,
    mayPurge: hasDeadline && firstDirtyOffset > logStartOffset && isCleanPartStable,
    truncations: state.truncations,
  }
}

/** Whether the segment has a record that is younger than `min.compaction.lag.ms`. */
function isYoung(segment: Segment, config: LogConfig, nowMs: number): boolean {
  const { largestTimestamp } = segment
  // A timestamp in the future must not put off the deadline, so count from the last write instead.
  const newestMs = largestTimestamp > nowMs && hasCompactionDeadline(config) ? segment.modifiedMs : largestTimestamp
  return newestMs > nowMs - config.minCompactionLagMs
}
