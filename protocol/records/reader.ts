import * as batch from './batch.js'
import {
  type CompressionType,
  compressionTypeOf,
  DEFAULT_INFLATED_BYTES_MAX,
  decompress,
  decompressTransient,
} from './compression/compression.js'
import { InvalidRecordError } from './error.js'
import {
  type LegacyTimestampType,
  legacyBaseOffset,
  legacyCompressionType,
  legacyHasValidCrc,
  legacyLastOffset,
  legacyMaxTimestamp,
  legacyTimestampType,
  readLegacyRecords,
} from './legacy.js'
import { addLongs, type Timestamped } from './long.js'
import {
  type RecordCursor,
  type RecordHeader,
  readRecord,
  recordCursor,
  recordHeaders,
  recordKey,
  recordValue,
  resetCursor,
} from './record.js'

/** A record as a consumer sees it. Key, value and header values are views of the batch or of its decompressed data. */
export interface StoredRecord extends Timestamped {
  readonly offset: number
  /** The record's timestamp in ms, or -1 if it has none. With LogAppendTime, it is the append time. */
  readonly timestamp: number
  /** The producer's sequence number, -1 if it has none. */
  readonly sequence: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
}

const noHeaders: readonly RecordHeader[] = []

/**
 * Sets `cursor` to the first record of the v2 batch at `position`, after decompressing it if necessary. `readRecord`
 * may then be called `recordsCount` times. With `isTransient`, the memory is reused (see `decompressTransient`).
 */
export function openRecords(
  cursor: RecordCursor,
  buffer: Uint8Array,
  position: number,
  inflatedBytesMax: number,
  isTransient: boolean,
): void {
  const start = position + batch.BATCH_HEADER_BYTES
  const end = position + batch.sizeInBytes(buffer, position)
  const code = batch.compressionCode(buffer, position)
  if (code === 0) {
    resetCursor(cursor, buffer, start, end)
    return
  }
  const inflate = isTransient ? decompressTransient : decompress
  const plain = inflate(compressionTypeOf(code), buffer.subarray(start, end), inflatedBytesMax)
  resetCursor(cursor, plain, 0, plain.length)
}

/** Throws if there are bytes after the last record. */
export function expectEnd(cursor: RecordCursor): void {
  if (cursor.position !== cursor.end) {
    throw new InvalidRecordError('INVALID_RECORD', 'Incorrect declared batch size, records still remaining in file')
  }
}

/**
 * The records of the batch (of any magic) at `position`. Call `batchSizeAt` before. The checksum is not checked. Throws
 * INVALID_RECORD or CORRUPT_MESSAGE for invalid data, possibly after some records, and MESSAGE_TOO_LARGE above
 * `inflatedBytesMax`.
 */
export function* readRecords(
  buffer: Uint8Array,
  position: number,
  inflatedBytesMax: number = DEFAULT_INFLATED_BYTES_MAX,
): Generator<StoredRecord, void, void> {
  if (batch.magic(buffer, position) < batch.CURRENT_MAGIC) {
    for (const record of readLegacyRecords(buffer, position, inflatedBytesMax)) {
      yield { ...record, sequence: batch.NO_SEQUENCE, headers: noHeaders }
    }
    return
  }

  const count = batch.recordsCount(buffer, position)
  if (count < 0) {
    throw new InvalidRecordError('INVALID_RECORD', `Found invalid record count ${count} in magic v2 batch`)
  }
  // Do not decompress an empty batch. It has no data, although compaction leaves its compression type set.
  if (count === 0) return

  const cursor = recordCursor(buffer, position, position)
  openRecords(cursor, buffer, position, inflatedBytesMax, false)
  const firstOffset = batch.baseOffset(buffer, position)
  const baseTimestamp = batch.exactBaseTimestamp(buffer, position)
  const baseSequence = batch.baseSequence(buffer, position)
  const logAppendTime = batch.isLogAppendTime(buffer, position) ? batch.maxTimestamp(buffer, position) : null

  for (let index = 0; index < count; index++) {
    readRecord(cursor)
    if (index === count - 1) expectEnd(cursor)
    const timestamp = logAppendTime ?? addLongs(baseTimestamp, cursor.timestampDelta)
    const record = {
      offset: firstOffset + cursor.offsetDelta,
      timestamp: Number(timestamp),
      sequence: baseSequence < 0 ? batch.NO_SEQUENCE : batch.incrementSequence(baseSequence, cursor.offsetDelta),
      key: recordKey(cursor),
      value: recordValue(cursor),
      headers: cursor.headersCount === 0 ? noHeaders : recordHeaders(cursor),
    }
    yield typeof timestamp === 'bigint' ? { ...record, exactTimestamp: timestamp } : record
  }
}

