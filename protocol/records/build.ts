import * as batch from './batch.js'
import { type CompressionType, compress, compressionCodeOf } from './compression/compression.js'
import {
  COMPRESSED_PIECE_BYTES_MAX,
  compressInPieces,
  type PieceCompressor,
  type PieceCompressorOptions,
} from './compression/piece-compressor.js'
import { encodeHeaderName, headerNameBytes } from './header-name.js'
import { type Long, toInt64 } from './long.js'
import type { RecordCursor, RecordHeader } from './record.js'

/** A record for a new batch. */
export interface NewRecord {
  /** The timestamp in ms; -1 if the record has none. */
  readonly timestamp: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers?: readonly RecordHeader[]
  /** An explicit offset, for gaps as in compacted batches. By default, the previous record's offset plus one. */
  readonly offset?: number
}

/** Header fields of a new batch. The defaults are those of a producer without an id. */
export interface BatchHeaderOptions {
  /** Default 0. */
  readonly baseOffset?: number
  /** Default -1. */
  readonly partitionLeaderEpoch?: number
  /** Default 'none'. */
  readonly compression?: CompressionType
  readonly compressionLevel?: number | undefined
  /** If set, the batch gets the type LogAppendTime and this time in ms. The records' timestamps stay unchanged. */
  readonly logAppendTimeMs?: number | null
  /** The producer's id, epoch and sequence each default to -1. */
  readonly producerId?: Long
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly isTransactional?: boolean
  readonly isControl?: boolean
  /** The time (ms) from which compaction may remove the batch's tombstones (KIP-534). */
  readonly deleteHorizonMs?: number | null
  /** Overrides the last offset of the batch, for when compaction has removed its last record. */
  readonly lastOffset?: number
  /** Overrides the batch's max timestamp. Compaction needs this if it removes the record with that timestamp. */
  readonly maxTimestamp?: Long
}

/** From here on, a number would round the zigzag form of a value, and lose the sign in its last bit. */
const ZIGZAG_EXACT_END = 2 ** 52

/** The number of bytes that `writeVarint` writes for a value. */
export function varintBytes(value: Long): number {
  if (typeof value === 'bigint' || Math.abs(value) >= ZIGZAG_EXACT_END)
    return writeLargeVarint(new Uint8Array(10), 0, value)
  let raw = value >= 0 ? value * 2 : -value * 2 - 1
  let bytes = 1
  for (; raw >= 0x80; raw = Math.floor(raw / 0x80)) bytes++
  return bytes
}

/** Writes a zigzag varint or varlong at `at` and returns the position after it. */
export function writeVarint(buffer: Uint8Array, at: number, value: Long): number {
  if (typeof value === 'bigint' || Math.abs(value) >= ZIGZAG_EXACT_END) return writeLargeVarint(buffer, at, value)
  let raw = value >= 0 ? value * 2 : -value * 2 - 1
  for (; raw >= 0x80; raw = Math.floor(raw / 0x80)) buffer[at++] = (raw % 0x80) | 0x80
  buffer[at++] = raw
  return at
}

function writeLargeVarint(buffer: Uint8Array, at: number, value: Long): number {
  const exact = toInt64(value)
  let raw = BigInt.asUintN(64, (exact << 1n) ^ (exact >> 63n))
  for (; raw >= 0x80; raw >>= 7n) buffer[at++] = Number(raw & 0x7fn) | 0x80
  buffer[at++] = Number(raw)
  return at
}

function fieldBytes(field: Uint8Array | null): number {
  return field === null ? 1 : varintBytes(field.length) + field.length
}

function writeField(buffer: Uint8Array, at: number, field: Uint8Array | null): number {
  if (field === null) return writeVarint(buffer, at, -1)
  const start = writeVarint(buffer, at, field.length)
  buffer.set(field, start)
  return start + field.length
}

function contentBytes(record: NewRecord): number {
  const headers = record.headers ?? []
  let bytes = fieldBytes(record.key) + fieldBytes(record.value) + varintBytes(headers.length)
  for (const header of headers) {
    const keyBytes = headerNameBytes(header.key)
    bytes += varintBytes(keyBytes) + keyBytes + fieldBytes(header.value)
  }
  return bytes
}

function writeContent(buffer: Uint8Array, at: number, record: NewRecord): number {
  const headers = record.headers ?? []
  at = writeField(buffer, at, record.key)
  at = writeField(buffer, at, record.value)
  at = writeVarint(buffer, at, headers.length)
  for (const header of headers) {
    at = writeField(buffer, at, encodeHeaderName(header.key))
    at = writeField(buffer, at, header.value)
  }
  return at
}

/** The body size of a record whose key, value and headers take `content` bytes. */
function bodyBytes(timestampDelta: Long, offsetDelta: number, content: number): number {
  return 1 + varintBytes(timestampDelta) + varintBytes(offsetDelta) + content
}

