/** Record batches as plain values, for the model of the source and for restored logs. */
import { gzipSync } from 'node:zlib'
import * as header from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { crc32 } from '#protocol/records/checksum/crc32.js'
import { buildEndTransactionMarker, readControlMarker } from '#protocol/records/control.js'
import { legacyCompressionType, legacyHasValidCrc, readLegacyRecords } from '#protocol/records/legacy.js'
import { readRecords } from '#protocol/records/reader.js'

const GZIP = 1

/** Each character of a key or value stands for one byte. */
export interface Row {
  readonly offset: number
  readonly key: string
  readonly value: string | null
}

export interface Batch {
  readonly baseOffset: number
  readonly endOffset: number
  readonly leaderEpoch: number
  readonly timestamp: number
  readonly producerId: number
  readonly producerEpoch: number
  /** An emptied marker is one whose record compaction has removed. */
  readonly kind: 'plain' | 'transactional' | 'COMMIT' | 'ABORT' | 'emptied marker'
  readonly rows: readonly Row[]
  /**
   * Set for the message format of Kafka 0.10, which has no producer id and no leader epoch. Such a message holds
   * several records only if it is compressed.
   */
  readonly format?: 'magic 1' | 'magic 1, compressed'
}

export function isMarker({ kind }: Batch): boolean {
  return kind !== 'plain' && kind !== 'transactional'
}

export function isEmpty({ kind, rows }: Batch): boolean {
  return rows.length === 0 && kind !== 'COMMIT' && kind !== 'ABORT'
}

export function toText(bytes: Uint8Array | null): string | null {
  return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}

export function toBytes(text: string | null): Buffer | null {
  return text === null ? null : Buffer.from(text, 'latin1')
}

/** Maps each transactional batch to the marker that decides it, which is the next one of its producer. */
export function findMarkers<B extends Batch>(batches: readonly B[]): Map<B, B> {
  const markers = new Map<B, B>()
  const next = new Map<number, B>()
  for (const batch of batches.toReversed()) {
    if (batch.kind === 'COMMIT' || batch.kind === 'ABORT') next.set(batch.producerId, batch)
    else if (batch.kind === 'transactional' && next.has(batch.producerId))
      markers.set(batch, next.get(batch.producerId)!)
  }
  return markers
}

/** The batches that are in no transaction or in a committed one. */
export function committed<B extends Batch>(batches: readonly B[]): B[] {
  const markers = findMarkers(batches)
  return batches.filter(batch => batch.kind === 'plain' || markers.get(batch)?.kind === 'COMMIT')
}

export function rowsFrom(batches: readonly Batch[], startOffset: number): Row[] {
  const found: Row[] = []
  for (const { rows } of batches) for (const row of rows) if (row.offset >= startOffset) found.push(row)
  return found
}

/** Returns the batch that contains `offset`, or undefined if there is none. */
export function findBatch<B extends Batch>(batches: readonly B[], offset: number): B | undefined {
  let [low, high] = [0, batches.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (batches[middle]!.endOffset <= offset) low = middle + 1
    else high = middle
  }
  return (batches[low]?.baseOffset ?? Infinity) <= offset ? batches[low] : undefined
}

/**
 * Returns whether `batch` has the offset range of `original`. Compaction preserves the range of a batch, but a message
 * with magic 1 shrinks to the offsets of its remaining records.
 */
export function hasOffsetsOf(batch: Batch, original: Batch): boolean {
  if (original.format !== undefined)
    return batch.baseOffset >= original.baseOffset && batch.endOffset <= original.endOffset
  return batch.baseOffset === original.baseOffset && batch.endOffset === original.endOffset
}

const encoded = new WeakMap<Batch, Buffer>()

export function encodeBatch(batch: Batch): Buffer {
  if (!encoded.has(batch)) encoded.set(batch, build(batch))
  return encoded.get(batch)!
}

