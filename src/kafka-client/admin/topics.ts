/** Creates, enlarges and deletes topics, and classifies the health of their partitions. */

import { ErrorCode } from '#protocol/errors.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { REMOTE_METADATA_TOPIC, REMOTE_METADATA_WARNING } from '../../config/tiering/tiering-settings.js'
import type { Client } from '../client.js'
import { Failure, fallback, hasCode } from '../failure.js'
import { LATEST, listOffsets } from '../offsets.js'
import { findTopics, type PartitionInfo, type Topic } from '../partitions.js'
import { type ConfigEntry, withOptionHint } from './configs.js'
import { readCopyStates } from './copy-states.js'
import { mirrorOfTopic, mirrorTopicOf } from './mirror-marks.js'
import { moving } from './reassignments.js'

/** The usual topic of a schema registry, whether it is Ottla's, Confluent's or Karapace. */
export const SCHEMAS_TOPIC = '_schemas'
export const KEYS_MOVE =
  'New records of a key may go to another partition than its old ones. Partitions cannot be removed.'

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

/** New partitions get as many replicas as the first one has, and during a move that has both its old and new ones. */
export async function expectSettled(client: Client, names: readonly string[]): Promise<void> {
  const moves = await moving(client).catch(fallback([], ErrorCode.CLUSTER_AUTHORIZATION_FAILED))
  const move = moves.find(
    ({ topic, partition, removing }) => partition === 0 && removing.length > 0 && names.includes(topic),
  )
  if (move === undefined) return
  throw new Failure(
    `topic '${move.topic}' is being reassigned, so new partitions would get too many replicas; wait until that is done`,
  )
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

/**
 * Refuses to change internal topics. `_schemas` is checked by name, because the cluster does not protect it if it
 * belongs to an external schema registry. --force allows `_schemas` and `__remote_log_metadata`.
 */
export async function expectChangeable(client: Client, topics: readonly Topic[], force = false): Promise<void> {
  const isRemoteMetadata = ({ name }: Topic) => name === REMOTE_METADATA_TOPIC
  expectNotInternal(topics.filter(topic => !isRemoteMetadata(topic)))
  if (force) return
  if (topics.some(isRemoteMetadata)) {
    throw new Failure(`${REMOTE_METADATA_WARNING} Add --force if no broker has tiered storage any more.`)
  }
  if (topics.some(({ name }) => name === SCHEMAS_TOPIC)) {
    throw new Failure(`topic '${SCHEMAS_TOPIC}' is internal to a schema registry; add --force if none uses it any more`)
  }
  await expectNoNeededState(client, topics)
}

/** Refuses to change the state topic of a mirror while other topics need it for their promotion. */
async function expectNoNeededState(client: Client, topics: readonly Topic[]): Promise<void> {
  const names = new Set(topics.map(({ name }) => name))
  if (topics.every(({ name }) => mirrorOfTopic(name) === null)) return
  for (const [topic, { mirror }] of await readCopyStates(client, await findTopics(client, null))) {
    if (mirror === null || names.has(topic) || !names.has(mirrorTopicOf(mirror))) continue
    throw new Failure(
      `topic '${mirrorTopicOf(mirror)}' has the state of the mirror ${mirror}, without which '${topic}' cannot be ` +
        'promoted; first promote the mirror or delete its topics, or add --force',
    )
  }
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
