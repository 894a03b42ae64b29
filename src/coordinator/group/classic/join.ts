/** JoinGroup for classic groups. */
import { ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../../runtime/machine.js'
import { alarm } from '../../deadlines.js'
import { batchBytes } from '../../shard-machine.js'
import type { JoinCommand } from '../group-commands.js'
import { NEW_MEMBER_JOIN_TIMEOUT_MS, PENDING_MEMBERS_MAX } from '../group-config.js'
import { classicGroupOf, memberBytes, pendingBytes, protocolsBytes, putGroup } from '../group-table.js'
import { append, type GroupTurn, log, refuse, response } from '../group-turn.js'
import { groupRecord } from '../records.js'
import { ClassicGroup, type ClassicMember, NO_BYTES, newMember, sameProtocols } from './group.js'
import {
  joinError,
  joinResponse,
  memberError,
  memberList,
  parkJoin,
  removeMember,
  respondToJoin,
  respondToSync,
  syncError,
  updateMember,
  watchSession,
} from './members.js'
import { maybeCompleteJoin, prepareRebalance, rebalance } from './rebalance.js'

/** Handles a JoinGroup. A new member creates the group if there is none. */
export function join(turn: GroupTurn, ticket: Ticket, command: JoinCommand): void {
  const known = classicGroupOf(turn, command.groupId)
  if (known !== undefined) {
    joinGroup(turn, ticket, known, command)
    return
  }
  if (command.memberId !== '') {
    response(turn, 'join', ticket, joinError(command.memberId, ErrorCode.UNKNOWN_MEMBER_ID))
    return
  }
  const group = new ClassicGroup(command.groupId, turn.wallTimeMs)
  putGroup(turn, group)
  // Store the new group right away. It continues to exist even if this JoinGroup is refused.
  append(turn, [groupRecord(group.groupId, group.metadata())], true)
  joinGroup(turn, ticket, group, command)
}

function joinGroup(turn: GroupTurn, ticket: Ticket, group: ClassicGroup, command: JoinCommand): void {
  const { memberId } = command
  if (!hasRoom(turn, group, memberId)) {
    removeMember(turn, group, memberId)
    response(turn, 'join', ticket, joinError('', ErrorCode.GROUP_MAX_SIZE_REACHED))
    maybeCompleteJoin(turn, group)
  } else if (!group.supports(command.protocolType, command.protocols)) {
    response(turn, 'join', ticket, joinError(memberId, ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
  } else if (memberId === '') {
    joinAsNew(turn, ticket, group, command)
  } else if (group.pendingJoin.has(memberId)) {
    // Only dynamic members are given a member id before they join, so a request with an instance id is invalid.
    if (command.groupInstanceId !== null) refuse(turn, ticket, ErrorCode.UNKNOWN_SERVER_ERROR)
    else addMember(turn, ticket, group, command, memberId)
  } else {
    joinAgain(turn, ticket, group, command)
  }
}

/**
 * Whether the group has room for the member. While a rebalance is being prepared, only the members that have rejoined
 * count. So a group that exceeds its limit shrinks by refusing the members that rejoin last.
 */
function hasRoom(turn: GroupTurn, group: ClassicGroup, memberId: string): boolean {
  const { membersMax } = turn.config
  if (group.isIn('Empty')) return true
  const member = group.members.get(memberId)
  if (group.isIn('PreparingRebalance')) return member?.joinTicket != null || group.awaitingJoinCount < membersMax
  return member !== undefined || group.members.size < membersMax
}

function joinAsNew(turn: GroupTurn, ticket: Ticket, group: ClassicGroup, command: JoinCommand): void {
  const { groupInstanceId, newMemberId } = command
  const fields = { group: group.groupId, member: newMemberId, state: group.state }
  if (groupInstanceId !== null) {
    const current = group.staticMemberId(groupInstanceId)
    if (current === undefined) {
      addMember(turn, ticket, group, command, newMemberId)
    } else if (!hasRoomToUpdate(turn, group.members.get(current)!, command)) {
      refuseForMemory(turn, ticket, command)
    } else {
      log(turn, 'info', fields, `static member ${groupInstanceId} of group ${group.groupId} rejoins as ${newMemberId}`)
      replaceStaticMember(turn, ticket, group, command, group.members.get(current)!)
    }
  } else if (command.mustKnowMemberId) {
    giveMemberId(turn, ticket, group, command)
  } else {
    addMember(turn, ticket, group, command, newMemberId)
  }
}

/** Gives a new client a member id to join with (KIP-394). Rebalances wait for it, up to its session timeout. */
function giveMemberId(turn: GroupTurn, ticket: Ticket, group: ClassicGroup, command: JoinCommand): void {
  const { newMemberId: memberId } = command
  const bytes = pendingBytes(memberId)
  if (!turn.account.hasRoomFor(bytes)) {
    refuseForMemory(turn, ticket, command)
    return
  }
  if (group.pendingJoin.size >= PENDING_MEMBERS_MAX) {
    log(
      turn,
      'warn',
      { group: group.groupId },
      `refusing a member of group ${group.groupId}: too many members got an id and have not joined`,
    )
    response(turn, 'join', ticket, joinError('', ErrorCode.GROUP_MAX_SIZE_REACHED))
    return
  }
  const pending = alarm({ type: 'session', groupId: group.groupId, memberId } as const)
  turn.account.take(bytes)
  group.pendingJoin.set(memberId, pending)
  turn.deadlines.set(pending, turn.now + command.sessionTimeoutMs)
  response(turn, 'join', ticket, joinError(memberId, ErrorCode.MEMBER_ID_REQUIRED))
}

function addMember(turn: GroupTurn, ticket: Ticket, group: ClassicGroup, command: JoinCommand, memberId: string): void {
  const { groupInstanceId, clientId, clientHost, protocols, protocolType, sessionTimeoutMs, rebalanceTimeoutMs } =
    command
  removeMember(turn, group, memberId) // the id that was given out
  const timeouts = { sessionTimeoutMs, rebalanceTimeoutMs }
  const facts = { memberId, groupInstanceId, clientId, clientHost, protocols, assignment: NO_BYTES, ...timeouts }
  const member = newMember(group.groupId, facts)
  if (!turn.account.hasRoomFor(memberBytes(member))) {
    refuseForMemory(turn, ticket, command)
    maybeCompleteJoin(turn, group)
    return
  }
  member.isNew = true
  if (group.isIn('PreparingRebalance') && group.previousState === 'Empty') group.newMemberAdded = true
  turn.account.take(memberBytes(member))
  group.add(member, protocolType)
  parkJoin(turn, group, member, ticket)
  // Limit how long a new member may wait for its JoinGroup response. A client that gives up before it learns its member
  // id rejoins as another member, so abandoned members would otherwise pile up.
  watchSession(turn, member, NEW_MEMBER_JOIN_TIMEOUT_MS)
  const instance = groupInstanceId === null ? '' : ` with instance id ${groupInstanceId}`
  rebalance(turn, group, `new member ${memberId}${instance}; client reason: ${command.reason}`)
}

/** Whether there is memory for the protocols that a member sends when it joins again. */
function hasRoomToUpdate(turn: GroupTurn, member: ClassicMember, { protocols }: JoinCommand): boolean {
  const growth = protocolsBytes(protocols) - protocolsBytes(member.protocols)
  return growth <= 0 || turn.account.hasRoomFor(growth)
}

function refuseForMemory(turn: GroupTurn, ticket: Ticket, { groupId }: JoinCommand): void {
  log(turn, 'warn', { group: groupId }, `refusing a member of group ${groupId}: ${turn.account.fullMessage}`)
  response(turn, 'join', ticket, joinError('', ErrorCode.COORDINATOR_NOT_AVAILABLE))
}

function joinAgain(turn: GroupTurn, ticket: Ticket, group: ClassicGroup, command: JoinCommand): void {
  const { memberId } = command
  const error = memberError(group, memberId, command.groupInstanceId)
  if (error !== ErrorCode.NONE) {
    response(turn, 'join', ticket, joinError(memberId, error))
    return
  }
  const member = group.members.get(memberId)!
  const isSame = sameProtocols(member.protocols, command.protocols)
  const mustRebalance =
    group.isIn('PreparingRebalance') || !isSame || (group.isIn('Stable') && group.isLeader(memberId))
  if (!mustRebalance) {
    // Nothing has changed. The client probably missed the response to its last JoinGroup.
    response(turn, 'join', ticket, joinResponse(group, memberId))
    return
  }
  if (!hasRoomToUpdate(turn, member, command)) {
    refuseForMemory(turn, ticket, command)
    return
  }
  updateMember(turn, group, member, command)
  parkJoin(turn, group, member, ticket)
  const who = group.isLeader(memberId) ? `leader ${memberId}` : `member ${memberId}`
  const what = isSame ? 'rejoins' : 'rejoins with changed metadata'
  rebalance(turn, group, `${who} ${what}; client reason: ${command.reason}`)
}

/** A static member rejoins without its member id: it gets a new id, and the old one is fenced (KIP-345). */
function replaceStaticMember(
  turn: GroupTurn,
  ticket: Ticket,
  group: ClassicGroup,
  command: JoinCommand,
  old: ClassicMember,
): void {
  const oldLeader = group.leaderId
  respondToJoin(turn, group, old, joinError(old.memberId, ErrorCode.FENCED_INSTANCE_ID))
  respondToSync(turn, old, syncError(ErrorCode.FENCED_INSTANCE_ID))
  turn.account.give(memberBytes(old))
  turn.deadlines.clear(old.session)
  const member = group.replaceStatic(old, command.newMemberId)
  turn.account.take(memberBytes(member))
  watchSession(turn, member)
  updateMember(turn, group, member, command)
  parkJoin(turn, group, member, ticket)
  const reason = `static member ${command.groupInstanceId} rejoins; client reason: ${command.reason}`
  if (group.isIn('Stable')) {
    if (group.selectProtocol() === group.protocolName) keepGeneration(turn, group, command, member, old, oldLeader)
    else rebalance(turn, group, reason)
  } else if (group.isIn('CompletingRebalance')) {
    // Restart the rebalance: the group leader is assigning partitions to the old member id, so the new one gets none.
    prepareRebalance(turn, group, reason)
  } else {
    maybeCompleteJoin(turn, group)
  }
}

/** Lets a static member rejoin a stable group without a rebalance. Only its new member id is written to the log. */
function keepGeneration(
  turn: GroupTurn,
  group: ClassicGroup,
  command: JoinCommand,
  member: ClassicMember,
  old: ClassicMember,
  oldLeader: string | null,
): void {
  const record = groupRecord(group.groupId, group.metadata())
  const current = joinResponse(group, member.memberId)

  if (batchBytes([record]) > turn.limits.batchBytesMax) {
    const text = `refusing static member ${member.groupInstanceId}: the state of group ${group.groupId} exceeds max.message.bytes`
    log(turn, 'error', { group: group.groupId }, text)
    const errorCode = ErrorCode.UNKNOWN_SERVER_ERROR
    respondToJoin(turn, group, member, { ...current, errorCode, memberId: '', leader: oldLeader ?? '', members: [] })
    updateMember(turn, group, member, old)
    turn.deadlines.clear(member.session)
    turn.account.give(memberBytes(member))
    const restored = group.replaceStatic(member, old.memberId)
    turn.account.take(memberBytes(restored))
    watchSession(turn, restored)
    return
  }

  append(turn, [record], true)
  if (command.canSkipAssignment) {
    // A returning leader must learn that it is still the leader, because the leader watches the topics for changes.
    // `skipAssignment` keeps it from computing a new assignment (KIP-814).
    const isLeader = group.isLeader(member.memberId)
    const members = isLeader ? memberList(group) : []
    respondToJoin(turn, group, member, { ...current, skipAssignment: isLeader, members })
  } else {
    // Old clients do not know `skipAssignment`. Name the leader by its old member id, so that a returning leader takes
    // itself for a follower and computes no assignment.
    respondToJoin(turn, group, member, { ...current, leader: oldLeader ?? '', members: [] })
  }
}
