import { ApiError, ErrorCode } from '#protocol/errors.js'
import {
  DescribeTopicPartitions,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
} from '#protocol/messages/describe-topic-partitions.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { bisect } from '../base/lists.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { INTERNAL_TOPICS } from '../controller/internal-topics.js'
import { topicNameProblem } from '../controller/topic-name.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import type { ClusterImage, PartitionImage, TopicsImage } from '../metadata/image.js'
import { handler } from '../request/handler.js'
import { NOT_ASKED } from '../security/acl/authorizer.js'
import { leaderFor, offlineReplicas } from './support/cluster-endpoints.js'

export interface DescribeTopicPartitionsServices {
  readonly metadata: PublishedMetadata
  readonly config: () => BrokerConfig
}

type ResponseTopic = NonNullable<DescribeTopicPartitionsResponse['topics']>[number]
type Cursor = NonNullable<DescribeTopicPartitionsResponse['nextCursor']>

/**
 * DescribeTopicPartitions 0.
 * Behaviour: returns topics sorted by name, in pages. A page has as many partitions as the client and
 *            `max.request.partition.size.limit` allow, and ends with a cursor for the next page. The topic of a
 *            requested cursor must be one of the requested topics. An empty list requests all topics. Always returns
 *            authorized operations.
 * Needs:     DESCRIBE on the topic. A request for all topics omits unauthorized ones.
 */
export const describeTopicPartitions = handler(
  DescribeTopicPartitions,
  ({ metadata, config }: DescribeTopicPartitionsServices, request, { listenerName }, permissions) => {
    const { topics: image, cluster } = metadata.image
    const { cursor } = request
    const limit = Math.min(config().get('max.request.partition.size.limit'), request.responsePartitionLimit)
    let left = Math.max(1, limit)
    const topics: ResponseTopic[] = []
    let nextCursor: Cursor | null = null

    const names = listNames(image, request)
    const isForAll = request.topics.length === 0
    const denied = new Set(isForAll ? [] : names.filter(name => !permissions.allows('DESCRIBE', 'TOPIC', name)))

    for (const name of names) {
      if (isForAll ? !permissions.allowsQuietly('DESCRIBE', 'TOPIC', name) : denied.has(name)) continue
      if (left === 0) {
        nextCursor = { topicName: name, partitionIndex: 0 }
        break
      }

      const topic = image.byName(name)
      if (topic === undefined) {
        // Report an unknown topic only if the request names it.
        if (!isForAll) topics.push(missing(name))
        continue
      }

      const from = cursor?.topicName === name ? cursor.partitionIndex : 0
      const to = Math.min(topic.partitions.length, from + left)
      const partitions = topic.partitions
        .slice(from, to)
        .map((partition, i) => describe(cluster, partition, from + i, listenerName))
      topics.push({ ...described(name, ErrorCode.NONE), topicId: topic.id, partitions })
      left -= partitions.length
      if (to < topic.partitions.length) {
        nextCursor = { topicName: name, partitionIndex: to }
        break
      }
    }

    const results = [
      ...topics.map(topic => ({ ...topic, topicAuthorizedOperations: permissions.operations('TOPIC', topic.name!) })),
      ...[...denied].map(name => ({ ...described(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED), isInternal: false })),
    ]
    return { throttleTimeMs: 0, topics: results, nextCursor }
  },
)

/** The names of the requested topics, from the cursor on. */
function listNames(image: TopicsImage, { topics, cursor }: DescribeTopicPartitionsRequest): readonly string[] {
  const start = cursor?.topicName ?? ''
  const names = topics.length === 0 ? image.sortedNames() : [...new Set(topics.map(topic => topic.name))].sort()
  if (cursor !== null) {
    if (topics.length > 0 && !names.includes(start)) {
      const message = `DescribeTopicPartitionsRequest topic list should contain the cursor topic: ${start}`
      throw new ApiError(ErrorCode.INVALID_REQUEST, message)
    }
    if (cursor.partitionIndex < 0) {
      const message = `DescribeTopicPartitionsRequest cursor partition must be valid: ${cursor.partitionIndex}`
      throw new ApiError(ErrorCode.INVALID_REQUEST, message)
    }
  }
  return start === '' ? names : names.slice(bisect(0, names.length, index => names[index]! < start))
}

function missing(name: string): ResponseTopic {
  const isLegal = topicNameProblem(name) === null
  return described(name, isLegal ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION)
}

function described(name: string, errorCode: ErrorCode): ResponseTopic {
  return {
    errorCode,
    name,
    topicId: ZERO_UUID,
    isInternal: INTERNAL_TOPICS.includes(name),
    partitions: [],
    topicAuthorizedOperations: NOT_ASKED,
  }
}

function describe(cluster: ClusterImage, partition: PartitionImage, partitionIndex: number, listenerName: string) {
  return {
    // As in Kafka, a partition without a leader has no error.
    errorCode: ErrorCode.NONE,
    partitionIndex,
    leaderId: leaderFor(cluster, partition, listenerName, true).leaderId,
    leaderEpoch: partition.leaderEpoch,
    replicaNodes: partition.replicas,
    isrNodes: partition.isr,
    eligibleLeaderReplicas: partition.elr,
    lastKnownElr: partition.lastKnownElr,
    offlineReplicas: offlineReplicas(cluster, partition, listenerName),
  }
}
