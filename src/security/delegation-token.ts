import { createHmac } from 'node:crypto'
import type { BrokerConfig } from '../config/broker-config.js'
import type { DelegationToken } from '../metadata/image.js'
import type { Millis } from '../runtime/ports.js'
import type { Principal } from './principal.js'

/** The key that signs delegation tokens; null if tokens are disabled. */
export function tokenSecretOf(config: BrokerConfig): string | null {
  return config.get('delegation.token.secret.key') || null
}

/** The password of a token. It is not stored: each node computes it. */
export function tokenHmac(secret: string, tokenId: string): Buffer {
  return createHmac('sha512', secret).update(tokenId).digest()
}

export function isTokenExpired(token: DelegationToken, wallTime: Millis): boolean {
  return Math.min(token.expirationTimestamp, token.maxTimestamp) < wallTime
}

/** Splits the owner, requester or a renewer of a token: 'User:alice'. */
export function splitPrincipal(text: string): Pick<Principal, 'type' | 'name'> {
  const colon = text.indexOf(':')
  return { type: text.slice(0, Math.max(0, colon)), name: text.slice(colon + 1) }
}
