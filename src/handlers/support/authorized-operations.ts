import type { Permissions } from '../../security/acl/authorizer.js'

/** The value of an `authorizedOperations` field if the request did not ask for it. */
export const NOT_ASKED = -(2 ** 31)

/** The client's authorized operations on the cluster, as bits. The result is 0 without DESCRIBE on the cluster. */
export function clusterOperations(permissions: Permissions, isAsked: boolean): number {
  if (!isAsked) return NOT_ASKED
  return permissions.allows('DESCRIBE', 'CLUSTER') ? permissions.operations('CLUSTER') : 0
}
