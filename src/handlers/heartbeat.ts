import { Heartbeat } from '#protocol/messages/heartbeat.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { handler } from '../request/handler.js'

/**
 * Heartbeat 0-4.
 * Behaviour: keeps a group member alive. REBALANCE_IN_PROGRESS asks the member to join again.
 * Needs:     READ on the group.
 * Versions:  1 throttle time, 3 static members (KIP-345), 4 flexible.
 */
export const heartbeat = handler(
  Heartbeat,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, context, permissions) => {
    permissions.require('READ', 'GROUP', request.groupId)
    const { groupId, generationId, memberId, groupInstanceId } = request
    groups.connections?.onRequest(groupId, memberId, context)
    return { errorCode: await groups.heartbeat({ groupId, generationId, memberId, groupInstanceId }) }
  },
)
