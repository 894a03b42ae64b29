import type { Timestamped } from '#protocol/records/long.js'
import type { ProducerChecks } from '../producers/producer-state.js'
import type { Segment } from '../segment/segment.js'
import type { LogConfig } from './log-config.js'

export interface AppendOptions extends ProducerChecks {
  /**
   * The current leader epoch. A leader writes it into the batches. A follower stops before the first batch with a
   * higher epoch, because it has not learned of that epoch yet (KAFKA-18723).
   */
  readonly leaderEpoch: number
  /** The broker's clock, ms since 1970. */
  readonly nowMs: number
  /** Skips the `max.message.bytes` check. Needed for a large group's assignment, which cannot be split. */
  readonly isUnlimited?: boolean
  /** Whether replicated batches were just produced. Otherwise they are a backlog, whose producers may be long gone. */
  readonly isFresh?: boolean
  /** Whether a client's batch is the cluster's own state, so that its producer is never refused for lack of room. */
  readonly isInternal?: boolean
}

/** The result of an append. The log reuses the object, so it is valid until the next append. */
export interface AppendInfo {
  /** The offset of the first appended batch, or of the earlier copy if `isDuplicate`. */
  baseOffset: number
  lastOffset: number
  /** The time of the append if the topic uses LogAppendTime, else -1. */
  logAppendTimeMs: number
  logStartOffset: number
  /** The greatest timestamp of the batches, -1 if they have none. */
  maxTimestamp: number
  /** Appended bytes and batches; 0 for a duplicate. */
  byteCount: number
  batchCount: number
  /** The producer had sent this batch before, so it was not appended again. */
  isDuplicate: boolean
  /** Whether `flush.messages` was reached, so that the caller must await `makeDurable()` before responding. */
  needsSync: boolean
  /** Whether the write was queued and needs no sync. If so, the response must wait for `whenWritten()`. */
  isQueued: boolean
}

/** A slice of one segment file, as `locate` finds it. The caller owns the object and may reuse it. */
export interface ReadLocation {
  segment: Segment | null
  /** The segment's truncation count when the slice was located. After another truncation, reading the slice fails. */
  truncations: number
  /** The byte position in the segment file. */
  position: number
  /** Bytes to read. The last batch may be incomplete if `maxBytes` cuts it. */
  length: number
  /** The base offset of the first batch. It may be below the requested offset. */
  firstBatchOffset: number
}

export interface ReadResult {
  readonly buffer: Buffer
  readonly firstBatchOffset: number
}

/** A leader epoch and the offset at which it ends. Both fields are -1 if the epoch is unknown. */
export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

export interface TimestampOffset extends Timestamped {
  readonly offset: number
  /** The leader epoch of the batch; -1 if it has none. */
  readonly leaderEpoch: number
}

export interface RecoveryReport {
  readonly topic: string
  readonly partition: number
  readonly logEndOffset: number
  /** The number of segments and bytes that recovery checked. */
  readonly scannedSegments: number
  readonly scannedBytes: number
  /** The truncated bytes, the removed segments and the reason; null if there was no damage. */
  readonly truncated: {
    readonly segment: string
    readonly bytes: number
    readonly segments: number
    readonly reason: string
  } | null
  /** Messages about further repairs, such as rebuilt indexes. */
  readonly notes: readonly string[]
}

/** A segment that retention deleted, and the reason. */
export interface DeletedSegment {
  readonly baseOffset: number
  readonly bytes: number
  readonly reason: `${'local.' | ''}retention.${'ms' | 'bytes'}` | 'log start offset'
}

/** The log to create or open. */
export interface CreateLogOptions {
  readonly topic: string
  readonly partition: number
  /** The topic id in base64, as Kafka prints it. */
  readonly topicId: string
  readonly config: LogConfig
  /** The broker's clock, ms since 1970. */
  readonly nowMs: number
  /** Whether this is a future replica, the target of a move between log directories (AlterReplicaLogDirs). */
  readonly isFuture?: boolean
  /** The first offset of a new log; 0 by default. */
  readonly startOffset?: number
  /**
   * Whether this is the only replica, and has existed before this start. If its folder is lost, the new log then
   * continues after the checkpointed offsets.
   */
  readonly keepsLostOffsets?: boolean
}
