import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import type { ShardLimits } from './shard-machine.js'

export interface AppendedTransaction {
  /** Whether the batch may exceed `batchBytesMax`, because it holds an atomic group change that cannot be split. */
  readonly isUnlimited?: boolean
  /** For markers: the version of the transaction protocol (0, 1 or 2). */
  readonly transactionVersion?: number
  /** Proves that the coordinator has verified the transaction. Needed for its first append to this partition. */
  readonly guard?: VerificationGuard | null
}

/** The log of a shard: the partition that this broker leads. */
export interface ShardLog extends ShardLimits {
  readonly startOffset: number
  /** True if this replica may have lost its first records. The shard must then wait until they are repaired. */
  readonly mayStartEarlier?: boolean
  readonly endOffset: number
  /** The partition's leader epoch, which is also the coordinator epoch. It can rise without a change of leader. */
  readonly leaderEpoch: number
  /** The log directory. Loads are queued per directory, so that a stalled disk does not delay other disks. */
  readonly directory?: string
  /** True while too many writes wait for the disk. The shard then refuses commands. */
  readonly isFull?: boolean
  /** True while commits wait for a slow sync of this node. Responses then do not time out: a retry would wait too. */
  readonly awaitsOwnDisk?: boolean
  /** Loads what the log needs before it can append, such as producer state. Null if that is loaded already. */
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
  /** Calls `done` once all records before `endOffset` are committed. That may happen synchronously, or never. */
  whenCommitted(endOffset: number, done: () => void): void
}
