import { ErrorCode } from '#protocol/errors.js'
import { ShareGroupHeartbeat, type ShareGroupHeartbeatRequest } from '#protocol/messages/share-group-heartbeat.js'
import { isBlank } from '../coordinator/group/heartbeats.js'
import { formatClientHost } from '../coordinator/group/member-id.js'
import { failedHeartbeat } from '../coordinator/group/share/share-groups.js'
import { handler } from '../request/handler.js'
import type { Permissions } from '../security/acl/authorizer.js'
import type { ShareGroupServices } from './support/share-requests.js'

const MEMBER_ID_LENGTH_MAX = 36

/**
 * ShareGroupHeartbeat 1 (KIP-932).
 * Behaviour: joins a share group (epoch 0), stays in it, or leaves it (-1). The response has the assignment if it has
 *            changed or the request has the subscription. A partition is assigned once its share state is initialized.
 * Needs:     share.version 1, READ on the group, DESCRIBE on the topics.
 */
export const shareGroupHeartbeat = handler(
  ShareGroupHeartbeat,
  ({ groups, shareGroups }: ShareGroupServices, request, context, permissions) => {
    const refusal =
      groups.cluster.levelOf('share') === 0 ? ErrorCode.UNSUPPORTED_VERSION : checkAccess(request, permissions)
    if (refusal !== null) return failedHeartbeat(refusal).response
    const problem = validate(request)
    if (problem !== null) return failedHeartbeat(ErrorCode.INVALID_REQUEST, problem).response
    return shareGroups.heartbeat(request, {
      clientId: context.clientId ?? '',
      clientHost: formatClientHost(context.clientAddress),
    })
  },
)

function checkAccess(request: ShareGroupHeartbeatRequest, permissions: Permissions): ErrorCode | null {
  if (!permissions.allows('READ', 'GROUP', request.groupId)) return ErrorCode.GROUP_AUTHORIZATION_FAILED
  if (request.memberId === '' || request.memberId.length > MEMBER_ID_LENGTH_MAX) return ErrorCode.INVALID_REQUEST
  const isDenied = request.subscribedTopicNames?.some(name => !permissions.allows('DESCRIBE', 'TOPIC', name))
  return isDenied ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : null
}

function validate(request: ShareGroupHeartbeatRequest): string | null {
  if (isBlank(request.memberId)) return "MemberId can't be empty."
  if (isBlank(request.groupId)) return "GroupId can't be empty."
  if (isBlank(request.rackId)) return "RackId can't be empty."
  if (request.memberEpoch === 0 && !request.subscribedTopicNames?.length)
    return 'SubscribedTopicNames must be set in first request.'
  return request.memberEpoch < -1 ? 'MemberEpoch is invalid.' : null
}
