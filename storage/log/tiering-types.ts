import type { EpochEntry } from './epoch-history.js'

/*
 * A tiered log keeps its oldest records only in an object store:
 *
 *   log start          local start     highest remote          log end
 *   |---- only remote ----|----- both ------|---- only local ----|
 */

/** The options of a tiered log. Values that stand for other options are resolved; -1 means no limit. */
export interface LogTiering {
  readonly localRetentionMs: number
  readonly localRetentionBytes: number
  /** If either lag is 0, a closed segment is copied at once. A lag of -1 is never reached. */
  readonly copyLagMs: number
  readonly copyLagBytes: number
  /** `remote.log.copy.disable`. */
  readonly isCopyDisabled: boolean
}

/** A local segment that is no longer appended to. */
export interface ClosedSegment {
  readonly baseOffset: number
  /** The base offset of the following segment. */
  readonly nextOffset: number
  readonly size: number
  /** As for retention: the time of the file if no record has a timestamp. */
  readonly largestTimestamp: number
}

/** The files next to a segment, in Kafka's formats. */
export interface SegmentIndexes {
  readonly offsetIndex: Buffer
  readonly timeIndex: Buffer
  /** The producers at the end of the segment. */
  readonly producerSnapshot: Buffer
  /** `leader-epoch-checkpoint`, with the epochs from the log start to the end of the segment. */
  readonly leaderEpochs: Buffer
  /** Null if no transaction was aborted in the segment. */
  readonly transactionIndex: Buffer | null
}

/** What a log needs in order to continue at `offset`, if the records before that are only in the object store. */
export interface LocalBeginning {
  readonly offset: number
  readonly logStartOffset: number
  /** Those that start at `offset` or later are ignored. */
  readonly epochs: readonly EpochEntry[]
  /** The producers at `offset`, as in a snapshot file. */
  readonly producerSnapshot: Buffer
}

/** All that is copied of a closed segment. */
export interface SegmentCopy extends ClosedSegment {
  readonly indexes: SegmentIndexes
  /**
   * Fills `target` with the bytes from `position` on, off the event loop. Rejects with LogError if the segment was
   * truncated or deleted since the copy began, or if its log was closed.
   */
  read(position: number, target: Buffer): Promise<void>
}
