import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { DeleteTopicsRequest, DeleteTopicsResponse } from '#protocol/messages/delete-topics.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { duplicatesIn } from '../../base/lists.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { ALL_PERMISSIONS, DENIALS, type Permissions } from '../../security/acl/authorizer.js'
import { type MutationQuota, NO_MUTATION_QUOTA } from '../../security/quota/mutation-quota.js'
import { batchTooLargeError, type Command, toItemError, USER_RECORDS_MAX } from '../command.js'
import { expectNoRegistry } from './registry-guard.js'

type Response = NonNullable<DeleteTopicsResponse['responses']>[number]

const unknownName = 'This server does not host this topic-partition.'
const unknownId = 'This server does not host this topic ID.'

/**
 * Deletes topics by name or by id. Each topic succeeds or fails independently, and a topic listed twice is not deleted.
 * Without DESCRIBE permission, a client cannot learn a topic's name or id, or whether a name exists.
 */
export function deleteTopics(
  request: DeleteTopicsRequest,
  permissions: Permissions = ALL_PERMISSIONS,
  quota: MutationQuota = NO_MUTATION_QUOTA,
): Command<DeleteTopicsResponse> {
  return ({ image, now }) => {
    const responses: Response[] = []
    const refuse = (name: string | null, topicId: string, errorCode: ErrorCode, errorMessage: string): void => {
      responses.push({ name, topicId, errorCode, errorMessage })
    }

    const { names, ids } = gather(request, refuse)
    const twiceNamed = duplicatesIn(names)
    const twiceGiven = duplicatesIn(ids)
    for (const name of twiceNamed) refuse(name, ZERO_UUID, ErrorCode.INVALID_REQUEST, 'Duplicate topic name.')
    for (const id of twiceGiven) refuse(null, id, ErrorCode.INVALID_REQUEST, 'Duplicate topic id.')

    const mayDeleteAll = permissions.allowsQuietly('DELETE', 'CLUSTER')
    const may = (operation: 'DESCRIBE' | 'DELETE', name: string): boolean =>
      mayDeleteAll || permissions.allows(operation, 'TOPIC', name)
    const deny = (name: string | null, topicId: string) => responses.push({ name, topicId, ...DENIALS.TOPIC })

    const toDelete = new Map<string, string>()
    for (const id of ids.filter(id => !twiceGiven.has(id))) {
      const topic = image.topics.byId(id)
      if (topic === undefined) refuse(null, id, ErrorCode.UNKNOWN_TOPIC_ID, unknownId)
      else if (may('DELETE', topic.name)) toDelete.set(id, topic.name)
      else deny(may('DESCRIBE', topic.name) ? topic.name : null, id)
    }

    for (const name of names.filter(name => !twiceNamed.has(name))) {
      const topic = image.topics.byName(name)
      if (!may('DESCRIBE', name)) deny(name, ZERO_UUID)
      else if (topic === undefined) refuse(name, ZERO_UUID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, unknownName)
      else if (!may('DELETE', name)) deny(name, ZERO_UUID)
      else if (toDelete.has(topic.id) || twiceGiven.has(topic.id)) {
        toDelete.delete(topic.id)
        const message = 'The provided topic name maps to an ID that was already supplied.'
        refuse(name, topic.id, ErrorCode.INVALID_REQUEST, message)
      } else toDelete.set(topic.id, name)
    }

    if (toDelete.size > USER_RECORDS_MAX) throw batchTooLargeError()
    const records: MetadataRecord[] = []
    for (const [topicId, name] of toDelete) {
      try {
        expectNoRegistry(image, name, 'cannot be deleted')
        quota.take(image.topics.byId(topicId)!.partitions.length, now)
        records.push({ type: 'RemoveTopicRecord', version: 0, value: { topicId } })
        responses.push({ name, topicId, errorCode: ErrorCode.NONE, errorMessage: null })
      } catch (error) {
        if (!(error instanceof ApiError)) throw error
        responses.push({ name, topicId, ...toItemError(error) })
      }
    }

    return { records, response: { throttleTimeMs: quota.throttleMs, responses } }
  }
}

/** Lists the names and the ids in a request. Refuses a topic that has both, or neither. */
function gather(
  request: DeleteTopicsRequest,
  refuse: (name: string | null, topicId: string, errorCode: ErrorCode, errorMessage: string) => void,
): { names: string[]; ids: string[] } {
  const names = [...request.topicNames]
  const ids: string[] = []
  for (const { name, topicId } of request.topics) {
    if (name !== null && topicId !== ZERO_UUID) {
      refuse(name, topicId, ErrorCode.INVALID_REQUEST, 'You may not specify both topic name and topic id.')
    } else if (name !== null) names.push(name)
    else if (topicId !== ZERO_UUID) ids.push(topicId)
    else refuse(null, ZERO_UUID, ErrorCode.INVALID_REQUEST, 'Neither topic name nor id were specified.')
  }
  return { names, ids }
}
