/** Handles ConsumerGroupHeartbeat. All checks come before the first write, so a refused request changes nothing. */

import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { ConsumerGroupHeartbeatRequest } from '#protocol/messages/consumer-group-heartbeat.js'
import type { Millis } from '../../../runtime/ports.js'
import { requireGroupOf } from '../group-table.js'
import { type GroupTurn, write } from '../group-turn.js'
import { pacedHeartbeatMs } from '../heartbeat-pace.js'
import { listPartitions, rejoinIfVanished } from '../heartbeats.js'
import { requireMember, unreleasedInstance } from '../member-checks.js'
import { removeMembers, startTimeout, stopTimeout } from './fencing.js'
import { ConsumerGroup } from './group.js'
import {
  type ConsumerMember,
  JOIN_EPOCH,
  type MemberMetadata,
  MemberState,
  NO_METADATA,
  NO_PARTITIONS,
  STATIC_LEAVE_EPOCH,
  samePartitions,
  withEpoch,
} from './member.js'
import {
  changesMember,
  type MemberUpdate,
  reconcile,
  requireCapacity,
  requireRoomFor,
  updateMember,
} from './membership.js'
import { planUpgrade, upgrade } from './migration.js'
import { currentRecord } from './records.js'
import { staleRegexes } from './regex.js'
import { updateEpoch, updateTarget } from './target.js'

export interface Heartbeat {
  /** The request. It has passed the checks of `heartbeatProblem` and has a member id. */
  readonly request: ConsumerGroupHeartbeatRequest
  readonly clientId: string
  readonly clientHost: string
  /** Why the regular expression of the request is invalid, or null. */
  readonly regexProblem: string | null
}

export interface ConsumerHeartbeatResult {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  readonly memberId: string | null
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: Millis
  /** The member's assignment, or null if it has not changed. */
  readonly assignment: { readonly topicPartitions: ReturnType<typeof listPartitions> } | null
  /** Regular expressions that the caller must match against the topics visible to this client. Internal only. */
  readonly staleRegexes: readonly string[] | null
}

export function heartbeatError(errorCode: ErrorCode, errorMessage: string | null): ConsumerHeartbeatResult {
  return {
    errorCode,
    errorMessage,
    memberId: null,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    assignment: null,
    staleRegexes: null,
  }
}

export function consumerHeartbeat(turn: GroupTurn, heartbeat: Heartbeat): ConsumerHeartbeatResult {
  const { request } = heartbeat
  const { groupId, memberId, memberEpoch, topicPartitions } = request
  rejoinIfVanished(turn, groupId, memberEpoch)
  if (memberEpoch < 0) return leave(turn, request)
  let group =
    memberEpoch === JOIN_EPOCH
      ? groupToJoin(turn, groupId)
      : requireGroupOf(turn, 'consumer', groupId, 'Consumer group')
  const update = admit(turn, group, heartbeat)
  let hasResubscribed = false
  if (changesMember(update)) {
    requireRoomFor(turn, group, update)
    const stored = turn.groups.get(groupId)
    if (stored?.type === 'classic') {
      upgrade(turn, stored, group)
      if (group.members.size > 0) startSessions(turn, requireGroupOf(turn, 'consumer', groupId))
    }
    hasResubscribed = updateMember(turn, groupId, update)
    group = requireGroupOf(turn, 'consumer', groupId)
  }
  updateEpoch(turn, group, null)
  updateTarget(turn, group, update.before?.memberId === memberId ? undefined : memberId)
  const member = group.members.get(memberId)!
  const { assigned } = member.current
  reconcile(turn, group, member, topicPartitions, hasResubscribed)
  startTimeout(turn, group, member, 'session')

  const stale = staleRegexes(turn, group)
  const isWaiting = stale !== null || group.epoch > group.assignmentEpoch || !group.isReconciled(member)
  const intervalMs = turn.cluster.optionsOf(groupId)['consumer.heartbeat.interval.ms']
  const hasAssignment = isFull(request) || !samePartitions(assigned, member.current.assigned)
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    memberId,
    memberEpoch: member.current.epoch,
    heartbeatIntervalMs: pacedHeartbeatMs(turn, group, intervalMs, isWaiting),
    assignment: hasAssignment ? { topicPartitions: listPartitions(member.current.assigned) } : null,
    staleRegexes: stale,
  }
}

/** Starts the deadlines of all members of a group that was loaded or upgraded. */
export function startSessions(turn: GroupTurn, group: ConsumerGroup): void {
  for (const member of group.members.values()) {
    startTimeout(turn, group, member, 'session')
    const { state, epoch } = member.current
    const isRevoking = state === MemberState.UNREVOKED && epoch !== STATIC_LEAVE_EPOCH
    if (isRevoking) startTimeout(turn, group, member, member.metadata.classic === null ? 'revoke' : 'join')
  }
}

/** Whether the heartbeat is a full one, not a delta. Clients send it on joining or if a response may be lost. */
function isFull(request: ConsumerGroupHeartbeatRequest): boolean {
  const hasSubscription = request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null
  return hasSubscription && request.rebalanceTimeoutMs !== -1 && request.topicPartitions !== null
}

