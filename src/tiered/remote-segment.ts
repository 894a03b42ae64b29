import type { EpochEntry } from '#storage/log/epochs/epoch-history.js'

/** Names a partition in the store and in `__remote_log_metadata`. Comparisons use `topicId` and `partition` only. */
export interface TieredPartitionId {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

export const SegmentState = { COPY_STARTED: 0, COPY_FINISHED: 1, DELETE_STARTED: 2, DELETE_FINISHED: 3 } as const
export type SegmentState = (typeof SegmentState)[keyof typeof SegmentState]

/** The metadata of one upload of a segment. It is immutable: a change of state creates a new object. */
export interface RemoteSegment {
  readonly of: TieredPartitionId
  /** The segment's UUID as base64url text. */
  readonly id: string
  readonly startOffset: number
  /** The last offset of the segment, inclusive. */
  readonly endOffset: number
  readonly maxTimestampMs: number
  /** The total size of the segment's batches in bytes. */
  readonly size: number
  /** The leader epochs in the segment, ascending. The first entry starts no earlier than `startOffset`. */
  readonly epochs: readonly EpochEntry[]
  /** True if the segment is known to have no aborted transactions. If false, it may still lack a transaction index. */
  readonly isTransactionIndexEmpty: boolean
  readonly customMetadata: Buffer | null
  readonly state: SegmentState
  /** The broker that made the last change of state. `eventMs` is the wall-clock time of that change. */
  readonly brokerId: number
  readonly eventMs: number
}

/** The leader epochs and offsets of a replica's log. They decide which remote segments belong to the replica. */
export interface Lineage {
  readonly epochs: readonly EpochEntry[]
  readonly logStartOffset: number
  readonly logEndOffset: number
}

/** The remote segments that this broker knows from `__remote_log_metadata`. Lookups return only finished segments. */
export interface Catalog {
  /** Whether the partition's segment list has finished its initial load. Until then, lookups may miss segments. */
  isReady(of: TieredPartitionId): boolean
  /** Reads the metadata topic up to its current end. Rejects after a timeout. */
  catchUp(of: TieredPartitionId): Promise<void>
  /** Finds the segment that holds `offset` with the leader epoch `epoch`, in logarithmic time. */
  segmentAt(of: TieredPartitionId, epoch: number, offset: number): RemoteSegment | undefined
  /**
   * Lists the segments that match a replica's log (`lineage`) in offset order, from `fromOffset` or the log start
   * offset, whichever is higher. A segment may overlap its predecessor, but always ends after it. Finding the first
   * segment takes logarithmic time.
   */
  segmentsFrom(of: TieredPartitionId, lineage: Lineage, fromOffset: number): Iterable<SharedSegment>
}

/** A segment as far as it matches a replica's log. If that cuts off its end, `whole` is the segment as it is stored. */
export type SharedSegment = RemoteSegment & { readonly whole?: RemoteSegment }
