import { ApiError, ErrorCode } from '#protocol/errors.js'
import { Metadata, type MetadataRequest, type MetadataResponse } from '#protocol/messages/metadata.js'
import { FOUNDING_TAG } from '#protocol/ottla/founding-tag.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { inHashOrder } from '../config/java-text.js'
import { INTERNAL_TOPICS, type TopicMaker } from '../controller/internal-topics.js'
import { topicNameProblem } from '../controller/topic-name.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import type { BrokerRegistration, ClusterImage, MetadataImage, PartitionImage, TopicImage } from '../metadata/image.js'
import { handler } from '../request/handler.js'
import type { RequestContext } from '../request/request-context.js'
import { clusterOperations, NOT_ASKED, type Permissions, splitAllowed } from '../security/acl/authorizer.js'
import {
  controllerForClients,
  endpointOf,
  isReachable,
  leaderFor,
  offlineReplicas,
  reachableBrokers,
} from './support/cluster-endpoints.js'
import { clearCachedEpochs, clearCachedIds, needsUnknownTopic, takeFirstLookup } from './support/librdkafka-cache.js'
import { inOrderOfScalaSet, topicsInOrder } from './support/response-order.js'

export interface MetadataServices {
  readonly brokerId: number
  readonly clusterId: string
  readonly metadata: PublishedMetadata
  readonly quorum: { readonly foundedMs: number | null }
  readonly config: () => BrokerConfig
  readonly topicMaker: Pick<TopicMaker, 'autoCreate'>
  readonly hasJustJoined: () => boolean
}

type ResponseTopic = MetadataResponse['topics'][number]

const DENIED = ErrorCode.TOPIC_AUTHORIZATION_FAILED

/**
 * Metadata 0-13.
 * Behaviour: returns the brokers of the listener, and the requested topics (by name or id) or all, with leaders,
 *            replicas and ISR. An unknown name is created if broker and client allow it, and the response contains the
 *            new topic (Kafka returns UNKNOWN_TOPIC_OR_PARTITION and the client retries). The reported controller is a
 *            broker, which forwards admin requests. If all brokers are fenced, the response contains this one: see
 *            `brokersFor`. librdkafka is made to forget earlier topics of the same name: see librdkafka-cache.ts.
 *            On request, a tagged field has the cluster's founding time.
 * Needs:     DESCRIBE on the topic; a request for all topics omits unauthorized ones. Auto-creation needs CREATE on the
 *            cluster or the topic.
 * Versions:  0 empty list = all topics, REPLICA_NOT_AVAILABLE for offline replicas, 1 null = all topics, racks,
 *            internal flag, 2 cluster id, 3 throttle time, 4 the client allows auto-creation, 5 offline replicas, 6
 *            LISTENER_NOT_FOUND, 7 leader epochs, 8 authorized operations (of the cluster up to 10), 9 flexible, 10
 *            topic ids in responses, 12 in requests, 13 top-level error code.
 */
export const metadata = handler(Metadata, async (services: MetadataServices, request, context, permissions) => {
  const { brokerId, clusterId, metadata: published } = services
  const { apiVersion, listenerName } = context
  checkTopics(request, apiVersion)
  const wanted = request.topics === null || (apiVersion === 0 && request.topics.length === 0) ? null : request.topics
  const topics = await describeTopics(services, request, wanted, context, permissions)
  if (services.hasJustJoined()) {
    clearCachedEpochs(topics, context, services.config())
    const mayCreate = request.allowAutoTopicCreation && wanted?.[0]?.topicId === ZERO_UUID
    if (mayCreate && takeFirstLookup(context)) clearCachedIds(topics, context, services.config())
  }
  if (request.includeTopicAuthorizedOperations) {
    for (const topic of topics) {
      if (topic.name === null || topic.errorCode === DENIED) continue
      topic.topicAuthorizedOperations = permissions.operations('TOPIC', topic.name)
    }
  }
  // Use the latest image: creating a topic takes time.
  const { cluster } = published.image
  const brokers = brokersFor(cluster, listenerName, brokerId).map(broker => {
    const { host, port } = endpointOf(broker, listenerName)!
    return { nodeId: broker.id, host, port, rack: broker.rack }
  })
  const response = {
    throttleTimeMs: 0,
    brokers,
    clusterId,
    controllerId: controllerForClients(cluster, listenerName, brokerId),
    topics,
    clusterAuthorizedOperations: clusterOperations(permissions, request.includeClusterAuthorizedOperations),
    errorCode: ErrorCode.NONE,
  }
  const foundedMs = FOUNDING_TAG.isIn(request) ? services.quorum.foundedMs : null
  return foundedMs === null ? response : { ...response, ...FOUNDING_TAG.write(foundedMs) }
})

