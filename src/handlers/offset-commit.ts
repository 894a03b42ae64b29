import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { pipelinedHandler } from '../request/handler.js'
import { committedPartitions, type OffsetServices } from './support/committed-partitions.js'

/**
 * OffsetCommit 2-10.
 * Behaviour: stores offsets of a group. Unknown partitions fail alone and come first in the response; the others are
 *            stored together or not at all. An offset beyond 2^53, except Long.MAX_VALUE, gets OFFSET_OUT_OF_RANGE.
 * Needs:     READ on the group and the topic.
 * Versions:  3 throttle time, 5 no retention time, 6 leader epoch, 7 static members (KIP-345), 8 flexible,
 *            9 GROUP_ID_NOT_FOUND for an unknown group (before: ILLEGAL_GENERATION), 10 topic ids instead of names.
 */
export const offsetCommit = pipelinedHandler(
  'commit',
  OffsetCommit,
  async ({ groups, topics }: OffsetServices, request, context, permissions) => {
    permissions.require('READ', 'GROUP', request.groupId)
    const { apiVersion } = context
    groups.connections?.onRequest(request.groupId, request.memberId, context)
    const { known, results } = committedPartitions(request.topics, topics, apiVersion >= 10, permissions)
    if (known.length === 0) return { topics: results.topics }
    const committed = await groups.commit({
      groupId: request.groupId,
      memberId: request.memberId,
      groupInstanceId: request.groupInstanceId,
      generationId: request.generationIdOrMemberEpoch,
      knowsMemberEpochs: apiVersion >= 9,
      retentionTimeMs: request.retentionTimeMs,
      topics: known,
    })
    return { topics: results.merge(committed.topics) }
  },
)
