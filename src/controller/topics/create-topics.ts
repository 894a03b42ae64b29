import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { CreateTopicsRequest, CreateTopicsResponse } from '#protocol/messages/create-topics.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { configsOfNewTopic } from '../../config/alter.js'
import { describeCreatedTopic } from '../../config/describe.js'
import { inHashOrder } from '../../config/java-text.js'
import { MIN_ISR, STORED_MIN_ISR_DEFAULT } from '../../config/replica-defaults.js'
import { type PartitionImage, ResourceType } from '../../metadata/image.js'
import { configRecord, partitionRecord } from '../../metadata/image-to-records.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { ALL_PERMISSIONS, type Permissions, splitAllowed } from '../../security/acl/authorizer.js'
import { type MutationQuota, NO_MUTATION_QUOTA } from '../../security/quota/mutation-quota.js'
import { isElrEnabled } from '../cluster-view.js'
import {
  batchTooLargeError,
  type Command,
  type ControllerContext,
  NO_ERROR,
  toItemError,
  USER_PARTITIONS_MAX,
  USER_RECORDS_MAX,
} from '../command.js'
import { clearElrRecords } from '../configs/alter-configs.js'
import { isSystemTopic } from '../internal-topics.js'
import { topicNameProblem } from '../topic-name.js'
import { checkNewCopy } from './copy-guard.js'
import { configuredFactorOf, defaultFactorIn, startGrowth } from './default-factor.js'
import { defaultMinIsrRecord, needsDefaultMinIsr } from './default-min-isr.js'
import { checkRegistryOptions, checkRegistryPartitions } from './registry-guard.js'
import { activeReplicas, checkManualAssignment, newPartition } from './replica-assignment.js'
import { ReplicaPlacer } from './replica-placement.js'
import { TopicCases } from './topic-case.js'

type RequestTopic = CreateTopicsRequest['topics'][number]
type ResponseTopic = CreateTopicsResponse['topics'][number]

/** The response fields for a client that may create a topic but not describe its configuration. */
const UNDESCRIBED = {
  topicConfigErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  numPartitions: -1,
  replicationFactor: -1,
  configs: [],
}

interface NewTopic {
  readonly records: readonly MetadataRecord[]
  /** The records for defaults. They do not count towards Kafka's limit on the records of a request. */
  readonly defaults: readonly MetadataRecord[]
  readonly response: ResponseTopic
}

/**
 * Creates topics. Each topic succeeds or fails independently. Results are in request order, except that errors for
 * duplicate names, the metadata topic and missing permissions come last.
 */
export function createTopics(
  request: CreateTopicsRequest,
  permissions: Permissions = ALL_PERMISSIONS,
  quota: MutationQuota = NO_MUTATION_QUOTA,
): Command<CreateTopicsResponse> {
  return context => {
    const { valid, refused } = splitRequest(request.topics, permissions)
    checkPartitionCount(context, valid)

    const records: MetadataRecord[] = []
    const defaults: MetadataRecord[] = []
    const cases = context.identity.ignoresCase === true ? new TopicCases(context.image.topics) : null
    const topics = valid.map(topic => {
      try {
        checkName(context, topic.name, cases)
        const created = createTopic(context, topic, permissions, quota, request.validateOnly)
        cases?.add(topic.name)
        records.push(...created.records)
        defaults.push(...created.defaults)
        const mayDescribe = permissions.allowsQuietly('DESCRIBE_CONFIGS', 'TOPIC', topic.name)
        return mayDescribe ? created.response : { ...created.response, ...UNDESCRIBED }
      } catch (error) {
        if (error instanceof ApiError) return failedTopic(topic.name, error.code, toItemError(error).errorMessage)
        throw error
      }
    })

    if (records.length > USER_RECORDS_MAX) throw batchTooLargeError()
    return {
      records: request.validateOnly ? [] : [...records, ...defaults],
      response: { throttleTimeMs: quota.throttleMs, topics: [...topics, ...refused] },
    }
  }
}

