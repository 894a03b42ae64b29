import * as batch from './batch.js'
import { copyRecords, type RecordCopier } from './build.js'
import {
  type CompressionType,
  compressionTypeOf,
  compressionTypes,
  DEFAULT_INFLATED_BYTES_MAX,
  INFLATED_AT_ONCE_BYTES_MAX,
} from './compression/compression.js'
import { decompressInPieces } from './compression/pieces.js'
import { SCRATCH_BYTES_MAX } from './compression/scratch.js'
import { InvalidRecordError, type InvalidRecordKind, invalid, LargeBatchError } from './error.js'
import { addLongs, type Long, maxLong } from './long.js'
import { deflatedOnLoopBytesMax, inflatedOnLoopBytesMax, RECORDS_ON_LOOP_MAX } from './loop-limits.js'
import { expectEnd, openRecords } from './reader.js'
import { type RecordCursor, readRecord, recordCursor, resetCursor } from './record.js'
import { RecordErrors, refuseRecords } from './record-errors.js'
import { RecordRuns, takeRun } from './record-runs.js'
import { RecordScanner, recordTooLarge } from './scanner.js'

/*
 * Validation on the leader before an append. Order and error messages match Kafka's ProduceRequest, UnifiedLog and
 * LogValidator:
 *
 *   checkProduceRecords   exactly one v2 batch, with a compression type that the version of the request allows
 *   validateHeader        the header only: base offset, size, checksum, compression, count, control flag, sequence
 *   validateRecords       every record, after decompressing them if necessary: structure, count, keys, timestamps
 *   validateBatch         both; then sets timestamp type and greatest timestamp, and recompresses for the topic
 *
 * Nearly all the time goes to the checksum and to reading the records, which depend only on the batch's bytes. A thread
 * can do both in advance (`summarizeBatch`). All other checks then run as usual, so that result cannot become outdated.
 *
 * A valid uncompressed batch causes no allocation. Afterwards, the caller sets the offsets (`stamp`).
 *
 * Intended differences from Kafka 4.4:
 *
 *   - An uncompressed batch whose offsets do not count from 0 gets new offset deltas. Kafka stores it unchanged, and
 *     consumers then see duplicate offsets.
 *   - A compressed record with a wrong length field is rejected. Kafka stores it, and consumers get stuck on it.
 *   - A record length of more than five bytes is INVALID_RECORD, not UNKNOWN_SERVER_ERROR.
 */

const noBytes = new Uint8Array(0)

/** The options of a topic that decide which batches it accepts. */
export interface AppendPolicy {
  /** `max.message.bytes`: the maximum size of a batch, checked both before and after recompression. */
  readonly messageBytesMax: number
  /** `message.timestamp.type`. */
  readonly timestampType: batch.TimestampType
  /** `message.timestamp.before.max.ms` and `message.timestamp.after.max.ms`. Long.MAX_VALUE is rounded to 2^63. */
  readonly timestampBeforeMaxMs: number
  readonly timestampAfterMaxMs: number
  /** Whether `cleanup.policy` includes `compact`, in which case every record needs a key. */
  readonly isCompacted: boolean
  /** `compression.type`: 'producer' keeps the compression of the producer, 'none' decompresses. */
  readonly compression: 'producer' | CompressionType
  /** The level for `compression`: `compression.gzip.level` and so on. */
  readonly compressionLevel?: number | undefined
  /** `max.decompressed.message.bytes`: the maximum size of one record in a compressed batch. */
  readonly recordBytesMax: number
  /** The size up to which a batch is decompressed at once. A larger one needs `checkInPieces` first. */
  readonly inflatedBytesMax: number
  /** Set on the event loop. An expensive batch then throws LargeBatchError, so that a thread can validate it. */
  readonly isOnLoop?: boolean
}

export interface AppendContext {
  /** The partition's name in error messages, such as `topic-0`. */
  readonly topicPartition: string
  /** The broker's clock, in ms. */
  readonly nowMs: number
  /** How far the machine's own clock is ahead of `nowMs`. A timestamp is valid if it fits either of the two. */
  readonly machineAheadMs?: number
  /** Whether a client sent the batch. The broker's own batches skip some checks and may be control batches. */
  readonly isFromClient: boolean
}

