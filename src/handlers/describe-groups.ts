import { ErrorCode } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { type GroupCoordinator, NOT_DESCRIBED } from '../coordinator/group/group-coordinator.js'
import { handler } from '../request/handler.js'
import { NOT_ASKED, splitAllowed } from '../security/acl/authorizer.js'
import { RepeatedItems } from './support/repeated-items.js'

const DENIED = { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, ...NOT_DESCRIBED }

/**
 * DescribeGroups 0-6.
 * Behaviour: describes classic groups; any other group is reported as Dead. Members have subscriptions only while the
 *            group is stable. A group that the request names twice is described twice (see `RepeatedItems` for the
 *            limit).
 * Needs:     DESCRIBE on the group.
 * Versions:  1 throttle time, 3 authorized operations (KIP-430), 4 static members (KIP-345), 5 flexible,
 *            6 GROUP_ID_NOT_FOUND with a message for a missing group (KIP-1043; before: no error).
 */
export const describeGroups = handler(
  DescribeGroups,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, { apiVersion }, permissions) => {
    const { allowed, denied } = splitAllowed(request.groups, id => permissions.allows('DESCRIBE', 'GROUP', id))
    const described = [...denied.map(groupId => ({ groupId, ...DENIED })), ...(await groups.describe(allowed))]
    const repeated = new RepeatedItems()
    return {
      groups: described.map(group => {
        repeated.addIfRepeated(group.groupId, group)
        const { missing, errorCode: failure, ...rest } = group
        const isNotFound = apiVersion >= 6 && missing !== null
        const errorCode = isNotFound ? ErrorCode.GROUP_ID_NOT_FOUND : failure
        const hasOperations = request.includeAuthorizedOperations && errorCode === ErrorCode.NONE
        return {
          ...rest,
          errorCode,
          errorMessage: isNotFound ? missing : null,
          authorizedOperations: hasOperations ? permissions.operations('GROUP', group.groupId) : NOT_ASKED,
        }
      }),
    }
  },
)
