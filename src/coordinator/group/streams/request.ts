/** Validates a StreamsGroupHeartbeat request, as far as that is possible without the group's state. */

import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { StreamsGroupHeartbeatRequest } from '#protocol/messages/streams-group-heartbeat.js'
import type { ClusterView } from '../cluster-view.js'
import { JOIN_EPOCH, STATIC_LEAVE_EPOCH } from '../consumer/member.js'
import { isBlank } from '../heartbeats.js'
import { invalidTopology } from './partition-counts.js'
import type { TopologyValue } from './topology.js'

export type HeartbeatRequest = StreamsGroupHeartbeatRequest

export interface HeartbeatClient {
  readonly clientId: string
  readonly clientHost: string
  readonly apiVersion: number
  readonly connectionId: number
}

export const SUBTOPOLOGIES_MAX = 10_000

export function invalidRequest(message: string): ApiError {
  return new ApiError(ErrorCode.INVALID_REQUEST, message)
}

/** Validates a request with Kafka's checks, in Kafka's order. Returns the first error, or null. */
export function requestError(request: HeartbeatRequest): ApiError | null {
  const { memberEpoch, topology, activeTasks } = request
  if (topology?.subtopologies.some(each => each.sourceTopicRegex.length > 0)) {
    return invalidRequest('Regular expressions for source topics are not supported yet.')
  }
  const error = idError(request)
  if (error !== null) return error
  if (isBlank(request.instanceId)) return invalidRequest("InstanceId can't be empty.")
  if (isBlank(request.rackId)) return invalidRequest("RackId can't be empty.")
  if (memberEpoch === JOIN_EPOCH) return joinError(request)
  if (memberEpoch === STATIC_LEAVE_EPOCH && request.instanceId === null)
    return invalidRequest("InstanceId can't be null.")
  if (memberEpoch < STATIC_LEAVE_EPOCH) {
    return invalidRequest(`MemberEpoch is ${memberEpoch}, but must be greater than or equal to -2.`)
  }
  const hasTasks = activeTasks !== null
  if (hasTasks !== (request.standbyTasks !== null) || hasTasks !== (request.warmupTasks !== null)) {
    return invalidRequest('If one task-type is non-null, all must be non-null.')
  }
  return topology === null ? null : invalidRequest('Topology can only be provided when (re-)joining.')
}

export function idError({ memberId, groupId }: Pick<HeartbeatRequest, 'memberId' | 'groupId'>): ApiError | null {
  if (isBlank(memberId)) return invalidRequest("MemberId can't be empty.")
  return isBlank(groupId) ? invalidRequest("GroupId can't be empty.") : null
}

function joinError(request: HeartbeatRequest): ApiError | null {
  if (request.rebalanceTimeoutMs === -1) return invalidRequest('RebalanceTimeoutMs must be provided in first request.')
  const lists = { Active: request.activeTasks, Standby: request.standbyTasks, Warmup: request.warmupTasks }
  for (const [role, list] of Object.entries(lists)) {
    if (list?.length !== 0) return invalidRequest(`${role}Tasks must be empty when (re-)joining.`)
  }
  if (request.topology === null) return invalidRequest('Topology must be non-null when (re-)joining.')
  return topologyError(request.topology)
}

function topologyError({ subtopologies }: TopologyValue): ApiError | null {
  if (subtopologies.length > SUBTOPOLOGIES_MAX) {
    return invalidTopology(`The topology has ${subtopologies.length} subtopologies. The limit is ${SUBTOPOLOGIES_MAX}.`)
  }
  const sized = subtopologies.flatMap(each => each.stateChangelogTopics).find(topic => topic.partitions !== 0)
  if (sized === undefined) return null
  return invalidTopology(
    `Changelog topic ${sized.name} must have an undefined partition count, but it is set to ${sized.partitions}.`,
  )
}

export function isStreamsEnabled(cluster: ClusterView): boolean {
  return cluster.levelOf('streams') >= 1 && cluster.broker['group.coordinator.rebalance.protocols'].includes('streams')
}
