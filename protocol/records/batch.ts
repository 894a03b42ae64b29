import { crc32c } from './checksum/crc32c.js'
import { InvalidRecordError } from './error.js'
import { type Long, toInt64 } from './long.js'

/*
 * Reads and changes the header of a batch in place. A position is the index of the first byte of a batch in a buffer.
 * The functions do not check bounds; call `batchSizeAt` once before. int64 fields are numbers (exact up to 2^53).
 * The header's fields, each with its byte position, name and type:
 *
 *   0 baseOffset i64 | 8 batchLength i32 | 12 partitionLeaderEpoch i32 | 16 magic i8 | 17 crc u32 | 21 attributes i16
 *   23 lastOffsetDelta i32 | 27 baseTimestamp i64 | 35 maxTimestamp i64 | 43 producerId i64 | 51 producerEpoch i16
 *   53 baseSequence i32 | 57 recordsCount i32 | 61 records
 *
 * Messages with magic 0 and 1 have the same first twelve bytes and the same position of the magic. legacy.ts reads the
 * rest.
 */

/** The bytes that `batchLength` does not include: baseOffset and batchLength. */
export const LOG_OVERHEAD_BYTES = 12
/** Bytes up to and including the magic, which are needed to recognize the format. */
export const HEADER_UP_TO_MAGIC_BYTES = 17
/** The size of the header of a v2 batch, which is also the size of a batch without records. */
export const BATCH_HEADER_BYTES = 61
/** The smallest valid `batchLength` in any format. It is that of a magic 0 message with no key or value. */
const BATCH_LENGTH_MIN = 14
/** The first byte that the checksum of a v2 batch covers. */
export const ATTRIBUTES_AT = 21

export const CURRENT_MAGIC = 2
export const NO_TIMESTAMP = -1
export const NO_PRODUCER_ID = -1
export const NO_PRODUCER_EPOCH = -1
export const NO_SEQUENCE = -1
export const NO_PARTITION_LEADER_EPOCH = -1

const COMPRESSION_MASK = 0x07
const TIMESTAMP_TYPE_FLAG = 0x08
const TRANSACTIONAL_FLAG = 0x10
const CONTROL_FLAG = 0x20
const DELETE_HORIZON_FLAG = 0x40

/**
 * CreateTime: records have the timestamps of their producers. LogAppendTime: all records of a batch have the time of
 * the append, which is its `maxTimestamp`.
 */
export type TimestampType = 'CreateTime' | 'LogAppendTime'

export function readInt16(buffer: Uint8Array, at: number): number {
  return ((buffer[at]! << 24) >> 16) | buffer[at + 1]!
}

export function readInt32(buffer: Uint8Array, at: number): number {
  return (buffer[at]! << 24) | (buffer[at + 1]! << 16) | (buffer[at + 2]! << 8) | buffer[at + 3]!
}

/** An int64 as a number: exact between -2^53 and 2^53, rounded beyond. */
export function readInt64(buffer: Uint8Array, at: number): number {
  return readInt32(buffer, at) * 0x1_0000_0000 + (readInt32(buffer, at + 4) >>> 0)
}

/** An int64 without rounding. */
function readLong(buffer: Uint8Array, at: number): Long {
  const value = readInt64(buffer, at)
  if (Number.isSafeInteger(value)) return value
  return (BigInt(readInt32(buffer, at)) << 32n) | BigInt(readInt32(buffer, at + 4) >>> 0)
}

export function writeInt16(buffer: Uint8Array, at: number, value: number): void {
  buffer[at] = value >> 8
  buffer[at + 1] = value
}

export function writeInt32(buffer: Uint8Array, at: number, value: number): void {
  buffer[at] = value >> 24
  buffer[at + 1] = value >> 16
  buffer[at + 2] = value >> 8
  buffer[at + 3] = value
}

/** Writes an int64. The number 2^63, which `readInt64` makes of the largest values, is written as 2^63 - 1. */
export function writeInt64(buffer: Uint8Array, at: number, value: Long): void {
  if (typeof value === 'bigint' || value >= 2 ** 63) {
    new DataView(buffer.buffer, buffer.byteOffset).setBigInt64(at, toInt64(value))
    return
  }
  const high = Math.floor(value / 0x1_0000_0000)
  writeInt32(buffer, at, high | 0)
  writeInt32(buffer, at + 4, (value - high * 0x1_0000_0000) | 0)
}

export function baseOffset(buffer: Uint8Array, position: number): number {
  return readInt64(buffer, position)
}

/** The `batchLength` field: the number of bytes after it. For any magic. */
export function batchLength(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + 8)
}

/** The total size of the batch in bytes. For any magic. */
export function sizeInBytes(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + 8) + LOG_OVERHEAD_BYTES
}

