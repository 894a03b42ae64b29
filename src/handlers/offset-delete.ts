import { ErrorCode } from '#protocol/errors.js'
import { OffsetDelete } from '#protocol/messages/offset-delete.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { DeleteOffsetsCommand } from '../coordinator/group/group-commands.js'
import { handler } from '../request/handler.js'
import type { OffsetServices } from './support/committed-partitions.js'
import { PartitionResults } from './support/partition-results.js'

/**
 * OffsetDelete 0.
 * Behaviour: deletes offsets of existing topics to which no member of the group subscribes (KIP-496).
 * Needs:     DELETE on the group, READ on the topic.
 */
export const offsetDelete = handler(
  OffsetDelete,
  async ({ groups, topics }: OffsetServices, request, _context, permissions) => {
    permissions.require('DELETE', 'GROUP', request.groupId)
    const results = new PartitionResults(false)
    const accepted: DeleteOffsetsCommand['topics'][number][] = []
    for (const { name, partitions } of request.topics) {
      if (!permissions.allows('READ', 'TOPIC', name)) {
        const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
        const denied = partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode }))
        results.add(name, ZERO_UUID, denied)
        continue
      }
      const known: number[] = []
      if (topics.topicIdOf(name) === undefined) results.add(name, ZERO_UUID, [])
      for (const { partitionIndex } of partitions) {
        if (topics.hasPartition(name, partitionIndex)) known.push(partitionIndex)
        else results.add(name, ZERO_UUID, [{ partitionIndex, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }])
      }
      if (known.length > 0) accepted.push({ name, partitions: known })
    }
    const deleted = await groups.deleteOffsets({ groupId: request.groupId, topics: accepted })
    if (deleted.errorCode !== ErrorCode.NONE) return deleted
    return { errorCode: ErrorCode.NONE, topics: results.merge(deleted.topics) }
  },
)
