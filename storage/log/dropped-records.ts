import { logSuffix, offsetName } from '../file-names.js'
import type { Damage } from '../segment/damage.js'
import type { Segment } from '../segment/segment.js'
import type { SetAsideCause } from '../set-aside/entry.js'
import type { KeptFile } from '../set-aside/write-entry.js'
import type { LogState } from './log-state.js'

/** The point at which a log is truncated, and the offsets that it loses. */
export interface TruncationPoint {
  /** The index of the last remaining segment, and its size after the truncation. */
  readonly index: number
  readonly position: number
  readonly startOffset: number
  /** The end offset of the dropped records; null if it is unknown because they are damaged. */
  readonly endOffset: number | null
}

/** Matches the snapshot files of the metadata log. They never change, so they can be hard-linked. */
const snapshotName = /^\d{20}-\d{10}\.checkpoint$/

/**
 * Sets aside the records that a truncation will drop. Whole segments are hard-linked instead of copied, so the caller
 * must delete the originals: a later write to them would also change the saved files.
 */
export function setEndAside(state: LogState, cut: TruncationPoint, cause: SetAsideCause): void {
  const { baseOffset = 0, size = 0 } = state.segments[cut.index] ?? {}
  const files = segmentFiles(state, cut.index + 1)
  if (cut.position < size) {
    // Name the copy after an offset below the next segment's base offset. In a corrupt log, offsets may overlap, and
    // the two files could otherwise get the same name.
    const offset = Math.min(cut.startOffset, (state.segments[cut.index + 1]?.baseOffset ?? Infinity) - 1)
    const copy = { position: cut.position, as: offsetName(offset) + logSuffix }
    files.unshift({ name: offsetName(baseOffset) + logSuffix, copy })
  }
  add(state, files, Math.max(cut.startOffset, state.logStartOffset), cut.endOffset, cause)
}

/** Like `setEndAside`, but for the whole log. The caller must then delete all of the log's segments. */
export function setAllAside(state: LogState, cause: SetAsideCause, startOffset = state.localStartOffset): void {
  const files = startOffset < state.logEndOffset ? segmentFiles(state, 0) : []
  add(state, files, startOffset, state.logEndOffset, cause)
}

/**
 * Keeps a copy of closed segments that are about to be deleted or replaced, so that an operator can export them. The
 * last of the segments ends at or before `endOffset`, if that is known.
 */
export function setSegmentsAside(
  state: LogState,
  segments: readonly Segment[],
  endOffset: number | null,
  cause: SetAsideCause,
): void {
  const files = segments.map(({ baseOffset }) => ({ name: offsetName(baseOffset) + logSuffix }))
  if (files.length > 0) add(state, files, segments[0]!.baseOffset, endOffset, cause)
}

/** Copies the bytes of one segment from its damage on, before they are cut off. */
export function setRestAside(state: LogState, { baseOffset }: Segment, damage: Damage, cause: SetAsideCause): void {
  const copy = { position: damage.position, as: offsetName(damage.fromOffset) + logSuffix }
  add(state, [{ name: offsetName(baseOffset) + logSuffix, copy }], damage.fromOffset, null, cause)
}

function segmentFiles(state: LogState, first: number): KeptFile[] {
  const segments = state.segments.slice(first).filter(({ size, isLost }) => size > 0 && !isLost)
  return segments.map(({ baseOffset }) => ({ name: offsetName(baseOffset) + logSuffix }))
}

function add(
  { environment, place, topic, partition, folder: { topicId } }: LogState,
  segments: readonly KeptFile[],
  startOffset: number,
  endOffset: number | null,
  cause: SetAsideCause,
): void {
  const files = [...segments, ...environment.disk.list(place.path).filter(({ name }) => snapshotName.test(name))]
  if (files.length === 0) return
  environment.setAside.add(place.path, { topic, partition, topicId, startOffset, endOffset, ...cause }, files)
}
