import { isObject } from '../../../base/objects.js'
import { pauseUntil } from '../../../runtime/pause.js'
import type { Millis, Timer } from '../../../runtime/ports.js'
import { quoted } from '../login-steps.js'
import { SaslConfigError, type SaslPorts } from '../mechanism.js'
import { hasRepeatedMember, type JoseObject, parseObject, withoutTrailingCommas } from './claims.js'
import type { ProviderEndpoint } from './endpoint.js'
import { type Algorithm, type ProviderKey, readKey, selectKey } from './keys.js'

/** The minimum interval between refreshes caused by an unknown key id, so that clients cannot flood the provider. */
const UNKNOWN_KEY_PAUSE_MS: Millis = 10_000
/** How long a login with an unknown key waits for the keys to be refreshed. */
const LOGIN_WAIT_MS: Millis = 2000
/** How often a key set file is reread. Key sets fetched over HTTP are never refreshed on a shorter interval. */
const REFRESH_MS_MIN: Millis = 1000
/** The longest delay before a failed refresh of the keys is retried. */
const RETRY_MS: Millis = 60_000
/** The log names at most this many unusable keys of one key set. */
const LOGGED_KEYS_MAX = 10

/** The public keys of an OAuth provider (JWKS). If a refresh fails, the previous keys stay in use. */
export class KeySet {
  readonly #endpoint: ProviderEndpoint
  readonly #refreshMs: Millis
  readonly #ports: SaslPorts
  readonly #signal: AbortSignal
  #text: string | null = null
  #keys: readonly ProviderKey[] = []
  #refreshing: Promise<void> | null = null
  #timer: Timer | null = null
  #unknownKeyAt: Millis = -Infinity
  #lastProblem: string | null = null

  /** The keys are refreshed periodically until `signal` is aborted. */
  constructor(endpoint: ProviderEndpoint, refreshMs: Millis, ports: SaslPorts, signal: AbortSignal) {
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

  /** Finds the key for a token, or null. An unknown key causes a refresh, because the provider may have added it. */
  async keyFor(header: JoseObject, algorithm: Algorithm): Promise<ProviderKey | null> {
    const known = selectKey(this.#keys, header, algorithm)
    if (known !== null) return known
    const { clock } = this.#ports
    if (clock.now() >= this.#unknownKeyAt + UNKNOWN_KEY_PAUSE_MS) {
      this.#unknownKeyAt = clock.now()
      this.#refresh()
    }
    const deadline = this.#unknownKeyAt + LOGIN_WAIT_MS
    if (this.#refreshing !== null && clock.now() < deadline) await pauseUntil(clock, deadline, this.#refreshing)
    return selectKey(this.#keys, header, algorithm)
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
    const json = withoutTrailingCommas(text)
    const items = parseObject(json)?.keys
    if (!Array.isArray(items) || !items.every(item => item === null || isObject(item))) {
      throw new Error(`${option}: expected a JSON Web Key Set: {"keys": [...]}`)
    }
    if (hasRepeatedMember(json))
      throw new Error(`${option}: an object in the key set has two members with the same name`)
    this.#keys = this.#usableKeys(items)
    this.#text = text
    const count = this.#keys.length
    this.#ports.logger[count === 0 ? 'warn' : 'info']({ option }, `loaded ${count} OAuth key(s)`)
  }

  /** Parses the keys of a key set. As in Kafka, an unusable key is skipped and does not affect the other keys. */
  #usableKeys(items: readonly (JoseObject | null)[]): ProviderKey[] {
    const keys: ProviderKey[] = []
    for (const [index, item] of items.entries()) {
      try {
        keys.push(readKey(item))
      } catch (error) {
        if (index - keys.length >= LOGGED_KEYS_MAX) continue
        const name = typeof item?.kid === 'string' ? quoted(item.kid) : `number ${index + 1}`
        const message = `the OAuth key ${name} is ignored: ${(error as Error).message}`
        this.#ports.logger.warn({ option: this.#endpoint.option }, message)
      }
    }
    return keys
  }
}
