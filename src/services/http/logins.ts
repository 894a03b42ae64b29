import { createHash } from 'node:crypto'
import { type Credentials, HttpError } from '../../base/http.js'
import { addCount } from '../../base/lists.js'
import type { Broker } from '../../broker/create-broker.js'
import type { NodeParts } from '../../broker/node-parts.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { pause, wallTime } from '../../runtime/node/real-time.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { ALL_PERMISSIONS, type Permissions } from '../../security/acl/authorizer.js'
import { ANONYMOUS, type Principal } from '../../security/principal.js'
import type { ClientMechanism, ListenerMechanisms } from '../../security/sasl/mechanism.js'
import { createMechanism, parseCredentials } from './credentials.js'
import type { LoginListener } from './login-listener.js'
import type { HttpRequest } from './route.js'

/** Accepted credentials are checked again after this time, and whenever users or options change. */
const ACCEPTED_MS: Millis = 60_000
const ACCEPTED_MAX = 10_000
/** The most concurrent checks of credentials for one client address. */
const CHECKS_MAX = 100
const CHALLENGE = { 'www-authenticate': 'Basic realm="Ottla", charset="UTF-8"' }

interface SaslLogin {
  readonly principal: Principal
  /** The SASL client for authenticating to brokers as this user. */
  readonly mechanism: ClientMechanism
  /** When the login expires, in wall time. */
  readonly validUntil: Millis
}

export interface HttpLogin extends SaslLogin {
  /** The mechanisms that accepted the login. */
  readonly acceptedBy: ListenerMechanisms
  /** Whether a SCRAM credential of the user has been replaced or deleted since the login, even if it was set back. */
  isScramChanged(): boolean
}

/** Checks the credentials of HTTP clients with the SASL mechanisms or the certificate rules of a Kafka listener. */
export class Logins {
  readonly #listener: LoginListener
  readonly #broker: () => Broker | null
  readonly #log: OnceLog
  /** Accepted and pending logins, by the hash of their credentials. A refused login resolves to null. */
  #known = new Map<string, Promise<HttpLogin | null>>()
  /** The mechanisms that checked the logins in `#known`. When they change, `#known` is cleared. */
  #source: ListenerMechanisms | null = null
  readonly #checksByAddress = new Map<string, number>()
  #lastPasswordCheck: Promise<unknown> = Promise.resolve()

  constructor(listener: LoginListener, broker: () => Broker | null, clock: Clock, logger: Logger) {
    this.#listener = listener
    this.#broker = broker
    this.#log = new OnceLog(clock, (fields, message) => logger.info(fields, message))
  }

  /** Whether the listener has a mechanism for passwords. */
  get takesPasswords(): boolean {
    return this.#mechanisms(this.#parts()).names.some(name => name !== 'OAUTHBEARER')
  }

