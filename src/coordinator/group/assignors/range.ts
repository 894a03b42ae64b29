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
import { orderedMembers, orderedNames } from './input-order.js'
import { buildTable, capacityFor, STRINGS, UUIDS } from './java/hash-table.js'
import { type SubscribedTopic, subscribedTopics } from './subscriptions.js'

export function* assignRange(group: AssignorGroup): Work<GroupAssignment> {
  const members = yield* orderedMembers(group)
  const result = new Map(members.map(member => [member.memberId, member.assignment]))
  if (members.length === 0) return result
  yield members.length
  members.sort(staticFirst)
  yield members.length
  const topics = yield* subscribedTopics(group, members)
  const topicsOf = (names: string[]) => names.map(name => topics.get(name)).filter(topic => topic !== undefined)
  const targets = members.map(() => new Map<string, Set<number>>())
  for (const topic of group.homogeneous ? topicsOf(orderedNames(members[0]!)) : topics.values()) {
    yield* divide(topic, targets)
  }

  const inRecordOrder = (target: Assignment, member: AssignorMember): Assignment => {
    if (target.size <= 1) return target
    if (group.homogeneous) return hashed(target, target.keys(), topics.size)
    const names = orderedNames(member)
    const ids = topicsOf(names)
      .map(topic => topic.id)
      .filter(id => target.has(id))
    return hashed(target, ids, names.length)
  }
  for (const [index, member] of members.entries()) {
    const target = targets[index]!
    if (!sameAssignment(target, member.assignment)) result.set(member.memberId, inRecordOrder(target, member))
    yield countSteps(target) + (group.homogeneous ? 0 : member.topicNames.size + (member.regexTopicNames?.size ?? 0))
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

function* divide(
  { id, partitionCount, subscribers }: SubscribedTopic,
  targets: Map<string, Set<number>>[],
): Work<void> {
  for (let position = 0, next = 0; next < partitionCount; position++) {
    const end = next + Math.ceil((partitionCount - next) / (subscribers.length - position))
    const partitions = new Set<number>()
    while (next < end) partitions.add(next++)
    targets[subscribers[position]!]!.set(id, partitions)
    yield 1 + partitions.size / 4
  }
}

function hashed(target: Assignment, topicIds: Iterable<string>, expectedSize: number): Assignment {
  const ordered = new Map<string, ReadonlySet<number>>()
  for (const id of buildTable(UUIDS, topicIds, capacityFor(expectedSize)).keys()) ordered.set(id, target.get(id)!)
  return ordered
}