/** The result for a topic that was not created. */
function failedTopic(name: string, errorCode: ErrorCode, errorMessage: string | null): ResponseTopic {
  return { name, topicId: ZERO_UUID, errorCode, errorMessage, ...UNDESCRIBED, topicConfigErrorCode: ErrorCode.NONE }
}

function checkPartitionCount({ config }: ControllerContext, topics: readonly RequestTopic[]): void {
  let count = 0
  for (const { assignments, numPartitions } of topics) {
    if (assignments.length > 0) count += assignments.length
    else count += numPartitions === -1 ? config.get('num.partitions') : Math.max(0, numPartitions)
  }
  if (count > USER_PARTITIONS_MAX) {
    throw new ApiError(ErrorCode.POLICY_VIOLATION, 'Excessively large number of partitions per request.')
  }
}

function splitRequest(
  topics: readonly RequestTopic[],
  permissions: Permissions,
): { valid: RequestTopic[]; refused: ResponseTopic[] } {
  const counts = new Map<string, number>()
  for (const { name } of topics) counts.set(name, (counts.get(name) ?? 0) + 1)
  const refused: ResponseTopic[] = []
  for (const [name, count] of counts) {
    if (count > 1) refused.push(failedTopic(name, ErrorCode.INVALID_REQUEST, 'Duplicate topic name.'))
    else if (name === METADATA_TOPIC) {
      const message = `Creation of internal topic ${METADATA_TOPIC} is prohibited.`
      refused.push(failedTopic(name, ErrorCode.INVALID_REQUEST, message))
    }
  }
  const mayCreateAll = permissions.allowsQuietly('CREATE', 'CLUSTER')
  const { allowed: valid, denied } = splitAllowed(
    topics.filter(({ name }) => counts.get(name) === 1 && name !== METADATA_TOPIC),
    ({ name }) => mayCreateAll || permissions.allows('CREATE', 'TOPIC', name),
  )
  for (const name of inHashOrder(denied.map(topic => topic.name))) {
    refused.push(failedTopic(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'Authorization failed.'))
  }
  return { valid, refused }
}

function createTopic(
  context: ControllerContext,
  topic: RequestTopic,
  permissions: Permissions,
  quota: MutationQuota,
  isDryRun: boolean,
): NewTopic {
  const { image, config, random, formerTopics } = context
  const { name } = topic
  const altered = configsOfNewTopic(config, topic.configs)
  if (!altered.ok) throw new ApiError(ErrorCode[altered.error.name], altered.error.message ?? '')
  const isAssigned = topic.assignments.length > 0
  const factor = topic.replicationFactor === -1 ? configuredFactorOf(context, name) : topic.replicationFactor
  const partitions = isAssigned ? assigned(context, topic) : placed(context, topic, factor)
  checkRegistryPartitions(image, name, partitions.length)
  checkRegistryOptions(context, name, altered.config)
  checkNewCopy(image, name, altered.config, permissions)
  quota.take(partitions.length, context.now)
  const formerId = isDryRun ? undefined : formerTopics?.takeId(name)
  const topicId = formerId ?? random.uuid()
  const leaderEpoch = formerId === undefined ? 0 : formerTopics!.leaderEpoch
  const { metadataVersion } = image.features
  const records: MetadataRecord[] = [{ type: 'TopicRecord', version: 0, value: { name, topicId } }]
  for (const { name: key, value } of altered.changes) records.push(configRecord(ResourceType.TOPIC, name, key, value))
  if (isElrEnabled(image)) records.push(...clearElrRecords(records))
  for (const [number, partition] of partitions.entries()) {
    records.push(partitionRecord(topicId, number, { ...partition, leaderEpoch }, metadataVersion))
  }

  const defaults = isAssigned || factor !== null ? [] : startGrowth(context, topicId, partitions[0]!.replicas.length)
  const overrides = new Map(altered.config)
  if (!overrides.has(MIN_ISR) && needsDefaultMinIsr(context, partitions)) {
    overrides.set(MIN_ISR, STORED_MIN_ISR_DEFAULT)
    defaults.push(defaultMinIsrRecord(name))
  }
  const response = {
    name,
    topicId,
    ...NO_ERROR,
    topicConfigErrorCode: ErrorCode.NONE,
    numPartitions: partitions.length,
    replicationFactor: partitions[0]!.replicas.length,
    configs: describeCreatedTopic(config, overrides),
  }
  return { records, defaults, response }
}

