import { ErrorCode } from '#protocol/errors.js'
import { DescribeDelegationToken } from '#protocol/messages/describe-delegation-token.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { DelegationToken, MetadataImage } from '../metadata/image.js'
import { handler } from '../request/handler.js'
import { splitPrincipal, tokenHmac, tokenSecretOf } from '../security/delegation-token.js'
import { principalText } from '../security/principal.js'
import { mayManageTokens } from './support/token-requests.js'

export interface DescribeTokenServices {
  readonly metadata: { readonly image: MetadataImage }
  readonly config: () => BrokerConfig
}

/**
 * DescribeDelegationToken 1-3.
 * Behaviour: lists tokens with their HMACs. `owners` selects by owner, requester or renewer; null selects all.
 * Needs:     a login without a token. A client sees the tokens that it owns, requested or may renew. Other tokens need
 *            DESCRIBE on the token or DESCRIBE_TOKENS on its owner.
 */
export const describeDelegationToken = handler(
  DescribeDelegationToken,
  ({ metadata, config }: DescribeTokenServices, { owners }, context, permissions) => {
    if (!mayManageTokens(context)) return { errorCode: ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, tokens: [] }
    const secret = tokenSecretOf(config())
    if (secret === null) return { errorCode: ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED, tokens: [] }
    const client = principalText(context.session.principal)
    const wanted = owners && new Set(owners.map(owner => `${owner.principalType}:${owner.principalName}`))
    const tokens = [...metadata.image.delegationTokens.tokens.values()].filter(token => {
      const named = [token.owner, token.requester, ...token.renewers]
      if (wanted !== null && !named.some(principal => wanted.has(principal))) return false
      return (
        named.includes(client) ||
        permissions.allowsQuietly('DESCRIBE', 'DELEGATION_TOKEN', token.tokenId) ||
        permissions.allowsQuietly('DESCRIBE_TOKENS', 'USER', token.owner)
      )
    })
    return { errorCode: ErrorCode.NONE, tokens: tokens.map(token => described(token, secret)) }
  },
)

function described(token: DelegationToken, secret: string) {
  const requester = splitPrincipal(token.requester)
  return {
    ...principalFields(token.owner),
    tokenRequesterPrincipalType: requester.type,
    tokenRequesterPrincipalName: requester.name,
    issueTimestamp: token.issueTimestamp,
    expiryTimestamp: token.expirationTimestamp,
    maxTimestamp: token.maxTimestamp,
    tokenId: token.tokenId,
    hmac: tokenHmac(secret, token.tokenId),
    renewers: token.renewers.map(principalFields),
  }
}

function principalFields(text: string) {
  const { type, name } = splitPrincipal(text)
  return { principalType: type, principalName: name }
}
