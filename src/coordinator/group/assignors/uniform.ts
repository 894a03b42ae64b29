/** The `uniform` assignor gives all members about the same number of partitions, and moves as few as possible. */

import { sum } from '../../../base/lists.js'
import { type AssignorGroup, type GroupAssignment, inBatches, type Work } from './assignor.js'
import { TargetDrafts } from './drafts.js'
import {
  existingTopics,
  orderedMembers,
  orderedNames,
  storedPartitions,
  storedTopicIds,
  TOPICS,
} from './input-order.js'
import { copiedSet } from './java/hash-table.js'
import { keepEarlierOwners, type Ownership, unownedOf } from './ownership.js'
import { type SubscribedTopic, subscribedTopics } from './subscriptions.js'
import { balanceByTopic } from './uniform-heterogeneous.js'

/** Partitions of one topic that need a new owner. */
interface FreePartitions {
  readonly topicId: string
  readonly partitions: readonly number[]
}

export function* assignUniform(group: AssignorGroup): Work<GroupAssignment> {
  const members = yield* orderedMembers(group)
  if (members.length === 0) return new Map()
  const drafts = new TargetDrafts(members)
  const topics = yield* subscribedTopics(group, members)
  const ownership = yield* keepEarlierOwners(drafts, topics.values())
  if (group.homogeneous) yield* balanceByQuota(ownership, yield* unownedPartitions(topics, ownership))
  else yield* balanceByTopic(ownership)
  return yield* drafts.finish()
}

function* unownedPartitions(
  subscribed: ReadonlyMap<string, SubscribedTopic>,
  { drafts, topics }: Ownership,
): Work<FreePartitions[]> {
  const names = orderedNames(drafts.members[0]!)
  const unowned: FreePartitions[] = []
  for (const { id } of copiedSet(TOPICS, existingTopics(subscribed, names), names.length).keys()) {
    const topic = topics.get(id)!
    unowned.push({ topicId: id, partitions: unownedOf(topic) })
    yield 1 + topic.partitionCount / 8
  }
  return unowned
}

/** Balances a group whose members all have the same subscription, by giving each an equal quota of partitions. */
function* balanceByQuota(ownership: Ownership, free: FreePartitions[]): Work<void> {
  const { drafts, loads } = ownership
  const total = sum([...ownership.topics.values()].map(topic => topic.partitionCount))
  const least = Math.floor(total / loads.length)
  let remainder = total % loads.length
  // `remainder` members get one extra partition. Prefer members that already own more than `least`, so that fewer
  // partitions move. Any extras left over go to the last members in the list.
  const quotas = loads.map((load, member) => {
    if (remainder === 0 || (load <= least && loads.length - member > remainder)) return least
    remainder--
    return least + 1
  })
  for (let member = 0; member < loads.length; member++) {
    if (loads[member]! > quotas[member]!) yield* revokeAbove(quotas[member]!, member, ownership, free)
  }

  let receiver = 0
  for (const { topicId, partitions } of free) {
    yield* inBatches(partitions, partition => {
      while (loads[receiver]! >= quotas[receiver]!) receiver++
      loads[receiver]!++
      drafts.add(receiver, topicId, partition)
      return 1
    })
  }
}

function* revokeAbove(quota: number, member: number, ownership: Ownership, free: FreePartitions[]): Work<void> {
  const { drafts, topics } = ownership
  const earlier = drafts.members[member]!.assignment
  let count = 0
  for (const topicId of storedTopicIds(earlier)) {
    const owners = topics.get(topicId)?.owners
    const stored = storedPartitions(earlier.get(topicId)!)
    const partitions = stored.filter(partition => owners?.[partition] === member && ++count > quota)
    for (const partition of partitions) drafts.remove(member, topicId, partition)
    free.push({ topicId, partitions })
    yield 2 * stored.length
  }
}