/** A valid batch. The caller owns the object and may reuse it. */
export interface ValidatedBatch {
  /** The buffer with the batch to append. It is the caller's buffer, unless the batch was rewritten. */
  buffer: Uint8Array
  position: number
  sizeInBytes: number
  recordsCount: number
  /** The max record timestamp in ms, or -1 if no record has one. With LogAppendTime, it is the append time. */
  maxTimestamp: Long
  /** The offset delta of the first record with the greatest timestamp. */
  offsetDeltaOfMaxTimestamp: number
  /** The time of the append in ms for LogAppendTime; -1 for CreateTime. */
  logAppendTimeMs: number
  /** Whether the batch was rewritten to change its compression type or to fix its offset deltas. */
  isRewritten: boolean
}

/** Creates the object that `validateBatch` fills. */
export function newValidatedBatch(): ValidatedBatch {
  return {
    buffer: noBytes,
    position: 0,
    sizeInBytes: 0,
    recordsCount: 0,
    maxTimestamp: batch.NO_TIMESTAMP,
    offsetDeltaOfMaxTimestamp: 0,
    logAppendTimeMs: batch.NO_TIMESTAMP,
    isRewritten: false,
  }
}

function fail(kind: InvalidRecordKind, message: string): InvalidRecordError {
  return new InvalidRecordError(kind, message)
}

/** The first version of Produce that allows zstd (KIP-110). */
const ZSTD_PRODUCE_VERSION_MIN = 7

/**
 * Checks that a partition's data in a Produce request is exactly one v2 batch, and returns the batch size. Like Kafka,
 * ignores a trailing partial batch. Throws INVALID_RECORD, CORRUPT_MESSAGE or UNSUPPORTED_COMPRESSION_TYPE.
 */
export function checkProduceRecords(buffer: Uint8Array, start: number, end: number, version: number): number {
  const size = batch.batchSizeAt(buffer, start, end)
  const refuse = (what: string) => invalid(`Produce requests with version ${version} ${what}`)
  if (size === 0) throw refuse('must have at least one record batch per partition')
  if (batch.magic(buffer, start) !== batch.CURRENT_MAGIC) {
    throw refuse('are only allowed to contain record batches with magic version 2')
  }
  if (version < ZSTD_PRODUCE_VERSION_MIN && compressionTypes[batch.compressionCode(buffer, start)] === 'zstd') {
    const text = `Produce requests with version ${version} are not allowed to use ZStandard compression`
    throw fail('UNSUPPORTED_COMPRESSION_TYPE', text)
  }
  if (start + size < end && batch.batchExtentAt(buffer, start + size, end) !== 0) {
    throw refuse('are only allowed to contain exactly one record batch per partition')
  }
  return size
}

/**
 * Checks header and checksum of the v2 batch at `position`. Call `batchSizeAt` before. Throws INVALID_RECORD,
 * MESSAGE_TOO_LARGE, CORRUPT_MESSAGE, or UNKNOWN_SERVER_ERROR for an unknown compression type, as Kafka does.
 */
export function validateHeader(
  buffer: Uint8Array,
  position: number,
  policy: AppendPolicy,
  context: AppendContext,
  isCrcChecked = false,
): void {
  const { topicPartition, isFromClient } = context
  if (isFromClient && batch.baseOffset(buffer, position) !== 0) {
    const found = batch.baseOffset(buffer, position)
    const text = `The baseOffset of the record batch in the append to ${topicPartition} should be 0, but it is ${found}`
    throw invalid(text)
  }
  const size = batch.sizeInBytes(buffer, position)
  if (size > policy.messageBytesMax) {
    const found = `The record batch size in the append to ${topicPartition} is ${size} bytes`
    throw fail(
      'MESSAGE_TOO_LARGE',
      `${found} which exceeds the maximum configured value of ${policy.messageBytesMax}).`,
    )
  }
  if (!isCrcChecked && !batch.hasValidCrc(buffer, position)) {
    const stored = batch.storedCrc(buffer, position)
    throw fail('CORRUPT_MESSAGE', `Record is corrupt (stored crc = ${stored}) in topic partition ${topicPartition}.`)
  }
  const code = batch.compressionCode(buffer, position)
  if (code >= compressionTypes.length) throw fail('UNKNOWN_SERVER_ERROR', `Unknown compression type id: ${code}`)
  if (isFromClient) validateClientHeader(buffer, position, topicPartition)
}

