import type { EpochEntry } from '#storage/log/epoch-history.js'

/** Names a partition in the store and in `__remote_log_metadata`. Only the id and the index identify it. */
export interface TieredPartitionId {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

export const SegmentState = { COPY_STARTED: 0, COPY_FINISHED: 1, DELETE_STARTED: 2, DELETE_FINISHED: 3 } as const
export type SegmentState = (typeof SegmentState)[keyof typeof SegmentState]

/** One attempt to copy a segment. A change of its state replaces the value. */
export interface RemoteSegment {
  readonly of: TieredPartitionId
  /** A uuid in Kafka's text form. */
  readonly id: string
  readonly startOffset: number
  /** Inclusive. */
  readonly endOffset: number
  readonly maxTimestampMs: number
  /** Bytes of the batches. */
  readonly size: number
  /** Ascending. The first one is clipped to `startOffset`. */
  readonly epochs: readonly EpochEntry[]
  /** If it is false, the segment may still have no transaction index. */
  readonly isTransactionIndexEmpty: boolean
  readonly customMetadata: Buffer | null
  readonly state: SegmentState
  /** The broker that has made the last change of state, and its time in ms since 1970. */
  readonly brokerId: number
  readonly eventMs: number
}
