import { ApiError, ErrorCode } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { partitionOf } from '../base/java-order.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { coordinatorKeyOf, parseCoordinatorKey } from '../coordinator/share/share-state.js'
import { handler } from '../request/handler.js'
import { DENIALS } from '../security/acl/authorizer.js'

/** The address of a broker for clients of a listener. */
export interface BrokerEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
}

/** Finds the partitions of internal topics and their leaders. */
export interface CoordinatorLocator {
  /** The internal topic for a key type (0 group, 1 transaction, 2 share), or null if the type is not served here. */
  topicOf(keyType: number): string | null
  /**
   * Creates the topic if it does not exist. Resolves when this broker knows the partition leaders, and its own
   * coordinators for the topic are ready. Rejects with ApiError if that takes too long.
   */
  ensureInternalTopic(name: string): Promise<void>
  /** The number of partitions of a topic, or 0 if it does not exist. */
  partitionCountOf(topic: string): number
  /** The leader of a partition on a listener; null if there is no live one. A cut-off broker names its successor. */
  leaderOf(topic: string, partition: number, listenerName: string): BrokerEndpoint | null
}

export interface FindCoordinatorServices {
  readonly coordinators: CoordinatorLocator
  readonly groups?: Pick<GroupCoordinator, 'starting'>
}

const NOWHERE: BrokerEndpoint = { nodeId: -1, host: '', port: -1 }
const SHARE = 2
/** The ACL resource type for each key type. */
const RESOURCE_TYPES = ['GROUP', 'TRANSACTIONAL_ID'] as const

interface Found extends BrokerEndpoint {
  readonly errorCode: ErrorCode
  /** The error message, which is sent from version 1 on. */
  readonly errorMessage: string
}

const INVALID: Found = {
  ...NOWHERE,
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage:
    'This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details.',
}
const UNAVAILABLE: Found = {
  ...NOWHERE,
  errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
  errorMessage: 'The coordinator is not available.',
}

/**
 * FindCoordinator 0-6.
 * Behaviour: returns the leader of the internal topic's partition to which the key belongs. If the topic does not
 *            exist, creates it and waits for its leaders; Kafka returns COORDINATOR_NOT_AVAILABLE and the client
 *            retries. INVALID_REQUEST for an unknown key type, and for a share key that is not
 *            `group:topicId:partition`.
 * Needs:     DESCRIBE on the group or transactional id; CLUSTER_ACTION on the cluster for share partitions.
 * Versions:  1 key type, throttle time, error message, 3 flexible, 4 several keys (KIP-699), 6 share groups (KIP-932).
 */
export const findCoordinator = handler(
  FindCoordinator,
  async ({ coordinators, groups }: FindCoordinatorServices, request, context, permissions) => {
    const { apiVersion, listenerName } = context
    const { keyType } = request
    const isBatch = apiVersion >= 4
    const isTooEarly = keyType === SHARE && apiVersion < 6
    const topic = isTooEarly ? null : coordinators.topicOf(keyType)
    const keys = isBatch ? request.coordinatorKeys : [request.key]
    if (keyType === SHARE && !isTooEarly && keys.length > 0 && !permissions.allows('CLUSTER_ACTION', 'CLUSTER')) {
      throw new ApiError(DENIALS.CLUSTER.errorCode, DENIALS.CLUSTER.errorMessage)
    }
    const type = RESOURCE_TYPES[keyType]
    const denied = new Set(type === undefined ? [] : keys.filter(key => !permissions.allows('DESCRIBE', type, key)))
    const isWanted = (key: string) => !denied.has(key) && hashedKey(keyType, key) !== null
    if (topic !== null && keys.some(isWanted)) await ensured(coordinators, topic)
    const find = (key: string): Found => {
      if (denied.has(key)) return { ...NOWHERE, ...DENIALS[type!] }
      if (type === 'GROUP') groups?.starting?.onFindCoordinator(key, context)
      const hashed = hashedKey(keyType, key)
      return topic === null || hashed === null ? INVALID : locate(coordinators, topic, hashed, listenerName)
    }
    if (!isBatch) return find(request.key)
    const found = request.coordinatorKeys.map(key => ({ key, ...find(key) }))
    // In a response for several keys, Kafka sends an error message only for an unknown key type.
    return { coordinators: topic === null && !isTooEarly ? found : found.map(each => ({ ...each, errorMessage: '' })) }
  },
)

/** The text whose hash selects the partition; null for an invalid key. */
function hashedKey(keyType: number, key: string): string | null {
  if (keyType !== SHARE) return key
  const parsed = parseCoordinatorKey(key)
  return parsed === null ? null : coordinatorKeyOf(parsed)
}

async function ensured(coordinators: CoordinatorLocator, topic: string): Promise<void> {
  try {
    await coordinators.ensureInternalTopic(topic)
  } catch (error) {
    // Ignore a failed creation. The caller then finds no partition leader and returns COORDINATOR_NOT_AVAILABLE.
    if (!(error instanceof ApiError)) throw error
  }
}

function locate(coordinators: CoordinatorLocator, topic: string, key: string, listenerName: string): Found {
  const partitions = coordinators.partitionCountOf(topic)
  if (partitions === 0) return UNAVAILABLE
  const leader = coordinators.leaderOf(topic, partitionOf(key, partitions), listenerName)
  return leader === null ? UNAVAILABLE : { ...leader, errorCode: ErrorCode.NONE, errorMessage: 'NONE' }
}
