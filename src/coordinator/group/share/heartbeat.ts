/** ShareGroupHeartbeat: members join, get their partitions, and leave. */

import { ApiError, ErrorCode } from '#protocol/errors.js'
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '#protocol/messages/share-group-heartbeat.js'
import { NO_ASSIGNMENT, sameAssignment } from '../assignors/assignor.js'
import { assignSimple } from '../assignors/simple.js'
import { sameNames } from '../consumer/member.js'
import { requireGroupOf } from '../group-table.js'
import { type GroupTurn, groupAlarm, log, reportRebalance, write } from '../group-turn.js'
import { pacedAssignmentMs, pacedHeartbeatMs } from '../heartbeat-pace.js'
import { listPartitions, mayAssign, rejoinIfVanished, requireRoom } from '../heartbeats.js'
import { requireVacancy, unknownMember } from '../member-checks.js'
import { assignTargets, stableLookup } from '../target-assignment.js'
import {
  findShareGroup,
  newMember,
  type ShareGroup,
  type ShareMember,
  shareGroupBytes,
  shareMemberBytes,
} from './group.js'
import { markSubscribedPartitions, raiseEpoch } from './partitions.js'
import { shareRecords } from './records.js'

export type ShareClient = Pick<ShareMember, 'clientId' | 'clientHost'>

export interface ShareHeartbeatResult {
  readonly response: ShareGroupHeartbeatResponse
  /** Whether the caller must initialize share state for the group. See partitions.ts. */
  readonly needsState: boolean
}

/** The `state` code in a member's assignment record. Members of share groups are always stable. */
const STABLE = 0

export function shareHeartbeat(
  turn: GroupTurn,
  request: ShareGroupHeartbeatRequest,
  client: ShareClient,
): ShareHeartbeatResult {
  const { groupId, memberId, memberEpoch } = request
  if (memberEpoch === -1) return leave(turn, groupId, memberId)

  rejoinIfVanished(turn, groupId, memberEpoch)
  const before = admit(turn, request)
  const hasOtherTopics = updateMember(turn, before, request, client)

  const group = requireGroupOf(turn, 'share', groupId)
  const { version } = turn.cluster.topics
  const mustCheck = group.checkedVersion !== version
  const reason = hasOtherTopics
    ? `member ${memberId} ${before === undefined ? 'joins' : 'subscribes to other topics'}`
    : mustCheck
      ? reasonToRebalance(turn, group)
      : null
  if (reason !== null) rebalance(turn, group, reason)

  const options = turn.cluster.optionsOf(groupId)
  if (group.assignmentEpoch < group.epoch && !group.isAssigning) {
    const intervalMs = pacedAssignmentMs(turn, group, options['share.assignment.interval.ms'])
    const joiningMemberId = before === undefined ? memberId : undefined
    if (mayAssign(turn, group.assignmentTimestampMs, intervalMs)) assign(turn, group, joiningMemberId)
  }

  const member = reconcile(turn, group, memberId, reason !== null)
  watchSession(turn, group, memberId)
  if (mustCheck && markSubscribedPartitions(turn, group)) group.checkedVersion = version

  const isNews =
    request.subscribedTopicNames !== null || !sameAssignment(before?.assigned ?? NO_ASSIGNMENT, member.assigned)
  const isWaiting = member.epoch < group.epoch || group.initializeAt !== Infinity
  const response = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: member.epoch,
    heartbeatIntervalMs: pacedHeartbeatMs(turn, group, options['share.heartbeat.interval.ms'], isWaiting),
    assignment: isNews ? { topicPartitions: listPartitions(member.assigned) } : null,
  }
  return { response, needsState: group.initializeAt <= turn.now }
}

