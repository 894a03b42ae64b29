/** The order in which Kafka's coordinator presents members, subscriptions and earlier targets to an assignor. */
import { javaHash, timelineMapOrder } from '../../../base/java-order.js'
import { type Assignment, type AssignorMember, type GroupMembers, inBatches, type Work } from './assignor.js'
import { buildTable, copiedSet, HashTable, INTEGERS, type KeyType, STRINGS, UUIDS } from './java/hash-table.js'

export interface HashedTopic {
  readonly id: string
  /** The `uuidHash` of the id. */
  readonly hash: number
}

export const TOPICS: KeyType<HashedTopic> = { hash: topic => topic.hash, compare: (a, b) => UUIDS.compare(a.id, b.id) }

interface HashedMember<M> {
  readonly member: M
  readonly memberId: string
  readonly hash: number
}

const MEMBERS: KeyType<HashedMember<unknown>> = {
  hash: member => member.hash,
  compare: (a, b) => STRINGS.compare(a.memberId, b.memberId),
}

function hashMember<M extends { readonly memberId: string }>(member: M): HashedMember<M> {
  return { member, memberId: member.memberId, hash: javaHash(member.memberId) }
}

/** Returns the members in the iteration order of a Java HashMap that is keyed by member id. */
export function hashedByMemberId<M extends { readonly memberId: string }>(members: readonly M[]): M[] {
  return buildTable<HashedMember<M>>(MEMBERS, members.map(hashMember))
    .keys()
    .map(({ member }) => member)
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
  const members = timelineMapOrder(stored.map(hashMember), MEMBERS.hash, sizeMax)
  if (joining !== undefined) members.push(hashMember(joining))
  yield members.length
  const table = new HashTable<HashedMember<M>>(MEMBERS)
  yield* inBatches(members, member => {
    table.add(member)
    return 1
  })
  return table.keys().map(({ member }) => member)
}

/** Lists a member's topics in Kafka's order: its explicit topics and its regex matches, the larger set first. */
export function orderedNames({ topicNames, regexTopicNames }: AssignorMember): string[] {
  const ordered = (names: ReadonlySet<string>) => copiedSet(STRINGS, names, names.size).keys()
  if (regexTopicNames === undefined) return ordered(topicNames)
  const [large, small] =
    topicNames.size > regexTopicNames.size ? [topicNames, regexTopicNames] : [regexTopicNames, topicNames]
  return ordered(large).concat(ordered(small).filter(name => !large.has(name)))
}

export function existingTopics<T>(topics: ReadonlyMap<string, T>, names: readonly string[]): T[] {
  return names.map(name => topics.get(name)).filter(topic => topic !== undefined)
}

export function storedTopicIds(assignment: Assignment): string[] {
  return assignment.size <= 1 ? [...assignment.keys()] : buildTable(UUIDS, assignment.keys()).keys()
}

export function storedPartitions(partitions: ReadonlySet<number>): number[] {
  return partitions.size <= 1 ? [...partitions] : copiedSet(INTEGERS, partitions, partitions.size).keys()
}
