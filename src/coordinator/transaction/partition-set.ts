import { hashMapCapacity, hashMapSlot, javaHash, partitionHash } from '../../base/java-order.js'
import { bisect, entryOf } from '../../base/lists.js'
import type { TopicPartitions } from './marker-order.js'

interface TopicEntry extends TopicPartitions {
  readonly hash: number
}

/**
 * The partitions of a transaction, as an immutable set. They are sorted by their bucket in Java's hash tables, so that
 * our records list them in the same order as Kafka's. The sorting also allows binary search.
 */
export interface PartitionSet {
  readonly count: number
  readonly topics: readonly TopicEntry[]
}

export const NO_PARTITIONS: PartitionSet = { count: 0, topics: [] }

export function partitionSet(topics: readonly TopicPartitions[]): PartitionSet {
  return withPartitions(NO_PARTITIONS, topics)
}

/** Returns the set with the partitions added. Returns `set` itself if it contains them all. */
export function withPartitions(set: PartitionSet, added: readonly TopicPartitions[]): PartitionSet {
  const missing = missingFrom(set, added)
  if (missing.size === 0) return set
  let { count } = set
  for (const partitions of missing.values()) count += partitions.size
  const capacity = hashMapCapacity(count)
  const isResized = capacity !== hashMapCapacity(set.count)
  const topics = set.topics.map(topic => {
    const partitions = missing.get(topic.name)
    if (partitions === undefined) return isResized ? topicEntry(topic.name, topic.partitions, capacity) : topic
    missing.delete(topic.name)
    return topicEntry(topic.name, [...topic.partitions, ...partitions], capacity)
  })
  for (const [name, partitions] of missing) topics.push(topicEntry(name, [...partitions], capacity))
  const topicCapacity = hashMapCapacity(topics.length)
  const slot = (topic: TopicEntry) => hashMapSlot(topic.hash, topicCapacity)
  return { count, topics: topics.sort((a, b) => slot(a) - slot(b) || firstSlot(a, capacity) - firstSlot(b, capacity)) }
}

export function hasPartition(set: PartitionSet, name: string, partition: number): boolean {
  const topic = findTopic(set, name)
  return topic !== undefined && contains(topic, partition, hashMapCapacity(set.count))
}

/** Orders the topics as Kafka's DescribeTransactions does: as they first appear in a Java HashSet of the partitions. */
export function inSetOrder(set: PartitionSet): readonly TopicPartitions[] {
  const capacity = hashMapCapacity(set.count)
  return set.topics.toSorted((a, b) => firstSlot(a, capacity) - firstSlot(b, capacity))
}

/** Returns the partitions in `added` that are not in `set` yet. */
function missingFrom(set: PartitionSet, added: readonly TopicPartitions[]): Map<string, Set<number>> {
  const missing = new Map<string, Set<number>>()
  const capacity = hashMapCapacity(set.count)
  for (const { name, partitions } of added) {
    const topic = findTopic(set, name)
    for (const partition of partitions) {
      if (topic !== undefined && contains(topic, partition, capacity)) continue
      entryOf(missing, name, () => new Set()).add(partition)
    }
  }
  return missing
}

function topicEntry(name: string, partitions: readonly number[], capacity: number): TopicEntry {
  const hash = javaHash(name)
  const slot = (partition: number) => hashMapSlot(partitionHash(hash, partition), capacity)
  return { name, hash, partitions: partitions.toSorted((a, b) => slot(a) - slot(b)) }
}

function firstSlot({ hash, partitions }: TopicEntry, capacity: number): number {
  return hashMapSlot(partitionHash(hash, partitions[0]!), capacity)
}

function findTopic({ topics }: PartitionSet, name: string): TopicEntry | undefined {
  const capacity = hashMapCapacity(topics.length)
  const slot = hashMapSlot(javaHash(name), capacity)
  const slotAt = (index: number) => hashMapSlot(topics[index]!.hash, capacity)
  const first = bisect(0, topics.length, index => slotAt(index) < slot)
  for (let index = first; index < topics.length && slotAt(index) === slot; index++) {
    if (topics[index]!.name === name) return topics[index]
  }
  return undefined
}

function contains({ hash, partitions }: TopicEntry, partition: number, capacity: number): boolean {
  const slot = hashMapSlot(partitionHash(hash, partition), capacity)
  const slotAt = (index: number) => hashMapSlot(partitionHash(hash, partitions[index]!), capacity)
  const first = bisect(0, partitions.length, i => slotAt(i) < slot)
  for (let i = first; i < partitions.length && slotAt(i) === slot; i++) {
    if (partitions[i] === partition) return true
  }
  return false
}
