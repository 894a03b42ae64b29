import { ErrorCode } from '#protocol/errors.js'
import { allFinished } from '../base/concurrency.js'
import { groupBy, sortedBy, unique } from '../base/lists.js'
import { Failure, missing, refusal, usage } from './failure.js'
import type { PartitionWithLeader, Transport } from './transport.js'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export interface PartitionInfo extends TopicPartition {
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

export interface Topic {
  readonly name: string
  readonly id: string
  readonly isInternal: boolean
  /** The partitions, indexed by their number. */
  readonly partitions: readonly PartitionInfo[]
}

/** The name of a partition, such as 'orders-0'. Maps use it as their key. */
export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

export function inOrder<T extends TopicPartition>(partitions: Iterable<T>): T[] {
  return [...partitions].sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
}

/** Groups partitions by topic, in the shape that most requests need. */
export function byTopic<T extends TopicPartition, R>(partitions: readonly T[], entryOf: (partition: T) => R) {
  return [...groupBy(partitions, ({ topic }) => topic)].map(([name, some]) => ({ name, partitions: some.map(entryOf) }))
}

/** Describes the named topics, or all if `names` is null, sorted by name. Unknown names are left out. */
export async function findTopics(transport: Transport, names: readonly string[] | null): Promise<Topic[]> {
  const topics = await transport.retry().run(() => transport.topics(names && unique(names)))
  return sortedBy(topics, ({ name }) => name)
}

export async function topicNames(transport: Transport): Promise<string[]> {
  return (await findTopics(transport, null)).map(({ name }) => name)
}

/** Describes the named topics. Rejects if one of them does not exist. */
export async function getTopics(transport: Transport, names: readonly string[]): Promise<Topic[]> {
  const topics = await findTopics(transport, names)
  const found = new Set(topics.map(({ name }) => name))
  const absent = names.find(name => !found.has(name))
  if (absent !== undefined) throw missing('topic', absent, await topicNames(transport))
  return topics
}

/** Returns the given partitions of each topic, or all if `numbers` is omitted. Rejects if one is missing. */
export async function getPartitions(transport: Transport, names: readonly string[], numbers?: readonly number[]) {
  const topics = await getTopics(transport, names)
  return topics.flatMap(topic =>
    numbers ? unique(numbers).map(number => partitionOf(topic, number)) : topic.partitions,
  )
}

/** Like `getPartitions`, but an empty `names` selects all topics, including the internal ones. */
export async function choosePartitions(transport: Transport, names: readonly string[], numbers?: readonly number[]) {
  if (names.length > 0) return getPartitions(transport, names, numbers)
  if (numbers) throw usage('--partition needs the name of a topic')
  return (await findTopics(transport, null)).flatMap(({ partitions }) => partitions)
}

export function partitionOf({ name, partitions }: Topic, number: number): PartitionInfo {
  const partition = partitions[number]
  if (partition !== undefined) return partition
  throw new Failure(`topic '${name}' has no partition ${number}; its last one is ${partitions.length - 1}`)
}

export function leaderless(partition: TopicPartition): Failure {
  return refusal({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE }, nameOf(partition))
}

/** Calls `send` once for each group of `byLeader`. After a temporary error, it repeats all the calls. */
export function toLeaders<T extends TopicPartition, R>(
  transport: Transport,
  partitions: readonly T[],
  send: (led: readonly (T & PartitionWithLeader)[]) => Promise<readonly R[]>,
): Promise<R[]> {
  const names = partitions.map(({ topic }) => topic)
  return transport.retry().run(async () => {
    const topics = new Map((await findTopics(transport, names)).map(topic => [topic.name, topic]))
    const led = partitions.map(one => ({
      ...one,
      leader: topics.get(one.topic)?.partitions[one.partition]?.leader ?? null,
    }))
    return (await allFinished(byLeader(led).map(some => send(some)))).flat()
  })
}

/** Groups partitions by their leader. Leaderless partitions form one group. */
export function byLeader<T extends PartitionWithLeader>(partitions: Iterable<T>): T[][] {
  return [...groupBy(partitions, ({ leader }) => leader).values()]
}