export function partitionLeaderEpoch(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + 12)
}

/** The format version of the batch: 0, 1 or 2. It has the same position in every format. */
export function magic(buffer: Uint8Array, position: number): number {
  return (buffer[position + 16]! << 24) >> 24
}

/** The stored checksum, unsigned. */
export function storedCrc(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + 17) >>> 0
}

/** The checksum calculated from the bytes of the batch, unsigned. */
export function computedCrc(buffer: Uint8Array, position: number): number {
  return crc32c(buffer, position + ATTRIBUTES_AT, position + sizeInBytes(buffer, position))
}

export function attributes(buffer: Uint8Array, position: number): number {
  return readInt16(buffer, position + 21)
}

/** The compression code: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd. 5 to 7 are undefined. */
export function compressionCode(buffer: Uint8Array, position: number): number {
  return buffer[position + 22]! & COMPRESSION_MASK
}

export function timestampType(buffer: Uint8Array, position: number): TimestampType {
  return buffer[position + 22]! & TIMESTAMP_TYPE_FLAG ? 'LogAppendTime' : 'CreateTime'
}

export function isLogAppendTime(buffer: Uint8Array, position: number): boolean {
  return (buffer[position + 22]! & TIMESTAMP_TYPE_FLAG) !== 0
}

export function isTransactional(buffer: Uint8Array, position: number): boolean {
  return (buffer[position + 22]! & TRANSACTIONAL_FLAG) !== 0
}

/** Whether the batch contains control records (of transactions or the raft quorum) instead of records of clients. */
export function isControl(buffer: Uint8Array, position: number): boolean {
  return (buffer[position + 22]! & CONTROL_FLAG) !== 0
}

/** Whether `baseTimestamp` holds the delete horizon for the batch's tombstones and markers (KIP-534). */
export function hasDeleteHorizon(buffer: Uint8Array, position: number): boolean {
  return (buffer[position + 22]! & DELETE_HORIZON_FLAG) !== 0
}

export function lastOffsetDelta(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + 23)
}

export function lastOffset(buffer: Uint8Array, position: number): number {
  return readInt64(buffer, position) + readInt32(buffer, position + 23)
}

/** The base of the records' timestamps, in ms, or the delete horizon if `hasDeleteHorizon`. */
export function baseTimestamp(buffer: Uint8Array, position: number): number {
  return readInt64(buffer, position + 27)
}

/** The time (ms) from which compaction may remove this batch's tombstones; null if it is not set. */
export function deleteHorizonMs(buffer: Uint8Array, position: number): number | null {
  return hasDeleteHorizon(buffer, position) ? readInt64(buffer, position + 27) : null
}

export function maxTimestamp(buffer: Uint8Array, position: number): number {
  return readInt64(buffer, position + 35)
}

export function producerId(buffer: Uint8Array, position: number): number {
  return readInt64(buffer, position + 43)
}

// A client may put any 64 bits into these three fields. Code that copies or reports them must not round.

export function exactBaseTimestamp(buffer: Uint8Array, position: number): Long {
  return readLong(buffer, position + 27)
}

export function exactMaxTimestamp(buffer: Uint8Array, position: number): Long {
  return readLong(buffer, position + 35)
}

export function exactProducerId(buffer: Uint8Array, position: number): Long {
  return readLong(buffer, position + 43)
}

export function hasProducerId(buffer: Uint8Array, position: number): boolean {
  return readInt32(buffer, position + 43) >= 0
}

export function producerEpoch(buffer: Uint8Array, position: number): number {
  return readInt16(buffer, position + 51)
}

export function baseSequence(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + 53)
}

/** Adds `increment` to `sequence`, wrapping from 2^31 - 1 to 0. */
export function incrementSequence(sequence: number, increment: number): number {
  const sum = sequence + increment
  return sum > 0x7fff_ffff ? sum - 0x8000_0000 : sum
}

/** The sequence of the last record, -1 if the batch has no sequence. */
export function lastSequence(buffer: Uint8Array, position: number): number {
  const first = readInt32(buffer, position + 53)
  return first === NO_SEQUENCE ? NO_SEQUENCE : incrementSequence(first, readInt32(buffer, position + 23))
}

export function recordsCount(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + 57)
}

/** Sets base offset and leader epoch. The checksum covers neither, so nothing else changes. */
export function stamp(buffer: Uint8Array, position: number, firstOffset: number, leaderEpoch: number): void {
  writeInt64(buffer, position, firstOffset)
  writeInt32(buffer, position + 12, leaderEpoch)
}

