import type { EpochEntry } from '../epochs/epoch-history.js'

/*
 * A tiered log keeps its oldest records only in an object store:
 *
 *   log start          local start     highest remote          log end
 *   |---- only remote ----|----- both ------|---- only local ----|
 */

/** The options of a tiered log, with inherited values already filled in. -1 means no limit. */
export interface LogTiering {
  readonly localRetentionMs: number
  readonly localRetentionBytes: number
  /**
   * A segment is uploaded once it is `copyLagMs` old, or once `copyLagBytes` of newer data follow it. -1 disables that
   * condition. If either is 0, segments are uploaded as soon as they roll.
   */
  readonly copyLagMs: number
  readonly copyLagBytes: number
  /** `remote.log.copy.disable`. */
  readonly isCopyDisabled: boolean
}

/** A local segment that is no longer the active segment. */
export interface ClosedSegment {
  readonly baseOffset: number
  /** The base offset of the following segment. */
  readonly nextOffset: number
  readonly size: number
  /** The greatest timestamp of the records, or the file's modification time if they have none. */
  readonly largestTimestamp: number
}

/** The indexes and state files that are uploaded with a segment, in Kafka's formats. */
export interface SegmentIndexes {
  readonly offsetIndex: Buffer
  readonly timeIndex: Buffer
  /** The producer state snapshot at the end of the segment. */
  readonly producerSnapshot: Buffer
  /** `leader-epoch-checkpoint`, with the epochs from the log start to the end of the segment. */
  readonly leaderEpochs: Buffer
  /** The index of aborted transactions; null if the segment has none. */
  readonly transactionIndex: Buffer | null
}

/** The initial state of a log whose local data starts at `offset`, with earlier records in the object store. */
export interface LocalBeginning {
  readonly offset: number
  readonly logStartOffset: number
  /** The leader epochs. Entries that start at `offset` or later are ignored. */
  readonly epochs: readonly EpochEntry[]
  /** The producer state at `offset`, in the snapshot file format. */
  readonly producerSnapshot: Buffer
}

/** A closed segment with its indexes, ready to be copied to the object store. */
export interface SegmentUpload extends ClosedSegment {
  readonly isDamaged?: boolean
  readonly indexes: SegmentIndexes
  /**
   * Fills `target` with the bytes from `position` on, off the event loop. Rejects with LogError if the segment was
   * truncated or deleted since the copy began, or if its log was closed.
   */
  read(position: number, target: Buffer): Promise<void>
  /** Call this after the last read. Rejects with LogError if any bytes that were read may have been damaged. */
  confirm(): Promise<void>
}