function build(batch: Batch): Buffer {
  if (batch.format !== undefined) return buildOld(batch)
  const { baseOffset, leaderEpoch: partitionLeaderEpoch, timestamp, producerId, producerEpoch, kind } = batch
  const common = { baseOffset, partitionLeaderEpoch, producerId, producerEpoch }
  if (kind === 'COMMIT' || kind === 'ABORT') {
    return buildEndTransactionMarker({ type: kind, coordinatorEpoch: 0, timestamp, ...common })
  }
  return buildBatch({
    baseSequence: producerId < 0 || isMarker(batch) ? -1 : baseOffset,
    lastOffset: batch.endOffset - 1,
    maxTimestamp: timestamp,
    isTransactional: kind !== 'plain',
    isControl: isMarker(batch),
    records: batch.rows.map(({ offset, key, value }) => ({
      offset,
      timestamp,
      key: toBytes(key),
      value: toBytes(value),
    })),
    ...common,
  })
}

/**
 * Encodes a batch as messages with magic 1. A compressed message has the offset of its last record, and the records
 * inside it have relative offsets.
 */
function buildOld({ format, timestamp, rows }: Batch): Buffer {
  const encodeFrom = (firstOffset: number) =>
    Buffer.concat(
      rows.map(row => buildMessage(row.offset - firstOffset, 0, timestamp, toBytes(row.key), toBytes(row.value))),
    )
  if (format === 'magic 1') return encodeFrom(0)
  return buildMessage(rows.at(-1)!.offset, GZIP, timestamp, null, gzipSync(encodeFrom(rows[0]!.offset)))
}

function buildMessage(offset: number, attributes: number, timestamp: number, ...fields: (Buffer | null)[]): Buffer {
  const sized = fields.flatMap(field => {
    const length = Buffer.alloc(4)
    length.writeInt32BE(field?.length ?? -1)
    return field === null ? [length] : [length, field]
  })
  const message = Buffer.concat([Buffer.alloc(26), ...sized])
  message.writeBigInt64BE(BigInt(offset), 0)
  message.writeInt32BE(message.length - 12, 8)
  message.set([1, attributes], 16)
  message.writeBigInt64BE(BigInt(timestamp), 18)
  message.writeUInt32BE(crc32(message, 16, message.length), 12)
  return message
}

function decodeOld(bytes: Buffer, at: number): Batch {
  if (!legacyHasValidCrc(bytes, at)) throw new Error(`the message at ${header.baseOffset(bytes, at)} is damaged`)
  const records = [...readLegacyRecords(bytes, at, 1 << 20)]
  return {
    baseOffset: records[0]!.offset,
    endOffset: records.at(-1)!.offset + 1,
    leaderEpoch: -1,
    timestamp: records[0]!.timestamp,
    producerId: -1,
    producerEpoch: -1,
    kind: 'plain',
    rows: records.map(({ offset, key, value }) => ({ offset, key: toText(key) ?? '', value: toText(value) })),
    format: legacyCompressionType(bytes, at) === 'none' ? 'magic 1' : 'magic 1, compressed',
  }
}

export function decodeBatches(bytes: Buffer): Batch[] {
  return [...header.batchPositions(bytes)].map(at => {
    if (header.magic(bytes, at) < header.CURRENT_MAGIC) return decodeOld(bytes, at)
    if (!header.hasValidCrc(bytes, at)) throw new Error(`the batch at ${header.baseOffset(bytes, at)} is damaged`)
    const records = header.isControl(bytes, at) ? [] : [...readRecords(bytes, at)]
    return {
      baseOffset: header.baseOffset(bytes, at),
      endOffset: header.lastOffset(bytes, at) + 1,
      leaderEpoch: header.partitionLeaderEpoch(bytes, at),
      timestamp: header.maxTimestamp(bytes, at),
      producerId: header.producerId(bytes, at),
      producerEpoch: header.producerEpoch(bytes, at),
      kind: readKind(bytes, at),
      rows: records.map(({ offset, key, value }) => ({ offset, key: toText(key) ?? '', value: toText(value) })),
    }
  })
}

function readKind(bytes: Buffer, at: number): Batch['kind'] {
  if (!header.isControl(bytes, at)) return header.isTransactional(bytes, at) ? 'transactional' : 'plain'
  if (header.recordsCount(bytes, at) === 0) return 'emptied marker'
  return readControlMarker(bytes, at)?.type === 'COMMIT' ? 'COMMIT' : 'ABORT'
}
