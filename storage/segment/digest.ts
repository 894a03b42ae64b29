import { readInt32 } from '#protocol/records/batch.js'
import { baseOffsetAt } from './any-batch.js'

/** What a closed segment must look like. The timestamp and the digest are null until they have been computed. */
export interface RecordedSegment {
  readonly size: number
  readonly maxTimestamp: number | null
  readonly digest: number | null
}

/**
 * Adds a batch to a digest, which starts at 0. The digest covers the batch's checksum, and the two fields that the
 * checksum omits: the base offset and the leader epoch. A digest is a sum, so `addDigest` can combine the digests of
 * adjacent ranges.
 */
export function digestBatch(digest: number, buffer: Uint8Array, at: number): number {
  const offset = baseOffsetAt(buffer, at)
  let hash = mix(mix(0, offset | 0), Math.floor(offset / 2 ** 32))
  // Bytes 12 to 23 hold the leader epoch, the magic byte and the CRC. They also cover the CRC of a v0 or v1 message.
  for (let word = 12; word < 24; word += 4) hash = mix(hash, readInt32(buffer, at + word))
  return addDigest(digest, hash)
}

export function addDigest(left: number, right: number): number {
  return (left + right) >>> 0
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e37_79b1)
  return product ^ (product >>> 15)
}
