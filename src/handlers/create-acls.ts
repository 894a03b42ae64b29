import { ApiError, ErrorCode } from '#protocol/errors.js'
import { CreateAcls, type CreateAclsRequest } from '#protocol/messages/create-acls.js'
import { createAcls as createAclsCommand } from '../controller/access/create-acls.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { AclResourceType } from '../metadata/acl/acl-codes.js'
import type { MetadataImage } from '../metadata/image.js'
import { clusterHandler } from '../request/handler.js'
import type { AuthorizerServices } from '../security/acl/authorizer.js'
import { type NodePermissionsServices, withoutLockOut } from './support/node-permissions.js'

/**
 * CreateAcls 1-3.
 * Behaviour: the controller adds ACLs, each of which succeeds or fails alone. The change is in effect on this node when
 *            the response arrives. SECURITY_DISABLED without an authorizer. Unlike in Kafka, a request after which
 *            a running node would lack CLUSTER_ACTION gets POLICY_VIOLATION.
 * Needs:     ALTER on the cluster.
 * Versions:  2 flexible, 3 users as resources (KIP-373).
 */
export const createAcls = clusterHandler(
  CreateAcls,
  'ALTER',
  (services: AuthorizerServices & NodePermissionsServices & { readonly controller: ControllerRequests }, request) => {
    if (services.authorizer === null) throw new ApiError(ErrorCode.SECURITY_DISABLED, 'No Authorizer is configured.')
    const command = createAclsCommand(request, services.nodePermissions?.connectedIds)
    return services.controller.run(withoutLockOut(services, command), { untilPublished: true })
  },
)

/** Returns the records that a request would write for the cluster resource. */
export function predictCreations(request: CreateAclsRequest, image: MetadataImage) {
  const creations = request.creations.filter(({ resourceType }) => resourceType === AclResourceType.CLUSTER)
  return createAclsCommand({ creations })({ image, random: { uuid: () => '' } }).records
}
