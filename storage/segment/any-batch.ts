import {
  BATCH_HEADER_BYTES,
  baseOffset,
  CURRENT_MAGIC,
  hasValidCrc,
  LOG_OVERHEAD_BYTES,
  lastOffset,
  magic,
  maxTimestamp,
  partitionLeaderEpoch,
  recordsCount,
  sizeInBytes,
} from '#protocol/records/batch.js'
import { legacyHasValidCrc, legacyMaxTimestamp } from '#protocol/records/legacy.js'

/* Reads batches of any message format in segment files. All functions except `isIntactAt` need only the header. */

/** The maximum number of header bytes that this module reads. A legacy message may be shorter. */
export const HEADER_BYTES_MAX = BATCH_HEADER_BYTES

/** The size of the smallest batch. */
const BATCH_BYTES_MIN = LOG_OVERHEAD_BYTES + 14

/**
 * Returns the size of the batch at `position` in `buffer`; 0 if it is invalid or incomplete. `left` is the number of
 * bytes from the start of the batch to the end of the file.
 */
export function completeSizeAt(buffer: Uint8Array, position: number, left: number): number {
  if (left < BATCH_BYTES_MIN) return 0
  const size = sizeInBytes(buffer, position)
  if (size < BATCH_BYTES_MIN || size > left) return 0
  const version = magic(buffer, position)
  if (version === CURRENT_MAGIC) return size < BATCH_HEADER_BYTES ? 0 : size
  return version === 0 || version === 1 ? size : 0
}

/** Returns the size of the whole batches among the first `bytes` of a buffer. */
export function wholeBytesOf(buffer: Uint8Array, bytes = buffer.length): number {
  let at = 0
  for (let size = 0; (size = completeSizeAt(buffer, at, bytes - at)) > 0;) at += size
  return at
}

/** Returns a batch's first offset. For a compressed legacy message, returns the last offset instead. */
export const baseOffsetAt = baseOffset

export function lastOffsetAt(buffer: Uint8Array, position: number): number {
  return magic(buffer, position) === CURRENT_MAGIC ? lastOffset(buffer, position) : baseOffset(buffer, position)
}

/**
 * Whether a batch has so many records that they reach `offset`. If its last offset says otherwise, one of the two
 * fields is damaged, and a reader that skips the batch might skip wanted records.
 */
export function mayReach(buffer: Uint8Array, position: number, offset: number): boolean {
  return (
    magic(buffer, position) === CURRENT_MAGIC && baseOffset(buffer, position) + recordsCount(buffer, position) > offset
  )
}

/** Whether this is an *empty batch*: compaction has removed all its records, and has kept its header. */
export function hasNoRecords(buffer: Uint8Array, position: number): boolean {
  return magic(buffer, position) === CURRENT_MAGIC && recordsCount(buffer, position) === 0
}

export function maxTimestampAt(buffer: Uint8Array, position: number): number {
  return magic(buffer, position) === CURRENT_MAGIC
    ? maxTimestamp(buffer, position)
    : legacyMaxTimestamp(buffer, position)
}

/** Returns the leader epoch of a batch; -1 for old message formats. */
export function leaderEpochAt(buffer: Uint8Array, position: number): number {
  return magic(buffer, position) === CURRENT_MAGIC ? partitionLeaderEpoch(buffer, position) : -1
}

/** Whether the checksum is correct. The buffer must contain the whole batch. */
export function isIntactAt(buffer: Uint8Array, position: number): boolean {
  return magic(buffer, position) === CURRENT_MAGIC ? hasValidCrc(buffer, position) : legacyHasValidCrc(buffer, position)
}
