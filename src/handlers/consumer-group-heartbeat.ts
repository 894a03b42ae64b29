import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { type ConsumerGroups, hasConsumerProtocol } from '../coordinator/group/consumer/consumer-groups.js'
import { heartbeatError } from '../coordinator/group/consumer/heartbeat.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { handler } from '../request/handler.js'

export interface ConsumerGroupServices {
  readonly groups: GroupCoordinator
  readonly consumerGroups: ConsumerGroups
}

/**
 * ConsumerGroupHeartbeat 0-1.
 * Behaviour: a member of a consumer group (KIP-848) joins, stays alive, confirms its partitions or leaves. The response
 *            has the assignment if it has changed. UNSUPPORTED_VERSION while `group.version` is 0.
 * Needs:     READ on the group, DESCRIBE on the named topics. A regular expression matches only topics that the client
 *            may describe.
 * Versions:  1 regular expressions, and the client chooses its member id (KIP-1082).
 */
export const consumerGroupHeartbeat = handler(
  ConsumerGroupHeartbeat,
  ({ groups, consumerGroups }: ConsumerGroupServices, request, context, permissions) => {
    if (!hasConsumerProtocol(groups.cluster)) return heartbeatError(ErrorCode.UNSUPPORTED_VERSION, null)
    if (!permissions.allows('READ', 'GROUP', request.groupId))
      return heartbeatError(ErrorCode.GROUP_AUTHORIZATION_FAILED, null)
    if (request.subscribedTopicNames?.some(name => !permissions.allows('DESCRIBE', 'TOPIC', name))) {
      return heartbeatError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, null)
    }
    return consumerGroups.heartbeat(request, context, permissions)
  },
)
