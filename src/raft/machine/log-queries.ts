/** The types through which the raft machine reads its stored state, its log and its snapshots. */

import type { EpochEnd } from '#storage/log/log-types.js'
import type { SnapshotId } from '../../metadata/metadata-log.js'
import type { QuorumChange, ReplicaKey } from '../../metadata/voters.js'

/** The content of the file `quorum-state`. */
export interface ElectionState {
  readonly epoch: number
  /** The leader of the epoch; -1 if unknown. */
  readonly leaderId: number
  /** The replica that got this node's vote in the epoch. */
  readonly voted: ReplicaKey | null
}

/** Read access to the log. Results must reflect all effects that the machine has emitted in earlier steps. */
export interface LogQueries {
  readonly startOffset: number
  /** The newest and the oldest snapshot on disk. */
  readonly latestSnapshot: SnapshotId | null
  readonly earliestSnapshot: SnapshotId | null
  /** The end offset of the largest epoch that is not above `epoch`; null if there is none. */
  endOffsetOf(epoch: number): EpochEnd | null
  /** The epoch of the record at `offset`; -1 if unknown. */
  epochOf(offset: number): number
  /** The size of a snapshot in bytes; null if it does not exist. */
  snapshotSize(id: SnapshotId): number | null
}

/** The state on disk at startup. */
export interface RaftStart {
  /** The content of the file `quorum-state`; null if it does not exist. */
  readonly election: ElectionState | null
  readonly endOffset: number
  /** The epoch of the last record, or of the snapshot before an empty log; 0 if there is neither. */
  readonly lastEpoch: number
  /** Control records of the newest snapshot and of the log after it, in order. */
  readonly changes: readonly QuorumChange[]
  /** What disk damage has cost this node, if the node still abstains because of it. */
  readonly loss?: Loss | null
}

/** A node has lost only its stored vote, or records and perhaps its vote too. */
export type Loss = 'vote' | 'records'
