import { createHash, timingSafeEqual } from 'node:crypto'
import { HttpError } from '../../base/http.js'
import { isLoopback } from '../../runtime/host-addresses.js'
import type { HttpRequest } from './route.js'

/** Matches the hosts that are safe from DNS rebinding: IP addresses and localhost. */
const FIXED_HOST = /^(localhost|\d+(\.\d+){3}|\[[\da-f:.]+\])(:\d+)?$/i

export interface AccessRules {
  /** The host that the server listens on. */
  readonly host: string
  /** The value of `http.token`. */
  readonly token?: string | null
}

/** Authorizes a request to a non-public route. Throws HttpError if access is denied. */
export function checkAccess(request: Pick<HttpRequest, 'header'>, rules: AccessRules): void {
  if (rules.token) {
    const given = /^Bearer +(\S+)$/i.exec(request.header('authorization') ?? '')?.[1] ?? ''
    if (isSameToken(given, rules.token)) return
    const message = 'send the value of http.token in the header "Authorization: Bearer TOKEN"'
    throw new HttpError(401, message, { 'www-authenticate': 'Bearer' })
  }
  checkOrigin(request, rules.host, 'set http.token')
}

/**
 * Throws HttpError for a possible cross-site request. `remedy` is advice to include in the error message.
 *
 * Without a token, any web page in the user's browser could call the server, directly or through DNS rebinding. The
 * Origin and Host headers reveal both cases.
 */
export function checkOrigin(request: Pick<HttpRequest, 'header'>, boundHost: string, remedy: string): void {
  const host = request.header('host') ?? 'localhost'
  const origin = request.header('origin')
  if (origin !== undefined && (![`http://${host}`, `https://${host}`].includes(origin) || !FIXED_HOST.test(host))) {
    throw new HttpError(403, 'requests from web pages of other sites are not allowed')
  }
  if (isLoopback(boundHost) && !FIXED_HOST.test(host)) {
    throw new HttpError(403, `this server listens on loopback: call it as localhost or 127.0.0.1, or ${remedy}`)
  }
}

/** Compares two tokens in constant time. */
export function isSameToken(given: string, expected: string): boolean {
  return timingSafeEqual(hashOf(given), hashOf(expected))
}

function hashOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
