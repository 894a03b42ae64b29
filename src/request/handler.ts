import { ApiError } from '#protocol/errors.js'
import type { Api, Fields, RequestOf, ResponseOf } from '#protocol/schema.js'
import type { AclOperation } from '../metadata/acl/acl-codes.js'
import {
  ALL_PERMISSIONS,
  type Authorizer,
  type AuthorizerServices,
  DENIALS,
  type Permissions,
} from '../security/acl/authorizer.js'
import type { RawHandler, RawRequest } from './raw-handler.js'
import type { RequestContext } from './request-context.js'

/** An API and the function that handles its requests. `Services`: the parts of the broker that the function uses. */
export interface Handler<Services> {
  // biome-ignore lint/suspicious/noExplicitAny: a table of handlers holds every shape
  readonly api: Api<any, any>
  // biome-ignore lint/suspicious/noExplicitAny: a table of handlers holds every shape
  readonly handle: (services: Services, request: any, context: RequestContext) => any
  /** The RequestOrder, if it is not `serial`. */
  readonly pipelinedAs?: 'lookup' | 'commit'
  readonly rawVariant?: RawVariant<Services>
}

/** Handles those requests of an API that carry records, in place of the handler of its decoded requests. */
export interface RawVariant<Services> extends Pick<RawHandler<Services>, 'handleRaw'> {
  readonly matches: (request: RawRequest) => boolean
}

type Handle<Q extends Fields, R extends Fields, Services> = (
  services: Services,
  request: RequestOf<Api<Q, R>>,
  context: RequestContext,
  permissions: Permissions,
) => ResponseOf<Api<Q, R>> | Promise<ResponseOf<Api<Q, R>>>

/**
 * Declares a handler, which returns the response or a promise of it. A thrown ApiError becomes the response's error
 * code (see `errorResponse`). Any other error becomes UNKNOWN_SERVER_ERROR. The handler must check the client's
 * `permissions` itself, because each API reports a denial differently.
 *
 * Byte fields of `request` are views, valid until the handler returns or first awaits. Copy them to keep them longer.
 */
export function handler<Q extends Fields, R extends Fields, Services>(
  api: Api<Q, R>,
  handle: Handle<Q, R, Services>,
): Handler<Services> {
  return {
    api,
    handle: (services, request, context) => handle(services, request, context, permissionsOf(services, api, context)),
  }
}

/** Declares a handler whose consecutive requests on a connection may run together. */
export function pipelinedHandler<Q extends Fields, R extends Fields, Services>(
  order: 'lookup' | 'commit',
  api: Api<Q, R>,
  handle: Handle<Q, R, Services>,
): Handler<Services> {
  return { ...handler(api, handle), pipelinedAs: order }
}

/** Declares a handler for an API that always requires one specific ACL operation on the cluster resource. */
export function clusterHandler<Q extends Fields, R extends Fields, Services>(
  api: Api<Q, R>,
  operation: AclOperation,
  handle: Handle<Q, R, Services>,
): Handler<Services> {
  return handler(api, (services: Services, request, context, permissions) => {
    requireCluster(permissions, api, operation)
    return handle(services, request, context, permissions)
  })
}

/** The APIs for which Kafka's authorization error message omits the required ACL operation. */
const WITH_PLAIN_MESSAGE = [
  'DescribeQuorum',
  'ControllerRegistration',
  'AddRaftVoter',
  'RemoveRaftVoter',
  'AlterClientQuotas',
]

/** Throws CLUSTER_AUTHORIZATION_FAILED with a message if the operation is denied. */
export function requireCluster(permissions: Permissions, { name }: Pick<Api, 'name'>, operation: AclOperation): void {
  if (permissions.allows(operation, 'CLUSTER')) return
  const { errorCode, errorMessage } = DENIALS.CLUSTER
  const isPlain = WITH_PLAIN_MESSAGE.includes(name)
  throw new ApiError(errorCode, isPlain ? errorMessage : `Request ${name} needs ${operation} permission.`)
}

/** Returns the authorizer from `services`, or null. Every handler has it implicitly, without declaring it. */
export function authorizerOf(services: unknown): Authorizer | null {
  return (services as Partial<AuthorizerServices> | undefined)?.authorizer ?? null
}

export function permissionsOf(services: unknown, { name }: Pick<Api, 'name'>, context: RequestContext): Permissions {
  return authorizerOf(services)?.permissionsOf(context.session, name) ?? ALL_PERMISSIONS
}
