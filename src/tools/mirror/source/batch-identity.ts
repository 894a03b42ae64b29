/** Matches a source batch with its mirrored batch, although their producer ids and leader epochs differ. */

import { createHash } from 'node:crypto'
import * as batch from '#protocol/records/batch.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { compressionTypeOf } from '#protocol/records/compression/compression.js'
import { readRecords } from '#protocol/records/reader.js'
import { describeBatch, type SourceBatch } from '../../transfer/source/same-history.js'

/** The position of the first field after the producer id in a batch. */
const PRODUCER_EPOCH_AT = 51

export interface LastBatch extends SourceBatch {
  /**
   * A hash of the batch's last record. We use it to recognize a batch that has no leader epoch. The checksum of such a
   * batch can differ between fetches, because the broker may convert it from an old record format.
   */
  readonly lastRecord: string | null
}

/**
 * Whether the mirror itself added this batch, as an ABORT marker or as padding for a gap. The mirror's own control
 * batches are the only ones without a timestamp.
 */
export function isAdded(bytes: Uint8Array, at: number): boolean {
  return batch.isControl(bytes, at) && batch.maxTimestamp(bytes, at) === batch.NO_TIMESTAMP
}

/**
 * Describes a batch so that we can recognize it later. The checksum excludes the producer id, which differs between
 * source and target. `leaderEpoch` is the batch's epoch in the source.
 */
export function identifyBatch(bytes: Uint8Array, at: number, leaderEpoch: number): LastBatch {
  const rest = crc32c(bytes, at + PRODUCER_EPOCH_AT, at + batch.sizeInBytes(bytes, at))
  const crc = (rest ^ batch.maxTimestamp(bytes, at)) >>> 0
  const mayBeConverted = leaderEpoch < 0 && compressionTypeOf(batch.compressionCode(bytes, at)) !== 'zstd'
  return { ...describeBatch(bytes, at), crc, leaderEpoch, lastRecord: mayBeConverted ? hashLast(bytes, at) : null }
}

function hashLast(bytes: Uint8Array, at: number): string | null {
  const { offset, timestamp, key, value } = [...readRecords(bytes, at)].at(-1) ?? {}
  if (offset !== batch.lastOffset(bytes, at)) return null
  const hash = createHash('sha256').update(`${timestamp} ${key?.length} ${value?.length} `)
  return hash
    .update(key ?? '')
    .update(value ?? '')
    .digest('base64')
}
