import { ApiError, ErrorCode } from '#protocol/errors.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { readChecked } from '#storage/integrity/checked-batches.js'
import type { ReadResult } from '#storage/log/log-types.js'
import { LogError } from '#storage/log-error.js'
import type { ShardLog } from '../../coordinator/shard-log.js'
import type { Partition } from '../../replication/partition/partition.js'
import { errorCodeOf } from '../../replication/replication-error.js'

/**
 * How many bytes a coordinator shard may append while its directory's write queue is full. This allowance keeps
 * heartbeats and offset commits working when producers saturate a slow disk.
 */
const EXCESS_BYTES_MAX = 256 * 1024

/** Wraps a partition as the log of a coordinator shard. */
export function createShardLog(partition: Partition, wallTime: () => number): ShardLog {
  let excessBytes = 0
  const isBehind = (): boolean => partition.log.io.isFull && !partition.log.isWritten
  return {
    get directory() {
      return partition.directory.path
    },
    get isFull() {
      return excessBytes >= EXCESS_BYTES_MAX && isBehind()
    },
    get awaitsOwnDisk() {
      return partition.durability.awaitsOwnDisk
    },
    prepare: () => partition.log.prepare(),
    get expiryLagMs() {
      return partition.expiryLagMs
    },
    get batchBytesMax() {
      return partition.config.maxMessageBytes
    },
    get startOffset() {
      return partition.log.logStartOffset
    },
    get mayStartEarlier() {
      return partition.log.integrity.mayStartEarlier
    },
    get endOffset() {
      return partition.log.logEndOffset
    },
    get leaderEpoch() {
      return partition.leaderEpoch
    },
    read: (offset, bytesMax) => {
      const bytesOf = (found: ReadResult | null): Uint8Array => found?.buffer ?? new Uint8Array(0)
      const found = readChecked(partition.log, offset, bytesMax)
      return found instanceof Promise ? found.then(bytesOf) : bytesOf(found)
    },
    append: (batch, { transactionVersion, guard, isUnlimited } = {}) => {
      excessBytes = isBehind() ? excessBytes + batch.length : 0
      try {
        const info = partition.appender.appendFromCoordinator(batch, wallTime(), transactionVersion, guard, isUnlimited)
        return { baseOffset: info.baseOffset, lastOffset: info.lastOffset }
      } catch (error) {
        throw coordinatorWriteError(error)
      }
    },
    whenCommitted: (endOffset, done) => partition.whenCommitted({ endOffset, onReached: done, onLost: () => {} }),
  }
}

function coordinatorWriteError(error: unknown): unknown {
  if (error instanceof ApiError) return error
  if (error instanceof LogError) return new ApiError(errorCodeOf(error), error.message)
  if (error instanceof InvalidRecordError) return new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, error.message)
  return error
}
