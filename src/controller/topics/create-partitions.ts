import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { CreatePartitionsRequest, CreatePartitionsResponse } from '#protocol/messages/create-partitions.js'
import { COPY_FENCE_TAG } from '#protocol/ottla/copy-fence-tag.js'
import { duplicatesIn } from '../../base/lists.js'
import { inHashOrder } from '../../config/java-text.js'
import { REMOTE_METADATA_TOPIC } from '../../config/tiering/tiering-settings.js'
import type { TopicImage } from '../../metadata/image.js'
import { partitionRecord } from '../../metadata/image-to-records.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { ALL_PERMISSIONS, type Permissions, splitAllowed } from '../../security/acl/authorizer.js'
import { type MutationQuota, NO_MUTATION_QUOTA } from '../../security/quota/mutation-quota.js'
import {
  batchTooLargeError,
  type Command,
  type ControllerContext,
  type ItemError,
  itemError,
  NO_ERROR,
  toItemError,
  USER_PARTITIONS_MAX,
  USER_RECORDS_MAX,
} from '../command.js'
import { OFFSETS_TOPIC, SHARE_TOPIC, TRANSACTION_TOPIC } from '../internal-topics.js'
import { expectNoCopy } from './copy-guard.js'
import { allInactive } from './create-topics.js'
import { checkRegistryPartitions } from './registry-guard.js'
import { activeReplicas, checkManualAssignment, newPartition } from './replica-assignment.js'
import { ReplicaPlacer } from './replica-placement.js'

type RequestTopic = CreatePartitionsRequest['topics'][number]

/**
 * Maps the internal topics that are partitioned by the hash of a key to a description of what they store. If the
 * partition count of such a topic changed, brokers would look for each key's state in the wrong partition. Ottla
 * therefore refuses to add partitions to them, although Kafka allows it.
 */
const HASHED_TOPICS: ReadonlyMap<string, string> = new Map([
  [OFFSETS_TOPIC, 'groups and their offsets'],
  [TRANSACTION_TOPIC, 'transactions'],
  [SHARE_TOPIC, 'the state of share groups'],
  [REMOTE_METADATA_TOPIC, 'remote segments'],
])

/**
 * Adds partitions to topics; `count` is the new total. Errors for duplicate names come first. As in Kafka, the results
 * are in the order of a hash table.
 */
export function createPartitions(
  request: CreatePartitionsRequest,
  permissions: Permissions = ALL_PERMISSIONS,
  quota: MutationQuota = NO_MUTATION_QUOTA,
): Command<CreatePartitionsResponse> {
  return context => {
    const byName = new Map(request.topics.map(topic => [topic.name, topic]))
    const duplicates = duplicatesIn(request.topics.map(({ name }) => name))

    const names = inHashOrder([...byName.keys()].filter(name => !duplicates.has(name)))
    const { allowed, denied } = splitAllowed(names, name => permissions.allows('ALTER', 'TOPIC', name))
    const topics = allowed.map(name => byName.get(name)!)
    checkCount(context, topics)

    const records: MetadataRecord[] = []
    const results = inHashOrder([...duplicates]).map(name => ({
      name,
      ...itemError(ErrorCode.INVALID_REQUEST, 'Duplicate topic name.'),
    }))
    for (const name of denied) results.push({ name, ...itemError(ErrorCode.TOPIC_AUTHORIZATION_FAILED) })
    const isFromCopyWriter = COPY_FENCE_TAG.isIn(request)
    for (const topic of topics) {
      results.push({ name: topic.name, ...addTo(context, topic, isFromCopyWriter, records, quota) })
    }

    if (records.length > USER_RECORDS_MAX) throw batchTooLargeError()
    return { records: request.validateOnly ? [] : records, response: { throttleTimeMs: quota.throttleMs, results } }
  }
}

function checkCount({ image }: ControllerContext, topics: readonly RequestTopic[]): void {
  let additional = 0
  for (const { name, count } of topics) {
    const topic = image.topics.byName(name)
    // Do not count unknown topics. They are refused later.
    if (topic !== undefined) additional += Math.max(0, count - topic.partitions.length)
  }
  if (additional > USER_PARTITIONS_MAX) {
    throw new ApiError(ErrorCode.POLICY_VIOLATION, 'Excessively large number of additional partitions per request.')
  }
}

function addTo(
  context: ControllerContext,
  request: RequestTopic,
  isFromCopyWriter: boolean,
  records: MetadataRecord[],
  quota: MutationQuota,
): ItemError {
  const topic = context.image.topics.byName(request.name)
  if (topic === undefined) return itemError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  try {
    if (!isFromCopyWriter) expectNoCopy(context.image, topic.name)
    records.push(...newPartitions(context, topic, request, quota))
    return NO_ERROR
  } catch (error) {
    if (error instanceof ApiError) return toItemError(error)
    throw error
  }
}

function newPartitions(
  context: ControllerContext,
  topic: TopicImage,
  request: RequestTopic,
  quota: MutationQuota,
): MetadataRecord[] {
  const { cluster, features } = context.image
  const present = topic.partitions.length
  const { name, count, assignments } = request

  if (count === present) {
    throw new ApiError(ErrorCode.INVALID_PARTITIONS, `Topic already has ${present} partition(s).`)
  }
  if (count < present) {
    const message = `The topic ${name} currently has ${present} partition(s); ${count} would not be an increase.`
    throw new ApiError(ErrorCode.INVALID_PARTITIONS, message)
  }
  expectNotHashed(name)
  checkRegistryPartitions(context.image, name, count)

  const additional = count - present
  if (assignments !== null && assignments.length !== additional) {
    throw new ApiError(
      ErrorCode.INVALID_REPLICA_ASSIGNMENT,
      `Attempted to add ${additional} additional partition(s), but only ${assignments.length} assignment(s) were ` +
        'specified.',
    )
  }

  quota.take(additional, context.now)
  const factor = topic.partitions[0]!.replicas.length
  const placements =
    assignments === null
      ? new ReplicaPlacer(cluster, context.random).place(additional, factor)
      : assignments.map(({ brokerIds }, i) => checked(context, brokerIds, factor, present + i))

  return placements.map((replicas, i) => {
    if (activeReplicas(cluster, replicas).length === 0) {
      const message =
        `Unable to replicate the partition ${factor} time(s): ` +
        'All brokers are currently fenced or in controlled shutdown.'
      throw new ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, message)
    }
    const partition = { ...newPartition(cluster, replicas), leaderEpoch: context.formerTopics?.leaderEpoch ?? 0 }
    return partitionRecord(topic.id, present + i, partition, features.metadataVersion)
  })
}

function expectNotHashed(topic: string): void {
  const content = HASHED_TOPICS.get(topic)
  if (content === undefined) return
  const message =
    `Partitions cannot be added to the internal topic '${topic}', because brokers find ${content} by its ` +
    'partition count.'
  throw new ApiError(ErrorCode.POLICY_VIOLATION, message)
}

function checked({ image }: ControllerContext, replicas: readonly number[], factor: number, partition: number) {
  checkManualAssignment(image.cluster, replicas, factor)
  if (activeReplicas(image.cluster, replicas).length === 0) {
    throw new ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, allInactive(partition))
  }
  return replicas
}
