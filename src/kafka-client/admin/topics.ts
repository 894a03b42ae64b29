/** Creates, enlarges and deletes topics, and classifies the health of their partitions. */

import { ErrorCode } from '#protocol/errors.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import type { Client } from '../client.js'
import { Failure, hasCode } from '../failure.js'
import { LATEST, listOffsets } from '../offsets.js'
import type { PartitionInfo, Topic } from '../partitions.js'
import { type ConfigEntry, withOptionHint } from './configs.js'

/** The usual topic of a schema registry, whether it is Ottla's, Confluent's or Karapace. */
export const SCHEMAS_TOPIC = '_schemas'

/** The settings of a new topic. Omitted ones take the controller's defaults. */
export interface TopicOptions {
  readonly partitions?: number | undefined
  readonly replicationFactor?: number | undefined
  readonly config?: readonly (readonly [name: string, value: string])[]
}

/** Creates a topic. Resolves with its number of partitions, or with 1 if that is not known. */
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

/** Adds partitions until the topic has `count` in total. */
export async function createPartitions(client: Client, name: string, count: number): Promise<void> {
  const request = {
    topics: [{ name, count, assignments: null }],
    timeoutMs: client.brokerTimeoutMs,
    validateOnly: false,
  }
  await client.toController(`topic '${name}'`, CreatePartitions, request, ({ results }) => results)
}

/** Deletes a topic. Uses the topic id if supported, so that a re-created topic is not deleted by mistake. */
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
    // Do not warn if the user may create the topic but not describe it.
    if (hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED)) return null
    return `Topic ${topic} is not ready yet: ${(error as Error).message}`
  }
}

export function expectNotInternal(topics: readonly Topic[]): void {
  const internal = topics.find(({ isInternal }) => isInternal)
  if (internal) throw new Failure(`topic '${internal.name}' is internal, and the cluster needs it as it is`)
}

/** The replication states of a partition, from worst to best. */
export const HEALTHS = ['offline', 'under-min-isr', 'under-replicated', 'ok'] as const
export type ReplicationHealth = (typeof HEALTHS)[number]

/** Classifies a partition by its leader and ISR. `configs` has the options of each topic. */
export function healthOf(
  { topic, leader, replicas, isr }: PartitionInfo,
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
