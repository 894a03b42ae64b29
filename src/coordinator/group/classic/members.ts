/** Operations on a single member of a classic group. */
import { ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../../runtime/machine.js'
import type { Millis } from '../../../runtime/ports.js'
import type { JoinResponse, SyncResponse } from '../group-commands.js'
import { memberBytes, pendingBytes } from '../group-table.js'
import { type GroupTurn, response } from '../group-turn.js'
import { type ClassicGroup, type ClassicMember, NO_BYTES } from './group.js'

/** Restarts the session timeout of a member. */
export function watchSession(
  turn: GroupTurn,
  member: ClassicMember,
  timeoutMs: Millis = member.sessionTimeoutMs,
): void {
  turn.deadlines.set(member.session, turn.now + timeoutMs)
}

export function joinError(memberId: string, errorCode: ErrorCode): JoinResponse {
  return {
    errorCode,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  }
}

export function syncError(errorCode: ErrorCode): SyncResponse {
  return { errorCode, protocolType: null, protocolName: null, assignment: NO_BYTES }
}

/** The response to a member of the current generation. Only the leader gets the list of members. */
export function joinResponse(group: ClassicGroup, memberId: string): JoinResponse {
  return {
    errorCode: ErrorCode.NONE,
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.leaderId ?? '',
    skipAssignment: false,
    memberId,
    members: group.isLeader(memberId) ? memberList(group) : [],
  }
}

export function memberList(group: ClassicGroup): JoinResponse['members'] {
  return [...group.members.values()].map(member => ({
    memberId: member.memberId,
    groupInstanceId: member.groupInstanceId,
    metadata: group.subscriptionOf(member),
  }))
}

/** Sends the response to the parked JoinGroup of a member, if there is one. */
export function respondToJoin(turn: GroupTurn, group: ClassicGroup, member: ClassicMember, body: JoinResponse): void {
  if (member.joinTicket === null) return
  response(turn, 'join', member.joinTicket, body)
  group.setJoinTicket(member, null)
}

/** Sends the response to the parked SyncGroup of a member. Returns whether there was one. */
export function respondToSync(turn: GroupTurn, member: ClassicMember, body: SyncResponse): boolean {
  if (member.syncTicket === null) return false
  response(turn, 'sync', member.syncTicket, body)
  member.syncTicket = null
  return true
}

/** Keeps a JoinGroup waiting. An earlier JoinGroup of the member that still waits gets REBALANCE_IN_PROGRESS. */
export function parkJoin(turn: GroupTurn, group: ClassicGroup, member: ClassicMember, ticket: Ticket): void {
  respondToJoin(turn, group, member, joinError(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS))
  group.setJoinTicket(member, ticket)
}

/** Keeps a SyncGroup waiting. An earlier SyncGroup of the member that still waits gets REBALANCE_IN_PROGRESS. */
export function parkSync(turn: GroupTurn, member: ClassicMember, ticket: Ticket): void {
  respondToSync(turn, member, syncError(ErrorCode.REBALANCE_IN_PROGRESS))
  member.syncTicket = ticket
}

/** Updates protocols and timeouts when a member joins again. */
export function updateMember(
  turn: GroupTurn,
  group: ClassicGroup,
  member: ClassicMember,
  offer: Pick<ClassicMember, 'protocols' | 'rebalanceTimeoutMs' | 'sessionTimeoutMs'>,
): void {
  turn.account.give(memberBytes(member))
  group.update(member, offer)
  turn.account.take(memberBytes(member))
}

export function setAssignment(turn: GroupTurn, member: ClassicMember, assignment: Uint8Array): void {
  turn.account.give(member.assignment.length)
  member.assignment = assignment
  turn.account.take(assignment.length)
}

/** Removes a member or a pending member id. Waiting requests of the member fail with UNKNOWN_MEMBER_ID. */
export function removeMember(turn: GroupTurn, group: ClassicGroup, memberId: string): void {
  const member = group.members.get(memberId)
  if (member !== undefined) {
    respondToJoin(turn, group, member, joinError('', ErrorCode.UNKNOWN_MEMBER_ID))
    respondToSync(turn, member, syncError(ErrorCode.UNKNOWN_MEMBER_ID))
    turn.deadlines.clear(member.session)
    turn.account.give(memberBytes(member))
  }
  const pending = group.pendingJoin.get(memberId)
  if (pending !== undefined) {
    turn.deadlines.clear(pending)
    turn.account.give(pendingBytes(memberId))
  }
  group.remove(memberId)
}

/** Returns an error if the member is unknown, or if another member has taken its instance id. Otherwise NONE. */
export function memberError(group: ClassicGroup, memberId: string, groupInstanceId: string | null): ErrorCode {
  if (groupInstanceId !== null) {
    const current = group.staticMemberId(groupInstanceId)
    if (current === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
    if (current !== memberId) return ErrorCode.FENCED_INSTANCE_ID
  }
  return group.members.has(memberId) ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
}