/** Writes the fields before the key of a record and returns the position of the key. */
function writePrefix(buffer: Uint8Array, at: number, body: number, timestampDelta: Long, offsetDelta: number): number {
  at = writeVarint(buffer, at, body)
  buffer[at++] = 0
  at = writeVarint(buffer, at, timestampDelta)
  return writeVarint(buffer, at, offsetDelta)
}

export interface BatchOptions extends BatchHeaderOptions {
  readonly records: readonly NewRecord[]
  /** Supplies a buffer of exactly this size, for callers that reuse their buffers. */
  readonly allocate?: (bytes: number) => Buffer
}

interface Layout {
  readonly baseOffset: number
  readonly baseTimestamp: Long
  readonly lastOffset: number
  readonly maxTimestamp: Long
  /** The body size of each record. */
  readonly bodies: readonly number[]
  /** The total size of the records. */
  readonly bytes: number
}

function layOut(options: BatchOptions): Layout {
  const { records } = options
  const baseOffset = options.baseOffset ?? 0
  const baseTimestamp = options.deleteHorizonMs ?? records[0]?.timestamp ?? batch.NO_TIMESTAMP
  let lastOffset = baseOffset - 1
  let maxTimestamp = batch.NO_TIMESTAMP
  let bytes = 0
  const bodies = records.map(record => {
    const offset = record.offset ?? lastOffset + 1
    if (offset <= lastOffset) throw new Error(`record offset ${offset} does not follow ${lastOffset}`)
    lastOffset = offset
    maxTimestamp = Math.max(maxTimestamp, record.timestamp)
    const body = bodyBytes(record.timestamp - baseTimestamp, offset - baseOffset, contentBytes(record))
    bytes += varintBytes(body) + body
    return body
  })
  return {
    baseOffset,
    baseTimestamp,
    lastOffset: options.lastOffset ?? lastOffset,
    maxTimestamp: options.maxTimestamp ?? options.logAppendTimeMs ?? maxTimestamp,
    bodies,
    bytes,
  }
}

function writeHeader(
  buffer: Uint8Array,
  count: number,
  layout: Omit<Layout, 'bodies' | 'bytes'>,
  options: BatchHeaderOptions,
) {
  const lastOffsetDelta = layout.lastOffset - layout.baseOffset
  if (lastOffsetDelta > 0x7fff_ffff)
    throw new Error(`offsets ${layout.baseOffset} to ${layout.lastOffset} do not fit in one batch`)

  batch.writeInt64(buffer, 0, layout.baseOffset)
  batch.writeInt32(buffer, 8, buffer.length - batch.LOG_OVERHEAD_BYTES)
  batch.writeInt32(buffer, 12, options.partitionLeaderEpoch ?? batch.NO_PARTITION_LEADER_EPOCH)
  buffer[16] = batch.CURRENT_MAGIC

  const attributes = batch.attributesOf({
    compressionCode: compressionCodeOf(options.compression ?? 'none'),
    timestampType: (options.logAppendTimeMs ?? null) === null ? 'CreateTime' : 'LogAppendTime',
    isTransactional: options.isTransactional ?? false,
    isControl: options.isControl ?? false,
    hasDeleteHorizon: (options.deleteHorizonMs ?? null) !== null,
  })

  batch.writeInt16(buffer, 21, attributes)
  batch.writeInt32(buffer, 23, lastOffsetDelta)
  batch.writeInt64(buffer, 27, layout.baseTimestamp)
  batch.writeInt64(buffer, 35, layout.maxTimestamp)
  batch.writeInt64(buffer, 43, options.producerId ?? batch.NO_PRODUCER_ID)
  batch.writeInt16(buffer, 51, options.producerEpoch ?? batch.NO_PRODUCER_EPOCH)
  batch.writeInt32(buffer, 53, options.baseSequence ?? batch.NO_SEQUENCE)
  batch.writeInt32(buffer, 57, count)

  batch.stampCrc(buffer, 0)
}

/** Compresses the records after the header. */
function deflated(buffer: Buffer, options: BatchHeaderOptions, compressed?: Uint8Array): Buffer {
  const type = options.compression ?? 'none'
  if (type === 'none' || buffer.length === batch.BATCH_HEADER_BYTES) return buffer
  const records = compressed ?? compress(type, buffer.subarray(batch.BATCH_HEADER_BYTES), options.compressionLevel)
  const result = Buffer.allocUnsafe(batch.BATCH_HEADER_BYTES + records.length)
  result.set(records, batch.BATCH_HEADER_BYTES)
  return result
}

