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
  sameAssignment,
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

  // These are the topics of the current member that still have free partitions.
  let open = existingTopics(topics, orderedNames(members[0]!))
  for (const member of members) {
    const names = group.homogeneous ? undefined : orderedNames(member)
    if (names !== undefined) open = existingTopics(topics, names)
    open = open.filter(topic => topic.next < topic.partitionCount)
    const capacity = capacityFor(names?.length ?? topics.size)
    const target = takeRanges(open.length <= 1 ? open : buildTable<DividedTopic>(TOPICS, open, capacity).keys())
    if (!sameAssignment(target, member.assignment)) result.set(member.memberId, target)
    yield 2 * countSteps(target) + (names?.length ?? 0)
  }
  return result
}

/** Sorts static members first, by instance id, so that they keep their partitions when their member id changes. */
function staticFirst(a: AssignorMember, b: AssignorMember): number {
  return (
    Number(typeof b.instanceId === 'string') - Number(typeof a.instanceId === 'string') ||
    STRINGS.compare(a.instanceId ?? a.memberId, b.instanceId ?? b.memberId)
  )
}

/** Takes the next subscriber's partitions of each topic. Topics that are divided alike share one set. */
function takeRanges(topics: readonly DividedTopic[]): Assignment {
  const target = new Map<string, ReadonlySet<number>>()
  let range: Set<number> | undefined
  let rangeStart = 0
  for (const topic of topics) {
    const count = Math.ceil((topic.partitionCount - topic.next) / topic.subscribersLeft--)
    if (range?.size !== count || rangeStart !== topic.next) {
      rangeStart = topic.next
      range = new Set()
      while (range.size < count) range.add(rangeStart + range.size)
    }
    topic.next += count
    target.set(topic.id, range)
  }
  return target
}
