/** Converts a classic group to a consumer group and back, in one atomic batch. Its offsets stay. */

import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { NO_ASSIGNMENT } from '../assignors/assignor.js'
import { ClassicGroup, type ClassicMember, NO_BYTES, newMember } from '../classic/group.js'
import { joinError, respondToJoin, respondToSync, syncError, watchSession } from '../classic/members.js'
import { prepareRebalance } from '../classic/rebalance.js'
import { putGroup } from '../group-table.js'
import { type GroupTurn, log, write } from '../group-turn.js'
import { listPartitions } from '../heartbeats.js'
import { capacityOf } from '../member-checks.js'
import { groupRecord } from '../records.js'
import { assignmentBytes, readEmbedded, withTopicIds } from './embedded-protocol.js'
import { ConsumerGroup } from './group.js'
import { type ConsumerMember, NO_METADATA, UNASSIGNED, withEpoch } from './member.js'
import {
  currentRecord,
  epochRecord,
  groupTombstones,
  memberRecord,
  targetEpochRecord,
  targetRecord,
} from './records.js'

const MALFORMED = 'the embedded consumer protocol is malformed'
const CUSTOM_ASSIGNOR =
  'an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade'

export function allowsMigration(turn: GroupTurn, direction: 'upgrade' | 'downgrade'): boolean {
  const policy = turn.cluster.broker['group.consumer.migration.policy'].toLowerCase()
  return policy === direction || policy === 'bidirectional'
}

/**
 * Builds the consumer group that a classic group would become, without changing anything. Throws ApiError if the group
 * cannot be upgraded.
 */
export function planUpgrade(turn: GroupTurn, classic: ClassicGroup): ConsumerGroup {
  const group = new ConsumerGroup(classic.groupId)
  if (classic.members.size === 0) return group
  if (!allowsMigration(turn, 'upgrade')) throw noUpgrade(classic, 'online upgrade is disabled')
  if (!classic.usesConsumerProtocol) throw noUpgrade(classic, 'the group does not use the consumer embedded protocol')
  if (classic.members.size > capacityOf(turn, group)) {
    throw noUpgrade(classic, 'the group size exceeds the consumer group maximum size')
  }
  // During the first rebalance the generation is 0, which is not a valid member epoch.
  group.epoch = Math.max(classic.generationId, 1)
  for (const member of classic.members.values()) planMember(turn, classic, member, group)
  return group
}

