import { ErrorCode } from '#protocol/errors.js'
import type { ConsumerGroupHeartbeatRequest } from '#protocol/messages/consumer-group-heartbeat.js'
import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import type { RequestContext } from '../../../request/request-context.js'
import type { Clock, Random } from '../../../runtime/ports.js'
import type { Permissions } from '../../../security/acl/authorizer.js'
import type { ClusterView } from '../cluster-view.js'
import type { GroupCoordinator } from '../group-coordinator.js'
import { isBlank } from '../heartbeats.js'
import { formatClientHost } from '../member-id.js'
import { type ConsumerHeartbeatResult, consumerHeartbeat, heartbeatError } from './heartbeat.js'
import { JOIN_EPOCH, LEAVE_EPOCH, STATIC_LEAVE_EPOCH } from './member.js'
import { RegexResolver } from './regex-resolver.js'
import { assignorNames } from './target.js'

export function hasConsumerProtocol(cluster: ClusterView): boolean {
  return cluster.levelOf('consumer') > 0 && cluster.broker['group.coordinator.rebalance.protocols'].includes('consumer')
}

/** Validates ConsumerGroupHeartbeat requests, passes them to the group's shard, and resolves regular expressions. */
export class ConsumerGroups {
  readonly #groups: GroupCoordinator
  readonly #ports: { readonly clock: Clock; readonly random: Random }
  #resolver: RegexResolver | null = null

  constructor(groups: GroupCoordinator, ports: { readonly clock: Clock; readonly random: Random }) {
    this.#groups = groups
    this.#ports = ports
  }

  async heartbeat(
    sent: ConsumerGroupHeartbeatRequest,
    context: RequestContext,
    permissions: Permissions,
  ): Promise<ConsumerHeartbeatResult> {
    const groups = this.#groups
    const problem = heartbeatProblem(sent, context.apiVersion)
    if (problem !== null) return heartbeatError(ErrorCode.INVALID_REQUEST, problem)
    const { groupId, serverAssignor, subscribedTopicRegex } = sent
    if (serverAssignor !== null && !assignorNames(groups.cluster).some(name => name === serverAssignor)) {
      const names = hashMapOrder(assignorNames(groups.cluster), javaHash).join(', ')
      const message = `ServerAssignor ${serverAssignor.slice(0, 1000)} is not supported. Supported assignors: ${names}.`
      return heartbeatError(ErrorCode.UNSUPPORTED_ASSIGNOR, message)
    }
    const needsId = sent.memberId === '' && sent.memberEpoch === JOIN_EPOCH
    const heartbeat = {
      request: needsId ? { ...sent, memberId: this.#ports.random.uuid() } : sent,
      clientId: context.clientId ?? '',
      clientHost: formatClientHost(context.clientAddress),
      regexProblem: subscribedTopicRegex ? await this.#regexes.problemOf(subscribedTopicRegex) : null,
    }
    const result = await groups.run(groupId, turn => consumerHeartbeat(turn, heartbeat), heartbeatError, {
      isHeartbeat: true,
    })
    if (result.memberEpoch > 0) groups.connections?.onHeartbeat(groupId, result.memberId!, context)
    if (result.staleRegexes !== null) {
      this.#regexes.refresh(groupId, result.staleRegexes, name => permissions.allowsQuietly('DESCRIBE', 'TOPIC', name))
    }
    return result
  }

  close(): void {
    this.#resolver?.close()
  }

  get #regexes(): RegexResolver {
    this.#resolver ??= new RegexResolver(this.#groups, this.#ports.clock)
    return this.#resolver
  }
}

/** Validates a heartbeat. Returns the message for INVALID_REQUEST, or null if the request is valid. */
function heartbeatProblem(request: ConsumerGroupHeartbeatRequest, apiVersion: number): string | null {
  const { memberEpoch } = request
  const needsMemberId = apiVersion >= 1 || memberEpoch > 0 || memberEpoch === LEAVE_EPOCH
  if (needsMemberId && isBlank(request.memberId)) return "MemberId can't be empty."
  if (isBlank(request.groupId)) return "GroupId can't be empty."
  if (isBlank(request.instanceId)) return "InstanceId can't be empty."
  if (isBlank(request.rackId)) return "RackId can't be empty."
  if (memberEpoch < STATIC_LEAVE_EPOCH) return 'MemberEpoch is invalid.'
  if (memberEpoch === STATIC_LEAVE_EPOCH && request.instanceId === null) return "InstanceId can't be null."
  if (memberEpoch !== JOIN_EPOCH) return null
  if (request.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.'
  if (request.topicPartitions?.length !== 0) return 'TopicPartitions must be empty when (re-)joining.'
  if (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null) return null
  return 'Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.'
}
