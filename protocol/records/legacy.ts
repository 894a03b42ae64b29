import { batchPositions, magic, NO_TIMESTAMP, readInt32, readInt64, sizeInBytes } from './batch.js'
import { crc32 } from './checksum/crc32.js'
import { type CompressionType, compressionTypeOf, decompress } from './compression/compression.js'
import { invalid } from './error.js'

/*
 * Messages with magic 0 and 1, which Kafka wrote before 0.11. Old segments may still contain them. Their fields,
 * each with its byte position, name and type:
 *
 *   0 offset i64 | 8 size i32 | 12 crc u32 (CRC-32 of everything after it) | 16 magic i8 | 17 attributes i8
 *   | magic 1: 18 timestamp i64 | keyLength i32 | key | valueLength i32 | value
 *
 * The value of a compressed message (a wrapper) is a set of messages. With magic 0 they have absolute offsets. With
 * magic 1 their offsets count from 0, and the wrapper has the offset of the last one. So in a wrapper at offset 58, the
 * inner offsets 0 to 8 mean 50 to 58. Some clients wrote magic 1 with absolute offsets and a wrapper at 0.
 */
const BODY_AT = 12
const CRC_BYTES = 4
const TIMESTAMP_TYPE_FLAG = 0x08
const COMPRESSION_MASK = 0x07

/** One message, which may come from a wrapper. Key and value are views of the source. */
export interface LegacyRecord {
  readonly offset: number
  /** The timestamp in ms; -1 for magic 0. */
  readonly timestamp: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

export type LegacyTimestampType = 'NoTimestampType' | 'CreateTime' | 'LogAppendTime'

/** The stored checksum, unsigned. */
function legacyStoredCrc(buffer: Uint8Array, position: number): number {
  return readInt32(buffer, position + BODY_AT) >>> 0
}

/** Whether the stored checksum is correct. For a wrapper, this does not check its inner messages. */
export function legacyHasValidCrc(buffer: Uint8Array, position: number): boolean {
  const end = position + sizeInBytes(buffer, position)
  return legacyStoredCrc(buffer, position) === crc32(buffer, position + BODY_AT + CRC_BYTES, end)
}

/** The compression of a wrapper; 'none' for an ordinary message. Magic 0 and 1 do not support zstd. */
export function legacyCompressionType(buffer: Uint8Array, position: number): CompressionType {
  return compressionTypeOf(buffer[position + 17]! & COMPRESSION_MASK)
}

export function legacyTimestampType(buffer: Uint8Array, position: number): LegacyTimestampType {
  if (magic(buffer, position) === 0) return 'NoTimestampType'
  return buffer[position + 17]! & TIMESTAMP_TYPE_FLAG ? 'LogAppendTime' : 'CreateTime'
}

/** A message's timestamp in ms; -1 for magic 0. For a compressed wrapper, it is the max inner timestamp. */
export function legacyMaxTimestamp(buffer: Uint8Array, position: number): number {
  return magic(buffer, position) === 0 ? NO_TIMESTAMP : readInt64(buffer, position + 18)
}

/** The offset of a message. For a compressed wrapper, this is the offset of its last inner message. */
export function legacyLastOffset(buffer: Uint8Array, position: number): number {
  return readInt64(buffer, position)
}

interface Fields {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

function readFields(buffer: Uint8Array, position: number): Fields {
  const end = position + sizeInBytes(buffer, position)
  let at = position + (magic(buffer, position) === 0 ? 18 : 26)
  const field = (): Uint8Array | null => {
    if (end - at < 4) throw invalid('Found invalid record structure')
    const length = readInt32(buffer, at)
    at += 4
    if (length < 0) return null
    if (length > end - at) throw invalid('Found invalid record structure')
    at += length
    return buffer.subarray(at - length, at)
  }
  return { key: field(), value: field() }
}

/** Returns the first offset of a message. A wrapper is decompressed for that, up to `inflatedBytesMax`. */
export function legacyBaseOffset(buffer: Uint8Array, position: number, inflatedBytesMax: number): number {
  for (const record of readLegacyRecords(buffer, position, inflatedBytesMax)) return record.offset
  throw invalid('Found invalid compressed record set with no inner records')
}

/** The compressed inner messages of a valid wrapper; null for any other message. */
export function legacyWrapped(buffer: Uint8Array, position: number): Uint8Array | null {
  const type = legacyCompressionType(buffer, position)
  return type === 'none' || type === 'zstd' ? null : readFields(buffer, position).value
}

/**
 * Yields the record of a plain message, or the inner records of a compressed wrapper. Call `batchSizeAt` first. Pass
 * `inflated` if the wrapper is already decompressed. Throws INVALID_RECORD or CORRUPT_MESSAGE for invalid data, and
 * MESSAGE_TOO_LARGE if the decompressed size exceeds `inflatedBytesMax`.
 */
export function* readLegacyRecords(
  buffer: Uint8Array,
  position: number,
  inflatedBytesMax: number,
  inflated?: Uint8Array,
): Generator<LegacyRecord, void, void> {
  const type = legacyCompressionType(buffer, position)
  const fields = readFields(buffer, position)
  const offset = readInt64(buffer, position)
  const timestamp = legacyMaxTimestamp(buffer, position)
  if (type === 'none') {
    yield { offset, timestamp, ...fields }
    return
  }

  const version = magic(buffer, position)
  if (type === 'zstd') throw invalid(`Invalid wrapper compressionType found in legacy deep record iterator ${type}`)
  if (fields.value === null) {
    throw invalid(`Found invalid compressed record set with null value (magic = ${version})`)
  }

  const plain = inflated ?? decompress(type, fields.value, inflatedBytesMax, version === 0)
  const logAppendTime = legacyTimestampType(buffer, position) === 'LogAppendTime' ? timestamp : null
  const isRelative = version === 1 && offset !== 0
  const lastInner = checkInner(plain, version, isRelative ? offset : Number.POSITIVE_INFINITY)
  const firstOffset = isRelative ? offset - lastInner : 0

  for (const inner of batchPositions(plain)) {
    yield {
      offset: firstOffset + readInt64(plain, inner),
      timestamp: logAppendTime ?? legacyMaxTimestamp(plain, inner),
      ...readFields(plain, inner),
    }
  }
}

/** Checks the inner messages of a wrapper and returns the stored offset of the last one. */
function checkInner(plain: Uint8Array, wrapperVersion: number, wrapperOffset: number): number {
  let end = 0
  let last = -1
  for (const position of batchPositions(plain)) {
    end = position + sizeInBytes(plain, position)
    const version = magic(plain, position)
    if (version !== wrapperVersion) {
      throw invalid(`Compressed message magic ${version} does not match wrapper magic ${wrapperVersion}`)
    }
    if ((plain[position + 17]! & COMPRESSION_MASK) !== 0) throw invalid('Inner messages must not be compressed')
    last = readInt64(plain, position)
  }
  if (end === 0) throw invalid('Found invalid compressed record set with no inner records')
  if (end !== plain.length) throw invalid('Found invalid record structure')
  if (last > wrapperOffset) {
    throw invalid(
      `Found invalid wrapper offset in compressed v1 message set, wrapper offset '${wrapperOffset}' is less than the ` +
        `last inner message offset '${last}' and it is not zero.`,
    )
  }
  return last
}
