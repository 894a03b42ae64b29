/**
 * Requests to and from the raft machine, and their results. wire-calls.ts and wire-requests.ts convert them to Kafka's
 * messages.
 */
import type { ErrorCode } from '#protocol/errors.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import type { SnapshotId } from '../../metadata/metadata-log.js'
import type { QuorumChange, RaftEndpoint, ReplicaKey } from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Millis } from '../../runtime/ports.js'

/** The leader and its address; -1 and null if unknown. */
export interface LeaderPlace {
  readonly leaderId: number
  readonly epoch: number
  readonly address: Address | null
}

export interface VoteCall {
  readonly api: 'vote'
  /** The intended receiver; null if the request does not contain it. */
  readonly voter: ReplicaKey | null
  readonly candidate: ReplicaKey
  /** The epoch that the candidate wants to lead. In a pre-vote: its current epoch. */
  readonly epoch: number
  readonly lastEpoch: number
  readonly lastOffset: number
  readonly preVote: boolean
}

export interface BeginQuorumEpochCall {
  readonly api: 'beginQuorumEpoch'
  readonly voter: ReplicaKey | null
  readonly leaderId: number
  readonly epoch: number
  /** The leader's endpoints. Old request versions have none, and the voter set is used instead. */
  readonly leaderEndpoints: readonly RaftEndpoint[]
}

export interface EndQuorumEpochCall {
  readonly api: 'endQuorumEpoch'
  readonly leaderId: number
  readonly epoch: number
  /** The other voters, highest log end offset first. They start their elections in this order. */
  readonly preferredCandidates: readonly ReplicaKey[]
  readonly leaderEndpoints: readonly RaftEndpoint[]
}

export interface FetchCall {
  readonly api: 'fetch'
  /** The sender of the fetch. Its id is -1 if it is not a replica. */
  readonly replica: ReplicaKey
  /** The epoch of the sender. */
  readonly epoch: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  /** The sender's high watermark; Infinity if the request version does not have this field. */
  readonly highWatermark: number
  readonly waitMsMax: Millis
  readonly bytesMax: number
}

export interface FetchSnapshotCall {
  readonly api: 'fetchSnapshot'
  readonly replica: ReplicaKey
  readonly epoch: number
  readonly id: SnapshotId
  /** Position of the first requested byte. */
  readonly position: number
  readonly bytesMax: number
}

export interface AddVoterCall {
  readonly api: 'addVoter'
  readonly voter: ReplicaKey
  readonly endpoints: readonly RaftEndpoint[]
  /** If false, the response is sent as soon as the record is appended. */
  readonly ackWhenCommitted: boolean
  readonly timeoutMs: Millis
}

export interface RemoveVoterCall {
  readonly api: 'removeVoter'
  readonly voter: ReplicaKey
}

export interface UpdateVoterCall {
  readonly api: 'updateVoter'
  readonly epoch: number
  readonly voter: ReplicaKey
  readonly endpoints: readonly RaftEndpoint[]
  readonly minKRaftVersion: number
  readonly maxKRaftVersion: number
}

/** Finalizes a level of kraft.version. Sent only by the controller of this node, for UpdateFeatures. */
export interface UpgradeKRaftVersionCall {
  readonly api: 'upgradeKRaftVersion'
  readonly epoch: number
  readonly kraftVersion: number
  readonly validateOnly: boolean
}

export interface DescribeQuorumCall {
  readonly api: 'describeQuorum'
}

/** Asks a new voter for its supported kraft.version range, and verifies the identity of the responding node. */
export interface ApiVersionsCall {
  readonly api: 'apiVersions'
  readonly voter: ReplicaKey
}

/** Requests from other nodes, clients and the local controller. */
export type InboundCall =
  | VoteCall
  | BeginQuorumEpochCall
  | EndQuorumEpochCall
  | FetchCall
  | FetchSnapshotCall
  | AddVoterCall
  | RemoveVoterCall
  | UpdateVoterCall
  | UpgradeKRaftVersionCall
  | DescribeQuorumCall

/** Requests to other nodes. */
export type OutboundCall =
  | VoteCall
  | BeginQuorumEpochCall
  | EndQuorumEpochCall
  | FetchCall
  | FetchSnapshotCall
  | AddVoterCall
  | RemoveVoterCall
  | UpdateVoterCall
  | ApiVersionsCall

