import type { Appender } from './appender.js'
import { deletedSuffix } from './file-names.js'
import { expectOrderedBounds } from './invariants.js'
import type { LogState } from './log-state.js'
import type { DeletedSegment } from './log-types.js'
import type { Segment } from './segment.js'

type Reason = DeletedSegment['reason']

/**
 * Deletes the oldest segments: those below the log start offset and, if `cleanup.policy` has delete, those that exceed
 * `retention.bytes` or `retention.ms`. Keeps all segments above the high watermark. The log start offset moves along.
 */
export function deleteOldSegments(
  state: LogState,
  appender: Appender,
  nowMs: number,
  highWatermark: number,
): readonly DeletedSegment[] {
  const deleted: DeletedSegment[] = []
  const sweeps = sweepsOf(state, nowMs, highWatermark)
  if (sweeps.length === 0) return deleted
  state.environment.guarded(`deleting segments of ${state.place.path}`, () => {
    for (const { reason, count } of sweeps) {
      // Keep one segment for appends.
      if (count === state.segments.length) appender.roll(nowMs)
      deleted.push(...removeFirst(state, Math.min(count, state.segments.length - 1), nowMs, reason))
    }
  })
  return deleted
}

/** How many segments `deleteOldSegments` would delete. It changes nothing, and keeps the timestamps that it reads. */
export function countOldSegments(state: LogState, nowMs: number, highWatermark: number): number {
  return sweepsOf(state, nowMs, highWatermark).reduce((sum, { count }) => sum + count, 0)
}

/** The numbers of segments to delete for each reason, from the first segment on. */
function sweepsOf(state: LogState, nowMs: number, highWatermark: number): { reason: Reason; count: number }[] {
  const { config, environment, segments } = state
  const sweeps: { reason: Reason; count: number }[] = []
  // An empty log has nothing to delete. Find that out without reading files.
  if (segments.length === 1 && state.active.size === 0) return sweeps
  let index = 0
  let bytesLeft = state.size
  const sweep = (reason: Reason, isOld: (segment: Segment, next: Segment | undefined) => boolean): void => {
    const first = index
    for (; index < segments.length; index++) {
      const segment = segments[index]!
      const next = segments[index + 1]
      const end = next === undefined ? state.logEndOffset : next.baseOffset
      if (highWatermark < end || (next === undefined && segment.size === 0) || !isOld(segment, next)) break
      bytesLeft -= segment.size
    }
    if (index > first) sweeps.push({ reason, count: index - first })
  }
  environment.guarded(`deleting segments of ${state.place.path}`, () => {
    sweep('log start offset', (_, next) => next !== undefined && next.baseOffset <= state.logStartOffset)
    if (!config.cleanupPolicy.delete) return
    if (config.retentionBytes >= 0) {
      sweep('retention.bytes', segment => bytesLeft - config.retentionBytes >= segment.size)
    }
    if (config.retentionMs >= 0 && config.retentionMs !== Infinity) {
      sweep('retention.ms', segment => nowMs - segment.largestTimestamp > config.retentionMs)
    }
  })
  return sweeps
}

function removeFirst(state: LogState, count: number, nowMs: number, reason: Reason): DeletedSegment[] {
  const first = state.segments[count]!.baseOffset
  if (first > state.logStartOffset) moveStart(state, first)
  const removed = state.segments.splice(0, count)
  for (const segment of removed) {
    state.size -= segment.size
    discard(state, segment, nowMs)
  }
  state.discardSnapshots(offset => offset < first, nowMs)
  return removed.map(({ baseOffset, size: bytes }) => ({ baseOffset, bytes, reason }))
}

/**
 * Deletes a segment that is no longer part of the log: renames its files now and removes them after
 * `file.delete.delay.ms`.
 */
export function discard(state: LogState, segment: Segment, nowMs: number): void {
  segment.isRemoved = true
  segment.changeSuffix(deletedSuffix)
  state.namesChanged()
  const [batches, ...indexes] = segment.paths()
  segment.close()
  const dueMs = nowMs + state.config.fileDeleteDelayMs
  state.environment.removals.add(batches!, dueMs, false, segment.appendedBytes)
  for (const path of indexes) state.environment.removals.add(path, dueMs, false)
}

/** Sets the log start offset. The caller checks that `offset` is in the log and above the present start. */
export function moveStart(state: LogState, offset: number): void {
  expectOrderedBounds(state, offset, state.logEndOffset)
  state.logStartOffset = offset
  state.isTouched = true
  if (state.areEpochsLoaded) state.epochs.truncateStart(offset)
  if (state.areProducersLoaded) state.producers.startMoved(offset)
}