/** Checks a heartbeat, and returns its member, or undefined for a new member. Throws ApiError to refuse it. */
function admit(
  turn: GroupTurn,
  { groupId, memberId, memberEpoch }: ShareGroupHeartbeatRequest,
): ShareMember | undefined {
  const group = findShareGroup(turn, groupId)
  if (group === undefined) {
    if (memberEpoch === 0) return undefined
    throw new ApiError(ErrorCode.GROUP_ID_NOT_FOUND, `Share group ${groupId} not found.`)
  }
  const member = group.members.get(memberId)
  if (member === undefined) requireVacancy(turn, group)
  if (memberEpoch === 0) return member
  if (member === undefined) throw unknownMember(groupId, memberId)
  const isGreater = memberEpoch > member.epoch
  // Accept the previous epoch too, because the member may have missed the last response.
  if (memberEpoch === member.epoch || (!isGreater && memberEpoch === member.previousEpoch)) return member
  const previous = isGreater ? '' : `, and it does not match the previous member epoch (${member.previousEpoch})`
  throw new ApiError(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `The share group member has a ${isGreater ? 'greater' : 'smaller'} member epoch (${memberEpoch}) than the one ` +
      `known by the group coordinator (${member.epoch})${previous}. The member must abandon all its partitions and rejoin.`,
  )
}

/** Writes the member's metadata if it has changed. Returns whether the subscribed topics have changed. */
function updateMember(
  turn: GroupTurn,
  known: ShareMember | undefined,
  request: ShareGroupHeartbeatRequest,
  { clientId, clientHost }: ShareClient,
): boolean {
  const { groupId, memberId } = request
  const before = known ?? newMember(memberId)
  const rackId = request.rackId ?? before.rackId
  const topicNames = request.subscribedTopicNames === null ? before.topicNames : new Set(request.subscribedTopicNames)
  const hasOtherTopics = !sameNames(before.topicNames, topicNames)
  if (!hasOtherTopics && rackId === before.rackId && clientId === before.clientId && clientHost === before.clientHost)
    return false
  const value = { rackId, clientId, clientHost, subscribedTopicNames: [...topicNames].sort() }
  const records = [shareRecords.record('member', { groupId, memberId }, value)]
  const growth = shareMemberBytes({ ...before, rackId, clientId, topicNames }) - shareMemberBytes(known)
  requireRoom(turn, groupId, records, growth + (turn.groups.has(groupId) ? 0 : shareGroupBytes(groupId)))
  write(turn, records)
  if (known === undefined)
    log(turn, 'info', { group: groupId, member: memberId }, `member ${memberId} joins share group ${groupId}`)
  return hasOtherTopics
}

function reasonToRebalance(turn: GroupTurn, group: ShareGroup): string | null {
  const { topics } = turn.cluster
  if (topics.metadataHash(group.subscribers.keys()) !== group.metadataHash) return 'the subscribed topics have changed'
  // An assignment is already pending, and it will include any new partitions.
  if (group.assignmentEpoch < group.epoch) return null
  const unassigned = new Map<string, Set<number>>()
  for (const name of group.subscribers.keys()) {
    const topic = topics.byName(name)
    if (topic !== undefined) unassigned.set(topic.id, new Set(group.partitions?.initialized.get(topic.id)))
  }
  for (const target of group.targets.values()) {
    for (const [topicId, partitions] of target)
      for (const partition of partitions) unassigned.get(topicId)?.delete(partition)
  }
  return [...unassigned.values()].some(({ size }) => size > 0)
    ? 'the share state of new partitions is initialized'
    : null
}

export function rebalance(turn: GroupTurn, group: ShareGroup, reason: string): void {
  reportRebalance(turn, group, group.epoch, reason)
  raiseEpoch(turn, group, turn.cluster.topics.metadataHash(group.subscribers.keys()))
}

