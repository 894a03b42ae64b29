/** Creates, enlarges and deletes topics. */

import { ErrorCode } from '#protocol/errors.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import type { Client } from '../client.js'
import { Failure, hasCode } from '../failure.js'
import { LATEST, listOffsets } from '../offsets.js'
import type { Partition, Topic } from '../partitions.js'
import type { ConfigEntry } from './configs.js'
import { withOptionHint } from './configs.js'

/** The usual topic of a schema registry, whether it is Ottla's, Confluent's or Karapace. */
export const SCHEMAS_TOPIC = '_schemas'

/** What is not given comes from the options of the controller. */
export interface TopicOptions {
  readonly partitions?: number | undefined
  readonly replicationFactor?: number | undefined
  readonly config?: readonly (readonly [name: string, value: string])[]
}

/** Resolves with the number of partitions, as far as the broker tells it. */
export async function createTopic(client: Client, name: string, options: TopicOptions): Promise<number> {
  const { partitions: numPartitions = -1, replicationFactor = -1, config = [] } = options
  const configs = config.map(([name, value]) => ({ name, value }))
  const topics = [{ name, numPartitions, replicationFactor, assignments: [], configs }]
  const request = { topics, timeoutMs: client.brokerTimeoutMs }
  try {
    const response = await client.toController(`topic '${name}'`, CreateTopics, request, one => one.topics)
    return Math.max(response.topics[0]!.numPartitions, numPartitions, 1)
  } catch (error) {
    throw withOptionHint(error, configs)
  }
}

/** `count` includes the existing partitions. */
export async function createPartitions(client: Client, name: string, count: number): Promise<void> {
  const request = {
    topics: [{ name, count, assignments: null }],
    timeoutMs: client.brokerTimeoutMs,
    validateOnly: false,
  }
  await client.toController(`topic '${name}'`, CreatePartitions, request, ({ results }) => results)
}

/** Deletes by topic id if the broker can, because the name may belong to another topic by the time the user agrees. */
export async function deleteTopic(client: Client, name: string, topicId: string): Promise<void> {
  const request = { topics: [{ topicId }], topicNames: [name], timeoutMs: client.brokerTimeoutMs }
  await client.toController(`topic '${name}'`, DeleteTopics, request, ({ responses }) => responses)
}

/** Waits until the leaders serve new partitions. Resolves with a warning for the user if they do not. */
export async function untilLed(client: Client, topic: string, count: number): Promise<string | null> {
  const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }))
  try {
    await listOffsets(client, partitions, LATEST)
    return null
  } catch (error) {
    // A user may be allowed to create a topic, but not to describe it.
    if (hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED)) return null
    return `Topic ${topic} is not ready yet: ${(error as Error).message}`
  }
}

export function expectNotInternal(topics: readonly Topic[]): void {
  const internal = topics.find(({ isInternal }) => isInternal)
  if (internal) throw new Failure(`topic '${internal.name}' is internal, and the cluster needs it as it is`)
}

/** The worst comes first. */
export const HEALTHS = ['offline', 'under-min-isr', 'under-replicated', 'ok'] as const
export type ReplicationHealth = (typeof HEALTHS)[number]

/** `configs`: by topic. */
export function healthOf(
  { topic, leader, replicas, isr }: Partition,
  configs: ReadonlyMap<string, readonly ConfigEntry[]>,
): ReplicationHealth {
  if (leader === null) return 'offline'
  if (isr.length >= replicas.length) return 'ok'
  const minIsr = configs.get(topic)?.find(({ name }) => name === 'min.insync.replicas')?.value
  return isr.length < Number(minIsr ?? 1) ? 'under-min-isr' : 'under-replicated'
}

export function worstHealth(healths: readonly ReplicationHealth[]): ReplicationHealth {
  return HEALTHS.find(health => healths.includes(health)) ?? 'ok'
}
