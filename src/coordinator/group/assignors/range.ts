/**
 * The `range` assignor: each subscriber gets consecutive partitions of a topic. Topics with the same subscribers and
 * the same number of partitions are divided alike, so that a consumer can join them by key.
 */
import {
  type Assignment,
  type AssignorGroup,
  type AssignorMember,
  countSteps,
  type GroupAssignment,
  inBatches,
  samePartitions,
  type Work,
} from './assignor.js'
import { existingTopics, type HashedTopic, orderedMembers, orderedNames, TOPICS } from './input-order.js'
import { buildTable, capacityFor, STRINGS } from './java/hash-table.js'
import { subscribedTopics } from './subscriptions.js'

interface DividedTopic extends HashedTopic {
  readonly partitionCount: number
  /** The first partition that has no owner yet. */
  next: number
  subscribersLeft: number
}

export function* assignRange(group: AssignorGroup): Work<GroupAssignment> {
  const members = yield* orderedMembers(group)
  const result = new Map<string, Assignment>()
  for (const { memberId, assignment } of members) result.set(memberId, assignment)
  if (members.length === 0) return result
  yield members.length
  members.sort(staticFirst)
  yield members.length

  const topics = new Map<string, DividedTopic>()
  for (const { name, id, hash, partitionCount, subscribers } of (yield* subscribedTopics(group, members)).values()) {
    topics.set(name, { id, hash, partitionCount, next: 0, subscribersLeft: subscribers.length })
  }

  let names = orderedNames(members[0]!)
  let open = openTopics(topics, names, topics.size)
  yield* inBatches(members, member => {
    if (!group.homogeneous) names = orderedNames(member)
    const isOutdated = !group.homogeneous || !open.every(isOpen)
    if (isOutdated) open = openTopics(topics, names, group.homogeneous ? topics.size : names.length)
    const target = takeRanges(open, member.assignment)
    if (target !== member.assignment) result.set(member.memberId, target)
    return 2 * countSteps(target) + (isOutdated ? names.length : 0)
  })
  return result
}

/** Sorts static members first, by instance id, so that they keep their partitions when their member id changes. */
function staticFirst(a: AssignorMember, b: AssignorMember): number {
  return (
    Number(typeof b.instanceId === 'string') - Number(typeof a.instanceId === 'string') ||
    STRINGS.compare(a.instanceId ?? a.memberId, b.instanceId ?? b.memberId)
  )
}

function isOpen(topic: DividedTopic): boolean {
  return topic.next < topic.partitionCount
}

/** Lists the named topics that still have free partitions, in the order of a target that is sized for `size` topics. */
function openTopics(topics: ReadonlyMap<string, DividedTopic>, names: readonly string[], size: number): DividedTopic[] {
  const open = existingTopics(topics, names).filter(isOpen)
  return open.length <= 1 ? open : buildTable<DividedTopic>(TOPICS, open, capacityFor(size)).keys()
}

/** Takes the next subscriber's partitions of each topic. Returns `earlier` if it has just those. */
function takeRanges(topics: readonly DividedTopic[], earlier: Assignment): Assignment {
  // Topics that are divided alike share one set.
  let range: Set<number> | undefined
  let rangeStart = 0
  const ranges = topics.map(topic => {
    const count = Math.ceil((topic.partitionCount - topic.next) / topic.subscribersLeft--)
    if (range?.size !== count || rangeStart !== topic.next) {
      rangeStart = topic.next
      range = new Set()
      while (range.size < count) range.add(rangeStart + range.size)
    }
    topic.next += count
    return range
  })

  if (earlier.size === topics.length && topics.every(({ id }, at) => samePartitions(ranges[at]!, earlier.get(id))))
    return earlier
  const target = new Map<string, ReadonlySet<number>>()
  for (let at = 0; at < topics.length; at++) target.set(topics[at]!.id, ranges[at]!)
  return target
}
