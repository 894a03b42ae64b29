/*
 * The rule that decides whether a batch is whole, and may follow the one before it. Consumers, followers, recovery, the
 * scrubber, the metadata log and our own client all use it. They differ in what they know, and in what they do next.
 *
 * The checksum omits four fields. A wrong length or magic byte makes it fail anyway. The leader epoch is compared with
 * the log's epochs. The base offset must continue the previous batch. Where the log may have gaps, a raised base offset
 * looks like a gap, and only the next batch shows the damage:
 *
 *   intact    990-999 | 1000-1009 | 1010-1019
 *   damaged   990-999 | 2024-2033 | 1010-1019
 *
 * A batch that has moved within a real gap cannot be told from an intact one.
 */
import { HEADER_UP_TO_MAGIC_BYTES, LOG_OVERHEAD_BYTES } from '#protocol/records/batch.js'
import { baseOffsetAt, completeSizeAt, isIntactAt, lastOffsetAt, leaderEpochAt } from './any-batch.js'

/** Each damaged verdict completes the sentence "the batch has a …". */
export type Verdict =
  | 'intact'
  /** The bytes end within the batch. */
  | 'cut off'
  /** The batch follows a gap, and the bytes end before the header that could contradict it. */
  | 'unconfirmed'
  | 'wrong length'
  | 'wrong checksum'
  | 'wrong base offset'
  | 'wrong leader epoch'

/** What is known about the place of a batch in its log. Use Infinity for an unknown limit. */
export interface BatchPlace {
  /** The offset after the previous batch. */
  nextOffset: number
  /** The highest offset at which a gap may end. */
  gapsEnd: number
  /** All offsets of the batch lie below this one. */
  endOffset: number
  /** The leader epoch that the batch with this last offset must have; -1 accepts any. */
  epochOf(offset: number): number
}

/** A place at or after `nextOffset`, about which nothing else is known. */
export function placeFrom(nextOffset: number, known: Partial<BatchPlace> = {}): BatchPlace {
  const { gapsEnd = Infinity, endOffset = Infinity, epochOf = () => -1 } = known
  return { nextOffset, gapsEnd, endOffset, epochOf }
}

/**
 * Judges the batch at `at`. The bytes that were read end at `end`, and their file would end at `fileEnd`. Without
 * `checksCrc`, the caller must verify the checksum.
 */
export function judgeBatch(
  bytes: Uint8Array,
  at: number,
  place: BatchPlace,
  fileEnd = Infinity,
  end = bytes.length,
  checksCrc = true,
): Verdict {
  const { nextOffset } = place
  const size = sizeOf(bytes, at, end, fileEnd)
  if (size === 0) return 'wrong length'
  const next = at + size
  if (next > end)
    return end - at >= LOG_OVERHEAD_BYTES && baseOffsetAt(bytes, at) < nextOffset ? 'wrong base offset' : 'cut off'
  if (checksCrc && !isIntactAt(bytes, at)) return 'wrong checksum'

  const first = baseOffsetAt(bytes, at)
  const last = lastOffsetAt(bytes, at)
  if (first !== nextOffset && (first < nextOffset || first > place.gapsEnd)) return 'wrong base offset'
  if (last < first || last >= Math.min(place.endOffset, Number.MAX_SAFE_INTEGER)) return 'wrong base offset'
  const epoch = place.epochOf(last)
  if (epoch >= 0 && leaderEpochAt(bytes, at) !== epoch) return 'wrong leader epoch'

  if (first === nextOffset) return 'intact'
  if (end < fileEnd && end - next < LOG_OVERHEAD_BYTES) return 'unconfirmed'
  // A successor without a valid header, or one that overlaps even the previous batch, is the damaged one itself.
  const nextFirst = sizeOf(bytes, next, end, fileEnd) > 0 ? baseOffsetAt(bytes, next) : Infinity
  return nextFirst >= nextOffset && nextFirst <= last ? 'wrong base offset' : 'intact'
}

/** Like `completeSizeAt`, but returns Infinity if too little of the header was read. */
function sizeOf(bytes: Uint8Array, at: number, end: number, fileEnd: number): number {
  return end < fileEnd && end - at < HEADER_UP_TO_MAGIC_BYTES ? Infinity : completeSizeAt(bytes, at, fileEnd - at)
}

export function isDamaged(verdict: Verdict): boolean {
  return verdict !== 'intact' && verdict !== 'cut off' && verdict !== 'unconfirmed'
}
