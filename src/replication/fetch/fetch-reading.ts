import { ErrorCode } from '#protocol/errors.js'
import { BATCH_HEADER_BYTES, sizeInBytes } from '#protocol/records/batch.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { hasNoRecords } from '#storage/segment/any-batch.js'
import { deletionNotesFor } from '../partition/deletion-notes.js'
import type { Partition } from '../partition/partition.js'
import { apiError, errorCodeOf } from '../replication-error.js'
import type { FetchPartition } from './fetch-partition.js'

/** Returns the offset up to which a fetch may read: the log end offset, high watermark or last stable offset. */
export function readBound(partition: Partition, { replicaId, isReadCommitted }: FetchParameters): number {
  if (!isConsumer(replicaId)) return partition.log.logEndOffset
  return isReadCommitted ? partition.lastStableOffset : partition.highWatermark
}

/**
 * Whether a follower must refuse the fetch. kafkajs sends no leader epoch, and reads from a former leader for as long
 * as it gets no error. Tools that ask for a particular replica may still read one that is sidelined.
 */
export function needsLeader(partition: Partition, { onlyLeader, replicaId }: FetchParameters): boolean {
  return onlyLeader || (replicaId === ORDINARY_CONSUMER && partition.isSidelined)
}

/** Checks that this replica may serve the fetch, given its role, its epoch and the sender. Throws ApiError. */
export function requireReader(asked: FetchPartition, partition: Partition, parameters: FetchParameters): void {
  partition.requireEpoch(asked.currentLeaderEpoch, needsLeader(partition, parameters))
  if (parameters.replicaId < 0) partition.requireReadable()
  else requireReplica(asked, partition, parameters)
}

/**
 * Rejects a replica fetch from a broker that is not a known follower. The error is retriable, in case the follower was
 * just added. Also rejects a fetch with a stale broker epoch, because that broker may have lost records since.
 */
