import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Millis } from '../../runtime/ports.js'

/** A waiting upload rechecks the quota at this interval, because the limit is a dynamic option. */
const CHECK_MS: Millis = 1000

/**
 * Enforces `remote.log.manager.copy.max.bytes.per.second`. A segment is charged in full when its upload begins, and the
 * next upload waits until the rate allows those bytes. So the limit also holds for very large segments.
 */
export class UploadQuota {
  readonly #bytesPerSecond: () => number
  /** Unused quota accumulates for at most this long. */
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

  /** Waits until the quota allows an upload, and charges `bytes`. Resolves with the time waited. */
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

  /** Credits the time since the last call against the uploaded bytes. Returns how long the next upload must wait. */
  #pay(): Millis {
    const bytesPerMs = this.#bytesPerSecond() / 1000
    const now = this.#clock.now()
    const left = bytesPerMs === Infinity ? -Infinity : this.#debt - (now - this.#paidAt) * bytesPerMs
    this.#debt = Math.max(left, -this.#windowMs * bytesPerMs)
    this.#paidAt = now
    return this.#debt > 0 ? this.#debt / bytesPerMs : 0
  }
}
