/**
 * Moves one member towards its target assignment. There is one owner per partition: a member gets a partition only
 * after the previous owner has revoked it.
 *
 *   STABLE --loses partitions--> UNREVOKED --has revoked them: new epoch--> UNRELEASED --gets the rest--> STABLE
 *
 * In UNREVOKED, the member still has partitions to give up, and keeps its old epoch. In UNRELEASED, it waits for other
 * members to give up its new partitions. It skips a state in which it has nothing to wait for.
 */

import { entryOf } from '../../../base/lists.js'
import { NO_ASSIGNMENT } from '../assignors/assignor.js'
import type { PartitionList } from '../heartbeats.js'
import type { TopicView } from '../topic-view.js'
import type { ConsumerGroup } from './group.js'
import {
  type ConsumerMember,
  type CurrentAssignment,
  MemberState,
  mergePartitions,
  NO_PARTITIONS,
  type PartitionEpochs,
} from './member.js'

type Partitions = Map<string, Map<number, number>>

/** Computes a member's next assignment. `owned` is the heartbeat's list of owned partitions, or null if omitted. */
export function nextAssignment(
  group: ConsumerGroup,
  member: ConsumerMember,
  topics: TopicView,
  owned: PartitionList | null,
  hasResubscribed: boolean,
): CurrentAssignment {
  const { current } = member
  const isRevoking = current.state === MemberState.UNREVOKED && (owned === null || ownsAny(owned, current.revoking))
  if (!isRevoking && !group.isReconciled(member)) return towardsTarget(group, member, topics, owned)
  return hasResubscribed ? withoutUnsubscribed(group, member, topics, owned) : current
}

function towardsTarget(
  group: ConsumerGroup,
  member: ConsumerMember,
  topics: TopicView,
  owned: PartitionList | null,
): CurrentAssignment {
  const { current } = member
  // Drop topics that the member no longer subscribes to, because the target may be older than the subscription.
  const target = new Map(group.targets.get(member.memberId))
  for (const topicId of target.keys()) if (!group.subscribes(member, topics.byId(topicId))) target.delete(topicId)
  const { kept, lost } = split(current.assigned, (topicId, index) => target.get(topicId)?.has(index) === true)
  if (ownsAny(owned, lost)) return unrevoked(current, kept, lost)
  const epoch = group.assignmentEpoch
  let state: number = MemberState.STABLE
  for (const [topicId, partitions] of target) {
    for (const index of partitions) {
      if (kept.get(topicId)?.has(index)) continue
      if (group.isOwned(topicId, index) && !current.revoking.get(topicId)?.has(index)) state = MemberState.UNRELEASED
      else add(kept, topicId, index, epoch)
    }
  }
  return { epoch, previousEpoch: current.epoch, state, assigned: kept, revoking: NO_PARTITIONS }
}

/** Takes away the topics that a member no longer subscribes to, without waiting for a new target assignment. */
function withoutUnsubscribed(
  group: ConsumerGroup,
  member: ConsumerMember,
  topics: TopicView,
  owned: PartitionList | null,
): CurrentAssignment {
  const { current } = member
  const { kept, lost } = split(current.assigned, topicId => group.subscribes(member, topics.byId(topicId)))
  if (lost.size === 0) return current
  const revoking = mergePartitions(current.revoking, lost)
  if (ownsAny(owned, revoking)) return unrevoked(current, kept, revoking)
  return { ...current, previousEpoch: current.epoch, assigned: kept }
}

/** Whether this member is waiting for a partition that another member has not revoked yet. */
export function awaitsRelease(group: ConsumerGroup, { memberId, current }: ConsumerMember): boolean {
  for (const [topicId, partitions] of group.targets.get(memberId) ?? NO_ASSIGNMENT) {
    const assigned = current.assigned.get(topicId)
    for (const index of partitions) if (!assigned?.has(index) && group.isOwned(topicId, index)) return true
  }
  return false
}

function unrevoked(
  { epoch }: CurrentAssignment,
  assigned: PartitionEpochs,
  revoking: PartitionEpochs,
): CurrentAssignment {
  return { epoch, previousEpoch: epoch, state: MemberState.UNREVOKED, assigned, revoking }
}

function ownsAny(owned: PartitionList | null, topics: PartitionEpochs): boolean {
  if (owned === null) return topics.size > 0
  return owned.some(({ topicId, partitions }) => partitions.some(index => topics.get(topicId)?.has(index)))
}

function split(topics: PartitionEpochs, keeps: (topicId: string, index: number) => boolean) {
  const kept: Partitions = new Map()
  const lost: Partitions = new Map()
  for (const [topicId, partitions] of topics) {
    for (const [index, epoch] of partitions) add(keeps(topicId, index) ? kept : lost, topicId, index, epoch)
  }
  return { kept, lost }
}

function add(topics: Partitions, topicId: string, index: number, epoch: number): void {
  entryOf(topics, topicId, () => new Map()).set(index, epoch)
}
