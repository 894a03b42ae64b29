import type { Permissions } from '../../security/acl/authorizer.js'
import type { Principal } from '../../security/principal.js'
import type { HttpRequest } from './route.js'

/** Who sent an HTTP request, and what the ACLs of the broker allow them. */
export interface Caller {
  readonly principal: Principal
  /** ALL_PERMISSIONS on a node without an authorizer. */
  readonly permissions: Permissions
}

/** Rejects with HttpError: status 401 for missing or wrong credentials. */
export type Identify = (request: HttpRequest) => Promise<Caller>
