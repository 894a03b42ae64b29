import type { EpochEntry } from '#storage/log/epoch-history.js'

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
  /** A uuid in Kafka's text form. */
  readonly id: string
  readonly startOffset: number
  /** The last offset of the segment, inclusive. */
  readonly endOffset: number
  readonly maxTimestampMs: number
  /** Bytes of the batches. */
  readonly size: number
  /** The leader epochs in the segment, ascending. The first entry starts no earlier than `startOffset`. */
  readonly epochs: readonly EpochEntry[]
  /** True if the segment is known to have no aborted transactions. False does not guarantee that an index exists. */
  readonly isTransactionIndexEmpty: boolean
  readonly customMetadata: Buffer | null
  readonly state: SegmentState
  /** The broker that made the last change of state. `eventMs` is the wall-clock time of that change. */
  readonly brokerId: number
  readonly eventMs: number
}
