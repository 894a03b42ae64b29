/** The roles of a replica of the metadata log, with the state that each needs. */

import type { SnapshotId } from '../../metadata/metadata-log.js'
import type { RaftEndpoint, ReplicaKey } from '../../metadata/voters.js'
import type { Ticket } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import type { Election } from './election.js'
import type { LeaderProgress } from './progress.js'
import type { FetchCall, UpdateVoterCall } from './raft-calls.js'

/** The role of a node that knows no leader, or does not know the leader's address. */
export interface UnattachedRole {
  readonly name: 'unattached'
  readonly leaderId: number
  readonly voted: ReplicaKey | null
  readonly electionDeadline: Millis
}

/** The role of a node that sends pre-votes to find out whether it would win an election. */
export interface ProspectiveRole {
  readonly name: 'prospective'
  readonly leaderId: number
  readonly leaderEndpoints: readonly RaftEndpoint[]
  readonly voted: ReplicaKey | null
  readonly election: Election
  readonly electionDeadline: Millis
  readonly leaderHasResigned: boolean
}

export interface CandidateRole {
  readonly name: 'candidate'
  readonly election: Election
  electionDeadline: Millis
}

export interface ParkedFetch {
  readonly ticket: Ticket
  readonly call: FetchCall
  readonly deadline: Millis
}

/** A voter set change in progress, whose request is waiting for a response. */
export interface PendingChange {
  readonly kind: 'addVoter' | 'removeVoter'
  readonly ticket: Ticket
  readonly deadline: Millis
  /** The voter to add. Reset to null once its record is appended. */
  readonly adding: {
    readonly key: ReplicaKey
    readonly endpoints: readonly RaftEndpoint[]
    readonly ack: boolean
  } | null
  /** The offset of this change's VotersRecord; -1 until it is appended. */
  readonly offset: number
}

export interface LeaderRole {
  readonly name: 'leader'
  readonly epochStartOffset: number
  readonly progress: LeaderProgress
  /** The fetches that wait for new records, by ticket. */
  readonly parked: Map<Ticket, ParkedFetch>
  pending: PendingChange | null
  /** Voter updates received under kraft.version 0. They are kept in memory, because the log cannot store them. */
  readonly reported: Map<number, UpdateVoterCall>
}

export interface FollowerRole {
  readonly name: 'follower'
  readonly leaderId: number
  leaderEndpoints: readonly RaftEndpoint[]
  readonly voted: ReplicaKey | null
  fetchDeadline: Millis
  hasFetched: boolean
  /** The leader sent EndQuorumEpoch, so start an election early. */
  leaderHasResigned: boolean
  /** The leader's high watermark in its last response. */
  leaderHighWatermark: number
  /** The snapshot that is being fetched, and how many of its bytes were received. */
  snapshot: { readonly id: SnapshotId; position: number; size: number } | null
  /** When to send the next UpdateRaftVoter or AddRaftVoter request, if one is needed. */
  updateVoterDeadline: Millis
  hasUpdatedLeader: boolean
  /** The earliest time of the next fetch without a replica id. Such fetches are used while the disk is stalled. */
  anonymousFetchAt: Millis
}

/** A former leader: sends EndQuorumEpoch and waits for the next epoch. */
export interface ResignedRole {
  readonly name: 'resigned'
  readonly unacknowledged: Set<number>
  readonly preferredCandidates: readonly ReplicaKey[]
  readonly electionDeadline: Millis
}

export type RaftRole = UnattachedRole | ProspectiveRole | CandidateRole | LeaderRole | FollowerRole | ResignedRole

/** Returns the id of the current leader, as far as the node knows; -1 if unknown. */
export function leaderOf(role: RaftRole, nodeId: number): number {
  switch (role.name) {
    case 'leader':
      return nodeId
    case 'follower':
    case 'prospective':
    case 'unattached':
      return role.leaderId
    default:
      return -1
  }
}

/** Returns the current leader's endpoints, or an empty list if they are unknown. `own` has this node's endpoints. */
export function leaderEndpointsOf(role: RaftRole, own: readonly RaftEndpoint[]): readonly RaftEndpoint[] {
  if (role.name === 'leader') return own
  return role.name === 'follower' || role.name === 'prospective' ? role.leaderEndpoints : []
}

/** Returns the pending election deadline to carry over into a later epoch; null if there is none. */
export function comingElection(role: RaftRole): Millis | null {
  if (role.name === 'unattached' || role.name === 'candidate') return role.electionDeadline
  return role.name === 'follower' && role.leaderHasResigned ? role.fetchDeadline : null
}
