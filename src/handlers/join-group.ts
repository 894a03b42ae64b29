import { JoinGroup } from '#protocol/messages/join-group.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { formatClientHost } from '../coordinator/group/member-id.js'
import { handler } from '../request/handler.js'

/**
 * JoinGroup 0-9.
 * Behaviour: waits until all members of the group have joined or the rebalance timeout expires. Only the group leader
 *            receives the list of members.
 * Needs:     READ on the group.
 * Versions:  1 rebalance timeout (before: the session timeout), 2 throttle time, 4 MEMBER_ID_REQUIRED (KIP-394), 5
 *            static members (KIP-345), 6 flexible, 7 protocol type and nullable protocol name in the response, 8 reason
 *            (KIP-800), 9 SkipAssignment (KIP-814).
 */
export const joinGroup = handler(
  JoinGroup,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, context, permissions) => {
    permissions.require('READ', 'GROUP', request.groupId)
    const { apiVersion } = context
    groups.connections?.onRequest(request.groupId, request.memberId, context)
    const joined = await groups.join({
      groupId: request.groupId,
      memberId: request.memberId,
      groupInstanceId: request.groupInstanceId,
      clientId: context.clientId ?? '',
      clientHost: formatClientHost(context.clientAddress),
      sessionTimeoutMs: request.sessionTimeoutMs,
      rebalanceTimeoutMs: apiVersion === 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
      protocolType: request.protocolType,
      protocols: request.protocols,
      reason: request.reason === null || request.reason === '' ? 'not provided' : request.reason,
      mustKnowMemberId: apiVersion >= 4,
      canSkipAssignment: apiVersion >= 9,
    })
    groups.connections?.onRequest(request.groupId, joined.memberId, context)
    return { ...joined, protocolName: apiVersion < 7 ? (joined.protocolName ?? '') : joined.protocolName }
  },
)