function planMember(turn: GroupTurn, classic: ClassicGroup, member: ClassicMember, group: ConsumerGroup): void {
  const { memberId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = member
  const assignment =
    member.assignment.length === 0 ? undefined : readEmbedded(ConsumerProtocolAssignment, member.assignment)
  if (assignment?.userData?.length) throw noUpgrade(classic, CUSTOM_ASSIGNOR)

  // Fall back to the member's first protocol: a member that has just joined may not support the group's current one.
  const protocol = protocols.find(({ name }) => name === classic.protocolName) ?? protocols[0]!
  const subscription = readEmbedded(ConsumerProtocolSubscription, protocol.metadata)
  if (assignment === null || subscription === null) throw noUpgrade(classic, MALFORMED)

  const assigned = withTopicIds(assignment?.assignedPartitions ?? [], turn.cluster.topics)
  // Refuse the upgrade if a partition does not exist or has two owners. Only a custom assignor can cause that.
  for (const { topicId, partitions } of assigned) {
    const { partitionCount } = turn.cluster.topics.byId(topicId)!
    const isInvalid = (index: number) => index < 0 || index >= partitionCount || group.isOwned(topicId, index)
    if (partitions.some(isInvalid)) throw noUpgrade(classic, CUSTOM_ASSIGNOR)
  }

  group.setMetadata(memberId, {
    ...NO_METADATA,
    instanceId: member.groupInstanceId,
    rackId: subscription.rackId || null,
    clientId,
    clientHost,
    topicNames: new Set(subscription.topics),
    rebalanceTimeoutMs,
    classic: { sessionTimeoutMs, protocols },
  })
  const { epoch } = group
  group.setCurrent(memberId, { ...UNASSIGNED, epoch, previousEpoch: epoch, assigned: withEpoch(assigned, epoch) })
}

function noUpgrade({ groupId }: ClassicGroup, reason: string): ApiError {
  const message = `Cannot upgrade classic group ${groupId} to consumer group because ${reason}.`
  return new ApiError(ErrorCode.GROUP_ID_NOT_FOUND, message)
}

/** Replaces a classic group by the consumer group from `planUpgrade`. An empty classic group is only deleted. */
export function upgrade(turn: GroupTurn, classic: ClassicGroup, planned: ConsumerGroup): void {
  const { groupId, epoch } = planned
  for (const member of classic.members.values()) {
    respondToJoin(turn, classic, member, joinError(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS))
    respondToSync(turn, member, syncError(ErrorCode.REBALANCE_IN_PROGRESS))
  }

  write(turn, [groupRecord(groupId, null)])
  const members = planned.orderedMembers()
  if (members.length === 0) return

  write(turn, [
    ...members.map(({ memberId, metadata }) => memberRecord(groupId, memberId, metadata)),
    // If the classic group was rebalancing, its assignment is incomplete. Store a wrong metadata hash (0), so that the
    // next heartbeat sees a change and starts a new assignment.
    epochRecord(
      groupId,
      epoch,
      classic.isIn('Stable') ? turn.cluster.topics.metadataHash(planned.topicCounts.keys()) : 0n,
    ),
    ...members.map(({ memberId, current }) => targetRecord(groupId, memberId, listPartitions(current.assigned))),
    targetEpochRecord(groupId, epoch, 0),
    ...members.map(({ memberId, current }) => currentRecord(groupId, memberId, current)),
  ])

  log(
    turn,
    'info',
    { group: groupId, members: members.length },
    `upgraded classic group ${groupId} to a consumer group`,
  )
}

/** Whether the group may become a classic group once the `leaving` members are gone. */
export function mayDowngrade(turn: GroupTurn, group: ConsumerGroup, leaving: readonly ConsumerMember[]): boolean {
  const count = group.members.size - leaving.length
  const classicCount = group.classicMemberCount - leaving.filter(({ metadata }) => metadata.classic !== null).length
  if (count === 0 || classicCount < count || count > turn.config.membersMax) return false
  return allowsMigration(turn, 'downgrade') && [...group.protocolCounts.values()].includes(group.classicMemberCount)
}

/** Replaces a consumer group by a classic group. If `reason` is not null, the classic group rebalances at once. */
export function downgrade(
  turn: GroupTurn,
  group: ConsumerGroup,
  leaving: readonly ConsumerMember[],
  reason: string | null,
): void {
  const { groupId } = group
  const classic = classicGroupFor(turn, group, new Set(leaving))
  write(turn, groupTombstones(group))
  putGroup(turn, classic)
  // If a rebalance is needed, store the group without a leader. After a failover, the missing leader tells the next
  // coordinator to start the rebalance.
  write(turn, [groupRecord(groupId, { ...classic.metadata(), leader: reason === null ? classic.leaderId : null })])
  for (const member of classic.members.values()) watchSession(turn, member)
  const fields = { group: groupId, members: classic.members.size }
  log(turn, 'info', fields, `downgraded consumer group ${groupId} to a classic group`)
  if (reason !== null) prepareRebalance(turn, classic, reason)
}

/** Builds a stable classic group in which each member's assignment is its target from the consumer group. */
function classicGroupFor(turn: GroupTurn, group: ConsumerGroup, leaving: ReadonlySet<ConsumerMember>): ClassicGroup {
  const { groupId } = group
  const classic = new ClassicGroup(groupId, turn.wallTimeMs)
  for (const { memberId, metadata } of group.orderedMembers().filter(member => !leaving.has(member))) {
    const facts = { ...metadata, ...metadata.classic!, memberId, groupInstanceId: metadata.instanceId }
    classic.add(newMember(groupId, { ...facts, assignment: NO_BYTES }), 'consumer')
  }
  classic.generationId = group.epoch
  classic.protocolName = classic.selectProtocol()
  classic.updateSubscribedTopics()
  for (const state of ['PreparingRebalance', 'CompletingRebalance', 'Stable'] as const)
    classic.transitionTo(state, turn.wallTimeMs)
  for (const member of classic.members.values()) {
    const target = group.targets.get(member.memberId) ?? NO_ASSIGNMENT
    member.assignment = assignmentBytes(target, classic.subscriptionOf(member), turn.cluster.topics)
  }
  return classic
}
