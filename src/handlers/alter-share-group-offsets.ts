import { ErrorCode } from '#protocol/errors.js'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { entryOf } from '../base/lists.js'
import { handler } from '../request/handler.js'
import { splitAllowed } from '../security/acl/authorizer.js'
import { outcomeOf, type ShareGroupServices, standardError } from './support/share-requests.js'

/**
 * AlterShareGroupOffsets 0 (KIP-932).
 * Behaviour: sets start offsets of an empty share group, and forgets what it has acknowledged in these partitions.
 *            Creates the group if there is none. Refused topics come first in the response. An offset beyond 2^53
 *            gets OFFSET_OUT_OF_RANGE.
 * Needs:     share.version 1, READ on the group and the topic.
 */
export const alterShareGroupOffsets = handler(
  AlterShareGroupOffsets,
  async ({ groups: { cluster }, shareGroups }: ShareGroupServices, request, _context, permissions) => {
    if (cluster.levelOf('share') === 0) throw standardError(ErrorCode.UNSUPPORTED_VERSION)
    if (!permissions.allows('READ', 'GROUP', request.groupId)) throw standardError(ErrorCode.GROUP_AUTHORIZATION_FAILED)
    if (request.groupId === '') throw standardError(ErrorCode.INVALID_GROUP_ID)

    const asked = request.topics.map(({ topicName, partitions }) => {
      const { id: topicId = ZERO_UUID, partitionCount = 0 } = cluster.topics.byName(topicName) ?? {}
      return {
        topicName,
        topicId,
        partitionCount,
        partitions,
        isAllowed: permissions.allows('READ', 'TOPIC', topicName),
      }
    })
    const { allowed, denied } = splitAllowed(asked, topic => topic.isAllowed && topic.topicId !== ZERO_UUID)

    const offsets = new Map<string, Map<number, number>>()
    for (const { topicId, partitionCount, partitions } of allowed) {
      for (const { partitionIndex, startOffset } of partitions) {
        if (partitionIndex < 0 || partitionIndex >= partitionCount || typeof startOffset === 'bigint') continue
        offsets.set(topicId, (offsets.get(topicId) ?? new Map()).set(partitionIndex, startOffset))
      }
    }

    const results = await shareGroups.alterOffsets(request.groupId, offsets)
    const responses = new Map<
      string,
      { topicName: string; topicId: string; partitions: { partitionIndex: number; errorCode: ErrorCode }[] }
    >()
    for (const { topicName, topicId, partitions, isAllowed } of [
      ...denied.filter(topic => topic.partitions.length > 0),
      ...allowed,
    ]) {
      const response = entryOf(responses, topicName, () => ({ topicName, topicId, partitions: [] }))
      const refusal = isAllowed ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.TOPIC_AUTHORIZATION_FAILED
      for (const { partitionIndex, startOffset } of partitions) {
        const errorCode =
          isAllowed && typeof startOffset === 'bigint'
            ? ErrorCode.OFFSET_OUT_OF_RANGE
            : (results.get(topicId)?.get(partitionIndex)?.errorCode ?? refusal)
        response.partitions.push({ partitionIndex, ...outcomeOf(errorCode) })
      }
    }

    return { errorCode: ErrorCode.NONE, responses: [...responses.values()] }
  },
)