function validateClientHeader(buffer: Uint8Array, position: number, topicPartition: string): void {
  const lastDelta = batch.lastOffsetDelta(buffer, position)
  const count = batch.recordsCount(buffer, position)
  if (lastDelta < 0) {
    const text = `Batch has an invalid offset range: [0, ${lastDelta}] in topic partition ${topicPartition}`
    throw invalid(text)
  }
  if (count <= 0) {
    throw invalid(`Invalid reported count for record batch: ${count} in topic partition ${topicPartition}`)
  }
  if (lastDelta + 1 !== count) {
    const found = `Inconsistent batch offset range [0, ${lastDelta}] and count of records ${count}`
    throw invalid(`${found} in topic partition ${topicPartition}`)
  }
  if (batch.isControl(buffer, position)) {
    throw invalid(`Clients are not allowed to write control records in topic partition ${topicPartition}`)
  }
  if (batch.hasProducerId(buffer, position) && batch.baseSequence(buffer, position) < 0) {
    const sequence = batch.baseSequence(buffer, position)
    const producer = batch.producerId(buffer, position)
    const found = `Invalid sequence number ${sequence} in record batch with producerId ${producer}`
    throw invalid(`${found} in topic partition ${topicPartition}`)
  }
}

/** What the checks of a topic need to know about the well-formed records of a batch. */
export interface RecordSummary {
  readonly timestampDeltaMin: Long
  readonly timestampDeltaMax: Long
  /** The index of the first record with the greatest timestamp. */
  readonly indexOfMax: number
  readonly nullKeys: number
  readonly recordBytesMax: number
}

/** The result of `walk`. The object is reused, because checks never run concurrently. */
const walked = {
  timestampDeltaMin: 0 as Long,
  timestampDeltaMax: 0 as Long,
  indexOfMax: 0,
  nullKeys: 0,
  offsetsCountFromZero: true,
  recordBytesMax: 0,
}

function walk(cursor: RecordCursor, count: number): void {
  let least: Long = Number.POSITIVE_INFINITY
  let greatest: Long = Number.NEGATIVE_INFINITY
  let indexOfMax = 0
  let nullKeys = 0
  let disorder = 0
  let bytesMax = 0

  for (let index = 0; index < count; index++) {
    readRecord(cursor)
    const delta = cursor.timestampDelta
    if (delta > greatest) {
      greatest = delta
      indexOfMax = index
    }
    if (delta < least) least = delta
    if (cursor.keyLength < 0) nullKeys++
    disorder |= cursor.offsetDelta ^ index
    const bytes = cursor.position - cursor.bodyStart
    if (bytes > bytesMax) bytesMax = bytes
  }

  expectEnd(cursor)
  walked.timestampDeltaMin = least
  walked.timestampDeltaMax = greatest
  walked.indexOfMax = indexOfMax
  walked.nullKeys = nullKeys
  walked.offsetsCountFromZero = disorder === 0
  walked.recordBytesMax = bytesMax
}

const cursor = recordCursor(noBytes, 0, 0)

/**
 * Checks the checksum and reads the records of the v2 batch at `position`, for `validateBatch`. Returns null unless the
 * batch is flawless and fits the scratch memory. `validateBatch` then does the work again, and reports any error.
 */
export function summarizeBatch(buffer: Uint8Array, position: number): RecordSummary | null {
  if (!batch.hasValidCrc(buffer, position)) return null
  try {
    openRecords(cursor, buffer, position, SCRATCH_BYTES_MAX, true)
    walk(cursor, batch.recordsCount(buffer, position))
    return walked.offsetsCountFromZero ? { ...walked } : null
  } catch (error) {
    if (error instanceof InvalidRecordError) return null
    throw error
  } finally {
    cursor.buffer = noBytes
  }
}

/** Whether the topic stores the batch at `position` with the compression that it has. Only then is a summary used. */
export function keepsCompression(buffer: Uint8Array, position: number, { compression }: AppendPolicy): boolean {
  return compression === 'producer' || compression === compressionTypes[batch.compressionCode(buffer, position)]
}

