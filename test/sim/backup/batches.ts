/** Record batches as plain values, for the model of the source and for restored logs. */
import * as header from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker, readControlMarker } from '#protocol/records/control.js'
import { readRecords } from '#protocol/records/reader.js'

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

const encoded = new WeakMap<Batch, Buffer>()

export function encodeBatch(batch: Batch): Buffer {
  if (!encoded.has(batch)) encoded.set(batch, build(batch))
  return encoded.get(batch)!
}

function build(batch: Batch): Buffer {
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

export function decodeBatches(bytes: Buffer): Batch[] {
  return [...header.batchPositions(bytes)].map(at => {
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
