import { HEADER_UP_TO_MAGIC_BYTES, stamp } from '#protocol/records/batch.js'
import { haveValidCrcs } from '#protocol/records/joint-check.js'
import { logSuffix } from '../file-names.js'
import { baseOffsetAt, completeSizeAt, isIntactAt, lastOffsetAt, leaderEpochAt } from '../segment/any-batch.js'
import { DamageError } from '../segment/damage.js'
import type { Segment } from '../segment/segment.js'
import type { LogState } from './log-state.js'
import type { ReadLocation } from './log-types.js'

/** The batches at the start of a location that may be served. */
export interface ServableBatches {
  readonly bytes: number
  /** The offset after them. */
  readonly nextOffset: number
}

/**
 * Checks the bytes of a location, which were read into `buffer` at `start`, before they are served. Returns the intact
 * batches at their beginning. Reports any damage for repair, and throws DamageError if the first batch is damaged.
 * May throw ColdRead if the leader epochs are not loaded.
 */
export function findIntactBatches(
  state: LogState,
  location: ReadLocation,
  buffer: Buffer,
  start: number,
): ServableBatches {
  const batches = checkBatches(state, location, buffer, start, false)
  if (haveValidCrcs(buffer, start, start + batches.bytes)) return batches
  // Find the damaged batch, or check batches of an old format.
  return checkBatches(state, location, buffer, start, true)
}

/**
 * Like `findIntactBatches`, one batch after the other. Without `checksCrc`, the caller must verify the checksums.
 *
 * A batch that is cut off at the end does not count. Its checksum cannot be verified, and some clients, such as
 * kafka-go, would deliver its complete records.
 *
 * The checksum omits four fields. A wrong length or magic byte makes it fail anyway. The leader epoch is compared with
 * the log's epochs. The base offset must continue the previous batch, and that of the first batch must be the located
 * one. Where the log may have gaps, a raised base offset looks like a gap. So a batch after a gap counts only once the
 * next header or the end of the segment has confirmed it.
 */
function checkBatches(
  state: LogState,
  location: ReadLocation,
  buffer: Buffer,
  start: number,
  checksCrc: boolean,
): ServableBatches {
  const segment = location.segment!
  const endOffset = state.endOffsetOf(segment)
  const { gapsEnd } = state.integrity
  const end = start + location.length
  const segmentEnd = start + segment.size - location.position

  let nextOffset = location.firstBatchOffset
  let epoch = -1
  let epochEndOffset = -1
  let confirmedEnd = start
  let confirmedOffset = nextOffset
  let problem: string | null = null
  let at = start
  while (end - at >= HEADER_UP_TO_MAGIC_BYTES) {
    const firstOffset = baseOffsetAt(buffer, at)
    if (firstOffset !== nextOffset && (at === start || firstOffset < nextOffset || firstOffset > gapsEnd)) {
      problem = `a batch has the base offset ${firstOffset}, which does not fit its neighbours`
      break
    }
    confirmedEnd = at
    confirmedOffset = nextOffset

    const size = completeSizeAt(buffer, at, segmentEnd - at)
    if (at > start && size > end - at) break
    if (size === 0 || size > end - at || (checksCrc && !isIntactAt(buffer, at))) {
      problem = 'a batch does not match its length or its checksum'
      break
    }

    const lastOffset = lastOffsetAt(buffer, at)
    if (lastOffset >= endOffset) {
      problem = `a batch has the base offset ${firstOffset}, which is beyond its segment`
      break
    }

    if (lastOffset >= epochEndOffset) {
      epoch = state.epochs.epochOf(lastOffset)
      epochEndOffset = state.epochs.endOf(epoch, Infinity).endOffset
    }
    // Old versions of Kafka wrote runs of batches that contradict the log's epochs. Only an examination can tell such
    // a run from damage.
    if (epoch >= 0 && leaderEpochAt(buffer, at) !== epoch && state.epochFile.isComplete) {
      if (isOnlyEpochDamaged(segment, firstOffset)) stamp(buffer, at, firstOffset, epoch)
      else if (firstOffset >= segment.oddEpochsBelow) {
        problem = `a batch has the leader epoch ${leaderEpochAt(buffer, at)} instead of ${epoch}`
        break
      }
    }

    at += size
    if (firstOffset === nextOffset || lastOffset + 1 === endOffset || at === segmentEnd) {
      confirmedEnd = at
      confirmedOffset = lastOffset + 1
    }
    nextOffset = lastOffset + 1
  }

  if (confirmedEnd === start) {
    const reason = problem ?? 'a batch is incomplete'
    throw new DamageError(segment.pathOf(logSuffix), `is damaged at byte ${location.position}: ${reason}`)
  }
  if (problem !== null) state.environment.suspect(segment.pathOf(logSuffix))
  return { bytes: confirmedEnd - start, nextOffset: confirmedOffset }
}

/** Whether an examination has found that the batch is right except for its leader epoch, and may be served. */
function isOnlyEpochDamaged({ damage }: Segment, offset: number): boolean {
  return damage.some(({ isServed, fromOffset, toOffset }) => isServed && fromOffset <= offset && offset < toOffset)
}