/** Calculates and writes the checksum. */
export function stampCrc(buffer: Uint8Array, position: number): void {
  writeInt32(buffer, position + 17, computedCrc(buffer, position) | 0)
}

/** Sets the timestamp type, and clears the bits of the attributes that the format does not define. */
function stampTimestampType(buffer: Uint8Array, position: number, flag: number): void {
  const kept = COMPRESSION_MASK | TRANSACTIONAL_FLAG | CONTROL_FLAG | DELETE_HORIZON_FLAG
  buffer[position + 21] = 0
  buffer[position + 22] = (buffer[position + 22]! & kept) | flag
}

/** Sets LogAppendTime and the time of the append. The records keep their deltas. Updates the checksum. */
export function stampLogAppendTime(buffer: Uint8Array, position: number, timeMs: number): void {
  if (isLogAppendTime(buffer, position) && maxTimestamp(buffer, position) === timeMs) return
  stampTimestampType(buffer, position, TIMESTAMP_TYPE_FLAG)
  writeInt64(buffer, position + 35, timeMs)
  stampCrc(buffer, position)
}

/** Sets CreateTime and the greatest timestamp of the records. Updates the checksum if something changed. */
export function stampMaxTimestamp(buffer: Uint8Array, position: number, timeMs: Long): void {
  if (!isLogAppendTime(buffer, position) && exactMaxTimestamp(buffer, position) === timeMs) return
  stampTimestampType(buffer, position, 0)
  writeInt64(buffer, position + 35, timeMs)
  stampCrc(buffer, position)
}

/** The attributes field of a v2 batch. */
export function attributesOf(options: {
  readonly compressionCode: number
  readonly timestampType: TimestampType
  readonly isTransactional: boolean
  readonly isControl: boolean
  readonly hasDeleteHorizon: boolean
}): number {
  return (
    options.compressionCode |
    (options.timestampType === 'LogAppendTime' ? TIMESTAMP_TYPE_FLAG : 0) |
    (options.isTransactional ? TRANSACTIONAL_FLAG : 0) |
    (options.isControl ? CONTROL_FLAG : 0) |
    (options.hasDeleteHorizon ? DELETE_HORIZON_FLAG : 0)
  )
}

/**
 * Returns the total size of the batch at `position`, for any magic. A nonzero result guarantees that the batch has a
 * complete header and fits before `end`. Returns 0 for a partial batch. Throws CORRUPT_MESSAGE if the bytes cannot be
 * the start of a batch.
 */
export function batchSizeAt(buffer: Uint8Array, position: number, end: number): number {
  const size = batchExtentAt(buffer, position, end)
  if (size === 0) return 0
  const least = headerBytesMin(magic(buffer, position))
  if (size >= least) return size
  const why = `the size ${size} is smaller than the minimum allowed overhead ${least}`
  throw new InvalidRecordError('CORRUPT_MESSAGE', `Record batch is corrupt (${why})`)
}

/** Like `batchSizeAt`, but does not check that the size is large enough for a complete header. */
export function batchExtentAt(buffer: Uint8Array, position: number, end: number): number {
  const left = end - position
  if (left < LOG_OVERHEAD_BYTES) return 0
  const length = readInt32(buffer, position + 8)
  if (length < BATCH_LENGTH_MIN) {
    const text = `Record size ${length} is less than the minimum record overhead (${BATCH_LENGTH_MIN})`
    throw new InvalidRecordError('CORRUPT_MESSAGE', text)
  }
  if (left < HEADER_UP_TO_MAGIC_BYTES) return 0
  const version = magic(buffer, position)
  if (version < 0 || version > CURRENT_MAGIC) {
    throw new InvalidRecordError('CORRUPT_MESSAGE', `Invalid magic found in record: ${version}`)
  }
  const size = length + LOG_OVERHEAD_BYTES
  return left < size ? 0 : size
}

/** The smallest valid size of a batch or message with this magic. */
function headerBytesMin(version: number): number {
  if (version === CURRENT_MAGIC) return BATCH_HEADER_BYTES
  return version === 1 ? 34 : 26
}

/** Whether the stored checksum of a v2 batch is correct. The batch must be completely in the buffer. */
export function hasValidCrc(buffer: Uint8Array, position: number): boolean {
  return storedCrc(buffer, position) === computedCrc(buffer, position)
}

/**
 * The positions of the batches (of any magic) in `buffer[start, end)`. Ignores an incomplete batch at the end. Throws
 * CORRUPT_MESSAGE if no batch can begin at a position.
 */
export function* batchPositions(buffer: Uint8Array, start = 0, end = buffer.length): Generator<number, void, void> {
  let position = start
  for (;;) {
    const size = batchSizeAt(buffer, position, end)
    if (size === 0) return
    yield position
    position += size
  }
}
