import type { Permissions } from '../../security/acl/authorizer.js'
import type { Principal } from '../../security/principal.js'
import type { HttpRequest } from './route.js'

/** The user who sent an HTTP request, with the permissions from the broker's ACLs. */
export interface Caller {
  readonly principal: Principal
  /** ALL_PERMISSIONS on a node without an authorizer. */
  readonly permissions: Permissions
}

/** Authenticates a request. Rejects with HttpError 401 if the credentials are missing or wrong. */
export type Identify = (request: HttpRequest) => Promise<Caller>
