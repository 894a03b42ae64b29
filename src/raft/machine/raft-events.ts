/** Events that the raft machine receives, and effects that it returns. */
import type { SnapshotId } from '../../metadata/metadata-log.js'
import type { QuorumChange, VoterSet } from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Ticket } from '../../runtime/machine.js'
import type { ElectionState } from './log-queries.js'
import type { CallFailure, InboundCall, InboundResult, OutboundCall, OutboundResult } from './raft-calls.js'

export type RaftControlRecord =
  | { readonly type: 'leaderChange'; readonly leaderId: number; readonly voters: number[]; readonly granting: number[] }
  | { readonly type: 'kraftVersion'; readonly kraftVersion: number }
  | { readonly type: 'voters'; readonly voters: VoterSet }

/** The state of the metadata log's write queue. With inline I/O, both fields are always false. */
export interface DiskState {
  /** A write or a sync is overdue. */
  readonly isStalled: boolean
  /** Whether the number of unwritten bytes has reached its limit. */
  readonly isFull: boolean
}

export type RaftEvent =
  /** Always the first event. */
  | { readonly type: 'start' }
  /** `deadline` has passed. */
  | { readonly type: 'tick' }
  /** Appends records as the leader of `epoch`, which must be the current epoch. */
  | { readonly type: 'append'; readonly epoch: number; readonly recordCount: number; readonly handle: unknown }
  /** The fdatasync with this token is complete. */
  | { readonly type: 'synced'; readonly token: number }
  | { readonly type: 'disk'; readonly state: DiskState }
  | { readonly type: 'call'; readonly ticket: Ticket; readonly call: InboundCall }
  /** The client of this request has disconnected. */
  | { readonly type: 'cancel'; readonly ticket: Ticket }
  | { readonly type: 'response'; readonly correlationId: number; readonly response: InboundResult }
  | { readonly type: 'callFailed'; readonly correlationId: number; readonly failure: CallFailure }
  /** A snapshot from the leader was installed, and the log starts after it. */
  | { readonly type: 'snapshotInstalled'; readonly id: SnapshotId; readonly changes: readonly QuorumChange[] }
  /** The snapshot was damaged and was deleted. */
  | { readonly type: 'snapshotRejected'; readonly id: SnapshotId }
  /** Old snapshots, and the log before the oldest remaining one, were deleted. */
  | { readonly type: 'logCleaned' }
  /** Resigns as the leader of `epoch`. */
  | { readonly type: 'resign'; readonly epoch: number }
  /** The node is shutting down. A leader resigns first. */
  | { readonly type: 'shutdown' }

/**
 * An action for the driver, which must perform effects in order. Writes may be queued, but later messages must wait
 * until `persistElection`, `truncate` and `installSnapshot` are on disk. The exception is a fetch that cannot advance
 * the high watermark.
 */
export type RaftEffect =
  /** Replace the file `quorum-state` durably. */
  | { readonly type: 'persistElection'; readonly state: ElectionState }
  | {
      readonly type: 'call'
      readonly correlationId: number
      /** The id of the receiver. It is below -1 for a bootstrap server, whose id is unknown. */
      readonly nodeId: number
      readonly address: Address
      readonly call: OutboundCall
    }
  | { readonly type: 'response'; readonly ticket: Ticket; readonly response: OutboundResult }
  | {
      readonly type: 'append'
      readonly baseOffset: number
      readonly epoch: number
      readonly recordCount: number
      readonly handle: unknown
    }
  | {
      readonly type: 'appendControl'
      readonly baseOffset: number
      readonly epoch: number
      readonly records: readonly RaftControlRecord[]
    }
  /** Append the first `batchCount` fetched batches. */
  | {
      readonly type: 'appendFetched'
      readonly handle: unknown
      readonly batchCount: number
      readonly endOffset: number
    }
  | { readonly type: 'truncate'; readonly endOffset: number }
  /** Start an fdatasync. When all records appended so far are on disk, pass a `synced` event with this token. */
  | { readonly type: 'sync'; readonly token: number }
  /** Everything below this offset is committed. */
  | { readonly type: 'highWatermark'; readonly offset: number }
  /** The leader changed. `epochStartOffset` is the new epoch's first offset if this node leads, otherwise null. */
  | {
      readonly type: 'leaderChanged'
      readonly leaderId: number
      readonly epoch: number
      readonly epochStartOffset: number | null
    }
  /** Write a part of a snapshot. Position 0 starts a new file. */
  | { readonly type: 'writeSnapshot'; readonly id: SnapshotId; readonly position: number; readonly handle: unknown }
  /**
   * The snapshot is fully received. Verify it and restart the log at its end offset, then send a `snapshotInstalled` or
   * `snapshotRejected` event.
   */
  | { readonly type: 'installSnapshot'; readonly id: SnapshotId }
  /**
   * This node has refrained from voting since its disk was damaged. It now has the lost records on disk again, or has
   * passed the epoch of its lost vote, and may vote.
   */
  | { readonly type: 'caughtUp' }
  /** Log a warning: a peer violated the protocol. */
  | { readonly type: 'warn'; readonly message: string }
  /** The node may stop, because each other voter has acknowledged the resignation or is not responding. */
  | { readonly type: 'shutdownReady' }
