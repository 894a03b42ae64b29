/** The `uniform` assignor gives all members about the same number of partitions, and moves as few as possible. */

import type { AssignorGroup, GroupAssignment, Work } from './assignor.js'
import { finishAll, TargetDraft } from './draft.js'
import {
  existingTopics,
  orderedMembers,
  orderedNames,
  storedPartitions,
  storedTopicIds,
  TOPICS,
} from './input-order.js'
import { copiedSet } from './java/hash-table.js'
import { keepEarlierOwners, NO_OWNER, type Ownership } from './ownership.js'
import { subscribedTopics } from './subscriptions.js'
import { balanceByTopic } from './uniform-heterogeneous.js'

interface Partition {
  readonly topicId: string
  readonly partition: number
}

export function* assignUniform(group: AssignorGroup): Work<GroupAssignment> {
  const members = yield* orderedMembers(group)
  if (members.length === 0) return new Map()
  const drafts = members.map(member => new TargetDraft(member))
  const ownership = yield* keepEarlierOwners(drafts, (yield* subscribedTopics(group, members)).values())
  if (group.homogeneous) yield* balanceByQuota(ownership, yield* unownedPartitions(group, ownership))
  else yield* balanceByTopic(ownership)
  return yield* finishAll(drafts)
}

function* unownedPartitions(group: AssignorGroup, { drafts, topics }: Ownership): Work<Partition[]> {
  const names = orderedNames(drafts[0]!.member)
  const unowned: Partition[] = []
  for (const { id } of copiedSet(TOPICS, existingTopics(group, names), names.length).keys()) {
    const { owners } = topics.get(id)!
    owners.forEach((owner, partition) => {
      if (owner === NO_OWNER) unowned.push({ topicId: id, partition })
    })
    yield 1 + owners.length / 8
  }
  return unowned
}

/** Balances a group whose members all have the same subscription, by giving each an equal quota of partitions. */
function* balanceByQuota(ownership: Ownership, free: Partition[]): Work<void> {
  const { drafts, loads } = ownership
  const total = loads.reduce((sum, load) => sum + load, free.length)
  const least = Math.floor(total / drafts.length)
  let remainder = total % drafts.length
  // `remainder` members get one extra partition. Prefer members that already own more than `least`, so that fewer
  // partitions move. Any extras left over go to the last members in the list.
  const quotas = loads.map((load, member) => {
    if (remainder === 0 || (load <= least && drafts.length - member > remainder)) return least
    remainder--
    return least + 1
  })
  for (const [member, quota] of quotas.entries()) {
    if (loads[member]! > quota) yield* revokeAbove(quota, member, ownership, free)
  }
  let next = 0
  for (const [member, draft] of drafts.entries()) {
    for (let load = loads[member]!; load < quotas[member]!; load++) {
      const { topicId, partition } = free[next++]!
      draft.add(topicId, partition)
      yield 2
    }
  }
}

function* revokeAbove(quota: number, member: number, { drafts, topics }: Ownership, free: Partition[]): Work<void> {
  const draft = drafts[member]!
  const earlier = draft.member.assignment
  let count = 0
  for (const topicId of storedTopicIds(earlier)) {
    const owners = topics.get(topicId)?.owners
    for (const partition of storedPartitions(earlier.get(topicId)!)) {
      if (owners?.[partition] !== member || ++count <= quota) continue
      draft.remove(topicId, partition)
      free.push({ topicId, partition })
      yield 1
    }
    yield 2 * earlier.get(topicId)!.size
  }
}
