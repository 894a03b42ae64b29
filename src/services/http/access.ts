import { createHash, timingSafeEqual } from 'node:crypto'
import { HttpError } from '../../base/http.js'
import { isLoopback } from '../../runtime/host-addresses.js'
import type { Logger } from '../../runtime/ports.js'
import { printable } from '../../runtime/text.js'
import { type AllowedHosts, hostNameOf, isAllowedHost } from './allowed-hosts.js'
import type { HttpRequest } from './route.js'
import type { ServerTls } from './secure-server.js'

/** The number of refused host names that are logged. A web page can make up any number of them. */
const LOGGED_NAMES_MAX = 100
const NAME_LENGTH_MAX = 253
const NO_FURTHER_HOSTS: AllowedHosts = { patterns: [], setting: 'http.allowed.hosts', isOwn: () => false }

export interface AccessRules {
  /** The host that the server listens on. */
  readonly host: string
  /** The value of `http.token`. */
  readonly token?: string | null
  readonly tls?: ServerTls | null
  /**
   * How the routes authenticate their callers, if they do. Browsers remember a `password` and add it to requests from
   * other sites too. They never add a `session` key, because it is not a cookie.
   */
  readonly login?: 'password' | 'session' | null
  readonly allowedHosts?: AllowedHosts | undefined
  readonly logger: Logger
}

/** Guards the routes that are not public. It checks the token, or else keeps the pages of other web sites out. */
export class AccessGuard {
  readonly #rules: AccessRules
  readonly #loggedNames = new Set<string>()

  constructor(rules: AccessRules) {
    this.#rules = rules
  }

  /** Rejects with HttpError if access is denied. */
  async check(request: Pick<HttpRequest, 'header' | 'clientAddress'>): Promise<void> {
    const { token, tls, login } = this.#rules
    if (token) return checkToken(request.header('authorization') ?? '', token)
    if (login === 'session') return

    const host = request.header('host') || 'localhost'
    const origin = request.header('origin')
    if (origin !== undefined && origin !== `http://${host}` && origin !== `https://${host}`) {
      throw new HttpError(403, 'requests from web pages of other sites are not allowed')
    }
    // DNS rebinding fails against HTTPS, because the certificate does not have the page's name. It also fails against a
    // login, because the browser remembers passwords by name.
    if (!tls && !login) await this.#checkHost(hostNameOf(host), origin !== undefined, request.clientAddress)
  }

  async #checkHost(name: string, hasOrigin: boolean, clientAddress: string): Promise<void> {
    const { host, logger, allowedHosts = NO_FURTHER_HOSTS } = this.#rules
    if (name === hostNameOf(host)) return
    if (await isAllowedHost(name, allowedHosts, { isOnLoopback: isLoopback(host), hasOrigin })) return
    const shown = printable(name.slice(0, NAME_LENGTH_MAX))
    const message =
      `the host name '${shown}' is unknown to this server, so the request could come from a web page of another site ` +
      `(DNS rebinding). If the name is yours, add it to ${allowedHosts.setting}`
    if (this.#loggedNames.size < LOGGED_NAMES_MAX && !this.#loggedNames.has(shown)) {
      this.#loggedNames.add(shown)
      logger.warn({ address: clientAddress }, `refused an HTTP request: ${message}`)
    }
    throw new HttpError(403, message)
  }
}

function checkToken(authorization: string, token: string): void {
  if (isSameToken(/^Bearer +(\S+)$/i.exec(authorization)?.[1] ?? '', token)) return
  const message = 'send the value of http.token in the header "Authorization: Bearer TOKEN"'
  throw new HttpError(401, message, { 'www-authenticate': 'Bearer' })
}

/** Compares two tokens in constant time. */
export function isSameToken(given: string, expected: string): boolean {
  return timingSafeEqual(hashOf(given), hashOf(expected))
}

function hashOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
