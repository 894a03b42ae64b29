import { batchSizeAt, CURRENT_MAGIC, magic } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { invalid } from '#protocol/records/error.js'
import {
  legacyCompressionType,
  legacyHasValidCrc,
  legacyMaxTimestamp,
  legacyTimestampType,
  readLegacyRecords,
} from '#protocol/records/legacy.js'

const INFLATED_BYTES_MAX = 256 * 1024 * 1024

/**
 * Converts each message with magic 0 or 1 to one v2 batch with the same offsets, because a copy needs a leader epoch in
 * every batch. Returns `records` itself if it has no such message. Throws InvalidRecordError.
 */
export function upgradeLegacyBatches(records: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = []
  let doneAt = 0
  for (let at = 0; at < records.length;) {
    const size = batchSizeAt(records, at, records.length)
    if (size === 0) throw invalid('The last batch is incomplete')
    if (magic(records, at) !== CURRENT_MAGIC) {
      if (at > doneAt) parts.push(records.subarray(doneAt, at))
      parts.push(upgrade(records, at))
      doneAt = at + size
    }
    at += size
  }
  return doneAt === 0 ? records : Buffer.concat([...parts, records.subarray(doneAt)])
}

function upgrade(bytes: Uint8Array, at: number): Uint8Array {
  if (!legacyHasValidCrc(bytes, at)) throw invalid(`The checksum of the message at byte ${at} is wrong`)
  const records = [...readLegacyRecords(bytes, at, INFLATED_BYTES_MAX)]
  return buildBatch({
    records,
    baseOffset: records[0]!.offset,
    compression: legacyCompressionType(bytes, at),
    logAppendTimeMs: legacyTimestampType(bytes, at) === 'LogAppendTime' ? legacyMaxTimestamp(bytes, at) : null,
  })
}
