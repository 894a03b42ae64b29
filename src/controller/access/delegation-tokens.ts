/**
 * Creates, renews and expires delegation tokens (KIP-48). Renewing or expiring a token moves its expiry time, but never
 * beyond the maximum that was fixed at its creation. All times are wall-clock times.
 */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { DelegationToken } from '../../metadata/image.js'
import { metadataAllows } from '../../metadata/metadata-version.js'
import type { MetadataRecord } from '../../metadata/record.js'
import type { Millis } from '../../runtime/ports.js'
import { findTokenByHmac, isTokenExpired, tokenHmac, tokenSecretOf } from '../../security/delegation-token.js'
import type { Command, CommandResult, ControllerContext } from '../command.js'

/** Any user may create tokens, so both the token count and the total principal length per token are limited. */
export const TOKENS_MAX = 50_000
const PRINCIPALS_LENGTH_MAX = 4096
/** The maximum number of expired tokens to remove in one pass. */
const SWEEP_TOKENS_MAX = 1000

export interface NewToken extends Pick<DelegationToken, 'owner' | 'requester' | 'renewers'> {
  /** The requested lifetime. A value of 0 or less asks for the longest lifetime allowed. */
  readonly maxLifetimeMs: Millis
}

export type CreatedToken =
  { readonly token: DelegationToken; readonly hmac: Buffer } | { readonly errorCode: ErrorCode }

export interface TokenChange {
  readonly hmac: Uint8Array
  /** The principal that sent the request, such as 'User:alice'. */
  readonly requester: string
  readonly periodMs: Millis
}

export function createToken(asked: NewToken, now: Millis): Command<CreatedToken> {
  return context => {
    const { config, image, random } = context
    const { owner, requester, renewers } = asked
    const refused = (errorCode: ErrorCode): CommandResult<CreatedToken> => ({ records: [], response: { errorCode } })
    const errorCode = availability(context)
    if (errorCode !== ErrorCode.NONE) return refused(errorCode)
    const isTooLarge = [owner, requester, ...renewers].join('').length > PRINCIPALS_LENGTH_MAX
    if (isTooLarge || image.delegationTokens.tokens.size >= TOKENS_MAX) return refused(ErrorCode.POLICY_VIOLATION)
    const lifetimeMs = within(asked.maxLifetimeMs, config.get('delegation.token.max.lifetime.ms'))
    const maxTimestamp = after(now, lifetimeMs)
    const expirationTimestamp = Math.min(maxTimestamp, after(now, config.get('delegation.token.expiry.time.ms')))
    const tokenId = random.uuid()
    const token = { tokenId, owner, requester, renewers, issueTimestamp: now, maxTimestamp, expirationTimestamp }
    return { records: [tokenRecord(token)], response: { token, hmac: tokenHmac(tokenSecretOf(config)!, tokenId) } }
  }
}

/** Renews a token, and responds with its new expiry time. */
export function renewToken({ hmac, requester, periodMs }: TokenChange, now: Millis): Command<Millis> {
  return context => {
    const token = findToken(context, hmac)
    if (isTokenExpired(token, now)) throw new ApiError(ErrorCode.DELEGATION_TOKEN_EXPIRED)
    expectRenewer(token, requester)
    return setExpiry(token, after(now, within(periodMs, context.config.get('delegation.token.expiry.time.ms'))))
  }
}

/** Sets a token to expire after `periodMs` and returns the expiry time. A negative period deletes the token. */
export function expireToken({ hmac, requester, periodMs }: TokenChange, now: Millis): Command<Millis> {
  return context => {
    const token = findToken(context, hmac)
    expectRenewer(token, requester)
    if (periodMs < 0) return { records: [removalRecord(token)], response: now }
    if (isTokenExpired(token, now)) throw new ApiError(ErrorCode.DELEGATION_TOKEN_EXPIRED)
    return setExpiry(token, after(now, periodMs))
  }
}

/** Removes expired tokens. The response says whether more of them remain. */
export function sweepTokens({ image }: ControllerContext, now: Millis): CommandResult<boolean> {
  const expired = [...image.delegationTokens.tokens.values()].filter(token => isTokenExpired(token, now))
  return { records: expired.slice(0, SWEEP_TOKENS_MAX).map(removalRecord), response: expired.length > SWEEP_TOKENS_MAX }
}

/** Removes the tokens that these principals own. */
export function removeTokensOf(owners: ReadonlySet<string>, { image }: ControllerContext): MetadataRecord[] {
  if (owners.size === 0) return []
  return [...image.delegationTokens.tokens.values()].filter(({ owner }) => owners.has(owner)).map(removalRecord)
}

function availability({ config, image }: ControllerContext): ErrorCode {
  if (tokenSecretOf(config) === null) return ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED
  const isSupported = metadataAllows(image.features.metadataVersion, 'delegationTokens')
  return isSupported ? ErrorCode.NONE : ErrorCode.UNSUPPORTED_VERSION
}

function findToken(context: ControllerContext, hmac: Uint8Array): DelegationToken {
  const errorCode = availability(context)
  if (errorCode !== ErrorCode.NONE) throw new ApiError(errorCode)
  const token = findTokenByHmac(context.image.delegationTokens, context.config, hmac)
  if (token !== null) return token
  throw new ApiError(ErrorCode.DELEGATION_TOKEN_NOT_FOUND)
}

function expectRenewer({ owner, renewers }: DelegationToken, requester: string): void {
  if (owner !== requester && !renewers.includes(requester))
    throw new ApiError(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH)
}

/** Adds a period to a time. If the sum is too large, returns Infinity, which stands for the largest int64. */
function after(now: Millis, periodMs: Millis): Millis {
  return Number.isSafeInteger(now + periodMs) ? now + periodMs : Infinity
}

function within(askedMs: Millis, limitMs: Millis): Millis {
  return askedMs > 0 ? Math.min(askedMs, limitMs) : limitMs
}

function setExpiry(token: DelegationToken, at: Millis): CommandResult<Millis> {
  const expirationTimestamp = Math.min(at, token.maxTimestamp)
  return { records: [tokenRecord({ ...token, expirationTimestamp })], response: expirationTimestamp }
}

function tokenRecord(token: DelegationToken): MetadataRecord {
  return { type: 'DelegationTokenRecord', version: 0, value: { ...token, renewers: [...token.renewers] } }
}

function removalRecord({ tokenId }: DelegationToken): MetadataRecord {
  return { type: 'RemoveDelegationTokenRecord', version: 0, value: { tokenId } }
}
