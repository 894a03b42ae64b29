/** Adds and updates members. ConsumerGroupHeartbeat and JoinGroup share these steps. */

import { NO_ASSIGNMENT } from '../assignors/assignor.js'
import { type GroupTurn, write } from '../group-turn.js'
import { listPartitions, type PartitionList, requireRoom } from '../heartbeats.js'
import { expectFreePartitions } from '../invariants.js'
import { requireVacancy } from '../member-checks.js'
import { startTimeout, stopTimeout } from './fencing.js'
import type { ConsumerGroup } from './group.js'
import {
  type ConsumerMember,
  JOIN_EPOCH,
  type MemberMetadata,
  MemberState,
  NO_METADATA,
  sameCurrent,
  sameMetadata,
  sameNames,
} from './member.js'
import { nextAssignment } from './reconcile.js'
import { consumerRecords, currentRecord, memberRecord, targetRecord } from './records.js'
import { dropUnusedRegex } from './regex.js'
import { metadataBytes, newTopicsBytes } from './state-bytes.js'
import { chooseAssignor, updateEpoch } from './target.js'

export function requireCapacity(
  turn: GroupTurn,
  group: ConsumerGroup,
  memberId: string,
  instanceId: string | null,
): void {
  if (!group.members.has(memberId) && group.staticMember(instanceId) === undefined) requireVacancy(turn, group)
}

export interface MemberUpdate {
  readonly memberId: string
  /** The member as it was before this request, or the static member that it replaces. */
  readonly before: ConsumerMember | undefined
  readonly isReplacement: boolean
  readonly metadata: MemberMetadata
}

export function changesMember({ before, isReplacement, metadata }: MemberUpdate): boolean {
  return before === undefined || isReplacement || !sameMetadata(before.metadata, metadata)
}

/** Throws ApiError if the member's record is too large, or if the member and its topics exceed the memory budget. */
export function requireRoomFor(
  turn: GroupTurn,
  group: ConsumerGroup,
  { memberId, before, metadata }: MemberUpdate,
): void {
  const { groupId } = group
  let bytes = metadataBytes(memberId, metadata)
  if (before !== undefined) bytes -= metadataBytes(before.memberId, before.metadata)
  if (turn.groups.get(groupId) !== group) bytes += group.bytes
  bytes += newTopicsBytes(group, metadata.topicNames, turn.cluster.topics)
  requireRoom(turn, groupId, [memberRecord(groupId, memberId, metadata)], bytes)
}

/**
 * Stores a member's metadata, creating the group if needed. Bumps the group epoch if the change calls for a new
 * assignment. Returns whether the member's subscription has changed.
 */
export function updateMember(turn: GroupTurn, groupId: string, update: MemberUpdate): boolean {
  const { memberId, before, metadata } = update
  const old = before?.metadata ?? NO_METADATA
  const stored = turn.groups.get(groupId) as ConsumerGroup | undefined
  const assignor = chooseAssignor(turn.cluster, stored)
  if (update.isReplacement) replaceStatic(turn, stored!, before!, memberId)
  if (before === undefined || !sameMetadata(old, metadata)) write(turn, [memberRecord(groupId, memberId, metadata)])
  const group = turn.groups.get(groupId) as ConsumerGroup
  if ((old.classic === null) !== (metadata.classic === null)) {
    for (const timeout of ['revoke', 'join', 'sync'] as const) stopTimeout(turn, group.members.get(memberId)!, timeout)
  }
  dropUnusedRegex(turn, group, old.regex)
  const hasNewNames = !sameNames(old.topicNames, metadata.topicNames)
  const hasNewRegex = old.regex !== metadata.regex
  // A new regex bumps the group epoch only once its matching topics are known, so an unresolved one does not count.
  const hasNewTopics = hasNewNames || (hasNewRegex && (metadata.regex === '' || group.resolved.has(metadata.regex)))
  const reason = `member ${memberId} has ${before === undefined ? 'joined' : 'changed its subscription or assignor'}`
  updateEpoch(turn, group, hasNewTopics || assignor !== chooseAssignor(turn.cluster, group) ? reason : null)
  return hasNewNames || hasNewRegex
}

/** Moves the partitions and the target of a static member to its new member id, without a rebalance. */
function replaceStatic(turn: GroupTurn, group: ConsumerGroup, old: ConsumerMember, memberId: string): void {
  const { groupId } = group
  const overwritten = memberId === old.memberId ? undefined : group.members.get(memberId)?.metadata
  write(turn, [
    ...consumerRecords.memberTombstones(groupId, old.memberId),
    memberRecord(groupId, memberId, old.metadata),
    targetRecord(groupId, memberId, listPartitions(group.targets.get(old.memberId) ?? NO_ASSIGNMENT)),
    currentRecord(groupId, memberId, { ...old.current, epoch: JOIN_EPOCH, previousEpoch: JOIN_EPOCH }),
  ])
  if (overwritten === undefined) return
  // The new id belonged to another member, which is now overwritten. Rebalance to reassign that member's partitions.
  dropUnusedRegex(turn, group, overwritten.regex)
  updateEpoch(turn, group, `member ${memberId} has replaced member ${old.memberId}`)
}

/** Moves the member's current assignment one step towards its target assignment, and writes the result. */
export function reconcile(
  turn: GroupTurn,
  group: ConsumerGroup,
  member: ConsumerMember,
  owned: PartitionList | null,
  hasResubscribed: boolean,
): void {
  const next = nextAssignment(group, member, turn.cluster.topics, owned, hasResubscribed)
  if (sameCurrent(next, member.current)) return
  expectFreePartitions(group, member.current, next)
  write(turn, [currentRecord(group.groupId, member.memberId, next)])
  const mustRevoke = next.state === MemberState.UNREVOKED && member.metadata.classic === null
  if (mustRevoke) startTimeout(turn, group, member, 'revoke')
  else stopTimeout(turn, member, 'revoke')
}
