import { ErrorCode } from '#protocol/errors.js'
import { CreateDelegationToken } from '#protocol/messages/create-delegation-token.js'
import { createToken } from '../controller/access/delegation-tokens.js'
import { handler } from '../request/handler.js'
import { principalText } from '../security/principal.js'
import { mayManageTokens, type TokenServices } from './support/token-requests.js'

/**
 * CreateDelegationToken 1-3.
 * Behaviour: the controller issues a token for the client or, from version 3, for another owner. Renewers must have the
 *            principal type User.
 * Needs:     a login without a token; for another owner, CREATE_TOKENS on that user.
 */
export const createDelegationToken = handler(
  CreateDelegationToken,
  async ({ controller, clock }: TokenServices, request, context, permissions) => {
    const { principal } = context.session
    const { ownerPrincipalType, ownerPrincipalName, maxLifetimeMs } = request
    const named = ownerPrincipalName ? { type: ownerPrincipalType ?? '', name: ownerPrincipalName } : principal
    const principals = {
      principalType: named.type,
      principalName: named.name,
      tokenRequesterPrincipalType: principal.type,
      tokenRequesterPrincipalName: principal.name,
    }

    const refused = (errorCode: ErrorCode, time = -1) => {
      const times = { issueTimestampMs: time, expiryTimestampMs: time, maxTimestampMs: time }
      return { errorCode, ...principals, ...times, tokenId: '', hmac: Buffer.alloc(0) }
    }

    const owner = principalText(named)
    const requester = principalText(principal)
    if (!mayManageTokens(context)) return refused(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
    if (owner !== requester && !permissions.allows('CREATE_TOKENS', 'USER', owner)) {
      return refused(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
    }
    if (named.type === '' || request.renewers.some(({ principalType }) => principalType !== 'User')) {
      return refused(ErrorCode.INVALID_PRINCIPAL_TYPE)
    }

    const renewers = request.renewers.map(({ principalName }) => principalText({ type: 'User', name: principalName }))
    const command = createToken({ owner, requester, renewers, maxLifetimeMs }, clock.wallTime())
    const created = await controller.run(command, { untilPublished: true })
    if ('errorCode' in created) return refused(created.errorCode, 0)

    const { token, hmac } = created
    return {
      errorCode: ErrorCode.NONE,
      ...principals,
      issueTimestampMs: token.issueTimestamp,
      expiryTimestampMs: token.expirationTimestamp,
      maxTimestampMs: token.maxTimestamp,
      tokenId: token.tokenId,
      hmac,
    }
  },
)