/**
 * Lists the unfenced brokers for a response. If all are fenced, as during a cluster shutdown, it lists this broker
 * anyway. An empty list would make librdkafka 2.10+ forget all brokers, even its bootstrap servers, and some clients
 * would never reconnect.
 */
function brokersFor(cluster: ClusterImage, listenerName: string, brokerId: number): readonly BrokerRegistration[] {
  const reachable = reachableBrokers(cluster, listenerName)
  if (reachable.length > 0) return reachable
  const own = cluster.broker(brokerId)
  return own !== undefined && endpointOf(own, listenerName) !== undefined ? [own] : []
}

function checkTopics({ topics }: MetadataRequest, apiVersion: number): void {
  for (const { name, topicId } of topics ?? []) {
    if (apiVersion < 12 && name === null) {
      throw new ApiError(ErrorCode.INVALID_REQUEST, `Topic name can not be null for version ${apiVersion}`)
    }
    if (apiVersion < 12 && topicId !== ZERO_UUID) {
      const message = `Topic IDs are not supported in requests for version ${apiVersion}`
      throw new ApiError(ErrorCode.INVALID_REQUEST, message)
    }
    // A topic with neither name nor id gets UNKNOWN_SERVER_ERROR, as in Kafka.
    if (name === null && topicId === ZERO_UUID) throw new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
  }
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }

async function describeTopics(
  services: MetadataServices,
  request: MetadataRequest,
  wanted: MetadataRequest['topics'],
  context: RequestContext,
  permissions: Permissions,
): Promise<Mutable<ResponseTopic>[]> {
  const { apiVersion, listenerName } = context
  const { image } = services.metadata
  const describe = (topic: TopicImage): ResponseTopic => topicResponse(image.cluster, topic, listenerName, apiVersion)

  if (wanted === null) {
    return topicsInOrder(image)
      .filter(({ name }) => permissions.allowsQuietly('DESCRIBE', 'TOPIC', name))
      .map(describe)
  }

  const ids = new Set(wanted.map(topic => topic.topicId).filter(id => id !== ZERO_UUID))
  // If the request contains any topic id, names are ignored.
  if (ids.size > 0) return byId(image, ids, describe, permissions)

  const found: ResponseTopic[] = []
  const missing: string[] = []
  const hidden: ResponseTopic[] = []
  for (const name of inOrderOfScalaSet(wanted.map(topic => topic.name!))) {
    const topic = image.topics.byName(name)
    if (!permissions.allows('DESCRIBE', 'TOPIC', name)) hidden.push({ ...failure(name, DENIED), isInternal: false })
    else if (topic === undefined) missing.push(name)
    else found.push(describe(topic))
  }
  if (missing.length === 0) return [...found, ...hidden]

  const mayCreate = request.allowAutoTopicCreation && services.config().get('auto.create.topics.enable')
  const needsEach = mayCreate && !permissions.allowsQuietly('CREATE', 'CLUSTER')
  const { allowed, denied } = splitAllowed(missing, name => !needsEach || permissions.allows('CREATE', 'TOPIC', name))
  const others = await missingTopics(services, inHashOrder(allowed), mayCreate, context)
  clearCachedEpochs(others, context, services.config())
  clearCachedIds(others, context, services.config())
  return [...found, ...others, ...denied.map(name => failure(name, DENIED)), ...hidden]
}

function byId(
  image: MetadataImage,
  ids: ReadonlySet<string>,
  describe: (topic: TopicImage) => ResponseTopic,
  permissions: Permissions,
): ResponseTopic[] {
  const found: ResponseTopic[] = []
  const unknown: ResponseTopic[] = []
  const hidden: ResponseTopic[] = []
  for (const id of ids) {
    const topic = image.topics.byId(id)
    if (topic === undefined) unknown.push({ ...failure(null, ErrorCode.UNKNOWN_TOPIC_ID), topicId: id })
    else if (permissions.allows('DESCRIBE', 'TOPIC', topic.name)) found.push(describe(topic))
    else hidden.push({ ...failure(null, DENIED), topicId: id })
  }
  return [...unknown, ...found, ...hidden]
}

