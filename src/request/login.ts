import { ErrorCode } from '#protocol/errors.js'
import type { SaslAuthenticateResponse } from '#protocol/messages/sasl-authenticate.js'
import type { SaslHandshakeResponse } from '#protocol/messages/sasl-handshake.js'
import type { Millis } from '../runtime/ports.js'
import { claimedNodeId } from '../security/node-login.js'
import type { Principal } from '../security/principal.js'
import type { ListenerMechanisms, LoginStep, ServerLogin } from '../security/sasl/mechanism.js'

const SASL_HANDSHAKE_KEY = 17
const API_VERSIONS_KEY = 18
const SASL_AUTHENTICATE_KEY = 36

/** The maximum number of requests per login. No SASL mechanism needs more than five. */
const REQUESTS_MAX = 16
/** The shortest time between two re-authentications, as in Kafka. */
const REAUTHENTICATION_MS_MIN: Millis = 1000
/** The longest name of a mechanism (RFC 4422). Longer names from clients are truncated in log messages. */
const MECHANISM_LENGTH_MAX = 20
const NO_BYTES = Buffer.alloc(0)

/** The settings and callbacks that a login needs from its connection. */
export interface LoginHost {
  /** Returns the current mechanisms, which change with the dynamic options. */
  readonly mechanisms: () => ListenerMechanisms
  /** `sasl.server.max.receive.size`. */
  readonly messageBytesMax: number
  now(): Millis
  wallTime(): Millis
  onSuccess(principal: Principal, mechanism: string): void
  /** Logs why the login will fail, before the SASL exchange ends. If the client continues, `onFailure` follows. */
  onRefusal(reason: string): void
  /**
   * Logs the reason, and resolves after `connection.failed.authentication.delay.ms`. The connection is closed when the
   * response to the current request has been sent.
   */
  onFailure(reason: string): Promise<void>
}

/**
 * The SASL login of one connection, and its renewals (KIP-368). The client's requests move it through these states:
 *
 *   versions --ApiVersions--> handshake --SaslHandshake--> exchange --SaslAuthenticate...--> complete
 *       '-----------------SaslHandshake---------------------^  ^------SaslHandshake------------'
 *
 * Any other request before `complete`, and any failure, leads to `failed`.
 */
export class Login {
  /** The node that the client claims to be, or null. */
  nodeId: number | null = null
  /** The API key of the latest request after the login; -1 before the first. */
  lastApiKey = -1
  /** The hash of the password after a PLAIN login, and otherwise null. */
  passwordDigest: Buffer | null = null
  readonly #host: LoginHost
  #state: 'versions' | 'handshake' | 'exchange' | 'complete' | 'failed' = 'versions'
  #requests = 0
  #mechanism = ''
  #sessionMsMax: Millis = Infinity
  #exchange: ServerLogin | null = null
  /** True after SaslHandshake version 0, whose SASL messages have a size but no request header. */
  #isBare = false
  /** The authenticated user; null until the first login is complete. */
  #principal: Principal | null = null
  #expiresAt: Millis = Infinity
  #renewedAt: Millis = -Infinity
  #findRevocation: (() => string | null) | null = null

  constructor(host: LoginHost) {
    this.#host = host
  }

  get isExchanging(): boolean {
    return this.#state === 'exchange'
  }

  get expectsBareMessage(): boolean {
    return this.#isBare && this.isExchanging
  }

  /** Tells why the credential of the session no longer exists. Returns null if it does, or if there is no session. */
  findRevocation(): string | null {
    return this.#findRevocation?.() ?? null
  }

