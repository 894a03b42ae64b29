import { ErrorCode } from '#protocol/errors.js'
import { RenewDelegationToken } from '#protocol/messages/renew-delegation-token.js'
import { renewToken } from '../controller/access/delegation-tokens.js'
import { handler } from '../request/handler.js'
import { principalText } from '../security/principal.js'
import { CHANGE_NOT_ALLOWED, mayManageTokens, type TokenServices } from './support/token-requests.js'

/**
 * RenewDelegationToken 1-2.
 * Behaviour: sets the token to expire after the requested period, which is capped at `delegation.token.expiry.time.ms`.
 *            A token never outlives its maximum lifetime.
 * Needs:     a login without a token, as the owner or a renewer.
 */
export const renewDelegationToken = handler(
  RenewDelegationToken,
  async ({ controller, clock }: TokenServices, request, context) => {
    if (!mayManageTokens(context)) return CHANGE_NOT_ALLOWED
    const requester = principalText(context.session.principal)
    const change = { hmac: Buffer.from(request.hmac), requester, periodMs: request.renewPeriodMs }
    const expiryTimestampMs = await controller.run(renewToken(change, clock.wallTime()), { untilPublished: true })
    return { errorCode: ErrorCode.NONE, expiryTimestampMs }
  },
)
