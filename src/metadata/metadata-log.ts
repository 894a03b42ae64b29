/**
 * The interface of the replicated metadata log for the controller, which appends records, and for the images, which
 * replay committed records. raft/driver.ts implements it.
 */
import type { MetadataRecord } from './record.js'

/** The topic of the metadata log. It has one partition. */
export const METADATA_TOPIC = '__cluster_metadata'
/** The id of the metadata topic, which is the same in every cluster. */
export const METADATA_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'

/** The leader of the quorum, which is the active controller, and its epoch. */
export interface LeaderAndEpoch {
  /** The node id of the leader; -1 if unknown. */
  readonly leaderId: number
  readonly epoch: number
}

/** The log message for a new leader. */
export function describeLeader(nodeId: number, leaderId: number, epoch: number): string {
  if (leaderId === -1) return `the metadata quorum has no leader in epoch ${epoch}`
  const leader = leaderId === nodeId ? 'this node' : `node ${leaderId}`
  return `${leader} leads the metadata quorum in epoch ${epoch}`
}

/** Identifies a snapshot of all records before `endOffset`. `epoch` is that of the last record. */
export interface SnapshotId {
  readonly endOffset: number
  readonly epoch: number
}

/** A committed batch. It is replayed completely or not at all. */
export interface CommittedBatch {
  /** Offset of the first record. */
  readonly baseOffset: number
  /** Offset of the last record. There may be gaps between batches, because control batches are not delivered. */
  readonly lastOffset: number
  readonly epoch: number
  /** When the leader appended the batch, in milliseconds since 1970. */
  readonly appendTimestamp: number
  readonly sizeInBytes: number
  readonly records: readonly MetadataRecord[]
}

/** A complete state that replaces everything replayed before. */
export interface LoadedSnapshot {
  readonly id: SnapshotId
  /** Timestamp of the newest record, in milliseconds since 1970. */
  readonly lastContainedLogTimestamp: number
  /** The records, grouped by batch. They can be iterated only once, and only until `onSnapshot` returns. */
  readonly batches: Iterable<readonly MetadataRecord[]>
}

/**
 * Receives committed records. Calls are made one at a time, in log order, and never during `MetadataLog.append`. If a
 * listener throws, the node stops: it must not serve an incomplete state.
 */
export interface MetadataLogListener {
  /** Replaces the state, at startup and when the leader has sent a snapshot. */
  onSnapshot(snapshot: LoadedSnapshot): void
  /** The next committed batch. */
  onCommitted(batch: CommittedBatch): void
  /** A control batch was committed. It contains no metadata records. */
  onControlBatch?(lastOffset: number): void
  /** Called once, when the listener has received all records that the leader had committed. */
  onCaughtUp?(): void
  /**
   * Called when the leader changes. On the new leader, this happens only after `onCommitted` has delivered all earlier
   * records. Any undelivered records that the node appended in an earlier epoch are lost.
   */
  onLeaderChange(leader: LeaderAndEpoch): void
}

/** The offsets of an append. */
export interface AppendedRange {
  readonly baseOffset: number
  readonly lastOffset: number
}

export interface MetadataLog {
  readonly nodeId: number
  /** The leader that was last announced to the listeners. */
  readonly leader: LeaderAndEpoch
  /** All records below this offset are committed; -1 if unknown. */
  readonly highWatermark: number
  /** The offset of the next record. */
  readonly endOffset: number
  /**
   * Appends records atomically and assigns their final offsets at once. All appends of one event loop turn are written
   * and synced together, and may share a batch. `onCommitted` delivers the records after the commit.
   *
   * Throws NotLeaderError if this node does not lead in `epoch`, or RecordBatchTooLargeError above 8 MiB. In both cases
   * nothing is appended.
   */
  append(epoch: number, records: readonly MetadataRecord[]): AppendedRange
  /**
   * Resolves when all records below `offset` are committed. Rejects with NotLeaderError if this node first loses its
   * leadership of `epoch`.
   */
  whenCommitted(epoch: number, offset: number): Promise<void>
  /** Resigns leadership in `epoch`. Any voter, including this one, may become the next leader. */
  resign(epoch: number): void
  /** Adds a listener. It first receives the current state: snapshot, committed batches, leader. */
  register(listener: MetadataLogListener): void
  /** Returns the bootstrap records written at format time. The first controller appends them to the empty log. */
  bootstrapRecords(): MetadataRecord[]
  /** Sets the source for periodic snapshots. */
  setSnapshotSource(source: SnapshotSource): void
}

/** Another node leads the quorum, or a later epoch has begun. */
export class NotLeaderError extends Error {
  override readonly name = 'NotLeaderError'
}

/** The records of an atomic append do not fit into one batch. */
export class RecordBatchTooLargeError extends Error {
  override readonly name = 'RecordBatchTooLargeError'
}

/** The state to write into a snapshot. */
export interface SnapshotImage {
  /** Offset of the last record. */
  readonly offset: number
  /** Leader epoch of the last record. */
  readonly epoch: number
  /** The records that recreate the state. Iteration may take several turns of the event loop. */
  readonly records: Iterable<MetadataRecord>
}

/** Returns the state to write to a snapshot, or null while a metadata transaction is open. */
export type SnapshotSource = () => SnapshotImage | null
