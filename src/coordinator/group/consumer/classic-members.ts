/**
 * Serves members that use the classic protocol in a consumer group (KIP-848). Their generation id is the member epoch,
 * and no member is the leader. When a member's assignment can change, Heartbeat tells the member to rejoin, JoinGroup
 * computes the next assignment, and SyncGroup returns it.
 */

import { ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../../runtime/machine.js'
import { codeOf } from '../../coordinator-error.js'
import { joinError, syncError } from '../classic/members.js'
import type {
  HeartbeatCommand,
  JoinCommand,
  JoinResponse,
  LeaveCommand,
  LeaveResponse,
  SyncCommand,
  SyncResponse,
} from '../group-commands.js'
import type { ClassicCommand } from '../group-rules.js'
import { type GroupTurn, refuse, response } from '../group-turn.js'
import { requireMember } from '../member-checks.js'
import { assignmentBytes, readEmbedded, withTopicIds } from './embedded-protocol.js'
import { removeMembers, startTimeout, stopTimeout } from './fencing.js'
import type { ConsumerGroup } from './group.js'
import { type ConsumerMember, MemberState, NO_METADATA } from './member.js'
import { type MemberUpdate, reconcile, requireCapacity, requireRoomFor, updateMember } from './membership.js'
import { allowsMigration, downgrade, mayDowngrade } from './migration.js'
import { awaitsRelease } from './reconcile.js'
import { updateEpoch, updateTarget } from './target.js'

export function serveClassic(turn: GroupTurn, ticket: Ticket, group: ConsumerGroup, command: ClassicCommand): void {
  try {
    if (command.type === 'join') response(turn, 'join', ticket, join(turn, group, command))
    else if (command.type === 'sync') response(turn, 'sync', ticket, sync(turn, group, command))
    else if (command.type === 'leave') response(turn, 'leave', ticket, leave(turn, group, command))
    else response(turn, 'heartbeat', ticket, { errorCode: heartbeat(turn, group, command) })
  } catch (error) {
    refuse(turn, ticket, codeOf(error))
  }
}

function join(turn: GroupTurn, group: ConsumerGroup, command: JoinCommand): JoinResponse {
  const { groupInstanceId, protocolType, protocols } = command
  const inconsistent = joinError('', ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  if (!allowsMigration(turn, 'upgrade') && !allowsMigration(turn, 'downgrade')) return inconsistent
  const memberId = command.memberId || extractUuid(command.newMemberId)
  requireCapacity(turn, group, memberId, groupInstanceId)
  const hasCommonProtocol = protocols.some(
    ({ name }) => (group.protocolCounts.get(name) ?? 0) === group.classicMemberCount,
  )
  if (protocolType !== 'consumer' || !hasCommonProtocol) return inconsistent
  if (command.memberId === '' && command.mustKnowMemberId && groupInstanceId === null) {
    return joinError(memberId, ErrorCode.MEMBER_ID_REQUIRED)
  }
  if (command.memberId !== '' && groupInstanceId !== null) requireMember(group, memberId, groupInstanceId)
  const subscription = readEmbedded(ConsumerProtocolSubscription, protocols[0]!.metadata)
  if (subscription === null) return inconsistent
  const update = buildUpdate(group, memberId, command, subscription)
  requireRoomFor(turn, group, update)

  const replacesNewProtocol = group.staticMember(groupInstanceId)?.metadata.classic === null
  const hasResubscribed = updateMember(turn, group.groupId, update)
  const member = group.members.get(memberId)!
  const isDowngrade = replacesNewProtocol && mayDowngrade(turn, group, [])
  if (!isDowngrade) updateTarget(turn, group, update.before?.memberId === memberId ? undefined : memberId)
  if (!isDowngrade || group.state !== 'Assigning') {
    reconcile(turn, group, member, withTopicIds(subscription.ownedPartitions, turn.cluster.topics), hasResubscribed)
  }
  const generationId = member.current.epoch
  if (isDowngrade) {
    downgrade(turn, group, [], group.state === 'Stable' ? null : 'it was downgraded during a rebalance')
  } else {
    stopTimeout(turn, member, 'join')
    startTimeout(turn, group, member, 'session')
    startTimeout(turn, group, member, 'sync')
  }
  return { ...joinError(memberId, ErrorCode.NONE), generationId, protocolType, protocolName: protocols[0]!.name }
}

/** Converts a generated classic member id to the format of consumer groups: its trailing UUID, in base64. */
function extractUuid(classicMemberId: string): string {
  return Buffer.from(classicMemberId.slice(-36).replaceAll('-', ''), 'hex').toString('base64url')
}

function buildUpdate(
  group: ConsumerGroup,
  memberId: string,
  command: JoinCommand,
  subscription: { readonly topics: readonly string[]; readonly rackId: string | null },
): MemberUpdate {
  const before = group.staticMember(command.groupInstanceId) ?? group.members.get(memberId)
  const old = before?.metadata ?? NO_METADATA
  const metadata = {
    instanceId: command.groupInstanceId ?? old.instanceId,
    rackId: subscription.rackId || old.rackId,
    clientId: command.clientId,
    clientHost: command.clientHost,
    topicNames: new Set(subscription.topics),
    regex: '',
    rebalanceTimeoutMs: command.rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : command.rebalanceTimeoutMs,
    serverAssignor: old.serverAssignor,
    classic: { sessionTimeoutMs: command.sessionTimeoutMs, protocols: command.protocols },
  }
  return { memberId, before, isReplacement: before !== undefined && before.memberId !== memberId, metadata }
}

function sync(turn: GroupTurn, group: ConsumerGroup, command: SyncCommand): SyncResponse {
  const { protocolType, protocolName } = command
  const member = requireClassicMember(group, command)
  const { name, metadata } = member.metadata.classic!.protocols[0]!
  if ((protocolType ?? 'consumer') !== 'consumer' || (protocolName ?? name) !== name) {
    return syncError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  }
  const { epoch, state, assigned } = member.current
  // If there is a newer target assignment, the member must rejoin. But a member that has partitions to revoke must
  // first get this response, which tells it what it keeps.
  if (epoch < group.assignmentEpoch && state !== MemberState.UNREVOKED) return syncError(askToJoin(turn, group, member))
  stopTimeout(turn, member, 'sync')
  startTimeout(turn, group, member, 'session')
  const assignment = assignmentBytes(assigned, metadata, turn.cluster.topics)
  return { errorCode: ErrorCode.NONE, protocolType, protocolName, assignment }
}

function heartbeat(turn: GroupTurn, group: ConsumerGroup, command: HeartbeatCommand): ErrorCode {
  const member = requireClassicMember(group, command)
  startTimeout(turn, group, member, 'session')
  // Normally ConsumerGroupHeartbeat requests trigger the assignor. If all members are classic, nobody sends those, so
  // trigger it here. That happens when the migration policy forbids downgrading the group.
  if (group.classicMemberCount === group.members.size) {
    updateEpoch(turn, group, null)
    updateTarget(turn, group)
  }
  const { epoch, state } = member.current
  const isWaiting = epoch === group.assignmentEpoch && state === MemberState.UNRELEASED && awaitsRelease(group, member)
  return isWaiting || group.isReconciled(member) ? ErrorCode.NONE : askToJoin(turn, group, member)
}

function askToJoin(turn: GroupTurn, group: ConsumerGroup, member: ConsumerMember): ErrorCode {
  if ((member.alarms.join?.at ?? Infinity) === Infinity) startTimeout(turn, group, member, 'join')
  return ErrorCode.REBALANCE_IN_PROGRESS
}

function requireClassicMember(group: ConsumerGroup, command: SyncCommand | HeartbeatCommand): ConsumerMember {
  const member = requireMember(group, command.memberId, command.groupInstanceId)
  if (member.metadata.classic === null) throw new ApiError(ErrorCode.UNKNOWN_MEMBER_ID)
  if (member.current.epoch !== command.generationId) throw new ApiError(ErrorCode.ILLEGAL_GENERATION)
  return member
}

/**
 * Handles a LeaveGroup. Administrators use it to remove members of both protocols, and may name a static member by its
 * instance id alone.
 */
function leave(turn: GroupTurn, group: ConsumerGroup, command: LeaveCommand): LeaveResponse {
  const leaving = new Set<ConsumerMember>()
  const members = command.members.map(({ memberId, groupInstanceId }) => {
    const member = groupInstanceId === null ? group.members.get(memberId) : group.staticMember(groupInstanceId)
    let errorCode: ErrorCode = ErrorCode.NONE
    if (member === undefined) errorCode = ErrorCode.UNKNOWN_MEMBER_ID
    else if (memberId !== '' && memberId !== member.memberId) errorCode = ErrorCode.FENCED_INSTANCE_ID
    else leaving.add(member)
    return { memberId, groupInstanceId, errorCode }
  })
  removeMembers(turn, group, [...leaving], 'it has left')
  return { members }
}