/** A damaged batch above this size is diagnosed on a thread, because finding its first error can take long. */
const DAMAGED_ON_LOOP_BYTES_MAX = 4096

/** Returns the decompression limit for a batch. Throws LargeBatchError if it is too big for the event loop. */
function chooseInflateLimit(buffer: Uint8Array, position: number, policy: AppendPolicy): number {
  if (policy.isOnLoop !== true) return policy.inflatedBytesMax
  const source = compressionTypes[batch.compressionCode(buffer, position)]!
  const { compression } = policy
  const bytes = batch.sizeInBytes(buffer, position) - batch.BATCH_HEADER_BYTES
  const start = position + batch.BATCH_HEADER_BYTES
  let bytesMax = bytes
  if (source !== 'none') {
    bytesMax = Math.min(policy.inflatedBytesMax, inflatedOnLoopBytesMax(source, buffer, start, start + bytes))
  }
  if (compression !== 'producer' && compression !== source) {
    bytesMax = Math.min(bytesMax, deflatedOnLoopBytesMax(compression, policy.compressionLevel))
  }
  if (bytes > bytesMax || batch.recordsCount(buffer, position) > RECORDS_ON_LOOP_MAX)
    throw new LargeBatchError(bytesMax)
  return bytesMax
}

/**
 * Like `openRecords`, but throws LargeBatchError if the batch is too large to decompress here.
 *
 * Corrupt compressed data gives the same error as in Kafka, which decompresses record by record: INVALID_RECORD if an
 * invalid record precedes the corruption, otherwise UNKNOWN_SERVER_ERROR. zstd always gives UNKNOWN_SERVER_ERROR,
 * because it detects corruption before it returns any of a frame's data.
 */
function open(buffer: Uint8Array, position: number, policy: AppendPolicy, context: AppendContext): void {
  const bytesMax = chooseInflateLimit(buffer, position, policy)
  try {
    openRecords(cursor, buffer, position, bytesMax, true)
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    if (error.kind === 'MESSAGE_TOO_LARGE') throw new LargeBatchError(bytesMax)
    if (error.kind !== 'CORRUPT_MESSAGE') throw error
    if (compressionTypeOf(batch.compressionCode(buffer, position)) !== 'zstd') {
      const isLong = policy.isOnLoop === true && batch.sizeInBytes(buffer, position) > DAMAGED_ON_LOOP_BYTES_MAX
      if (isLong) throw new LargeBatchError(bytesMax)
      const check = checkInPieces(buffer, position, policy, context)
      while (check.next().done !== true);
    }
    throw fail('UNKNOWN_SERVER_ERROR', error.message)
  }
}

/** The result of `checkInPieces`, or of a job that has checked the batch. */
export interface CheckedRecords {
  readonly inflatedBytes: number
  readonly maxTimestamp: Long
  readonly offsetDeltaOfMaxTimestamp: number
  readonly offsetsCountFromZero: boolean
  /** The rewritten batch, to append instead of the original; null if it was not rewritten. */
  readonly rewritten: Uint8Array | null
}

/**
 * Like `validateRecords` for a compressed v2 batch, but decompresses in pieces to bound memory use. Yields after each
 * piece, so that the caller can do other work.
 */
export function* checkInPieces(
  buffer: Uint8Array,
  position: number,
  policy: AppendPolicy,
  context: AppendContext,
): Generator<void, CheckedRecords, void> {
  const hasLogAppendTime = batch.isLogAppendTime(buffer, position)
  const errors = new RecordErrors(buffer, position, policy, context)
  let greatest: Long = Number.NEGATIVE_INFINITY
  let indexOfMax = 0
  let offsetsCountFromZero = true

  const scanner = new RecordScanner(batch.recordsCount(buffer, position), policy.recordBytesMax, (record, index) => {
    errors.check(record, index)
    if (record.timestampDelta > greatest) {
      greatest = record.timestampDelta
      indexOfMax = index
    }
    offsetsCountFromZero &&= record.offsetDelta === index
  })

  const records = buffer.subarray(position + batch.BATCH_HEADER_BYTES, position + batch.sizeInBytes(buffer, position))
  try {
    const type = compressionTypeOf(batch.compressionCode(buffer, position))
    for (const piece of decompressInPieces(type, records, true)) {
      scanner.read(piece)
      yield
    }
  } catch (error) {
    if (!(error instanceof InvalidRecordError) || error.kind !== 'CORRUPT_MESSAGE') throw error
    throw fail('UNKNOWN_SERVER_ERROR', error.message)
  }
  scanner.finish()
  errors.throwIfAny()

  const maxTimestamp = hasLogAppendTime
    ? batch.maxTimestamp(buffer, position)
    : greatestTimestamp(buffer, position, greatest)
  const offsetDeltaOfMaxTimestamp = hasLogAppendTime ? 0 : indexOfMax
  const inflatedBytes = scanner.bytesRead
  return { inflatedBytes, maxTimestamp, offsetDeltaOfMaxTimestamp, offsetsCountFromZero, rewritten: null }
}