/**
 * Builds a v2 batch, byte for byte as Kafka does, except that the compressors' output may differ. Records without an
 * explicit offset are numbered consecutively from `baseOffset`. With no records, the result is a bare 61-byte header,
 * which compaction uses to keep a producer's last sequence.
 */
export function buildBatch(options: BatchOptions): Buffer {
  const { records } = options
  const layout = layOut(options)
  const buffer = (options.allocate ?? Buffer.allocUnsafe)(batch.BATCH_HEADER_BYTES + layout.bytes)
  let at = batch.BATCH_HEADER_BYTES
  let offset = layout.baseOffset - 1
  for (const [index, record] of records.entries()) {
    offset = record.offset ?? offset + 1
    const timestampDelta = record.timestamp - Number(layout.baseTimestamp)
    at = writePrefix(buffer, at, layout.bodies[index]!, timestampDelta, offset - layout.baseOffset)
    at = writeContent(buffer, at, record)
  }
  const result = deflated(buffer, options)
  writeHeader(result, records.length, layout, options)
  return result
}

/** Copies records into a new batch without changing their contents, for recompression and compaction. */
export interface RecordCopier {
  /** Appends the record that the cursor has just read, with new deltas. */
  append(cursor: RecordCursor, timestampDelta: Long, offsetDelta: number): void
  readonly count: number
  /** The records that were not drained, not compressed. */
  readonly records: Uint8Array
  /** Whether the records fill a piece, so that `drain` is worth calling. */
  readonly isFull: boolean
  /**
   * Compresses the records so far, so that they need not stay in memory. After each piece, yields the size that the
   * compressed records have reached. All calls, and `finish`, must name the same compression.
   */
  drain(type: CompressionType, options: PieceCompressorOptions): Generator<number, void, void>
  /**
   * Completes the batch. The records' deltas must be relative to `baseOffset` and `baseTimestamp`. Pass `compressed` if
   * `records` has already been compressed. Once a copier was drained, it must not be full at this call.
   */
  finish(options: CopiedBatchOptions, compressed?: Uint8Array): Buffer
}

export interface CopiedBatchOptions extends BatchHeaderOptions {
  readonly baseTimestamp: Long
  readonly maxTimestamp: Long
  readonly lastOffset: number
}

function lastPieces(compressor: PieceCompressor, rest: Uint8Array): Uint8Array[] {
  return rest.length === 0 ? [compressor.end()] : [compressor.write(rest), compressor.end()]
}

/** Begins a new batch. `bytesExpected` is the initial capacity for records, which grows if necessary. */
export function copyRecords(bytesExpected: number): RecordCopier {
  let buffer = Buffer.allocUnsafe(batch.BATCH_HEADER_BYTES + bytesExpected + 64)
  let at = batch.BATCH_HEADER_BYTES
  let count = 0
  let compressor: PieceCompressor | null = null
  const drained: Uint8Array[] = []
  let drainedBytes = 0

  return {
    append(cursor, timestampDelta, offsetDelta) {
      const content = cursor.position - cursor.contentStart
      const body = bodyBytes(timestampDelta, offsetDelta, content)
      const end = at + varintBytes(body) + body
      if (end > buffer.length) {
        const larger = Buffer.allocUnsafe(Math.max(end, buffer.length * 2))
        buffer.copy(larger, 0, 0, at)
        buffer = larger
      }

      at = writePrefix(buffer, at, body, timestampDelta, offsetDelta)
      buffer.set(cursor.buffer.subarray(cursor.contentStart, cursor.position), at)
      at = end
      count++
    },
    get count() {
      return count
    },
    get records() {
      return buffer.subarray(batch.BATCH_HEADER_BYTES, at)
    },
    get isFull() {
      return at >= COMPRESSED_PIECE_BYTES_MAX
    },
    *drain(type, options) {
      compressor ??= compressInPieces(type, options)
      for (let start = batch.BATCH_HEADER_BYTES; start < at; start += COMPRESSED_PIECE_BYTES_MAX) {
        const piece = compressor.write(buffer.subarray(start, Math.min(at, start + COMPRESSED_PIECE_BYTES_MAX)))
        drained.push(piece)
        drainedBytes += piece.length
        yield drainedBytes
      }
      at = batch.BATCH_HEADER_BYTES
    },
    finish(options, compressed) {
      const result =
        compressor === null
          ? deflated(buffer.subarray(0, at), options, compressed)
          : Buffer.concat([
              Buffer.alloc(batch.BATCH_HEADER_BYTES),
              ...drained,
              ...lastPieces(compressor, buffer.subarray(batch.BATCH_HEADER_BYTES, at)),
            ])
      const { baseTimestamp, maxTimestamp, lastOffset } = options
      writeHeader(
        result,
        count,
        { baseOffset: options.baseOffset ?? 0, baseTimestamp, maxTimestamp, lastOffset },
        options,
      )
      return result
    },
  }
}
