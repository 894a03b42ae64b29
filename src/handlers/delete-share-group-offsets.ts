import { ErrorCode } from '#protocol/errors.js'
import { DeleteShareGroupOffsets } from '#protocol/messages/delete-share-group-offsets.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { handler } from '../request/handler.js'
import { splitAllowed } from '../security/acl/authorizer.js'
import { outcomeOf, type ShareGroupServices, standardError } from './support/share-requests.js'

const NO_OFFSETS = {
  errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  errorMessage: 'There is no offset information to delete.',
}

/**
 * DeleteShareGroupOffsets 0 (KIP-932).
 * Behaviour: deletes the state of an empty share group for whole topics. `share.auto.offset.reset` decides where the
 *            group continues. For a group that never had state, the response lists only the denied topics.
 * Needs:     share.version 1, DELETE on the group, READ on the topic.
 */
export const deleteShareGroupOffsets = handler(
  DeleteShareGroupOffsets,
  async ({ groups: { cluster }, shareGroups }: ShareGroupServices, request, _context, permissions) => {
    if (cluster.levelOf('share') === 0) throw standardError(ErrorCode.UNSUPPORTED_VERSION)
    if (!permissions.allows('DELETE', 'GROUP', request.groupId))
      throw standardError(ErrorCode.GROUP_AUTHORIZATION_FAILED)
    if (request.groupId === '') throw standardError(ErrorCode.INVALID_GROUP_ID)
    const names = request.topics.map(({ topicName }) => topicName)
    const { allowed, denied } = splitAllowed(names, name => permissions.allows('READ', 'TOPIC', name))
    const topics = new Map(allowed.flatMap(name => cluster.topics.byName(name) ?? []).map(topic => [topic.name, topic]))
    const errors = await shareGroups.deleteOffsets(request.groupId, [...topics.values()])
    const responses = denied.map(topicName => ({
      topicName,
      topicId: ZERO_UUID,
      ...outcomeOf(ErrorCode.TOPIC_AUTHORIZATION_FAILED),
    }))
    if (errors === null) return { errorCode: ErrorCode.NONE, responses }
    for (const { id, name } of topics.values()) {
      if (errors.has(id)) responses.push({ topicName: name, topicId: id, ...outcomeOf(errors.get(id)!) })
    }
    for (const topicName of allowed) {
      const topic = topics.get(topicName)
      if (topic !== undefined && errors.has(topic.id)) continue
      responses.push({
        topicName,
        topicId: ZERO_UUID,
        ...(topic === undefined ? outcomeOf(NO_OFFSETS.errorCode) : NO_OFFSETS),
      })
    }
    return { errorCode: ErrorCode.NONE, responses }
  },
)