/**
 * Checks the records of the v2 batch at `position` and finds their number and greatest timestamp. Call `validateHeader`
 * before. Throws
 *
 *   - INVALID_RECORD if a record is invalid or has no key on a compacted topic, or if their number is wrong;
 *   - INVALID_TIMESTAMP for timestamps that the topic does not accept;
 *   - UNKNOWN_SERVER_ERROR for data that cannot be decompressed, as Kafka does;
 *   - UNSUPPORTED_COMPRESSION_TYPE if the compression type is unknown;
 *   - LargeBatchError above `inflatedBytesMax`, or above the limits of the event loop.
 */
export function validateRecords(
  buffer: Uint8Array,
  position: number,
  policy: AppendPolicy,
  context: AppendContext,
  into: ValidatedBatch,
  summary: RecordSummary | null = null,
): void {
  try {
    if (summary === null) {
      open(buffer, position, policy, context)
      walk(cursor, batch.recordsCount(buffer, position))
    } else walked.offsetsCountFromZero = true
    checkSummary(buffer, position, policy, context, into, summary ?? walked)
  } finally {
    cursor.buffer = noBytes
  }
}

/** The timestamp of the record with the greatest delta. That delta is -Infinity in a batch without records. */
function greatestTimestamp(buffer: Uint8Array, position: number, deltaMax: Long): Long {
  if (deltaMax === Number.NEGATIVE_INFINITY) return batch.NO_TIMESTAMP
  return maxLong(batch.NO_TIMESTAMP, addLongs(batch.exactBaseTimestamp(buffer, position), deltaMax))
}

function checkSummary(
  buffer: Uint8Array,
  position: number,
  policy: AppendPolicy,
  context: AppendContext,
  into: ValidatedBatch,
  summary: RecordSummary,
): void {
  const count = batch.recordsCount(buffer, position)
  const isCompressed = batch.compressionCode(buffer, position) !== 0
  if (isCompressed && summary.recordBytesMax > policy.recordBytesMax) {
    throw recordTooLarge(summary.recordBytesMax, policy.recordBytesMax)
  }

  // If the summary shows that some record may be invalid, read the records again to find out which.
  const hasLogAppendTime = batch.isLogAppendTime(buffer, position)
  const base = batch.baseTimestamp(buffer, position)
  const least = hasLogAppendTime ? batch.maxTimestamp(buffer, position) : base + Number(summary.timestampDeltaMin)
  const greatest = hasLogAppendTime ? least : base + Number(summary.timestampDeltaMax)
  const isTimely =
    policy.timestampType === 'LogAppendTime' ||
    (context.nowMs - least <= policy.timestampBeforeMaxMs && greatest - context.nowMs <= policy.timestampAfterMaxMs)
  const mayHaveWrongType =
    hasLogAppendTime && (policy.timestampType === 'LogAppendTime' || least === batch.NO_TIMESTAMP)
  if (!isTimely || mayHaveWrongType || (policy.isCompacted && summary.nullKeys > 0)) {
    open(buffer, position, policy, context)
    refuseRecords(cursor, buffer, position, policy, context)
  }

  into.recordsCount = count
  into.maxTimestamp =
    hasLogAppendTime && count > 0
      ? Math.max(batch.NO_TIMESTAMP, greatest)
      : greatestTimestamp(buffer, position, summary.timestampDeltaMax)
  into.offsetDeltaOfMaxTimestamp = hasLogAppendTime ? 0 : summary.indexOfMax
}

