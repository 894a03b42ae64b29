/** Assertions about raft role changes. A violation is a bug, and the process must stop. */
import { strict as assert } from 'node:assert'
import type { RaftEndpoint, ReplicaKey } from '../../metadata/voters.js'
import type { ProspectiveRole, RaftRole, UnattachedRole } from './roles.js'

/** A node's own view of its epoch. */
interface Known {
  readonly config: { readonly nodeId: number }
  readonly epoch: number
  /** The leader of the epoch; -1 if unknown. */
  readonly leaderId: number
}

export function expectRising(known: Known, epoch: number): void {
  assert(epoch >= known.epoch, `epochs never decrease: ${known.epoch} -> ${epoch}`)
}

/** Asserts that the epoch has no other leader. Call this before a node follows `leaderId`. */
export function expectOneLeader(
  known: Known,
  epoch: number,
  leaderId: number,
  endpoints: readonly RaftEndpoint[],
): void {
  expectRising(known, epoch)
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
