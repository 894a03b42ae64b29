import { ApiError, ErrorCode } from '#protocol/errors.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { createAcls as createAclsCommand } from '../controller/access/create-acls.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { clusterHandler } from '../request/handler.js'
import type { AuthorizerServices } from '../security/acl/authorizer.js'

/**
 * CreateAcls 1-3.
 * Behaviour: the controller adds ACLs, each of which succeeds or fails alone. The change is in effect on this node when
 *            the response arrives. SECURITY_DISABLED without an authorizer.
 * Needs:     ALTER on the cluster.
 * Versions:  2 flexible, 3 users as resources (KIP-373).
 */
export const createAcls = clusterHandler(
  CreateAcls,
  'ALTER',
  ({ authorizer, controller }: AuthorizerServices & { readonly controller: ControllerRequests }, request) => {
    if (authorizer === null) throw new ApiError(ErrorCode.SECURITY_DISABLED, 'No Authorizer is configured.')
    return controller.run(createAclsCommand(request), { untilPublished: true })
  },
)