/** The response fields that give the current epoch and leader, as the responding node knows them. */
export interface QuorumHint {
  readonly error: ErrorCode
  readonly epoch: number
  /** The leader that the sender knows; -1 if it knows none. */
  readonly leaderId: number
  readonly leaderEndpoints: readonly RaftEndpoint[]
}

export interface VoteResult extends QuorumHint {
  readonly api: 'vote'
  readonly granted: boolean
}

export interface BeginQuorumEpochResult extends QuorumHint {
  readonly api: 'beginQuorumEpoch'
}

export interface EndQuorumEpochResult extends QuorumHint {
  readonly api: 'endQuorumEpoch'
}

export interface FetchResult extends QuorumHint {
  readonly api: 'fetch'
  /** The leader's high watermark; -1 if unknown. */
  readonly highWatermark: number
  readonly logStartOffset: number
  /** Set if the logs diverge: the sender must truncate to this offset or below. */
  readonly diverging: EpochEnd | null
  /** Set if the log no longer has the requested records: the sender must fetch this snapshot. */
  readonly snapshotId: SnapshotId | null
  /** The records to read from the log for the response; null for none. */
  readonly read: { readonly offset: number; readonly bytesMax: number } | null
}

export interface FetchSnapshotResult extends QuorumHint {
  readonly api: 'fetchSnapshot'
  readonly id: SnapshotId
  readonly size: number
  readonly position: number
  /** How many bytes to read from the snapshot for the response. */
  readonly bytesMax: number
}

/** Result of AddVoter, RemoveVoter and UpgradeKRaftVersion. */
export interface ChangeVoterResult {
  readonly api: 'addVoter' | 'removeVoter' | 'upgradeKRaftVersion'
  readonly error: ErrorCode
  /** The error message; null to use the default message of the error. */
  readonly message: string | null
}

export interface UpdateVoterResult extends QuorumHint {
  readonly api: 'updateVoter'
}

/** A replica in a DescribeQuorum response. Times use the raft machine's clock; -1 means never. */
export interface QuorumReplica {
  readonly key: ReplicaKey
  /** The replica's log end offset; -1 if unknown. */
  readonly endOffset: number
  readonly lastFetchTime: Millis
  readonly lastCaughtUpTime: Millis
}

export interface DescribeQuorumResult {
  readonly api: 'describeQuorum'
  readonly error: ErrorCode
  readonly leaderId: number
  readonly epoch: number
  readonly highWatermark: number
  readonly voters: readonly QuorumReplica[]
  readonly observers: readonly QuorumReplica[]
  readonly nodes: readonly { readonly id: number; readonly endpoints: readonly RaftEndpoint[] }[]
}

/** The machine's responses to inbound requests. */
export type OutboundResult =
  | VoteResult
  | BeginQuorumEpochResult
  | EndQuorumEpochResult
  | FetchResult
  | FetchSnapshotResult
  | ChangeVoterResult
  | UpdateVoterResult
  | DescribeQuorumResult

/** A fetched batch's header fields, and any voter or kraft.version changes that the batch contains. */
export interface FetchedBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly epoch: number
  /** Changes to voters and kraft.version. */
  readonly changes: readonly QuorumChange[]
}

/** A fetch response. `handle` is an opaque reference to the records, which the machine never reads. */
export interface FetchedResult extends Omit<FetchResult, 'read'> {
  readonly batches: readonly FetchedBatch[]
  readonly handle: unknown
}

/** A fetched snapshot chunk. `handle` is an opaque reference to its bytes. */
export interface FetchedSnapshotResult extends Omit<FetchSnapshotResult, 'bytesMax'> {
  readonly byteCount: number
  readonly handle: unknown
}

export interface ApiVersionsResult {
  readonly api: 'apiVersions'
  readonly error: ErrorCode
  /** The node's supported range of kraft.version; null if it lacks the feature. */
  readonly kraftVersions: { readonly min: number; readonly max: number } | null
  /** An error message, set if the responding node is not the new voter. */
  readonly addressProblem?: string
}

/** Responses from other nodes. */
export type InboundResult =
  | VoteResult
  | BeginQuorumEpochResult
  | EndQuorumEpochResult
  | FetchedResult
  | FetchedSnapshotResult
  | ChangeVoterResult
  | UpdateVoterResult
  | ApiVersionsResult

export type CallFailure =
  /** No response in time, or the connection broke. */
  | 'disconnected'
  /** The host refuses connections: the process is down. */
  | 'refused'
  /** The node does not support the required version. */
  | 'unsupportedVersion'
