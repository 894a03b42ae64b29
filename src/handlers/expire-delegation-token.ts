import { ErrorCode } from '#protocol/errors.js'
import { ExpireDelegationToken } from '#protocol/messages/expire-delegation-token.js'
import { expireToken } from '../controller/access/delegation-tokens.js'
import { handler } from '../request/handler.js'
import { principalText } from '../security/principal.js'
import { CHANGE_NOT_ALLOWED, mayManageTokens, type TokenServices } from './support/token-requests.js'

/**
 * ExpireDelegationToken 1-2.
 * Behaviour: sets the token to expire after the requested period, but no later than its maximum lifetime. A negative
 *            period removes the token at once.
 * Needs:     a login without a token, as the owner or a renewer.
 */
export const expireDelegationToken = handler(
  ExpireDelegationToken,
  async ({ controller, clock }: TokenServices, request, context) => {
    if (!mayManageTokens(context)) return CHANGE_NOT_ALLOWED
    const requester = principalText(context.session.principal)
    const change = { hmac: Buffer.from(request.hmac), requester, periodMs: request.expiryTimePeriodMs }
    const expiryTimestampMs = await controller.run(expireToken(change, clock.wallTime()), { untilPublished: true })
    return { errorCode: ErrorCode.NONE, expiryTimestampMs }
  },
)