  /** Authenticates a request by its Authorization header or its certificate. Rejects with HttpError. */
  async identify(request: HttpRequest): Promise<Caller> {
    const { clientAddress } = request
    if (!this.#listener.hasSasl) return this.callerOf(this.#principalOf(request.certificate()), clientAddress)
    const credentials = parseCredentials(request.header('authorization'))
    const login = credentials && (await this.logIn(credentials, clientAddress))
    if (login === null) throw new HttpError(401, 'Unauthorized', CHALLENGE)
    return this.callerOf(login.principal, clientAddress)
  }

  callerOf(principal: Principal, clientAddress: string): Caller {
    const session = { principal, clientAddress, securityProtocol: this.#listener.securityProtocol, mechanism: null }
    const { authorizer } = this.#parts()
    const permissions = authorizer?.permissionsOf(session, 'SchemaRegistry') ?? ALL_PERMISSIONS
    return { principal, clientAddress, permissions }
  }

  /** Checks credentials. Returns null if they are wrong. Rejects with HttpError if they cannot be checked now. */
  async logIn(credentials: Credentials, clientAddress: string): Promise<HttpLogin | null> {
    const parts = this.#parts()
    const known = this.#knownLogins(parts)
    const key = loginCacheKey(credentials, parts)
    const earlier = known.get(key)
    if (earlier !== undefined) {
      const login = await earlier
      if (login === null || (login.validUntil > wallTime() && !login.isScramChanged())) return login
      if (known.get(key) !== earlier) return this.logIn(credentials, clientAddress)
    }
    const checks = this.#checksByAddress.get(clientAddress) ?? 0
    if (checks >= CHECKS_MAX)
      throw new HttpError(429, 'too many authentication attempts from this address are in progress')
    this.#checksByAddress.set(clientAddress, checks + 1)
    if (known.size >= ACCEPTED_MAX) known.delete(known.keys().next().value!)
    const check = this.#check(parts, credentials, clientAddress)
    known.set(key, check)
    const login = await check
    if (login === null) known.delete(key)
    addCount(this.#checksByAddress, clientAddress, -1)
    return login
  }

  /**
   * Resolves when the user's password changes, the user is deleted, the node stops, or `signal` aborts. Checking at
   * each request would not be enough: the password may be set back meanwhile, and a download needs no further request.
   */
  async untilRevoked(login: HttpLogin, signal: AbortSignal): Promise<void> {
    const parts = this.#broker()?.parts
    if (!parts) return
    const { mechanism } = login
    let { acceptedBy } = login
    while (!signal.aborted && !login.isScramChanged()) {
      const mechanisms = this.#mechanisms(parts)
      if (mechanisms === acceptedBy) {
        if (!(await untilMetadataChanges(parts, signal))) return
        continue
      }
      // The SASL configs have changed, and they hold the passwords of PLAIN. Most changes concern other users.
      if (!mechanisms.names.includes(mechanism.name)) return
      if (mechanism.name === 'PLAIN' && (await exchange(mechanisms, mechanism, []).catch(() => null)) === null) return
      acceptedBy = mechanisms
    }
  }

  #knownLogins(parts: NodeParts): Map<string, Promise<HttpLogin | null>> {
    const source = this.#mechanisms(parts)
    if (source !== this.#source) this.#known = new Map()
    this.#source = source
    return this.#known
  }

  async #check(parts: NodeParts, credentials: Credentials, clientAddress: string): Promise<HttpLogin | null> {
    const mechanisms = this.#mechanisms(parts)
    const reasons: string[] = []
    const isScramChanged = watchScramCredentials(credentials, parts)
    const attempt = () => firstLogin(mechanisms, credentials, reasons)
    // Check one password at a time, because SCRAM's key derivation shares the thread pool with log syncs.
    const check = 'token' in credentials ? attempt() : this.#lastPasswordCheck.then(attempt)
    if ('password' in credentials) this.#lastPasswordCheck = check
    const login = await check
    if (login !== null) return { ...login, acceptedBy: mechanisms, isScramChanged }
    // Log the reason only for tokens. For passwords it quotes the user name, which may be a misplaced secret.
    const reason = 'token' in credentials && reasons.length > 0 ? `: ${reasons[0]}` : ''
    this.#log.warn({}, `failed HTTP authentication from ${clientAddress}${reason}`)
    await pause(parts.config().get('connection.failed.authentication.delay.ms'))
    return null
  }

  #principalOf(certificate: Buffer | null): Principal {
    const { tls } = this.#parts().security.ofListener(this.#listener) ?? {}
    try {
      return tls?.principalOf(certificate) ?? ANONYMOUS
    } catch (error) {
      throw new HttpError(401, (error as Error).message)
    }
  }

  #mechanisms({ security }: NodeParts): ListenerMechanisms {
    return security.ofListener(this.#listener)!.mechanisms!()
  }

  #parts(): NodeParts {
    return servingNode(this.#broker()).parts!
  }
}

/** Returns the node if it is serving clients. Otherwise throws HttpError. */
export function servingNode(broker: Broker | null): Broker {
  if (broker?.isServing) return broker
  throw new HttpError(503, 'the node is starting or stopping: try again, or use another node')
}

/** Returns the cache key of a login. It covers the stored SCRAM keys, so a password change invalidates it. */
function loginCacheKey(credentials: Credentials, { image }: NodeParts): string {
  const hash = createHash('sha256').update(JSON.stringify(credentials))
  if ('username' in credentials) {
    for (const { type } of SCRAM_MECHANISMS)
      hash.update(image().scram.credential(type, credentials.username)?.storedKey ?? '')
  }
  return hash.digest('base64')
}

/**
 * Returns a function that tells whether one of the user's current SCRAM credentials is gone. It compares objects and
 * not bytes, because the same password with the same salt gives the same bytes again.
 */
function watchScramCredentials(credentials: Credentials, { image }: NodeParts): () => boolean {
  if ('token' in credentials) return () => false
  const read = () => SCRAM_MECHANISMS.map(({ type }) => image().scram.credential(type, credentials.username))
  const before = read()
  return () => read().some((now, index) => before[index] !== undefined && now !== before[index])
}

/** Resolves with true when more metadata is published, and with false if the node stops or `signal` aborts. */
function untilMetadataChanges({ publisher }: NodeParts, signal: AbortSignal): Promise<boolean> {
  const wait = publisher.beginWait(publisher.publishedOffset + 1)
  return new Promise(resolve => {
    const end = (hasChanged: boolean): void => {
      wait.cancel()
      signal.removeEventListener('abort', giveUp)
      resolve(hasChanged)
    }
    const giveUp = (): void => end(false)
    signal.addEventListener('abort', giveUp)
    wait.reached.then(() => end(true), giveUp)
  })
}

/** Tries each enabled SASL mechanism, since HTTP credentials do not specify one. Collects failures in `reasons`. */
async function firstLogin(
  mechanisms: ListenerMechanisms,
  credentials: Credentials,
  reasons: string[],
): Promise<SaslLogin | null> {
  for (const name of mechanisms.names) {
    const mechanism = createMechanism(name, credentials)
    const login = mechanism && (await exchange(mechanisms, mechanism, reasons).catch(() => null))
    if (login !== null) return login
  }
  return null
}

async function exchange(
  mechanisms: ListenerMechanisms,
  mechanism: ClientMechanism,
  reasons: string[],
): Promise<SaslLogin | null> {
  const server = mechanisms.begin(mechanism.name)
  const client = mechanism.begin()
  for (let message = await client.step(null); message !== null;) {
    const step = await server.step(message)
    if (step.kind === 'failure') {
      reasons.push(step.reason)
      break
    }
    if (step.kind === 'success') {
      const validUntil = Math.min(step.expiresAt ?? Infinity, wallTime() + ACCEPTED_MS)
      return { principal: step.principal, mechanism, validUntil }
    }
    message = await client.step(step.bytes)
  }
  return null
}

/** The user who sent an HTTP request, with the permissions from the broker's ACLs. */
export interface Caller {
  readonly principal: Principal
  readonly clientAddress?: string
  /** The user's permissions. Without an authorizer, this is ALL_PERMISSIONS. */
  readonly permissions: Permissions
}

/** Authenticates a request. Rejects with HttpError 401 if the credentials are missing or wrong. */
export type Identify = (request: HttpRequest) => Promise<Caller>