/** All header fields of a batch as an object, for code that need not be fast: tools, logs, tests and recovery. */
export interface BatchDescription {
  readonly position: number
  readonly sizeInBytes: number
  readonly magic: number
  readonly crc: number
  readonly isValid: boolean
  readonly compressionType: CompressionType
  readonly timestampType: batch.TimestampType | LegacyTimestampType
  readonly baseOffset: number
  readonly lastOffset: number
  readonly maxTimestamp: number
  readonly partitionLeaderEpoch: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly lastSequence: number
  readonly isTransactional: boolean
  readonly isControl: boolean
  readonly deleteHorizonMs: number | null
  /** The number of records; null for magic 0 and 1. */
  readonly recordsCount: number | null
}

/**
 * Describes the batch at `position`, for any magic. Call `batchSizeAt` first. A compressed legacy message must be
 * decompressed to find its first offset; `inflatedBytesMax` limits the decompressed size.
 */
export function describeBatch(
  buffer: Uint8Array,
  position: number,
  inflatedBytesMax: number = DEFAULT_INFLATED_BYTES_MAX,
): BatchDescription {
  if (batch.magic(buffer, position) < batch.CURRENT_MAGIC) return describeLegacy(buffer, position, inflatedBytesMax)
  return {
    position,
    sizeInBytes: batch.sizeInBytes(buffer, position),
    magic: batch.CURRENT_MAGIC,
    crc: batch.storedCrc(buffer, position),
    isValid: batch.hasValidCrc(buffer, position),
    compressionType: compressionTypeOf(batch.compressionCode(buffer, position)),
    timestampType: batch.timestampType(buffer, position),
    baseOffset: batch.baseOffset(buffer, position),
    lastOffset: batch.lastOffset(buffer, position),
    maxTimestamp: batch.maxTimestamp(buffer, position),
    partitionLeaderEpoch: batch.partitionLeaderEpoch(buffer, position),
    producerId: batch.producerId(buffer, position),
    producerEpoch: batch.producerEpoch(buffer, position),
    baseSequence: batch.baseSequence(buffer, position),
    lastSequence: batch.lastSequence(buffer, position),
    isTransactional: batch.isTransactional(buffer, position),
    isControl: batch.isControl(buffer, position),
    deleteHorizonMs: batch.deleteHorizonMs(buffer, position),
    recordsCount: batch.recordsCount(buffer, position),
  }
}

function describeLegacy(buffer: Uint8Array, position: number, inflatedBytesMax: number): BatchDescription {
  return {
    position,
    sizeInBytes: batch.sizeInBytes(buffer, position),
    magic: batch.magic(buffer, position),
    crc: batch.readInt32(buffer, position + 12) >>> 0,
    isValid: legacyHasValidCrc(buffer, position),
    compressionType: legacyCompressionType(buffer, position),
    timestampType: legacyTimestampType(buffer, position),
    baseOffset: legacyBaseOffset(buffer, position, inflatedBytesMax),
    lastOffset: legacyLastOffset(buffer, position),
    maxTimestamp: legacyMaxTimestamp(buffer, position),
    partitionLeaderEpoch: batch.NO_PARTITION_LEADER_EPOCH,
    producerId: batch.NO_PRODUCER_ID,
    producerEpoch: batch.NO_PRODUCER_EPOCH,
    baseSequence: batch.NO_SEQUENCE,
    lastSequence: batch.NO_SEQUENCE,
    isTransactional: false,
    isControl: false,
    deleteHorizonMs: null,
    recordsCount: null,
  }
}

/** Copies a key or a value, so that it no longer references the buffer of its batch. */
export function copyBytes(bytes: Uint8Array | null): Buffer | null {
  return bytes === null ? null : Buffer.from(bytes)
}