function checkName({ image }: ControllerContext, name: string, cases: TopicCases | null): void {
  if (image.topics.byName(name) !== undefined) {
    throw new ApiError(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`)
  }
  const collision = image.topics.collidingName(name)
  if (collision !== undefined) {
    const message = `Topic '${name}' collides with existing topic: ${collision}`
    throw new ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, message)
  }
  const problem = topicNameProblem(name) ?? cases?.problemOf(name) ?? null
  if (problem !== null) throw new ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, problem)
}

/** Builds a new topic's partitions from a manual replica assignment. */
function assigned({ image: { cluster } }: ControllerContext, topic: RequestTopic): readonly PartitionImage[] {
  if (topic.replicationFactor !== -1) {
    const message = 'A manual partition assignment was specified, but replication factor was not set to -1.'
    throw new ApiError(ErrorCode.INVALID_REQUEST, message)
  }
  if (topic.numPartitions !== -1) {
    const message = 'A manual partition assignment was specified, but numPartitions was not set to -1.'
    throw new ApiError(ErrorCode.INVALID_REQUEST, message)
  }
  const refuse = (message: string): never => {
    throw new ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
  }
  const partitions = new Map<number, PartitionImage>()
  let replicationFactor: number | null = null
  for (const { partitionIndex, brokerIds } of topic.assignments) {
    if (partitions.has(partitionIndex)) {
      refuse(`Found multiple manual partition assignments for partition ${partitionIndex}`)
    }
    checkManualAssignment(cluster, brokerIds, replicationFactor)
    replicationFactor = brokerIds.length
    if (activeReplicas(cluster, brokerIds).length === 0) refuse(allInactive(partitionIndex))
    partitions.set(partitionIndex, newPartition(cluster, brokerIds))
  }
  return Array.from(partitions, (_, number) => {
    return partitions.get(number) ?? refuse('partitions should be a consecutive 0-based integer sequence')
  })
}

/** The error for a manual assignment whose replicas are all inactive. */
export function allInactive(partition: number): string {
  return (
    `All brokers specified in the manual partition assignment for partition ${partition} are fenced or in controlled ` +
    'shutdown.'
  )
}

/** Builds a new topic's partitions with automatic replica placement. `wanted` is null for the default factor. */
function placed(
  { image, config, random }: ControllerContext,
  topic: RequestTopic,
  wanted: number | null,
): readonly PartitionImage[] {
  if (topic.replicationFactor < -1 || topic.replicationFactor === 0) {
    const message = 'Replication factor must be larger than 0, or -1 to use the default value.'
    throw new ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, message)
  }
  if (topic.numPartitions < -1 || topic.numPartitions === 0) {
    const message = 'Number of partitions was set to an invalid non-positive value.'
    throw new ApiError(ErrorCode.INVALID_PARTITIONS, message)
  }
  const count = topic.numPartitions === -1 ? config.get('num.partitions') : topic.numPartitions
  const factor = wanted ?? defaultFactorIn(image.cluster)
  const cannot = `Unable to replicate the partition ${factor} time(s): `
  let placements: readonly (readonly number[])[]
  try {
    placements = new ReplicaPlacer(image.cluster, random, {
      usesStopping: wanted === null || isSystemTopic(topic.name, config),
    }).place(count, factor)
  } catch (error) {
    if (error instanceof ApiError) throw new ApiError(error.code, cannot + error.message)
    throw error
  }
  return placements.map(replicas => {
    if (activeReplicas(image.cluster, replicas).length === 0) {
      const message = `${cannot}All brokers are currently fenced or in controlled shutdown.`
      throw new ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, message)
    }
    return newPartition(image.cluster, replicas)
  })
}
