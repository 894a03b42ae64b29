/** Assertions about roles, epochs, votes and messages. A violation is a bug, and the process must stop. */
import { strict as assert } from 'node:assert'
import type { RaftEndpoint, ReplicaKey } from '../../metadata/voters.js'
import type { ElectionState } from './log-queries.js'
import type { OutboundCall } from './raft-calls.js'
import type { ProspectiveRole, RaftRole, UnattachedRole } from './roles.js'

/** A node's own view of its epoch. */
interface Known {
  readonly config: { readonly nodeId: number }
  readonly epoch: number
  /** The leader of the epoch; -1 if unknown. */
  readonly leaderId: number
}

type RoleName = RaftRole['name']

/**
 * The roles that may follow each role within one epoch. A node starts as unattached, and may then take the role that
 * `quorum-state` implies. A resigned node follows a peer that claims its epoch, although only a faulty peer does that.
 */
const NEXT_ROLES: Record<RoleName, readonly RoleName[]> = {
  unattached: ['unattached', 'prospective', 'follower', 'candidate', 'resigned'],
  prospective: ['unattached', 'prospective', 'follower'],
  candidate: ['unattached', 'prospective', 'follower', 'leader'],
  leader: ['resigned'],
  follower: ['prospective'],
  resigned: ['follower'],
}
const FIRST_ROLES: readonly RoleName[] = ['unattached', 'follower', 'candidate']

/** Asserts that the role `next` may follow `role`. Above all, only the winner of an election leads its epoch. */
export function expectNextRole(role: RaftRole, next: RoleName, isNewEpoch: boolean): void {
  const hasWon = role.name === 'candidate' && role.election.isWon
  if ((isNewEpoch ? FIRST_ROLES : NEXT_ROLES[role.name]).includes(next) && (next !== 'leader' || hasWon)) return
  assert.fail(`one leader per epoch: from ${role.name} to ${next} in ${isNewEpoch ? 'a new' : 'the same'} epoch`)
}

/** Asserts that `next` may replace `last` in `quorum-state`. Within an epoch, only its leader drops the vote. */
export function expectNextElection(last: ElectionState, next: ElectionState, nodeId: number): void {
  if (next.epoch < last.epoch) assert.fail(`epochs never decrease: ${last.epoch} -> ${next.epoch}`)
  if (next.epoch > last.epoch || next.leaderId === nodeId || last.voted === null) return
  if (next.voted?.id !== last.voted.id)
    assert.fail(`one vote per epoch: that of epoch ${last.epoch} for ${last.voted.id} would be forgotten`)
}

/** Asserts that the write of the current epoch and vote precedes a message. The driver keeps that order. */
export function expectStored(stored: ElectionState | null, epoch: number, voted: ReplicaKey | null): void {
  if (epoch > (stored?.epoch ?? 0) || (voted !== null && voted.id !== stored?.voted?.id))
    assert.fail(`only written data counts: a message of epoch ${epoch} precedes the write of quorum-state`)
}

/** Asserts that a vote request, or a fetch that acknowledges records, reports only synced records. */
export function expectSyncedClaim(call: OutboundCall, role: RoleName, syncedOffset: number): void {
  const acknowledges =
    call.api === 'fetch' && call.replica.id >= 0 && (role === 'follower' || call.lastFetchedEpoch === call.epoch)
  const offset = acknowledges ? call.fetchOffset : call.api === 'vote' ? call.lastOffset : -1
  if (offset > syncedOffset)
    assert.fail(`only written data counts: a ${call.api} reports offset ${offset}, but ${syncedOffset} is synced`)
}

/** Asserts that the epoch has no other leader. Call this before a node follows `leaderId`. */
export function expectOneLeader(
  known: Known,
  epoch: number,
  leaderId: number,
  endpoints: readonly RaftEndpoint[],
): void {
  assert(leaderId !== known.config.nodeId && endpoints.length > 0)
  const isOther = epoch === known.epoch && known.leaderId !== -1 && known.leaderId !== leaderId
  assert(!isOther, `one leader per epoch: ${known.leaderId} leads epoch ${epoch}, not ${leaderId}`)
}

/** Asserts that the node has not voted for another candidate in this epoch. Call this before it votes. */
export function expectOneVote(
  role: RaftRole,
  epoch: number,
  candidate: ReplicaKey,
): asserts role is UnattachedRole | ProspectiveRole {
  assert(role.name === 'unattached' || role.name === 'prospective', `a ${role.name} cannot vote`)
  const { voted } = role
  const isOther = voted !== null && voted.id !== candidate.id
  assert(!isOther, `one vote per epoch: that of epoch ${epoch} is for ${voted?.id}, not for ${candidate.id}`)
}
