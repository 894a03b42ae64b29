/** The order in which Kafka's coordinator presents members, subscriptions and earlier targets to an assignor. */
import { javaHash, timelineMapOrder } from '../../../base/java-order.js'
import type { Assignment, AssignorGroup, AssignorMember, AssignorTopic, GroupMembers, Work } from './assignor.js'
import { buildTable, copiedSet, HashTable, INTEGERS, type KeyType, STRINGS, UUIDS } from './java/hash-table.js'

export const TOPICS: KeyType<AssignorTopic> = {
  hash: topic => UUIDS.hash(topic.id),
  compare: (a, b) => UUIDS.compare(a.id, b.id),
}

const MEMBERS: KeyType<{ readonly memberId: string }> = {
  hash: member => javaHash(member.memberId),
  compare: (a, b) => STRINGS.compare(a.memberId, b.memberId),
}

/** Returns the members in the iteration order of a Java HashMap that is keyed by member id. */
export function hashedByMemberId<M extends { readonly memberId: string }>(members: readonly M[]): M[] {
  return buildTable<M>(MEMBERS, members).keys()
}

/**
 * Orders the members as Kafka does. Kafka copies the stored members from a TimelineHashMap into a HashMap, and then
 * adds the joining member.
 */
export function* orderedMembers<M extends { readonly memberId: string }>(group: GroupMembers<M>): Work<M[]> {
  const joining = group.members.find(member => member.memberId === group.joiningMemberId)
  const stored = group.members.filter(member => member !== joining)
  // Kafka's map is sized for one extra member, because it makes room for a new entry even when it only updates one.
  const sizeMax = Math.max(stored.length, group.memberCountMax ?? 0) + 1
  const members = timelineMapOrder(stored, member => javaHash(member.memberId), sizeMax)
  if (joining !== undefined) members.push(joining)
  yield members.length
  const table = new HashTable<M>(MEMBERS)
  for (const member of members) {
    table.add(member)
    yield 1
  }
  return table.keys()
}

/** Lists a member's topics in Kafka's order: its explicit topics and its regex matches, the larger set first. */
export function orderedNames({ topicNames, regexTopicNames }: AssignorMember): string[] {
  const ordered = (names: ReadonlySet<string>) => copiedSet(STRINGS, names, names.size).keys()
  if (regexTopicNames === undefined) return ordered(topicNames)
  const [large, small] =
    topicNames.size > regexTopicNames.size ? [topicNames, regexTopicNames] : [regexTopicNames, topicNames]
  return ordered(large).concat(ordered(small).filter(name => !large.has(name)))
}

export function existingTopics(group: AssignorGroup, names: readonly string[]): AssignorTopic[] {
  return names.map(name => group.topic(name)).filter(topic => topic !== undefined)
}

export function storedTopicIds(assignment: Assignment): string[] {
  return assignment.size <= 1 ? [...assignment.keys()] : buildTable(UUIDS, assignment.keys()).keys()
}

export function storedPartitions(partitions: ReadonlySet<number>): Iterable<number> {
  return partitions.size <= 1 ? partitions : copiedSet(INTEGERS, partitions, partitions.size).keys()
}