function assign(turn: GroupTurn, group: ShareGroup, joiningMemberId: string | undefined): void {
  const { groupId, members, epoch } = group
  const { cluster } = turn
  const assignor = assignSimple({
    members: Array.from(members.values(), ({ memberId, topicNames }) => ({
      memberId,
      topicNames,
      assignment: group.targets.get(memberId) ?? NO_ASSIGNMENT,
    })),
    joiningMemberId,
    memberCountMax: group.memberCountMax,
    homogeneous: [...group.subscribers.values()].every(count => count === members.size),
    assignable: group.partitions?.initialized ?? NO_ASSIGNMENT,
    topic: stableLookup(name => cluster.topics.byName(name)),
  })
  assignTargets(turn, group, {
    mayPause: cluster.optionsOf(groupId)['share.assignor.offload.enable'],
    assignor,
    recordOf: (memberId, target) =>
      shareRecords.record('target', { groupId, memberId }, { topicPartitions: listPartitions(target) }),
    finish: later => writeTargetEpoch(later, { groupId, epoch }, Math.floor(later.wallTimeMs)),
  })
}

function writeTargetEpoch(
  turn: GroupTurn,
  { groupId, epoch }: Pick<ShareGroup, 'groupId' | 'epoch'>,
  assignmentTimestamp: number,
): void {
  write(turn, [shareRecords.record('targetEpoch', { groupId }, { assignmentEpoch: epoch, assignmentTimestamp })])
}

/** Makes a member's target assignment its current one, leaving out topics that it no longer subscribes to. */
function reconcile(turn: GroupTurn, group: ShareGroup, memberId: string, hasRebalanced: boolean): ShareMember {
  const member = group.members.get(memberId)!
  const isCurrent = member.epoch === group.assignmentEpoch
  if (isCurrent && !hasRebalanced) return member
  const assigned = new Map(group.targets.get(memberId))
  for (const topicId of assigned.keys()) {
    const topic = turn.cluster.topics.byId(topicId)
    if (topic === undefined || !member.topicNames.has(topic.name)) assigned.delete(topicId)
  }
  if (isCurrent && sameAssignment(assigned, member.assigned)) return member
  const value = {
    memberEpoch: group.assignmentEpoch,
    previousMemberEpoch: isCurrent ? member.previousEpoch : member.epoch,
    state: STABLE,
    assignedPartitions: listPartitions(assigned),
  }
  write(turn, [shareRecords.record('current', { groupId: group.groupId, memberId }, value)])
  return group.members.get(memberId)!
}

function leave(turn: GroupTurn, groupId: string, memberId: string): ShareHeartbeatResult {
  const group = requireGroupOf(turn, 'share', groupId)
  if (!group.members.has(memberId)) throw unknownMember(groupId, memberId)
  removeMember(turn, group, memberId, 'it leaves')
  return {
    response: { errorCode: ErrorCode.NONE, memberId, memberEpoch: -1, heartbeatIntervalMs: 0 },
    needsState: false,
  }
}

/** Restarts the session timeout of a member. */
export function watchSession(turn: GroupTurn, group: ShareGroup, memberId: string): void {
  let session = group.sessions.get(memberId)
  if (session === undefined) {
    const { groupId } = group
    session = groupAlarm(later =>
      removeMember(later, requireGroupOf(later, 'share', groupId), memberId, 'its session has expired'),
    )
    group.sessions.set(memberId, session)
  }
  turn.deadlines.set(session, turn.now + turn.cluster.optionsOf(group.groupId)['share.session.timeout.ms'])
}

export function removeMember(turn: GroupTurn, group: ShareGroup, memberId: string, why: string): void {
  const { groupId } = group
  log(
    turn,
    'info',
    { group: groupId, member: memberId },
    `removing member ${memberId} from share group ${groupId}: ${why}`,
  )
  turn.deadlines.clear(group.sessions.get(memberId)!)
  group.sessions.delete(memberId)
  write(turn, shareRecords.memberTombstones(groupId, memberId))
  rebalance(turn, group, `member ${memberId} is removed: ${why}`)
  // Reset the assignment time of an empty group to 0, so that the next member gets its assignment without delay.
  if (group.members.size === 0) writeTargetEpoch(turn, group, 0)
}
