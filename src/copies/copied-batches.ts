/** Checks, divides and stamps the batches that a copy writer sends. Their records are never read. */

import * as batch from '#protocol/records/batch.js'
import { buildEndTransactionMarker, coordinatorEpochOf, readControlMarker } from '#protocol/records/control.js'
import { InvalidRecordError, invalid } from '#protocol/records/error.js'
import { stampForeignProducer } from '#protocol/records/foreign-producers.js'
import type { LogConfig } from '#storage/log/log-config.js'
import type { ActiveProducer } from '#storage/producers/producer-state.js'
import type { Steps } from '../base/slices.js'

/** The most bytes that are checked or appended in one step, unless a single batch is larger. */
const STEP_BYTES_MAX = 1024 * 1024
/** The most offsets in one append, because a segment's index stores relative offsets in 31 bits. */
const APPEND_OFFSETS_MAX = 2 ** 30
/** An append takes at most this share of a segment's size and time span. */
const SEGMENT_SHARE = 1 / 4
/** Batches are divided by time into at most this many segments per retention period. */
const SEGMENTS_PER_RETENTION = 100
/** Offsets are exact up to 2^53. Half of that range remains for the records that follow the copied ones. */
const OFFSET_MAX = 2 ** 52
const PRODUCER_EPOCH_MAX = 0x7fff

/** Checks that `records` has only whole, intact v2 batches with ascending offsets. Throws INVALID_RECORD. */
export function* checkCopiedBatches(records: Uint8Array): Steps {
  let nextOffset = 0
  for (let at = 0, pauseAt = STEP_BYTES_MAX; at < records.length; at += batch.sizeInBytes(records, at)) {
    if (at >= pauseAt) {
      pauseAt = at + STEP_BYTES_MAX
      yield
    }
    try {
      checkBatch(records, at, nextOffset)
    } catch (error) {
      // Never answer CORRUPT_MESSAGE: clients retry it, and the writer would only send the same bytes again.
      throw error instanceof InvalidRecordError
        ? invalid(`The batch at byte ${at} is invalid: ${error.message}`)
        : error
    }
    nextOffset = batch.lastOffset(records, at) + 1
  }
}

function checkBatch(records: Uint8Array, at: number, offsetMin: number): void {
  if (batch.batchSizeAt(records, at, records.length) === 0) throw invalid('it is incomplete')
  if (batch.magic(records, at) !== batch.CURRENT_MAGIC) throw invalid('it has an old format')
  const first = batch.baseOffset(records, at)
  const last = batch.lastOffset(records, at)
  if (!batch.hasValidCrc(records, at)) throw invalid(`its checksum is wrong (offset ${first})`)
  if (first < offsetMin || last < first || last > OFFSET_MAX) {
    throw invalid(`its offsets ${first} to ${last} are not between ${offsetMin} and ${OFFSET_MAX}`)
  }
  if (last - first > APPEND_OFFSETS_MAX) throw invalid(`it spans more than ${APPEND_OFFSETS_MAX} offsets`)
  const marker = readControlMarker(records, at)
  if (marker?.type === 'ABORT' || marker?.type === 'COMMIT') coordinatorEpochOf(marker.value)
}

/** The position of the first batch from `at` on that begins at or above `offset`, or the end of `records`. */
export function skipBelow(records: Uint8Array, at: number, offset: number): number {
  while (at < records.length && batch.baseOffset(records, at) < offset) at += batch.sizeInBytes(records, at)
  return at
}

/**
 * Chooses where the append that begins at `start` ends. Appends are small, because segments roll only between them.
 * Time divides them only if records expire, so that years of compacted records do not become one file for each batch.
 */
export function findAppendEnd(records: Uint8Array, start: number, config: LogConfig): number {
  const { segmentBytes, segmentMs, retentionMs, cleanupPolicy } = config
  const expires = cleanupPolicy.delete && retentionMs >= 0
  const spanMs = expires ? Math.max(segmentMs * SEGMENT_SHARE, retentionMs / SEGMENTS_PER_RETENTION) : Infinity
  const endMax = start + Math.min(STEP_BYTES_MAX, segmentBytes * SEGMENT_SHARE)
  const offsetMax = batch.baseOffset(records, start) + APPEND_OFFSETS_MAX
  const timestampMax = batch.maxTimestamp(records, start) + spanMs
  let at = start + batch.sizeInBytes(records, start)
  while (at < records.length) {
    const end = at + batch.sizeInBytes(records, at)
    if (end > endMax || batch.lastOffset(records, at) > offsetMax || batch.maxTimestamp(records, at) > timestampMax)
      break
    at = end
  }
  return at
}

/** Gives all batches the local leader epoch and foreign producer ids, in place. Returns the number of records. */
export function stampCopiedBatches(batches: Uint8Array, leaderEpoch: number): number {
  let count = 0
  for (let at = 0; at < batches.length; at += batch.sizeInBytes(batches, at)) {
    batch.stamp(batches, at, batch.baseOffset(batches, at), leaderEpoch)
    stampForeignProducer(batches, at)
    count += Math.max(0, batch.recordsCount(batches, at))
  }
  return count
}

/** Builds the marker that aborts a producer's open transaction. It raises the producer epoch, as a timeout does. */
export function buildAbortMarker(producer: ActiveProducer, offset: number, leaderEpoch: number, nowMs: number): Buffer {
  return buildEndTransactionMarker({
    type: 'ABORT',
    producerId: producer.producerId,
    producerEpoch: Math.min(producer.producerEpoch + 1, PRODUCER_EPOCH_MAX),
    coordinatorEpoch: Math.max(producer.coordinatorEpoch, 0),
    timestamp: nowMs,
    baseOffset: offset,
    partitionLeaderEpoch: leaderEpoch,
  })
}
