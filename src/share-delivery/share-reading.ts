/** Finds the bytes that a fetch needs. They are read once, into a buffer that becomes part of the response. */

import * as batch from '#protocol/records/batch.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { readLocation } from '#storage/log/reading/reader.js'
import type { AbortedTransaction } from '#storage/segment/aborted-index.js'
import { baseOffsetAt, lastOffsetAt } from '#storage/segment/any-batch.js'
import type { RemoteRead } from '../replication/partition/remote-log.js'
import { canAcquire, type Demand, type LogBatch, lastWantedOffset, skipGap } from './partition/acquire.js'
import type { InclusiveRange } from './partition/in-flight.js'
import type { SharePartition } from './partition/share-partition.js'
import type { DeliveryConfig } from './share-config.js'

/** The size of a remote read. Share fetches typically allow 50 MB, but each acquires far less than that. */
const REMOTE_BYTES = 1024 * 1024

/** A batch in `buffer[start, end)`. */
export interface ReadBatch extends LogBatch {
  readonly start: number
  readonly end: number
  isAborted: boolean
}

/**
 * Locates the next batches to deliver, starting at the first available record. The limit is `bytesMax`, but the first
 * batch may exceed it. Archives any available records that are no longer in the log. Throws LogError.
 */
export function locateAvailable(share: SharePartition, config: DeliveryConfig, bytesMax: number): ReadLocation | null {
  const inFlight = share.inFlight!
  const { log } = share.partition
  const bound = share.readBound(config)
  const location = readLocation()
  skipDeleted(share)
  while (canAcquire(inFlight, config)) {
    const { fetchOffset } = inFlight
    if (fetchOffset < log.localStartOffset) break
    if (fetchOffset >= bound || !log.locate(fetchOffset, bytesMax, bound, true, location)) break
    if (location.firstBatchOffset <= fetchOffset || isOldFormat(log, location)) return location
    skipGap(inFlight, { firstOffset: fetchOffset, lastOffset: location.firstBatchOffset - 1 })
  }
  return null
}

function skipDeleted({ inFlight, partition: { log } }: SharePartition): void {
  const isDeleted = inFlight!.fetchOffset < log.logStartOffset && !log.integrity.mayStartEarlier
  if (isDeleted) inFlight!.startAt(log.logStartOffset)
}

/** Whether the first available record is only in the remote storage. */
export function isRemote(share: SharePartition): boolean {
  const { logStartOffset, localStartOffset } = share.partition.log
  return Math.max(share.inFlight!.fetchOffset, logStartOffset) < localStartOffset
}

/**
 * Returns the finished remote read of the first available records, or null. If the read is still running, the share
 * partition wakes its fetches when it finishes. Throws ApiError.
 */
export function loadAvailable(share: SharePartition, config: DeliveryConfig): RemoteRead | null {
  const { partition } = share
  const inFlight = share.inFlight!
  skipDeleted(share)
  const { fetchOffset } = inFlight
  const boundOffset = share.readBound(config)
  if (fetchOffset >= boundOffset || !canAcquire(inFlight, config) || !isRemote(share)) return null
  const { isReadCommitted } = config
  const load = partition.remote.load({ partition, fetchOffset, boundOffset, bytesMax: REMOTE_BYTES, isReadCommitted })
  if (load === null || load.state === 'done') return load?.bytes === 0 ? null : load
  load.waiters.add(share)
  return null
}

/**
 * Whether the batch uses message format v0 or v1. In these formats, a compressed batch's header holds the last offset
 * instead of the first, which must not be mistaken for a gap in the log.
 */
function isOldFormat(log: PartitionLog, location: ReadLocation): boolean {
  const header = Buffer.alloc(batch.HEADER_UP_TO_MAGIC_BYTES)
  log.readInto({ ...location, length: header.length }, header, 0)
  return batch.magic(header, 0) !== batch.CURRENT_MAGIC
}

/** Shortens a read to the batches that the member can acquire, which is usually far less than its byte limit. */
export function trimToDemand(location: ReadLocation, share: SharePartition, demand: Demand, config: DeliveryConfig) {
  const { log } = share.partition
  const offset = lastWantedOffset(share.inFlight!, demand, config)
  if (offset >= share.readBound(config) - 1) return
  const last = readLocation()
  if (!log.locate(offset, 0, log.logEndOffset, true, last) || last.segment !== location.segment) return
  location.length = Math.min(location.length, last.position + last.length - location.position)
}

/** Parses the checked batches in `buffer[0, length)`, which were read at `fetchOffset`. */
export function parseBatches(buffer: Buffer, length: number, fetchOffset: number): ReadBatch[] {
  const batches: ReadBatch[] = []
  for (let start = 0; start < length;) {
    const end = start + batch.sizeInBytes(buffer, start)
    const nextOffset = start === 0 ? fetchOffset : batches.at(-1)!.lastOffset + 1
    const firstOffset = batch.magic(buffer, start) === batch.CURRENT_MAGIC ? baseOffsetAt(buffer, start) : nextOffset
    batches.push({ firstOffset, lastOffset: lastOffsetAt(buffer, start), isAborted: false, start, end })
    start = end
  }
  return batches
}

/** Sets `isAborted` on the data batches of aborted transactions. Skips control batches. Throws LogError. */
export function markAborted(
  batches: readonly ReadBatch[],
  buffer: Buffer,
  log: Pick<PartitionLog, 'abortedTransactions'>,
): void {
  const transactional = batches.filter(
    ({ start }) =>
      batch.magic(buffer, start) === batch.CURRENT_MAGIC &&
      batch.isTransactional(buffer, start) &&
      !batch.isControl(buffer, start),
  )
  if (transactional.length === 0) return
  const aborted = log.abortedTransactions(transactional[0]!.firstOffset, transactional.at(-1)!.lastOffset + 1)
  const coming = [...aborted].sort((a, b) => b.firstOffset - a.firstOffset)
  const latest = new Map<number, AbortedTransaction>()
  for (const each of transactional) {
    while (coming.length > 0 && coming.at(-1)!.firstOffset <= each.lastOffset) {
      const transaction = coming.pop()!
      latest.set(transaction.producerId, transaction)
    }
    each.isAborted = each.firstOffset <= (latest.get(batch.producerId(buffer, each.start))?.lastOffset ?? -1)
  }
}

/** Returns the slice of `buffer` whose batches cover the first through the last acquired offset. */
export function sliceAcquired(
  buffer: Buffer,
  batches: readonly ReadBatch[],
  acquired: readonly InclusiveRange[],
): Buffer {
  const batchOf = (offset: number) => batches.findLast(({ firstOffset }) => firstOffset <= offset)!
  return buffer.subarray(batchOf(acquired[0]!.firstOffset).start, batchOf(acquired.at(-1)!.lastOffset).end)
}