function requireReplica(
  asked: FetchPartition,
  partition: Partition,
  { replicaId, replicaEpoch }: FetchParameters,
): void {
  const { leader } = partition
  if (leader?.follower(replicaId) === undefined) {
    throw apiError(asked.currentLeaderEpoch === -1 ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_LEADER_EPOCH')
  }
  if (leader.isStaleFetch(replicaId, replicaEpoch)) throw apiError('NOT_LEADER_OR_FOLLOWER')
}

/**
 * Sets the high watermark and the other offsets of the result. Returns whether there are records to read.
 * `log.loadHistory()` must have run. Throws OFFSET_OUT_OF_RANGE.
 */
export function readOffsets(asked: FetchPartition, partition: Partition, parameters: FetchParameters): boolean {
  const { log } = partition
  const { fetchOffset } = asked
  const highWatermark = partition.shownHighWatermark
  const lastStableOffset = log.lastStableOffset(highWatermark)
  const { logStartOffset } = log
  const bound = readBound(partition, parameters)
  if (asked.lastFetchedEpoch !== -1) compareHistories(asked, partition)
  const isDiverging = asked.divergingEpoch !== -1
  const { mayStartEarlier } = log.integrity
  if (mayStartEarlier && fetchOffset < logStartOffset) throw apiError('KAFKA_STORAGE_ERROR')
  if (fetchOffset < logStartOffset || (fetchOffset > log.logEndOffset && !isDiverging)) {
    throw apiError('OFFSET_OUT_OF_RANGE', `offset ${fetchOffset} is not in ${partition.name}`)
  }
  asked.highWatermark = highWatermark
  asked.lastStableOffset = lastStableOffset
  // A follower deletes its records below the log start offset that we report. If we may have lost our first segments,
  // we need the follower's records to repair them, so we report 0.
  asked.logStartOffset = mayStartEarlier && parameters.replicaId >= 0 ? 0 : logStartOffset
  asked.boundOffset = bound
  asked.activeBaseOffset = log.activeBaseOffset
  if (isDiverging) return false
  if (parameters.replicaId >= 0)
    asked.deletionNotes = deletionNotesFor(partition, fetchOffset, asked.followerLogStartOffset)
  if (parameters.isReadCommitted) asked.abortedTransactions = []
  return fetchOffset < bound
}

/**
 * Finds up to `limit` bytes of records and stores their position in `asked`, without reading them. With `minOneBatch`,
 * the first batch may exceed the limit. If a disk read may be needed, stores no records: it returns false if the
 * records may be uncached, and throws ColdRead if the lookup itself needs the disk.
 */
export function locateRecords(
  asked: FetchPartition,
  { log, config, replicas }: Partition,
  { isReadCommitted, replicaId, skipsEmpty }: FetchParameters,
  limit: number,
  minOneBatch: boolean,
): boolean {
  const location = (asked.location ??= readLocation())
  if (!log.locateForFetch(asked.fetchOffset, limit, asked.boundOffset, skipsEmpty, location)) return true
  // Skip a first batch that exceeds the limit. It is sent only if the response has no other records yet.
  if (location.length > limit && !minOneBatch) {
    asked.abortedTransactions = null
    return true
  }
  if (!log.isCached(location)) return false
  // List only the aborted transactions of the returned records. A long backlog can have so many that the list would be
  // larger than the records in each response.
  if (isReadCommitted)
    asked.abortedTransactions = log.abortedTransactions(asked.fetchOffset, log.offsetBehind(location))
  // An unclean election truncates committed records too. A follower would notice changed bytes, but a consumer may not.
  asked.isFinal = isConsumer(replicaId)
    ? config.uncleanLeaderElectionEnable !== true || replicas.length === 1
    : endsBefore(log, location, asked.highWatermark)
  asked.bytes = location.length
  asked.log = log
  return true
}

/**
 * Whether the fetch reads from a segment before the one that contains the offset `bound`. Such a fetch gains nothing by
 * waiting, because a read stops at the end of its segment. As in Kafka, a fetch at the log end counts as reading the
 * segment that was active when the fetch arrived.
 */
export function isOnOlderSegment(asked: FetchPartition, log: PartitionLog, bound: number): boolean {
  return log.baseOffsetOf(bound) > Math.min(asked.fetchOffset, asked.activeBaseOffset)
}

/**
 * Whether a result of this size is just the empty batch at the end of what a consumer may read. librdkafka needs that
 * batch to reach the end offset. But it does not count as data, or kafkajs would poll in a busy loop.
 */
export function isEmptyEnd({ skipsEmpty }: Pick<FetchParameters, 'skipsEmpty'>, bytes: number): boolean {
  return skipsEmpty && bytes === BATCH_HEADER_BYTES
}

/** Removes the empty batches after the first batch of `buffer[0, bytes)`, and returns the size of what is left. */
export function dropEmptyBatches(buffer: Buffer, bytes: number): number {
  let end = 0
  for (let at = 0, size = 0; at < bytes; at += size) {
    size = sizeInBytes(buffer, at)
    if (at > 0 && hasNoRecords(buffer, at)) continue
    if (end < at) buffer.copyWithin(end, at, at + size)
    end += size
  }
  return end
}

/** Whether all located records are known to lie before `offset`. May throw ColdRead. */
export function endsBefore(log: PartitionLog, location: ReadLocation, offset: number): boolean {
  return location.firstBatchOffset < offset && log.offsetBehind(location) <= offset
}

/** Checks whether the reader's log has diverged from this log (KIP-595). If so, records where in `asked`. */
function compareHistories(asked: FetchPartition, partition: Partition): void {
  const log = partition.logWithEpoch
  const end = log.endOffsetOf(asked.lastFetchedEpoch)
  const isDiverging = end.epoch < asked.lastFetchedEpoch || end.endOffset < asked.fetchOffset
  if (isDiverging) log.requireCompleteEpochs()
  if (end.epoch === -1 || end.endOffset === -1 || asked.fetchOffset < log.logStartOffset) {
    throw apiError('OFFSET_OUT_OF_RANGE', `unknown end offset of epoch ${asked.lastFetchedEpoch} in ${partition.name}`)
  }
  if (isDiverging) {
    asked.divergingEpoch = end.epoch
    asked.divergingEndOffset = end.endOffset
  }
}

/** The error code for an unknown topic or partition; NONE if the partition exists. */
export function presenceCode(asked: FetchPartition): number {
  const { topic } = asked
  if (topic === undefined) {
    return asked.topicName === '' ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  }
  if (asked.index < 0 || asked.index >= topic.partitionCount) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return ErrorCode.NONE
}

export const ORDINARY_CONSUMER = -1
const FUTURE_REPLICA = -3

/** Whether the replica id belongs to a consumer, which may read only committed records. */
export function isConsumer(replicaId: number): boolean {
  return replicaId < 0 && replicaId !== FUTURE_REPLICA
}

/** The parameters that apply to all partitions of a fetch. */
export interface FetchParameters {
  /** A follower's broker id, or -1 or -2 for a consumer, or -3 for a future replica. */
  readonly replicaId: number
  readonly replicaEpoch: number
  readonly isReadCommitted: boolean
  /** Whether only the leader may serve the fetch. True for followers and for consumers that predate KIP-392. */
  readonly onlyLeader: boolean
  /**
   * Whether the response leaves out empty batches. kafkajs advances only by records, so it would fetch them for ever,
   * and kafka-go panics at two in a row. Clients of later versions advance by batch headers, and get every batch.
   */
  readonly skipsEmpty: boolean
  /** The consumer's rack, used to choose the nearest replica (KIP-392); '' if not applicable. */
  readonly rackId: string
  readonly minBytes: number
  readonly maxBytes: number
}

/**
 * Returns the error code for a failed read. Clients do not retry CORRUPT_MESSAGE, so damage that may still be repaired
 * is reported as KAFKA_STORAGE_ERROR instead.
 */
export function readErrorCode(error: unknown, partition: Partition | undefined): ErrorCode {
  const code = errorCodeOf(error)
  const isRepairable = partition?.log.integrity.isEnabled === true && !partition.isBeyondRepair
  return code === ErrorCode.CORRUPT_MESSAGE && isRepairable ? ErrorCode.KAFKA_STORAGE_ERROR : code
}
