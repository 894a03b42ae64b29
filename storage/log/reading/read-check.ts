import { HEADER_UP_TO_MAGIC_BYTES, sizeInBytes, stamp } from '#protocol/records/batch.js'
import { haveValidCrcs } from '#protocol/records/joint-check.js'
import { logSuffix } from '../../file-names.js'
import { baseOffsetAt, hasNoRecords, lastOffsetAt } from '../../segment/any-batch.js'
import { isDamaged, judgeBatch, type Verdict } from '../../segment/batch-rule.js'
import { DamageError } from '../../segment/damage.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import type { ReadLocation } from '../log-types.js'

/**
 * The batches at the start of a slice that may be served. A batch that is cut off is not among them: its checksum
 * cannot be verified, and some clients, such as kafka-go, would deliver its complete records.
 */
export interface ServableBatches {
  readonly bytes: number
  /** The offset after them. */
  readonly nextOffset: number
  /** Whether one of them is an empty batch. */
  readonly hasEmpty: boolean
  /**
   * The verdict on the batch after them, and how many of its bytes a further check needs; Infinity if it is damaged.
   */
  readonly verdict: Verdict
  readonly neededBytes: number
}

/**
 * Checks the bytes of a located slice, which were read into `buffer` at `start`, before they are served. Reports any
 * damage for repair, and throws DamageError if the first batch is damaged. Throws ColdRead like `checkSlice`.
 */
export function findIntactBatches(
  state: LogState,
  slice: ReadLocation,
  buffer: Buffer,
  start: number,
): ServableBatches {
  const batches = checkSlice(state, slice, buffer, start, true)
  if (batches.bytes === 0) throw damageAt(slice, batches.verdict)
  return batches
}

export function damageAt({ segment, position }: ReadLocation, verdict: Verdict): DamageError {
  const reason = isDamaged(verdict) ? `has a ${verdict}` : 'is incomplete'
  return new DamageError(segment!.pathOf(logSuffix), `is damaged at byte ${position}: a batch ${reason}`)
}

/**
 * Like `findIntactBatches`, but may find none. A slice that `isLocated` must begin with its `firstBatchOffset`. Any
 * other continues an earlier check at that offset, so it may begin with a gap. Throws ColdRead if the epochs are not
 * loaded.
 */
export function checkSlice(state: LogState, slice: ReadLocation, buffer: Buffer, start: number, isLocated: boolean) {
  let batches = walk(state, slice, buffer, start, isLocated, false)
  // Find the damaged batch, or check batches of an old format.
  if (!haveValidCrcs(buffer, start, start + batches.bytes)) batches = walk(state, slice, buffer, start, isLocated, true)
  if (isDamaged(batches.verdict)) state.environment.suspect(slice.segment!.pathOf(logSuffix))
  return batches
}

function walk(
  state: LogState,
  slice: ReadLocation,
  buffer: Buffer,
  start: number,
  isLocated: boolean,
  checksCrc: boolean,
): ServableBatches {
  const segment = slice.segment!
  const { epochs, epochFile, integrity } = state
  let epoch = -1
  let epochEndOffset = -1
  let mustStamp = false
  const epochOf = (offset: number): number => {
    if (offset >= epochEndOffset) {
      epoch = epochs.epochOf(offset)
      epochEndOffset = epochs.endOf(epoch, Infinity).endOffset
    }
    if (epoch < 0 || !epochFile.isComplete) return -1
    mustStamp = segment.damage.length > 0 && isOnlyEpochDamaged(segment, offset)
    // Old versions of Kafka wrote runs of batches that contradict the log's epochs. Only an examination can tell such
    // a run from damage.
    return mustStamp || offset < segment.oddEpochsBelow ? -1 : epoch
  }
  // The log no longer knows where a removed segment ends.
  const endOffset = segment.isRemoved ? Infinity : state.endOffsetOf(segment)
  const { gapsEnd } = integrity
  const place = { nextOffset: slice.firstBatchOffset, gapsEnd: isLocated ? 0 : gapsEnd, endOffset, epochOf }

  const end = start + slice.length
  const fileEnd = start + segment.size - slice.position
  let at = start
  let hasEmpty = false
  let verdict: Verdict = 'cut off'
  while (at < fileEnd && (verdict = judgeBatch(buffer, at, place, fileEnd, end, checksCrc)) === 'intact') {
    if (mustStamp) stamp(buffer, at, baseOffsetAt(buffer, at), epoch)
    hasEmpty ||= hasNoRecords(buffer, at)
    place.nextOffset = lastOffsetAt(buffer, at) + 1
    place.gapsEnd = gapsEnd
    at += sizeInBytes(buffer, at)
  }

  const size = end - at < HEADER_UP_TO_MAGIC_BYTES ? HEADER_UP_TO_MAGIC_BYTES : sizeInBytes(buffer, at)
  const neededBytes = isDamaged(verdict) ? Infinity : verdict === 'unconfirmed' ? size + HEADER_UP_TO_MAGIC_BYTES : size
  return { bytes: at - start, nextOffset: place.nextOffset, hasEmpty, verdict, neededBytes }
}

/** Whether an examination has found that the batch is right except for its leader epoch, and may be served. */
function isOnlyEpochDamaged({ damage }: Segment, offset: number): boolean {
  return damage.some(({ isServed, fromOffset, toOffset }) => isServed && fromOffset <= offset && offset < toOffset)
}
