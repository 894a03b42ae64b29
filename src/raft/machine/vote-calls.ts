/** Vote, BeginQuorumEpoch and EndQuorumEpoch: how an epoch gets its leader and how it ends. */
import { ErrorCode } from '#protocol/errors.js'
import { hasDirectory, type ReplicaKey, sameReplica } from '../../metadata/voters.js'
import type { Millis } from '../../runtime/ports.js'
import type { RaftCore } from './core.js'
import { mayGrantVote, type VotingRole } from './election.js'
import type {
  BeginQuorumEpochCall,
  BeginQuorumEpochResult,
  EndQuorumEpochCall,
  EndQuorumEpochResult,
  QuorumHint,
  VoteCall,
  VoteResult,
} from './raft-calls.js'
import type { RaftRole } from './roles.js'

export function handleVote(core: RaftCore, call: VoteCall): VoteResult {
  const respond = (error: ErrorCode, granted = false): VoteResult => ({ api: 'vote', ...core.hint(error), granted })

  const isPossible = call.preVote ? call.lastEpoch <= call.epoch : call.lastEpoch < call.epoch
  if (call.lastOffset < 0 || call.lastEpoch < 0 || !isPossible) return respond(ErrorCode.INVALID_REQUEST)
  const error = voterOnly(core, call.candidate.id, call.epoch)
  if (error !== ErrorCode.NONE) return respond(error)
  if (call.epoch > core.epoch) core.becomeUnattached(call.epoch)
  if (!isMeantForMe(core, call.voter)) return respond(ErrorCode.INVALID_VOTER_KEY)

  if (core.abstention !== null) return respond(ErrorCode.NONE)

  const isUpToDate =
    call.lastEpoch > core.lastEpoch || (call.lastEpoch === core.lastEpoch && call.lastOffset >= core.endOffset)
  const granted = mayGrantVote(votingRole(core.role), {
    preVote: call.preVote,
    candidate: call.candidate,
    isUpToDate,
  })
  if (granted && !call.preVote) core.grantVote(call.candidate)
  // The sender may have rejected our pre-vote just before it lost the leader too. Only we can win, so ask again.
  const { role, config } = core
  if (call.preVote && !isUpToDate && role.name === 'prospective' && config.quickElections) {
    role.election.askAgain(call.candidate.id)
  }
  return respond(ErrorCode.NONE, granted)
}

function votingRole(role: RaftRole): VotingRole {
  switch (role.name) {
    case 'unattached':
    case 'prospective':
      return { name: role.name, leaderId: role.leaderId, voted: role.voted, hasFetched: false }
    case 'follower':
      return { name: role.name, leaderId: role.leaderId, voted: role.voted, hasFetched: role.hasFetched }
    default:
      return { name: role.name, leaderId: -1, voted: null, hasFetched: false }
  }
}

/**
 * Counts a vote, and returns whether the response was usable. The role is the same as when the request was sent,
 * because a role change discards all pending requests.
 */
export function handleVoteResponse(core: RaftCore, from: number, response: VoteResult): boolean {
  const role = core.role
  if (role.name !== 'prospective' && role.name !== 'candidate') return true
  if (response.error !== ErrorCode.NONE) return false
  role.election.record(from, response.granted)
  core.afterVote()
  return true
}

export function handleBeginQuorumEpoch(core: RaftCore, call: BeginQuorumEpochCall): BeginQuorumEpochResult {
  const respond = (error: ErrorCode): BeginQuorumEpochResult => ({ api: 'beginQuorumEpoch', ...core.hint(error) })

  const error = voterOnly(core, call.leaderId, call.epoch)
  if (error !== ErrorCode.NONE) return respond(error)
  if (!core.learn(call.epoch, call.leaderId, call.leaderEndpoints, 'beginQuorumEpoch')) {
    return respond(ErrorCode.INVALID_REQUEST)
  }
  const role = core.role
  // There is a leader, so no election is needed.
  if (role.name === 'prospective' && role.leaderId === call.leaderId && role.leaderEndpoints.length > 0) {
    core.becomeFollower(core.epoch, role.leaderId, role.leaderEndpoints)
  }
  if (core.role.name === 'follower' && core.leaderId === call.leaderId)
    core.correctLeaderEndpoints(core.role, call.leaderEndpoints)
  return respond(isMeantForMe(core, call.voter) ? ErrorCode.NONE : ErrorCode.INVALID_VOTER_KEY)
}

export function handleEndQuorumEpoch(core: RaftCore, call: EndQuorumEpochCall): EndQuorumEpochResult {
  const respond = (error: ErrorCode): EndQuorumEpochResult => ({ api: 'endQuorumEpoch', ...core.hint(error) })

  const error = voterOnly(core, call.leaderId, call.epoch)
  if (error !== ErrorCode.NONE) return respond(error)
  if (!core.learn(call.epoch, call.leaderId, call.leaderEndpoints, 'endQuorumEpoch')) {
    return respond(ErrorCode.INVALID_REQUEST)
  }
  const role = core.role
  if (role.name === 'follower' && role.leaderId === call.leaderId) {
    role.fetchDeadline = core.now + successionDelay(core, call.preferredCandidates)
    // A follower rejects pre-votes while `hasFetched` is set. Clear it, because the leader has resigned.
    role.hasFetched = false
    role.leaderHasResigned = core.config.quickElections
  }
  return respond(ErrorCode.NONE)
}

/** The delay of this node's election after a resignation. Voters with longer logs start first, to avoid split votes. */
function successionDelay(core: RaftCore, candidates: readonly ReplicaKey[]): Millis {
  const { electionBackoffMsMax: max } = core.config
  const position = candidates.findIndex(
    candidate => candidate.id === core.local.id && (!hasDirectory(candidate) || sameReplica(candidate, core.local)),
  )
  if (position === 0) return 0
  if (position === -1) return max
  const base = Math.floor(max / 2 ** (candidates.length - 1))
  return Math.min(max, base * 2 ** (position - 1))
}

/** Handles a voter's acknowledgement of this leader's resignation. */
export function handleEndQuorumEpochResponse(core: RaftCore, from: number, response: QuorumHint): boolean {
  const role = core.role
  if (response.error !== ErrorCode.NONE) return false
  if (role.name === 'resigned') role.unacknowledged.delete(from)
  return true
}

function voterOnly(core: RaftCore, senderId: number, epoch: number): ErrorCode {
  if (epoch < core.epoch) return ErrorCode.FENCED_LEADER_EPOCH
  return senderId < 0 ? ErrorCode.INVALID_REQUEST : ErrorCode.NONE
}

function isMeantForMe(core: RaftCore, voter: ReplicaKey | null): boolean {
  if (voter === null) return true
  return voter.id === core.local.id && (!hasDirectory(voter) || voter.directoryId === core.local.directoryId)
}