/**
 * Validates the v2 batch at `position` on the leader and applies the topic's configs to it. Fills `into` with the batch
 * to append, usually the same bytes with updated attributes, max timestamp and checksum. The caller sets offsets and
 * leader epoch. Throws like `validateHeader` and `validateRecords`. After a LargeBatchError, check the batch with
 * `checkInPieces` or a job, and call this again with that result and the same policy. `summary` is the result of
 * `summarizeBatch` for the same bytes. It saves time, and changes neither the result nor an error.
 */
export function validateBatch(
  buffer: Uint8Array,
  position: number,
  policy: AppendPolicy,
  context: AppendContext,
  into: ValidatedBatch,
  checked: CheckedRecords | null = null,
  summary: RecordSummary | null = null,
): void {
  if (checked === null) {
    // A rewrite needs the records themselves, and the check of whether they are too large for the event loop.
    if (summary !== null && !keepsCompression(buffer, position, policy)) summary = null
    validateHeader(buffer, position, policy, context, summary !== null)
    validateRecords(buffer, position, policy, context, into, summary)
  } else {
    if (checked.rewritten !== null) {
      buffer = Buffer.from(checked.rewritten.buffer, checked.rewritten.byteOffset, checked.rewritten.length)
      position = 0
    }
    into.recordsCount = batch.recordsCount(buffer, position)
    into.maxTimestamp = checked.maxTimestamp
    into.offsetDeltaOfMaxTimestamp = checked.offsetDeltaOfMaxTimestamp
    walked.offsetsCountFromZero = checked.offsetsCountFromZero
  }

  into.logAppendTimeMs = policy.timestampType === 'LogAppendTime' ? context.nowMs : batch.NO_TIMESTAMP
  const source = compressionTypes[batch.compressionCode(buffer, position)]!
  const target =
    policy.compression === 'producer' || isUncompressedControl(buffer, position) ? source : policy.compression
  if (source !== target || !walked.offsetsCountFromZero) {
    const bytes = checked === null || target !== 'none' ? 0 : batch.BATCH_HEADER_BYTES + checked.inflatedBytes
    if (bytes > policy.messageBytesMax) throw tooLargeWhenRewritten(bytes, policy, context)
    const isHuge = checked !== null && checked.inflatedBytes > INFLATED_AT_ONCE_BYTES_MAX
    rewrite(buffer, position, source, target, policy, context, into, isHuge && source !== 'none')
    return
  }

  into.buffer = buffer
  into.position = position
  into.sizeInBytes = batch.sizeInBytes(buffer, position)
  into.isRewritten = checked !== null && checked.rewritten !== null
  if (policy.timestampType === 'LogAppendTime') {
    batch.stampLogAppendTime(buffer, position, context.nowMs)
    into.maxTimestamp = context.nowMs
    into.offsetDeltaOfMaxTimestamp = 0
  } else if (!into.isRewritten) {
    batch.stampMaxTimestamp(buffer, position, into.maxTimestamp)
  }
}

/** Whether this is an uncompressed control batch. Such a batch ignores the topic's compression type. */
function isUncompressedControl(buffer: Uint8Array, position: number): boolean {
  return batch.isControl(buffer, position) && batch.compressionCode(buffer, position) === 0
}

/**
 * Rewrites the batch with the `target` compression type, and renumbers its offset deltas from 0.
 *
 * An uncompressed batch with wrong deltas is repaired, whereas Kafka would store duplicate offsets. A compressed batch
 * with wrong deltas fails with UNKNOWN_SERVER_ERROR unless its compression type changes. Invalid timestamps or producer
 * fields cause the same error, as in Kafka. With `isInPieces`, the records are never in memory all at once.
 */
