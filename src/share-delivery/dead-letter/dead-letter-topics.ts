import { ApiError, ErrorCode } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { topicConfigOf } from '../../config/topic-config.js'
import type { TopicMaker } from '../../controller/internal-topics.js'
import type { ClusterView } from '../../coordinator/group/cluster-view.js'
import type { ShareKey } from '../../coordinator/share/share-state.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import type { BrokerClients } from '../../peers/broker-clients.js'

const SHARE_VERSION_MIN = 2
const TOPIC_OPTION = 'errors.deadletterqueue.topic.name'

export function hasDeadLetterTopic(cluster: ClusterView, groupId: string): boolean {
  return cluster.levelOf('share') >= SHARE_VERSION_MIN && cluster.optionsOf(groupId)[TOPIC_OPTION] !== ''
}

/** The partition that takes the dead letters of a share partition. */
export interface DeadLetterDestination {
  readonly copiesRecords: boolean
  readonly bytesMax: number
  /** Produces a batch to the dead-letter topic with acks=all. */
  produce(batch: Buffer): Promise<void>
}

export interface DeadLetterTopicsParts {
  readonly cluster: ClusterView
  readonly image: () => MetadataImage
  readonly config: () => BrokerConfig
  readonly topicMaker: Pick<TopicMaker, 'ensureTopic'>
  readonly clients: Pick<BrokerClients, 'call'>
}

/**
 * Finds or creates the dead-letter topic. Rejects with INVALID_CONFIG if the group may not use it. The broker writes
 * with its own permissions, so without these checks a group could write to any topic. Returns null if the group
 * has none.
 */
export async function resolveDestination(
  parts: DeadLetterTopicsParts,
  key: ShareKey,
): Promise<DeadLetterDestination | null> {
  const { image, config, topicMaker, clients } = parts
  const groupOptions = parts.cluster.optionsOf(key.groupId)
  const name = groupOptions[TOPIC_OPTION]
  if (name === '') return null
  const refusal = (reason: string) => new ApiError(ErrorCode.INVALID_CONFIG, `topic ${JSON.stringify(name)} ${reason}`)
  if (name.startsWith('__')) throw refusal('cannot be a dead-letter topic')
  if (!name.startsWith(config().get('errors.deadletterqueue.topic.name.prefix'))) {
    throw refusal('does not begin with errors.deadletterqueue.topic.name.prefix')
  }

  if (image().topics.byName(name) === undefined) {
    if (!config().get('errors.deadletterqueue.auto.create.topics.enable')) {
      throw refusal('does not exist, and errors.deadletterqueue.auto.create.topics.enable is false')
    }
    const configs = [
      { name: 'errors.deadletterqueue.group.enable', value: 'true' },
      { name: 'message.timestamp.type', value: 'CreateTime' },
    ]
    await topicMaker.ensureTopic({ name, numPartitions: -1, replicationFactor: -1, assignments: [], configs })
  }

  const topic = image().topics.byName(name)
  if (topic === undefined) throw new ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  const options = topicConfigOf(config(), image().configs.of(ResourceType.TOPIC, name))
  if (!options.errorsDeadletterqueueGroupEnable) throw refusal('needs errors.deadletterqueue.group.enable=true')

  const index = key.partition % topic.partitions.length
  const { leader } = topic.partitions[index]!
  if (leader === -1) throw new ApiError(ErrorCode.LEADER_NOT_AVAILABLE)

  return {
    copiesRecords: groupOptions['errors.deadletterqueue.copy.record.enable'],
    bytesMax: options.maxMessageBytes,
    produce: async records => {
      const topicData = [{ name, topicId: topic.id, partitionData: [{ index, records }] }]
      const request = { acks: -1, timeoutMs: config().get('request.timeout.ms'), topicData }
      const { responses } = await clients.call(leader, Produce, 0, request)
      const { errorCode, errorMessage } = responses[0]!.partitionResponses[0]!
      if (errorCode !== ErrorCode.NONE) throw new ApiError(errorCode as ErrorCode, errorMessage ?? undefined)
    },
  }
}
