import type { JobClock } from './clock.js'

/** After running below its rate limit, a job may send a burst of at most this many ms' worth of bytes. */
const BURST_MS = 500

/** Limits the total bytes per second of a mirror, a restore or a comparison, across all its concurrent tasks. */
export class ByteThrottle {
  readonly #clock: JobClock
  readonly #bytesPerSecond: number
  /** The time at which the bytes counted so far would have been sent at the rate limit. */
  #usedUntil: number

  constructor(clock: JobClock, bytesPerSecond: number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
    this.#usedUntil = clock.now()
  }

  /** Counts the bytes, and waits until the rate limit allows them. It always waits at least `leastMs`. */
  async spend(bytes: number, signal: AbortSignal, leastMs = 0): Promise<void> {
    const nowMs = this.#clock.now()
    this.#usedUntil = Math.max(this.#usedUntil, nowMs - BURST_MS) + (1000 * bytes) / this.#bytesPerSecond
    const waitMs = Math.max(leastMs, this.#usedUntil - nowMs)
    if (waitMs > 0 && !signal.aborted) await this.#clock.pause(waitMs, signal)
  }
}
