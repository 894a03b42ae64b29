import { ApiError, type ErrorCode } from '#protocol/errors.js'
import { hashMapOrder, uuidHash } from '../../base/java-order.js'
import { standardMessage } from '../../coordinator/coordinator-error.js'
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.js'
import type { ShareGroups } from '../../coordinator/group/share/share-groups.js'
import type { ShareCoordinator } from '../../coordinator/share/share-coordinator.js'
import { failure, type ShareKey, type StateOperation, type StateOutcome } from '../../coordinator/share/share-state.js'
import { DENIALS, type Permissions } from '../../security/acl/authorizer.js'

export interface ShareStateServices {
  readonly shareCoordinator: Pick<ShareCoordinator, 'run'>
}

interface StateRequest<Partition> {
  readonly groupId: string
  readonly topics: readonly { readonly topicId: string; readonly partitions: readonly Partition[] }[]
}

interface StateResponse {
  results: { topicId: string; partitions: (StateOutcome & { partition: number })[] }[]
}

/**
 * Runs a request to the share coordinator, as one operation per partition. As in Kafka, the response is empty if the
 * group id is empty or if a topic has no partitions. With `skipsEmptyTopics`, such a topic is only skipped. A partition
 * that is named twice gets the result of its last operation.
 */
export async function runStateRequest<Partition extends { readonly partition: number }>(
  { shareCoordinator }: ShareStateServices,
  { groupId, topics }: StateRequest<Partition>,
  permissions: Permissions,
  operationOf: (key: ShareKey, fields: Partition) => StateOperation,
  { skipsEmptyTopics = false } = {},
): Promise<StateResponse> {
  if (!permissions.allows('CLUSTER_ACTION', 'CLUSTER')) {
    const denial = failure(DENIALS.CLUSTER.errorCode, DENIALS.CLUSTER.errorMessage)
    const denied = ({ partition }: Partition) => ({ ...denial, partition })
    return { results: topics.map(({ topicId, partitions }) => ({ topicId, partitions: partitions.map(denied) })) }
  }
  const results: StateResponse['results'] = []
  if (groupId === '' || (!skipsEmptyTopics && topics.some(topic => topic.partitions.length === 0))) return { results }
  const running = new Map<string, Map<number, Promise<StateOutcome>>>()
  for (const { topicId, partitions } of topics) {
    for (const fields of partitions) {
      const { partition } = fields
      const outcome = shareCoordinator.run(operationOf({ groupId, topicId, partition }, fields))
      running.set(topicId, (running.get(topicId) ?? new Map()).set(partition, outcome))
    }
  }
  for (const [topicId, outcomes] of running) {
    const partitions = []
    for (const [partition, outcome] of outcomes) partitions.push({ ...(await outcome), partition })
    results.push({ topicId, partitions: hashMapOrder(partitions, ({ partition }) => partition) })
  }
  return { results: hashMapOrder(results.reverse(), ({ topicId }) => uuidHash(topicId)) }
}

export interface ShareGroupServices {
  readonly groups: GroupCoordinator
  readonly shareGroups: ShareGroups
}

export function outcomeOf(errorCode: ErrorCode) {
  return { errorCode, errorMessage: standardMessage(errorCode) }
}

export function standardError(errorCode: ErrorCode): ApiError {
  return new ApiError(errorCode, standardMessage(errorCode)!)
}
