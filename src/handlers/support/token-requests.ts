import { ErrorCode } from '#protocol/errors.js'
import type { ControllerRequests } from '../../controller/controller-driver.js'
import type { Handler } from '../../request/handler.js'
import type { RequestContext } from '../../request/request-context.js'
import type { Clock } from '../../runtime/ports.js'
import { ANONYMOUS } from '../../security/principal.js'
import { type ForwardingServices, forwarded } from './forwarded.js'

export interface TokenServices {
  readonly controller: ControllerRequests
  readonly clock: Pick<Clock, 'wallTime'>
}

export const CHANGE_NOT_ALLOWED = { errorCode: ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, expiryTimestampMs: -1 }

/**
 * Whether a client may manage delegation tokens: it must be authenticated, but not with a token. A forwarded request
 * does not include the client's security protocol, so the forwarding broker has checked that part.
 */
export function mayManageTokens({ session: { principal, securityProtocol }, isForwarded }: RequestContext): boolean {
  if (principal.tokenAuthenticated) return false
  if (isForwarded) return true
  return securityProtocol === 'SSL' ? principal.name !== ANONYMOUS.name : securityProtocol !== 'PLAINTEXT'
}

/** Like `forwarded`, but this broker refuses a client that may not manage tokens. */
export function forwardedTokenRequest(inner: Handler<TokenServices>): Handler<TokenServices & ForwardingServices> {
  const outer = forwarded(inner)
  return {
    api: inner.api,
    handle: (services, request, context) => {
      if (!mayManageTokens(context)) return inner.handle(services, request, context)
      // Copy the HMAC, because it is a view of the receive buffer, which may be reused before the request is sent.
      const lasting = 'hmac' in request ? { ...request, hmac: Buffer.from(request.hmac) } : request
      return outer.handle(services, lasting, context)
    },
  }
}