/** Returns the group to validate a join against. For a missing or classic group, it builds a draft consumer group. */
function groupToJoin(turn: GroupTurn, groupId: string): ConsumerGroup {
  const group = turn.groups.get(groupId)
  if (group === undefined) return new ConsumerGroup(groupId)
  return group.type === 'classic' ? planUpgrade(turn, group) : requireGroupOf(turn, 'consumer', groupId)
}

function admit(turn: GroupTurn, group: ConsumerGroup, heartbeat: Heartbeat): MemberUpdate {
  const { request, regexProblem } = heartbeat
  const { memberId, instanceId } = request
  requireCapacity(turn, group, memberId, instanceId)
  const isJoining = request.memberEpoch === JOIN_EPOCH
  const replaced = isJoining ? group.staticMember(instanceId) : undefined
  // A static member must leave before another takes its instance id. Classic static members never send a leave request,
  // so they can be replaced at any time.
  if (replaced?.metadata.classic === null && replaced.current.epoch !== STATIC_LEAVE_EPOCH) {
    throw unreleasedInstance(memberId, instanceId!, replaced.memberId)
  }
  const before = isJoining ? (replaced ?? group.members.get(memberId)) : requireMember(group, memberId, instanceId)
  if (!isJoining) requireEpoch(before!, request)
  const metadata = mergeMetadata(before?.metadata ?? NO_METADATA, heartbeat)
  if (regexProblem !== null && !group.regexCounts.has(metadata.regex)) {
    const message = `SubscribedTopicRegex \`${metadata.regex}\` is not a valid regular expression: ${regexProblem}.`
    throw new ApiError(ErrorCode.INVALID_REGULAR_EXPRESSION, message)
  }
  return { memberId, before, isReplacement: replaced !== undefined, metadata }
}

function requireEpoch(
  { current }: ConsumerMember,
  { memberEpoch, topicPartitions }: ConsumerGroupHeartbeatRequest,
): void {
  if (memberEpoch !== current.epoch) {
    // A member may send its previous epoch, because the response with the new epoch may have been lost.
    const isRetry =
      memberEpoch < current.epoch &&
      memberEpoch === current.previousEpoch &&
      topicPartitions?.every(({ topicId, partitions }) => {
        const assigned = current.assigned.get(topicId)
        return assigned !== undefined && partitions.every(index => assigned.has(index))
      })
    const relation = memberEpoch > current.epoch ? 'greater' : 'smaller'
    if (!isRetry)
      throw fenced(
        `has a ${relation} member epoch (${memberEpoch}) than the one known by the group coordinator (${current.epoch})`,
      )
  }
  if (current.state > MemberState.UNRELEASED && topicPartitions?.length !== 0) throw fenced('is in a unknown state')
}

function fenced(problem: string): ApiError {
  const message = `The consumer group member ${problem}. The member must abandon all its partitions and rejoin.`
  return new ApiError(ErrorCode.FENCED_MEMBER_EPOCH, message)
}

/** Merges a heartbeat into the member's metadata. Fields that the heartbeat omits keep their old values. */
function mergeMetadata(old: MemberMetadata, { request, clientId, clientHost }: Heartbeat): MemberMetadata {
  const { instanceId, rackId, subscribedTopicNames, subscribedTopicRegex, serverAssignor } = request
  const hasFields =
    (rackId ?? subscribedTopicNames ?? subscribedTopicRegex ?? serverAssignor) !== null ||
    request.rebalanceTimeoutMs !== -1
  const isSameClient =
    (instanceId ?? old.instanceId) === old.instanceId && clientId === old.clientId && clientHost === old.clientHost
  // Reuse the old object if nothing has changed. V8 allocates these objects directly in its old generation, so a new
  // one for each heartbeat would make garbage collection expensive.
  if (!hasFields && isSameClient && old.classic === null) return old
  return {
    instanceId: instanceId ?? old.instanceId,
    rackId: rackId ?? old.rackId,
    clientId,
    clientHost,
    topicNames: subscribedTopicNames === null ? old.topicNames : new Set(subscribedTopicNames),
    regex: subscribedTopicRegex ?? old.regex,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    serverAssignor: serverAssignor ?? old.serverAssignor,
    classic: null,
  }
}

function leave(turn: GroupTurn, request: ConsumerGroupHeartbeatRequest): ConsumerHeartbeatResult {
  const { groupId, memberId, memberEpoch } = request
  const group = requireGroupOf(turn, 'consumer', groupId)
  const member = requireMember(group, memberId, request.instanceId)
  if (memberEpoch === STATIC_LEAVE_EPOCH) {
    // The static member will rejoin with epoch 0. Mark its partitions as owned since epoch 0, so that it can commit.
    const assigned = withEpoch(listPartitions(member.current.assigned), JOIN_EPOCH)
    const current = { ...member.current, epoch: memberEpoch, assigned, revoking: NO_PARTITIONS }
    write(turn, [currentRecord(groupId, memberId, current)])
    stopTimeout(turn, member, 'revoke')
  } else {
    removeMembers(turn, group, [member], 'it has left')
  }
  return { ...heartbeatError(ErrorCode.NONE, null), memberId, memberEpoch }
}