function rewrite(
  buffer: Uint8Array,
  position: number,
  source: CompressionType,
  target: CompressionType,
  policy: AppendPolicy,
  context: AppendContext,
  into: ValidatedBatch,
  isInPieces: boolean,
): void {
  if (source === target && source !== 'none') {
    throw fail('UNKNOWN_SERVER_ERROR', 'The offsets of a compressed batch do not count from 0')
  }
  checkProducer(buffer, position)

  const { copier, firstDelta } = copyRenumbered(buffer, position, target, policy, context, isInPieces)
  const hasLogAppendTime = batch.isLogAppendTime(buffer, position)
  const baseTimestamp = batch.exactBaseTimestamp(buffer, position)
  const logAppendTimeMs = policy.timestampType === 'LogAppendTime' ? context.nowMs : null
  if (logAppendTimeMs !== null) {
    into.maxTimestamp = logAppendTimeMs
    into.offsetDeltaOfMaxTimestamp = 0
  }

  const baseOffset = batch.baseOffset(buffer, position)
  const rewritten = copier.finish({
    baseOffset,
    lastOffset: baseOffset + into.recordsCount - 1,
    baseTimestamp: hasLogAppendTime ? batch.maxTimestamp(buffer, position) : addLongs(baseTimestamp, firstDelta),
    maxTimestamp: into.maxTimestamp,
    logAppendTimeMs,
    partitionLeaderEpoch: batch.partitionLeaderEpoch(buffer, position),
    compression: target,
    compressionLevel: policy.compressionLevel,
    producerId: batch.exactProducerId(buffer, position),
    producerEpoch: batch.producerEpoch(buffer, position),
    baseSequence: batch.baseSequence(buffer, position),
    isTransactional: batch.isTransactional(buffer, position),
    isControl: batch.isControl(buffer, position),
  })
  if (rewritten.length > policy.messageBytesMax) {
    throw tooLargeWhenRewritten(rewritten.length, policy, context)
  }

  into.buffer = rewritten
  into.position = 0
  into.sizeInBytes = rewritten.length
  into.isRewritten = true
}

/** Copies the records with offset deltas from 0, and with timestamp deltas from that of the first record. */
function copyRenumbered(
  buffer: Uint8Array,
  position: number,
  target: CompressionType,
  policy: AppendPolicy,
  context: AppendContext,
  isInPieces: boolean,
): { copier: RecordCopier; firstDelta: Long } {
  const runs = isInPieces ? new RecordRuns().read(buffer, position, policy.recordBytesMax) : null
  if (runs === null) openRecords(cursor, buffer, position, DEFAULT_INFLATED_BYTES_MAX, false)
  else resetCursor(cursor, noBytes, 0, 0)
  const copier = copyRecords(cursor.end - cursor.position)
  const count = batch.recordsCount(buffer, position)
  const hasLogAppendTime = batch.isLogAppendTime(buffer, position)
  const baseTimestamp = batch.exactBaseTimestamp(buffer, position)
  let firstDelta: Long = 0
  try {
    for (let index = 0; index < count; index++) {
      while (runs !== null && cursor.position === cursor.end && takeRun(cursor, runs));
      readRecord(cursor)
      const timestamp = hasLogAppendTime ? batch.NO_TIMESTAMP : addLongs(baseTimestamp, cursor.timestampDelta)
      if (timestamp < batch.NO_TIMESTAMP) throw fail('UNKNOWN_SERVER_ERROR', `Invalid negative timestamp ${timestamp}`)
      if (index === 0) firstDelta = cursor.timestampDelta
      copier.append(cursor, hasLogAppendTime ? 0 : addLongs(cursor.timestampDelta, -firstDelta), index)
      if (runs === null || !copier.isFull) continue
      for (const bytes of copier.drain(target, { level: policy.compressionLevel })) {
        if (bytes > policy.messageBytesMax) throw tooLargeWhenRewritten(bytes, policy, context)
      }
    }
  } finally {
    runs?.return()
    cursor.buffer = noBytes
  }
  return { copier, firstDelta }
}

function tooLargeWhenRewritten(bytes: number, policy: AppendPolicy, context: AppendContext): InvalidRecordError {
  const found = `Message batch size is ${bytes} bytes in append to partition ${context.topicPartition}`
  const text = `${found} which exceeds the maximum configured size of ${policy.messageBytesMax}.`
  return fail('MESSAGE_TOO_LARGE', text)
}

/** Rejects a batch that has a producer id but no producer epoch. */
function checkProducer(buffer: Uint8Array, position: number): void {
  if (batch.producerId(buffer, position) === -1 || batch.producerEpoch(buffer, position) !== -1) return
  throw fail('UNKNOWN_SERVER_ERROR', 'Invalid negative producer epoch')
}
