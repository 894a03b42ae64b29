import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { deleteAcls as deleteAclsCommand } from '../controller/access/delete-acls.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { clusterHandler } from '../request/handler.js'
import type { AuthorizerServices } from '../security/acl/authorizer.js'

/**
 * DeleteAcls 1-3.
 * Behaviour: the controller deletes the ACLs that filters match, and returns them. The change is in effect on this node
 *            when the response arrives. SECURITY_DISABLED without an authorizer.
 * Needs:     ALTER on the cluster.
 * Versions:  2 flexible, 3 users as resources (KIP-373).
 */
export const deleteAcls = clusterHandler(
  DeleteAcls,
  'ALTER',
  ({ authorizer, controller }: AuthorizerServices & { readonly controller: ControllerRequests }, request) => {
    if (authorizer === null) throw new ApiError(ErrorCode.SECURITY_DISABLED, 'No Authorizer is configured.')
    return controller.run(deleteAclsCommand(request), { untilPublished: true })
  },
)
