/** Parses record batches without the product's code, so that a bug in that code cannot hide damage. */
import assert from 'node:assert/strict'

export interface Batch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly leaderEpoch: number
  readonly maxTimestamp: number
  readonly producerId: number
  readonly isTransactional: boolean
  readonly isControl: boolean
  /** Where the batch begins in its file or response. */
  readonly position: number
  readonly bytes: Buffer
}

export interface Entry {
  readonly offset: number
  readonly key: Buffer | null
  readonly value: Buffer | null
}

const HEADER_BYTES = 61
const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  return crc
})

export function hasValidChecksum({ bytes }: Batch): boolean {
  let crc = -1
  for (let at = 21; at < bytes.length; at++) crc = CRC_TABLE[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8)
  return bytes[16] === 2 && ~crc === bytes.readInt32BE(17)
}

/** Parses consecutive batches, and stops at the first bytes that do not form a complete batch. */
export function parseBatches(content: Buffer): Batch[] {
  const batches: Batch[] = []
  for (let position = 0; position + HEADER_BYTES <= content.length;) {
    const size = 12 + content.readInt32BE(position + 8)
    if (size < HEADER_BYTES || position + size > content.length) break
    const bytes = content.subarray(position, position + size)
    const baseOffset = Number(bytes.readBigInt64BE(0))
    batches.push({
      baseOffset,
      lastOffset: baseOffset + bytes.readInt32BE(23),
      leaderEpoch: bytes.readInt32BE(12),
      maxTimestamp: Number(bytes.readBigInt64BE(35)),
      producerId: Number(bytes.readBigInt64BE(43)),
      isTransactional: (bytes[22]! & 0x10) !== 0,
      isControl: (bytes[22]! & 0x20) !== 0,
      position,
      bytes,
    })
    position += size
  }
  return batches
}

/** Returns the records of an uncompressed batch. */
export function entriesOf({ bytes, baseOffset }: Batch): Entry[] {
  let at = HEADER_BYTES
  const varint = (): number => {
    let zigzag = 0
    for (let factor = 1; ; factor *= 128) {
      const byte = bytes.readUInt8(at++)
      zigzag += (byte & 0x7f) * factor
      if (byte < 0x80) return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
    }
  }
  const field = (): Buffer | null => {
    const length = varint()
    if (length < 0) return null
    at += length
    return bytes.subarray(at - length, at)
  }

  const entries: Entry[] = []
  while (at < bytes.length) {
    const length = varint()
    assert(length > 0, `the batch at offset ${baseOffset} has an unreadable record`)
    const end = at + length
    at++ // attributes
    varint() // timestamp
    entries.push({ offset: baseOffset + varint(), key: field(), value: field() })
    at = end
  }
  return entries
}

/**
 * Returns the type of a transaction marker.
 * Returns null for a data batch, and for a control batch whose record compaction has removed.
 */
export function markerOf(batch: Batch): 'abort' | 'commit' | null {
  const key = batch.isControl ? entriesOf(batch)[0]?.key : null
  return key ? (key.readInt16BE(2) === 0 ? 'abort' : 'commit') : null
}

/** Decides from the markers alone which records are committed, and which transactions are still open. */
export function replayTransactions(batches: readonly Batch[]): { committed: Entry[]; openCount: number } {
  const committed: Entry[] = []
  const open = new Map<number, Entry[]>()
  for (const batch of batches) {
    const { producerId, isControl, isTransactional } = batch
    const marker = markerOf(batch)
    if (marker === 'commit') committed.push(...(open.get(producerId) ?? []))
    if (marker !== null) open.delete(producerId)
    const entries = isControl ? [] : entriesOf(batch)
    if (!isTransactional) committed.push(...entries)
    else if (entries.length > 0) open.set(producerId, [...(open.get(producerId) ?? []), ...entries])
  }
  return { committed: committed.sort((one, other) => one.offset - other.offset), openCount: open.size }
}
