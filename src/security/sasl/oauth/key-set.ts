import { createLocalJWKSet, type JWTVerifyGetKey } from 'jose'
import { pauseUntil } from '../../../runtime/pause.js'
import type { Millis, Timer } from '../../../runtime/ports.js'
import { SaslConfigError } from '../config-error.js'
import type { SaslPorts } from '../ports.js'
import { isObject, parseObject } from './claims.js'
import type { Endpoint } from './endpoint.js'

/** Tokens with unknown keys cause at most one read in this time, so that strangers cannot flood the provider. */
const UNKNOWN_KEY_PAUSE_MS: Millis = 10_000
/** How long a login waits for that read. */
const LOGIN_WAIT_MS: Millis = 2000
/** The pause between two reads of a file, and the shortest one for a URL. */
const REFRESH_MS_MIN: Millis = 1000
/** The longest pause after a failed read. */
const RETRY_MS: Millis = 60_000

/** The public keys of an OAuth provider (JWKS). If a refresh fails, the previous keys stay in use. */
export class KeySet {
  readonly #endpoint: Endpoint
  readonly #refreshMs: Millis
  readonly #ports: SaslPorts
  readonly #signal: AbortSignal
  #text: string | null = null
  #find: JWTVerifyGetKey = createLocalJWKSet({ keys: [] })
  #refreshing: Promise<void> | null = null
  #timer: Timer | null = null
  #unknownKeyAt: Millis = -Infinity
  #lastProblem: string | null = null

  /** `signal` ends the refreshes. */
  constructor(endpoint: Endpoint, refreshMs: Millis, ports: SaslPorts, signal: AbortSignal) {
    this.#endpoint = endpoint
    this.#refreshMs = endpoint.path === null ? Math.max(refreshMs, REFRESH_MS_MIN) : REFRESH_MS_MIN
    this.#ports = ports
    this.#signal = signal
    signal.addEventListener('abort', () => this.#timer?.cancel(), { once: true })
  }

  /** Reads the keys for the first time. Rejects with SaslConfigError. */
  async start(): Promise<void> {
    await this.#read().catch((error: Error) => Promise.reject(new SaslConfigError(error.message)))
    this.#schedule(this.#refreshMs)
  }

  /** The key for a token. An unknown key may be a new one, so it causes a refresh. */
  readonly keyFor: JWTVerifyGetKey = async (header, token) => {
    try {
      return await this.#find(header, token)
    } catch (error) {
      if ((error as { code?: string }).code !== 'ERR_JWKS_NO_MATCHING_KEY') throw error
      const { clock } = this.#ports
      if (clock.now() >= this.#unknownKeyAt + UNKNOWN_KEY_PAUSE_MS) {
        this.#unknownKeyAt = clock.now()
        this.#refresh()
      }
      const deadline = this.#unknownKeyAt + LOGIN_WAIT_MS
      if (this.#refreshing !== null && clock.now() < deadline) await pauseUntil(clock, deadline, this.#refreshing)
      return this.#find(header, token)
    }
  }

  #refresh(): void {
    this.#refreshing ??= this.#read().then(
      () => this.#onRefreshed(null),
      (error: Error) => this.#onRefreshed(error.message),
    )
  }

  #onRefreshed(problem: string | null): void {
    this.#refreshing = null
    if (problem !== null && problem !== this.#lastProblem && !this.#signal.aborted) {
      this.#ports.logger.warn({}, `cannot refresh the OAuth keys, the previous keys remain: ${problem}`)
    }
    this.#lastProblem = problem
    this.#schedule(problem === null ? this.#refreshMs : Math.min(this.#refreshMs, RETRY_MS))
  }

  #schedule(pauseMs: Millis): void {
    const { clock } = this.#ports
    this.#timer?.cancel()
    if (!this.#signal.aborted) this.#timer = clock.at(clock.now() + pauseMs, () => this.#refresh())
  }

  async #read(): Promise<void> {
    const text = await this.#endpoint.read()
    if (text === this.#text) return
    const { option } = this.#endpoint
    const keys = parseObject(text)?.keys
    if (!Array.isArray(keys) || !keys.every(isObject)) {
      throw new Error(`${option}: expected a JSON Web Key Set: {"keys": [...]}`)
    }
    this.#find = createLocalJWKSet({ keys })
    this.#text = text
    this.#ports.logger[keys.length === 0 ? 'warn' : 'info']({ option }, `loaded ${keys.length} OAuth key(s)`)
  }
}
