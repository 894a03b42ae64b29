import { createHmac, timingSafeEqual } from 'node:crypto'
import type { BrokerConfig } from '../config/broker-config.js'
import type { DelegationToken, DelegationTokensImage } from '../metadata/image.js'
import type { Millis } from '../runtime/ports.js'
import type { Principal } from './principal.js'

/** The key that signs delegation tokens; null if tokens are disabled. */
export function tokenSecretOf(config: BrokerConfig): string | null {
  return config.get('delegation.token.secret.key') || null
}

/** Computes the HMAC of a token, which serves as its password. The HMAC is never stored. */
export function tokenHmac(secret: string, tokenId: string): Buffer {
  return createHmac('sha512', secret).update(tokenId).digest()
}

/** Caches the HMAC of each token. A token object belongs to one node, whose secret never changes. */
const hmacs = new WeakMap<DelegationToken, Buffer>()

export function findTokenByHmac(
  { tokens }: DelegationTokensImage,
  config: BrokerConfig,
  hmac: Uint8Array,
): DelegationToken | null {
  const secret = tokenSecretOf(config)
  if (secret === null) return null
  for (const token of tokens.values()) {
    let own = hmacs.get(token)
    if (own === undefined) hmacs.set(token, (own = tokenHmac(secret, token.tokenId)))
    if (own.length === hmac.length && timingSafeEqual(own, hmac)) return token
  }
  return null
}

export function isTokenExpired(token: DelegationToken, wallTime: Millis): boolean {
  return Math.min(token.expirationTimestamp, token.maxTimestamp) < wallTime
}

/** Splits a principal such as 'User:alice' into its type and name. */
export function splitPrincipal(text: string): Pick<Principal, 'type' | 'name'> {
  const colon = text.indexOf(':')
  return { type: text.slice(0, Math.max(0, colon)), name: text.slice(colon + 1) }
}