/** Builds the responses for topics that do not exist. If `mayCreate` is true, tries to create them first. */
async function missingTopics(
  services: MetadataServices,
  names: readonly string[],
  mayCreate: boolean,
  context: RequestContext,
): Promise<ResponseTopic[]> {
  const { apiVersion, listenerName } = context
  const isLegal = (name: string): boolean => topicNameProblem(name) === null
  if (!mayCreate) {
    return names.map(name =>
      failure(name, isLegal(name) ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION),
    )
  }
  const { allowed: legal, denied: illegal } = splitAllowed(names, isLegal)
  const made = services.topicMaker.autoCreate(legal, context)
  const responses = legal.map(async name => {
    const errorCode = await made.get(name)!.then(() => ErrorCode.NONE, errorCodeOf)
    const { image } = services.metadata
    const topic = image.topics.byName(name)
    if (topic === undefined) return failure(name, missingTopicError(image, name, errorCode))
    if (image.cluster.brokers.size > 1 && needsUnknownTopic(context, services.config())) {
      return failure(name, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    }
    return topicResponse(image.cluster, topic, listenerName, apiVersion)
  })
  return [...illegal.map(name => failure(name, ErrorCode.INVALID_TOPIC_EXCEPTION)), ...(await Promise.all(responses))]
}

function errorCodeOf(error: unknown): ErrorCode {
  return error instanceof ApiError ? error.code : ErrorCode.UNKNOWN_SERVER_ERROR
}

/**
 * Chooses the client's error for a topic that is still missing after auto-creation. `created` is the creation's error
 * code. If the creation may yet succeed, returns LEADER_NOT_AVAILABLE. If it was refused, returns
 * UNKNOWN_TOPIC_OR_PARTITION, as Kafka does. The exception is a name that differs from an existing topic only by case:
 * INVALID_TOPIC_EXCEPTION then stops the client from retrying.
 */
function missingTopicError({ topics }: MetadataImage, name: string, created: ErrorCode): ErrorCode {
  if (created === ErrorCode.REQUEST_TIMED_OUT || created === ErrorCode.NOT_CONTROLLER) {
    return ErrorCode.LEADER_NOT_AVAILABLE
  }
  const collidesByCase = created === ErrorCode.INVALID_TOPIC_EXCEPTION && topics.collidingName(name) === undefined
  return collidesByCase ? created : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
}

function failure(name: string | null, errorCode: ErrorCode): ResponseTopic {
  const isInternal = name !== null && INTERNAL_TOPICS.includes(name)
  return { errorCode, name, topicId: ZERO_UUID, isInternal, partitions: [], topicAuthorizedOperations: NOT_ASKED }
}

function topicResponse(
  cluster: ClusterImage,
  topic: TopicImage,
  listenerName: string,
  apiVersion: number,
): ResponseTopic {
  return {
    errorCode: ErrorCode.NONE,
    name: topic.name,
    topicId: topic.id,
    isInternal: INTERNAL_TOPICS.includes(topic.name),
    partitions: topic.partitions.map((partition, i) =>
      partitionResponse(cluster, partition, i, listenerName, apiVersion),
    ),
    topicAuthorizedOperations: NOT_ASKED,
  }
}

function partitionResponse(
  cluster: ClusterImage,
  partition: PartitionImage,
  partitionIndex: number,
  listenerName: string,
  apiVersion: number,
): ResponseTopic['partitions'][number] {
  const leader = leaderFor(cluster, partition, listenerName, apiVersion >= 6)
  // Version 0 has no list of offline replicas. It omits them and reports an error for the partition.
  const shown = (replicas: readonly number[]): readonly number[] =>
    apiVersion > 0 ? replicas : replicas.filter(replica => isReachable(cluster.broker(replica), listenerName))
  const replicaNodes = shown(partition.replicas)
  const isrNodes = shown(partition.isr)
  const isShort = replicaNodes.length < partition.replicas.length || isrNodes.length < partition.isr.length
  const isAway = isShort && leader.errorCode === ErrorCode.NONE
  return {
    errorCode: isAway ? ErrorCode.REPLICA_NOT_AVAILABLE : leader.errorCode,
    partitionIndex,
    leaderId: leader.leaderId,
    leaderEpoch: partition.leaderEpoch,
    replicaNodes,
    isrNodes,
    offlineReplicas: apiVersion < 5 ? [] : offlineReplicas(cluster, partition, listenerName),
  }
}