  /** Checks a request against the state of the login. Returns the reason to refuse it, or null if it is allowed. */
  refusalOf({ key, name }: { readonly key: number; readonly name: string }, now: Millis): string | null {
    const state = this.#state
    if (state === 'complete') {
      this.lastApiKey = key
      if (now < this.#expiresAt || (key === SASL_HANDSHAKE_KEY && this.#mayRenew(now))) return null
      return 'the session has expired, and the client did not re-authenticate'
    }
    if (state === 'failed') return 'authentication has failed'
    if (++this.#requests > REQUESTS_MAX) return `the client did not authenticate within ${REQUESTS_MAX} requests`
    if (state === 'exchange')
      return key === SASL_AUTHENTICATE_KEY ? null : `the client sent ${name} during authentication`
    if (key === SASL_HANDSHAKE_KEY || (key === API_VERSIONS_KEY && state === 'versions')) return null
    return `the client sent ${name} without authenticating; this listener requires SASL`
  }

  /** Records a successful ApiVersions request. As in Kafka, the client may not send another before its login. */
  onVersions(): void {
    if (this.#state === 'versions') this.#state = 'handshake'
  }

  /** Handles SaslHandshake. Returns null if the client is logged in and may not re-authenticate now. */
  handshake(
    mechanism: string,
    version: number,
    clientId: string | null,
  ): SaslHandshakeResponse | Promise<SaslHandshakeResponse> | null {
    const mechanisms = this.#host.mechanisms()
    if (this.#principal === null) this.nodeId = claimedNodeId(clientId)
    if (this.#state === 'complete') {
      const now = this.#host.now()
      if (!this.#mayRenew(now)) return null
      this.#renewedAt = now
      this.#requests = 0
    }
    const { names } = mechanisms
    if (!names.includes(mechanism)) {
      const quoted = JSON.stringify(mechanism.slice(0, MECHANISM_LENGTH_MAX))
      const reason = `the mechanism ${quoted} is not enabled; use ${names.join(' or ')}`
      return this.fail(reason).then(() => ({ errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms: names }))
    }
    const isChanged = this.#principal !== null && mechanism !== this.#mechanism
    const reason = `the client changed its mechanism from ${this.#mechanism} to ${mechanism}`
    this.#exchange = isChanged ? { step: () => failure(reason) } : mechanisms.begin(mechanism)
    this.#mechanism = mechanism
    this.#sessionMsMax = mechanisms.sessionMsMax(mechanism) || Infinity
    this.#isBare = version === 0
    this.#state = 'exchange'
    return { errorCode: ErrorCode.NONE, mechanisms: names }
  }

  #mayRenew(now: Millis): boolean {
    return this.#expiresAt !== Infinity && now - this.#renewedAt >= REAUTHENTICATION_MS_MIN
  }

  /** Processes the client's next SASL message. Call this only while `isExchanging` is true. Never rejects. */
  authenticate(message: Buffer): SaslAuthenticateResponse | Promise<SaslAuthenticateResponse> {
    const step = this.#step(message)
    return step instanceof Promise ? step.then(result => this.#respond(result)) : this.#respond(step)
  }

  #step(message: Buffer): LoginStep | Promise<LoginStep> {
    if (message.length > this.#host.messageBytesMax) return failure('a message exceeds sasl.server.max.receive.size')
    if (this.#isBare && ++this.#requests > REQUESTS_MAX)
      return failure('the authentication exchange has too many messages')
    const onError = (error: unknown): LoginStep => failure(`unexpected error: ${(error as Error).message}`)
    try {
      const step = this.#exchange!.step(message)
      return step instanceof Promise ? step.catch(onError) : step
    } catch (error) {
      return onError(error)
    }
  }

  #respond(step: LoginStep): SaslAuthenticateResponse | Promise<SaslAuthenticateResponse> {
    if (step.kind === 'failure') return this.#refuse(step.reason, step.message)
    if (step.kind === 'challenge') {
      if (step.refusal !== undefined) this.#host.onRefusal(`${this.#mechanism}: ${step.refusal}`)
      return { errorCode: ErrorCode.NONE, errorMessage: '', authBytes: step.bytes }
    }
    const { principal, expiresAt } = step
    const before = this.#principal ?? principal
    if (before.type !== principal.type || before.name !== principal.name) {
      const change = `${before.type}.${before.name}: ${principal.type}.${principal.name}`
      const message = `Cannot change principals during re-authentication from ${change}`
      return this.#refuse(message, message)
    }

    const host = this.#host
    const mechanism = this.#mechanism
    const findRevocation = () => step.findRevocation?.() ?? host.mechanisms().findRevocation(mechanism, principal.name)
    // The credential may have ended during the exchange, when this connection had no session to close yet.
    const revocation = findRevocation()
    if (revocation !== null) return this.#refuse(revocation, null)

    this.#findRevocation = findRevocation
    this.passwordDigest = step.passwordDigest ?? null
    const credentialMs = expiresAt === null ? Infinity : Math.max(0, Math.floor(expiresAt - host.wallTime()))
    const lifetimeMs = Math.min(credentialMs, this.#sessionMsMax)
    this.#expiresAt = host.now() + lifetimeMs
    this.#principal = principal
    this.#exchange = null
    this.#state = 'complete'
    host.onSuccess(principal, this.#mechanism)
    const sessionLifetimeMs = lifetimeMs === Infinity ? 0 : Math.min(lifetimeMs, Number.MAX_SAFE_INTEGER)
    return { errorCode: ErrorCode.NONE, errorMessage: '', authBytes: step.bytes, sessionLifetimeMs }
  }

  async #refuse(reason: string, message: string | null): Promise<SaslAuthenticateResponse> {
    const during = this.#principal === null ? 'authentication' : 're-authentication'
    const errorMessage =
      message ??
      `Authentication failed during ${during} due to invalid credentials with SASL mechanism ${this.#mechanism}`
    await this.fail(`${this.#mechanism}: ${reason}`)
    return { errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED, errorMessage, authBytes: NO_BYTES }
  }

  /** Marks the login as failed. Resolves after the failure delay, when the error response may be sent. */
  fail(reason: string): Promise<void> {
    this.#state = 'failed'
    this.#exchange = null
    return this.#host.onFailure(reason)
  }
}

function failure(reason: string): LoginStep {
  return { kind: 'failure', message: null, reason }
}
