import { pauseUntil } from '../../../runtime/pause.js'
import type { Millis } from '../../../runtime/ports.js'
import type { SaslPorts } from '../mechanism.js'
import type { SaslSettings } from '../settings.js'
import { decodeToken, readTimeClaim } from './claims.js'
import type { TokenSupply } from './exchange.js'

/** The pause before the provider is asked again, after it failed or a server refused its token. */
const RETRY_MS: Millis = 5000
/** How long a login waits for a token refresh before it uses the old token, if that is still valid. */
const WAIT_MS: Millis = 1000

/** Caches a client's OAuth token. The first login after the refresh time fetches a new token. Times are wall times. */
export class TokenCache implements TokenSupply {
  readonly #ports: SaslPorts
  readonly #retrieve: () => Promise<string>
  readonly #window: { factor: number; jitter: number; periodMsMin: Millis; bufferMs: Millis }
  #token = ''
  #expiresAt: Millis = -Infinity
  #refreshAt: Millis = -Infinity
  #askedAt: Millis = -Infinity
  #refreshing: Promise<void> | null = null
  #problem: string | null = null

  constructor(settings: SaslSettings, ports: SaslPorts, retrieve: () => Promise<string>) {
    this.#ports = ports
    this.#retrieve = retrieve
    this.#window = {
      factor: settings.get('sasl.login.refresh.window.factor'),
      jitter: settings.get('sasl.login.refresh.window.jitter'),
      periodMsMin: settings.get('sasl.login.refresh.min.period.seconds') * 1000,
      bufferMs: settings.get('sasl.login.refresh.buffer.seconds') * 1000,
    }
  }

  async current(): Promise<string> {
    const { clock } = this.#ports
    const isValid = (): boolean => clock.wallTime() < this.#expiresAt
    if (clock.wallTime() >= this.#refreshAt) {
      this.#refreshing ??= this.#refresh().finally(() => {
        this.#refreshing = null
      })
      if (isValid()) await pauseUntil(clock, clock.now() + WAIT_MS, this.#refreshing)
      if (!isValid()) await this.#refreshing
    }
    if (!isValid()) throw new Error(`no valid OAuth token: ${this.#problem ?? 'it has expired'}`)
    return this.#token
  }

  onRefused(): void {
    this.#refreshAt = Math.min(this.#refreshAt, this.#askedAt + RETRY_MS)
  }

  async #refresh(): Promise<void> {
    const { clock, logger } = this.#ports
    this.#askedAt = clock.wallTime()
    try {
      const token = await this.#retrieve()
      const expiresAt = readTimeClaim(decodeToken(token)?.claims.exp)
      if (expiresAt === null) throw new Error('the provider sent no JSON Web Token with the claim "exp"')
      const now = clock.wallTime()
      if (expiresAt <= now) throw new Error('the provider sent an expired token: check the clocks')
      this.#token = token
      this.#expiresAt = expiresAt
      this.#refreshAt = now + this.#keepMs(expiresAt - now)
      this.#problem = null
    } catch (error) {
      const { message } = error as Error
      if (message !== this.#problem) logger.warn({}, `cannot get an OAuth token: ${message}`)
      this.#problem = message
      this.#refreshAt = clock.wallTime() + RETRY_MS
    }
  }

  /**
   * Computes how long to use a token before refreshing it: a configured fraction of its lifetime. The result is at
   * least `periodMsMin`, and ends `bufferMs` before expiry. As in Kafka, both bounds are ignored if they conflict.
   */
  #keepMs(lifeMs: Millis): Millis {
    const { factor, jitter, periodMsMin, bufferMs } = this.#window
    const shareMs = lifeMs * Math.min(1, factor + (jitter * this.#ports.random.below(1000)) / 1000)
    if (periodMsMin + bufferMs > lifeMs) return shareMs
    return Math.min(Math.max(shareMs, periodMsMin), lifeMs - bufferMs)
  }
}
