import { ErrorCode } from '#protocol/errors.js'
import { LeaveGroup } from '#protocol/messages/leave-group.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { handler } from '../request/handler.js'

/**
 * LeaveGroup 0-5.
 * Behaviour: removes members at once. A static member can be named by its instance id alone, with an empty member id.
 * Needs:     READ on the group.
 * Versions:  1 throttle time, 3 several members, each with its own error (KIP-345), 4 flexible, 5 reason (KIP-800).
 */
export const leaveGroup = handler(
  LeaveGroup,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, context, permissions) => {
    permissions.require('READ', 'GROUP', request.groupId)
    const isBatch = context.apiVersion >= 3
    const given = isBatch
      ? request.members
      : [{ memberId: request.memberId, groupInstanceId: null, reason: null as string | null }]
    const members = given.map(({ memberId, groupInstanceId, reason }) => ({
      memberId,
      groupInstanceId,
      reason: reason ?? 'not provided',
    }))
    const left = await groups.leave({ groupId: request.groupId, members })
    if (isBatch) return left
    const errorCode = left.errorCode === ErrorCode.NONE ? left.members[0]!.errorCode : left.errorCode
    return { errorCode, members: [] }
  },
)
