import { ErrorCode, errorName, isRetriable } from '#protocol/errors.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import type { Place } from '../../../base/place.js'
import { OPERATIONS } from '../../../config/alter.js'
import type { ConfigMap } from '../../../config/layers.js'
import { ResourceType, type TopicImage } from '../../../metadata/image.js'
import { counted } from '../../../runtime/text.js'
import { NotYet, type Operation } from './operation.js'
import { partitionsOf } from './partition-requests.js'
import type { InputTopic } from './topic-input.js'

/** 'check' only asks the controller to validate a change. 'apply' makes the change. */
export type Mode = 'check' | 'apply'

const REQUEST_TIMEOUT_MS = 60_000

/** Creates all topics or, if one is invalid, none. */
export async function createTopics(operation: Operation, topics: readonly InputTopic[]): Promise<void> {
  for (const topic of topics) {
    const conflict = conflictOf(operation, topic)
    if (conflict !== null) throw topic.place.error(conflict)
  }
  await checkTopics(operation, topics)
  await applyTopics(operation, topics)
}

/** Reports an existing topic that has more partitions than requested, or a different replication factor. */
function conflictOf({ image }: Operation, { name, partitions, replicationFactor }: InputTopic): string | null {
  const existing = image.topics.byName(name)?.partitions
  if (existing === undefined) return null
  if (existing.length > (partitions ?? Infinity))
    return `the topic exists with ${counted(existing.length, 'partition')}`
  const replicas = existing[0]!.replicas.length
  return replicas === (replicationFactor ?? replicas) ? null : `the topic exists with replication factor ${replicas}`
}

/** Throws TypeError if `applyTopics` would be refused. */
export async function checkTopics(operation: Operation, topics: readonly InputTopic[]): Promise<void> {
  const names = new Map<string, string>()
  for (const { name, place } of topics) {
    const plain = name.replaceAll('.', '_')
    if (names.has(plain)) throw place.error(`collides with ${names.get(plain)}: names must differ in more than . and _`)
    names.set(plain, name)
  }
  await mapConcurrently(topics, topic => operation.retry(() => ensure(operation, topic, 'check')))
  const byLowerCase = new Map<string, InputTopic>()
  for (const topic of topics) {
    const twin = byLowerCase.get(topic.name.toLowerCase())
    if (twin !== undefined) await operation.retry(() => checkTogether(operation, twin, topic))
    byLowerCase.set(topic.name.toLowerCase(), topic)
  }
}

/**
 * Asks the controller whether two new topics whose names differ only in case would collide. Neither exists yet, so the
 * controller can tell only if both are validated in the same request.
 */
async function checkTogether(operation: Operation, first: InputTopic, second: InputTopic): Promise<void> {
  const request = { topics: [first, second].map(creationOf), timeoutMs: REQUEST_TIMEOUT_MS, validateOnly: true }
  const result = (await operation.callController(CreateTopics, request)).topics[1]!
  if (result.errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION) expectAccepted(result, second.place)
}

/** Creates missing topics and partitions, and sets options. Returns the names of the topics that it created. */
export async function applyTopics(operation: Operation, topics: readonly InputTopic[]): Promise<Set<string>> {
  const before = topics.map(({ name }) => operation.image.topics.byName(name)?.partitions.length ?? 0)
  const isNew = await mapConcurrently(topics, topic => operation.retry(() => ensure(operation, topic, 'apply')))
  await operation.catchUp()
  for (const [index, { name }] of topics.entries()) {
    const added = partitionsOf(operation, await operation.retry(() => existingTopic(operation, name))).slice(
      before[index],
    )
    await mapConcurrently(added, partition => operation.retry(() => partition.offset('end')))
    operation.restartTimeout()
  }
  return new Set(topics.filter((_, index) => isNew[index]).map(({ name }) => name))
}

/** Returns a topic's metadata. Throws NotYet if the topic does not exist. */
export function existingTopic({ image }: Operation, name: string): TopicImage {
  const topic = image.topics.byName(name)
  if (topic === undefined) throw new NotYet(`the topic ${name} does not exist`)
  return topic
}

/** Creates a topic, or adds the missing partitions and options to an existing one. Returns whether it is new. */
async function ensure(operation: Operation, topic: InputTopic, mode: Mode): Promise<boolean> {
  const existing = operation.image.topics.byName(topic.name)
  if (existing === undefined) await create(operation, topic, mode)
  else {
    if (existing.partitions.length < (topic.partitions ?? 0)) await addPartitions(operation, topic, mode)
    await setConfig(operation, ResourceType.TOPIC, topic, mode)
  }
  operation.restartTimeout()
  return existing === undefined
}

function creationOf(topic: InputTopic) {
  return {
    name: topic.name,
    numPartitions: topic.partitions ?? -1,
    replicationFactor: topic.replicationFactor ?? -1,
    assignments: [],
    configs: [...topic.config].map(([name, value]) => ({ name, value })),
  }
}

async function create(operation: Operation, topic: InputTopic, mode: Mode): Promise<void> {
  const request = { topics: [creationOf(topic)], timeoutMs: REQUEST_TIMEOUT_MS, validateOnly: mode === 'check' }
  const { topics } = await operation.callController(CreateTopics, request)
  expectAccepted(topics[0]!, topic.place, ErrorCode.TOPIC_ALREADY_EXISTS)
}

async function addPartitions(operation: Operation, { name, partitions, place }: InputTopic, mode: Mode): Promise<void> {
  const topics = [{ name, count: partitions!, assignments: null }]
  const request = { topics, timeoutMs: REQUEST_TIMEOUT_MS, validateOnly: mode === 'check' }
  const { results } = await operation.callController(CreatePartitions, request)
  expectAccepted(results[0]!, place, ErrorCode.INVALID_PARTITIONS)
}

/** Sets those options of a resource that differ from their current values. May throw NotYet. */
export async function setConfig(
  operation: Operation,
  resourceType: number,
  resource: { readonly name: string; readonly config: ConfigMap; readonly place: Place },
  mode: Mode,
): Promise<void> {
  const current = operation.image.configs.of(resourceType, resource.name)
  const configs = [...resource.config]
    .filter(([name, value]) => current.get(name) !== value)
    .map(([name, value]) => ({ name, value, configOperation: OPERATIONS.set }))
  if (configs.length === 0) return
  const request = {
    resources: [{ resourceType, resourceName: resource.name, configs }],
    validateOnly: mode === 'check',
  }
  const { responses } = await operation.callController(IncrementalAlterConfigs, request)
  expectAccepted(responses[0]!, resource.place.at('config'))
}

/**
 * Throws if the controller refused a change. `outdated` is the error code which means that another caller got there
 * first, such as TOPIC_ALREADY_EXISTS. That code and retriable ones throw NotYet, so that the caller retries.
 */
export function expectAccepted(
  { errorCode, errorMessage }: { readonly errorCode: number; readonly errorMessage: string | null },
  place: Place,
  outdated?: ErrorCode,
): void {
  if (errorCode === ErrorCode.NONE) return
  if (errorCode === outdated || isRetriable(errorCode)) {
    throw new NotYet(`the controller responds with ${errorName(errorCode)}`)
  }
  throw place.error(errorMessage || errorName(errorCode))
}
