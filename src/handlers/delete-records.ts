import { ErrorCode } from '#protocol/errors.js'
import { DeleteRecords, type DeleteRecordsRequest } from '#protocol/messages/delete-records.js'
import { expectNoCopy } from '../controller/topics/copy-guard.js'
import type { MetadataImage } from '../metadata/image.js'
import { findRegistryBroker } from '../metadata/registration/registry-topics.js'
import { isInternalTopic } from '../replication/partition/topic-index.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { errorCodeOf, isExpectedError } from '../replication/replication-error.js'
import { handler } from '../request/handler.js'
import { mergeTopics } from './support/merged-topics.js'

export interface DeleteRecordsServices {
  readonly replicas: ReplicaManager
  readonly metadata: { readonly image: MetadataImage }
}

type PartitionRequest = DeleteRecordsRequest['topics'][number]['partitions'][number]

/**
 * DeleteRecords 0-2.
 * Behaviour: raises the log start offset to the given offset, or to the high watermark for -1. Responds with the low
 *            watermark when all live replicas have it on their disks. Refused for internal topics, for the topic of a
 *            schema registry, for copies, and with cleanup.policy=compact. If the request names a partition twice, the
 *            last offset wins. Topics without partitions are not in the response.
 * Needs:     DELETE on the topic.
 * Versions:  1 throttling, 2 flexible.
 */
export const deleteRecords = handler(
  DeleteRecords,
  async (services: DeleteRecordsServices, { topics, timeoutMs }, _context, permissions) => {
    const responses = mergeTopics(topics).map(async ({ name, partitions }) => {
      const byIndex = new Map(partitions.map(partition => [partition.partitionIndex, partition]))
      if (!permissions.allows('DELETE', 'TOPIC', name)) return { name, partitions: [...byIndex.keys()].map(denied) }
      const deleting = [...byIndex.values()].map(each => deleteFrom(services, name, each, timeoutMs))
      return { name, partitions: await Promise.all(deleting) }
    })
    return { topics: await Promise.all(responses) }
  },
)

function denied(partitionIndex: number) {
  return { partitionIndex, lowWatermark: -1, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }
}

async function deleteFrom(
  { replicas, metadata }: DeleteRecordsServices,
  topic: string,
  { partitionIndex, offset }: PartitionRequest,
  timeoutMs: number,
): Promise<{ partitionIndex: number; lowWatermark: number; errorCode: number }> {
  try {
    const partitionCount = replicas.topics.byName(topic)?.partitionCount ?? 0
    if (isInternalTopic(topic) && partitionIndex >= 0 && partitionIndex < partitionCount) {
      return { partitionIndex, lowWatermark: -1, errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION }
    }
    if (findRegistryBroker(metadata.image.cluster, topic) !== null) {
      return { partitionIndex, lowWatermark: -1, errorCode: ErrorCode.POLICY_VIOLATION }
    }
    expectNoCopy(metadata.image, topic)
    const partition = replicas.partitionOf(topic, partitionIndex)
    const lowWatermark = await replicas.deleteRecords(partition, offset, timeoutMs)
    return { partitionIndex, lowWatermark, errorCode: ErrorCode.NONE }
  } catch (error) {
    if (!isExpectedError(error)) throw error
    return { partitionIndex, lowWatermark: -1, errorCode: errorCodeOf(error) }
  }
}
