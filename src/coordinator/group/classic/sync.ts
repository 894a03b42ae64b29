/** SyncGroup, Heartbeat and LeaveGroup for classic groups. */
import { ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../../runtime/machine.js'
import { named } from '../../../runtime/text.js'
import { batchBytes } from '../../shard-machine.js'
import type { HeartbeatCommand, LeaveCommand, LeaveResponse, SyncCommand, SyncResponse } from '../group-commands.js'
import { classicGroupOf } from '../group-table.js'
import { append, type GroupTurn, log, response } from '../group-turn.js'
import { groupRecord } from '../records.js'
import { type ClassicGroup, type ClassicMember, NO_BYTES } from './group.js'
import {
  memberError,
  parkSync,
  removeMember,
  respondToSync,
  setAssignment,
  syncError,
  watchSession,
} from './members.js'
import { takeUnassignedTopics } from './missing-topics.js'
import { maybeCompleteJoin, rebalance, resetAssignment } from './rebalance.js'

/** Handles a SyncGroup. Each member asks for its assignment, and the leader's request contains all assignments. */
export function sync(turn: GroupTurn, ticket: Ticket, command: SyncCommand): void {
  const group = classicGroupOf(turn, command.groupId)
  const error = group === undefined ? ErrorCode.UNKNOWN_MEMBER_ID : checkSync(group, command)
  if (group === undefined || error !== ErrorCode.NONE) {
    response(turn, 'sync', ticket, syncError(error))
    return
  }
  const member = group.members.get(command.memberId)!
  if (group.isIn('PreparingRebalance')) {
    response(turn, 'sync', ticket, syncError(ErrorCode.REBALANCE_IN_PROGRESS))
    return
  }
  group.pendingSync.delete(member.memberId)
  if (group.pendingSync.size === 0) turn.deadlines.clear(group.syncAlarm)
  if (group.isIn('Stable')) {
    response(turn, 'sync', ticket, syncResponse(group, member))
    return
  }
  parkSync(turn, member, ticket)
  if (group.isLeader(member.memberId)) assign(turn, group, command)
}

function checkSync(group: ClassicGroup, command: SyncCommand): ErrorCode {
  if (group.isIn('Empty')) return ErrorCode.UNKNOWN_MEMBER_ID
  const error = memberError(group, command.memberId, command.groupInstanceId)
  if (error !== ErrorCode.NONE) return error
  if (command.generationId !== group.generationId) return ErrorCode.ILLEGAL_GENERATION
  const differs = (asked: string | null, ours: string | null) => asked !== null && ours !== null && asked !== ours
  return differs(command.protocolType, group.protocolType) || differs(command.protocolName, group.protocolName)
    ? ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    : ErrorCode.NONE
}

function syncResponse(group: ClassicGroup, member: ClassicMember): SyncResponse {
  const { protocolType, protocolName } = group
  return { errorCode: ErrorCode.NONE, protocolType, protocolName, assignment: member.assignment }
}

/** Writes the assignment that the leader sent, and sends it to the members that wait for it. */
function assign(turn: GroupTurn, group: ClassicGroup, command: SyncCommand): void {
  const assignmentOf = (member: ClassicMember) => command.assignments.get(member.memberId) ?? NO_BYTES
  const without = [...group.members.keys()].filter(memberId => !command.assignments.has(memberId))
  const fields = { group: group.groupId, generation: group.generationId }
  if (without.length > 0) {
    const text = `the leader of group ${group.groupId} sent no assignment for ${without.length} members`
    log(turn, 'warn', { ...fields, members: named(without) }, text)
  }

  const record = groupRecord(group.groupId, group.metadata(assignmentOf))
  if (batchBytes([record]) > turn.limits.batchBytesMax) {
    const text = `the assignment of group ${group.groupId} exceeds max.message.bytes of __consumer_offsets`
    log(turn, 'error', { ...fields, bytes: batchBytes([record]), bytesMax: turn.limits.batchBytesMax }, text)
    resetAssignment(turn, group, ErrorCode.UNKNOWN_SERVER_ERROR)
    rebalance(turn, group, 'the assignment could not be stored')
    return
  }

  let growth = 0
  for (const member of group.members.values()) growth += assignmentOf(member).length - member.assignment.length
  if (growth > 0 && !turn.account.hasRoomFor(growth)) {
    log(turn, 'warn', fields, `refusing an assignment: ${turn.account.fullMessage}`)
    resetAssignment(turn, group, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    rebalance(turn, group, 'there was no memory for the assignment')
    return
  }

  append(turn, [record], true)
  for (const member of group.members.values()) {
    setAssignment(turn, member, assignmentOf(member))
    // Restart the session timer, because it may have run out while the member was waiting for the leader.
    if (respondToSync(turn, member, syncResponse(group, member))) watchSession(turn, member)
  }
  group.transitionTo('Stable', turn.wallTimeMs)
}

/** Handles a Heartbeat. The response tells the member whether it has to join again. */
export function heartbeat(turn: GroupTurn, ticket: Ticket, command: HeartbeatCommand): void {
  const group = classicGroupOf(turn, command.groupId)
  response(turn, 'heartbeat', ticket, { errorCode: heartbeatResult(turn, group, command) })
}

function heartbeatResult(turn: GroupTurn, group: ClassicGroup | undefined, command: HeartbeatCommand): ErrorCode {
  if (group === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
  const error = memberError(group, command.memberId, command.groupInstanceId)
  if (error !== ErrorCode.NONE) return error
  if (command.generationId !== group.generationId) return ErrorCode.ILLEGAL_GENERATION
  watchSession(turn, group.members.get(command.memberId)!)
  const unassigned = takeUnassignedTopics(turn, group)
  if (unassigned.length > 0) rebalance(turn, group, `missing topics were created: ${named(unassigned).join(', ')}`)
  return group.isIn('PreparingRebalance') ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE
}

/** Handles a LeaveGroup: members leave, or an administrator removes them. */
export function leave(turn: GroupTurn, ticket: Ticket, command: LeaveCommand): void {
  const group = classicGroupOf(turn, command.groupId)
  const members: LeaveResponse['members'][number][] = []
  for (const { memberId, groupInstanceId, reason } of command.members) {
    const errorCode =
      group === undefined ? ErrorCode.UNKNOWN_MEMBER_ID : leaveOne(turn, group, memberId, groupInstanceId, reason)
    members.push({ memberId, groupInstanceId, errorCode })
  }
  const left = members.filter(({ errorCode }) => errorCode === ErrorCode.NONE)
  if (group !== undefined && left.length > 0) {
    if (group.isIn('Stable', 'CompletingRebalance')) {
      rebalance(turn, group, `members have left: ${named(left.map(({ memberId }) => memberId)).join(', ')}`)
    } else {
      maybeCompleteJoin(turn, group)
    }
  }
  response(turn, 'leave', ticket, { members })
}

function leaveOne(
  turn: GroupTurn,
  group: ClassicGroup,
  memberId: string,
  groupInstanceId: string | null,
  reason: string,
): ErrorCode {
  let leaving = memberId
  if (memberId === '') {
    const current = groupInstanceId === null ? undefined : group.staticMemberId(groupInstanceId)
    if (current === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
    leaving = current
  } else if (!group.pendingJoin.has(memberId)) {
    const error = memberError(group, memberId, groupInstanceId)
    if (error !== ErrorCode.NONE) return error
  }
  log(
    turn,
    'info',
    { group: group.groupId, member: leaving, reason },
    `member ${leaving} leaves group ${group.groupId}`,
  )
  removeMember(turn, group, leaving)
  return ErrorCode.NONE
}
