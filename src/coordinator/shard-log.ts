import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import type { ShardLimits } from './shard-machine.js'

export interface AppendedTransaction {
  /** The batch is an atomic change of a large group, which may exceed `batchBytesMax`. */
  readonly isUnlimited?: boolean
  /** For markers: the version of the transaction protocol (0, 1 or 2). */
  readonly transactionVersion?: number
  /** For records: the permission to start the transaction in this log. */
  readonly guard?: VerificationGuard | null
}

/** The log of a shard: the partition that this broker leads. */
export interface ShardLog extends ShardLimits {
  /** The log start offset. */
  readonly startOffset: number
  /** The log end offset. */
  readonly endOffset: number
  /** The leader epoch of the partition, and so the epoch of this coordinator. It may increase while it leads. */
  readonly leaderEpoch: number
  /** The log directory. Each has its own queue of loads, so that a stalled one delays no other. */
  readonly directory?: string
  /** The disk is too far behind the appends, so the shard must take no commands for now. */
  readonly isFull?: boolean
  /** Loads what appends need; null if it is loaded. See `PartitionLog.prepare`. */
  prepare?(): Promise<void> | null
  /**
   * Reads whole batches up to the log end offset, from the one that contains `offset` on. Returns as many as fit into
   * `bytesMax`, but at least one if there is one. The bytes stay valid until the next read.
   */
  read(offset: number, bytesMax: number): Uint8Array | Promise<Uint8Array>
  /**
   * Sets base offset and leader epoch of the batch, and appends it. Throws ApiError with the same codes as Produce
   * (NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, KAFKA_STORAGE_ERROR, MESSAGE_TOO_LARGE, ...), and for markers
   * TRANSACTION_COORDINATOR_FENCED. `transaction`: what the log must know about a marker or transactional records.
   */
  append(batch: Buffer, transaction?: AppendedTransaction): { readonly baseOffset: number; readonly lastOffset: number }
  /** Calls `done` when all records before `endOffset` are committed: at once, later or never. */
  whenCommitted(endOffset: number, done: () => void): void
}
