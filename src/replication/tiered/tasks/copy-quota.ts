import { pauseUntil } from '../../../runtime/pause.js'
import type { Clock, Millis } from '../../../runtime/ports.js'

/** The limit may change meanwhile, so a wait looks at it again after this time. */
const CHECK_MS: Millis = 1000

/**
 * `remote.log.manager.copy.max.bytes.per.second`. A whole segment counts when its upload begins, and the next one waits
 * until that is paid off. So the limit also holds for segments that are larger than the quota's windows allow.
 */
export class CopyQuota {
  readonly #bytesPerSecond: () => number
  /** An idle broker saves up for this long. */
  readonly #windowMs: Millis
  readonly #clock: Clock
  #debt = -Infinity
  #paidAt: Millis

  constructor(bytesPerSecond: () => number, windowMs: Millis, clock: Clock) {
    this.#bytesPerSecond = bytesPerSecond
    this.#windowMs = windowMs
    this.#clock = clock
    this.#paidAt = clock.now()
  }

  /** Resolves with the time that it has waited. */
  async take(bytes: number, signal: AbortSignal): Promise<Millis> {
    const clock = this.#clock
    let waitedMs = 0
    for (let waitMs = this.#pay(); waitMs > 0; waitMs = this.#pay()) {
      const pauseMs = Math.min(Math.ceil(waitMs), CHECK_MS)
      await pauseUntil(clock, clock.now() + pauseMs)
      signal.throwIfAborted()
      waitedMs += pauseMs
    }
    this.#debt += bytes
    return waitedMs
  }

  /** Returns the time until the debt is paid off. */
  #pay(): Millis {
    const bytesPerMs = this.#bytesPerSecond() / 1000
    const now = this.#clock.now()
    const left = bytesPerMs === Infinity ? -Infinity : this.#debt - (now - this.#paidAt) * bytesPerMs
    this.#debt = Math.max(left, -this.#windowMs * bytesPerMs)
    this.#paidAt = now
    return this.#debt > 0 ? this.#debt / bytesPerMs : 0
  }
}
