import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DeleteAcls, type DeleteAclsRequest } from '#protocol/messages/delete-acls.js'
import { deleteAcls as deleteAclsCommand } from '../controller/access/delete-acls.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { AclResourceType, ANY } from '../metadata/acl/acl-codes.js'
import type { MetadataImage } from '../metadata/image.js'
import { clusterHandler } from '../request/handler.js'
import type { AuthorizerServices } from '../security/acl/authorizer.js'
import { type NodePermissionsServices, withoutLockOut } from './support/node-permissions.js'

/**
 * DeleteAcls 1-3.
 * Behaviour: the controller deletes the ACLs that filters match, and returns them. The change is in effect on this node
 *            when the response arrives. SECURITY_DISABLED without an authorizer. Unlike in Kafka, a request after which
 *            a running node would lack CLUSTER_ACTION gets POLICY_VIOLATION.
 * Needs:     ALTER on the cluster.
 * Versions:  2 flexible, 3 users as resources (KIP-373).
 */
export const deleteAcls = clusterHandler(
  DeleteAcls,
  'ALTER',
  (services: AuthorizerServices & NodePermissionsServices & { readonly controller: ControllerRequests }, request) => {
    if (services.authorizer === null) throw new ApiError(ErrorCode.SECURITY_DISABLED, 'No Authorizer is configured.')
    const command = deleteAclsCommand(request)
    return services.controller.run(withoutLockOut(services, command), { untilPublished: true })
  },
)

/** Returns the records that a request would write for the cluster resource. */
export function predictDeletions(request: DeleteAclsRequest, image: MetadataImage) {
  const filters = request.filters
    .filter(({ resourceTypeFilter: type }) => type === ANY || type === AclResourceType.CLUSTER)
    .map(filter => ({ ...filter, resourceTypeFilter: AclResourceType.CLUSTER }))
  return deleteAclsCommand({ filters })({ image }).records
}
