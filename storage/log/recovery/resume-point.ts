import type { DumpedProducers } from '../../producers/producer-state.js'
import type { AbortedDigest } from '../../segment/aborted-index.js'
import { completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt, leaderEpochAt } from '../../segment/any-batch.js'
import type { Segment } from '../../segment/segment.js'
import type { EpochEntry } from '../epochs/epoch-history.js'
import type { LogState } from '../log-state.js'
import type { RecentBatches } from '../writing/recent-batches.js'

type SegmentEnd = readonly [baseOffset: number, size: number, aborted: AbortedDigest]

/**
 * Everything that recovery would derive from the batches below `endOffset`. If only the process has died, the operating
 * system still has these batches, so recovery can begin here instead of at the recovery point:
 *
 *   |------- synced -------|------ written, and skipped after a kill ------|-- checked --|
 *                    recovery point                                    endOffset
 *
 * Kafka's producer snapshot could not serve this purpose. It has only the last batch of each producer, but a producer
 * may send up to five batches again after its broker was killed.
 */
export interface ResumePoint {
  readonly topicId: string | null
  readonly endOffset: number
  /** A failed sync cannot have affected the batches below this offset. Version 0.25.0 does not write it. */
  readonly durableEnd?: number
  /** The segments from the recovery point on, as they were at `endOffset`. */
  readonly segments: readonly SegmentEnd[]
  /** Where the last batch begins in the last of these segments. */
  readonly lastPosition: number
  /** The greatest timestamp in the last of `segments`, and the offset that has this timestamp. */
  readonly maxTimestamp: readonly [timestamp: number, offset: number]
  readonly epochs: readonly EpochEntry[]
  readonly producers: DumpedProducers
}

/**
 * Returns the state at the log's end, from which recovery can continue if the process is killed. Call this only when no
 * batch is still buffered for an append. Writes the pending index entries, but reads no file. Returns null if the log
 * is damaged, or has had no append since it was opened, rolled or truncated.
 */
export function takeResumePoint(state: LogState, recent: RecentBatches): ResumePoint | null {
  const { active, logEndOffset } = state
  const slot = recent.slotOf(logEndOffset - 1)
  if (slot < 0 || !state.areProducersLoaded || state.segments.some(isDamaged)) return null

  for (const { file } of [active.indexes.offsets, active.indexes.times]) if (file.pendingCount > 0) file.flush()
  const unsynced = state.segments.slice(firstUnsyncedIndex(state, state.checkpointedRecoveryPoint))
  return {
    topicId: state.folder.topicId,
    endOffset: logEndOffset,
    durableEnd: state.durableEnd,
    segments: unsynced.map(segment => [segment.baseOffset, segment.size, segment.abortedDigest]),
    lastPosition: recent.positionAt(slot),
    maxTimestamp: [active.maxTimestamp, active.indexes.maxTimestampOffset],
    epochs: state.epochs.entries(),
    producers: state.producers.dump(),
  }
}

/**
 * Returns the index of the segment in which recovery begins. That is the segment with the last synced batch, because
 * the index entries of that batch may not be synced.
 */
export function firstUnsyncedIndex(state: LogState, recoveryPoint: number): number {
  return Math.max(0, state.segmentIndexOf(recoveryPoint - 1))
}

/**
 * Whether `point` still matches the files of a log that is being opened. A mismatch has several possible causes: the
 * log may have been truncated or compacted after the point was taken, the kill may have dropped a queued write, or
 * somebody may have changed the files. Reads only one batch header.
 */
export function fitsResumePoint(state: LogState, point: ResumePoint, recoveryPoint: number): boolean {
  const [baseOffset, size, aborted] = point.segments.at(-1)!
  const [first, last] = [firstUnsyncedIndex(state, recoveryPoint), state.segmentIndexOf(point.endOffset - 1)]
  if (point.topicId !== state.folder.topicId || last < first || state.segments.some(isDamaged)) return false

  const closed = state.segments.slice(first, last)
  const expected = point.segments.slice(-1 - closed.length, -1)
  if (!closed.every((segment, index) => isUnchanged(segment, expected[index]))) return false

  const segment = state.segments[last]!
  if (segment.baseOffset !== baseOffset || segment.size < size) return false
  if (segment.hasAbortedIndex ? !segment.aborted.verify(aborted) : aborted.count > 0) return false

  // Checking the last batch is enough. If its offset and leader epoch are unchanged, so are all earlier batches.
  const header = segment.file.read(point.lastPosition, HEADER_BYTES_MAX)
  const batchBytes = size - point.lastPosition
  if (completeSizeAt(header, 0, batchBytes) !== batchBytes) return false
  const epoch = point.epochs.findLast(([, start]) => start < point.endOffset)?.[0]
  return lastOffsetAt(header, 0) === point.endOffset - 1 && leaderEpochAt(header, 0) === epoch
}

function isUnchanged(segment: Segment, end: SegmentEnd | undefined): boolean {
  const { count, checksum } = segment.abortedDigest
  return (
    end?.[0] === segment.baseOffset && end[1] === segment.size && end[2].count === count && end[2].checksum === checksum
  )
}

function isDamaged({ damage }: Segment): boolean {
  return damage.length > 0
}
