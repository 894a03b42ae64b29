import { ErrorCode } from '#protocol/errors.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { handler } from '../request/handler.js'
import { splitAllowed } from '../security/acl/authorizer.js'
import type { ShareGroupServices } from './support/share-requests.js'

/**
 * DeleteGroups 0-3.
 * Behaviour: deletes groups without members, with their offsets or share state. NON_EMPTY_GROUP for other groups.
 * Needs:     DELETE on the group.
 * Versions:  2 flexible, 3 error messages, and GROUP_DELETION_FAILED (before: UNKNOWN_SERVER_ERROR).
 */
export const deleteGroups = handler(
  DeleteGroups,
  async ({ groups, shareGroups }: ShareGroupServices, request, { apiVersion }, permissions) => {
    const { allowed, denied } = splitAllowed(new Set(request.groupsNames), id =>
      permissions.allows('DELETE', 'GROUP', id),
    )
    const results = [
      ...(await groups.deleteGroups(allowed, id => shareGroups.deleteState(id))),
      ...denied.map(groupId => ({ groupId, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED })),
    ]
    if (apiVersion >= 3) return { results }
    return {
      results: results.map(result =>
        result.errorCode === ErrorCode.GROUP_DELETION_FAILED
          ? { ...result, errorCode: ErrorCode.UNKNOWN_SERVER_ERROR }
          : result,
      ),
    }
  },
)
