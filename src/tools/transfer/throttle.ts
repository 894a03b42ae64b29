import type { JobClock } from './clock.js'

/** A job that ran below its rate limit may catch up in a burst, using at most this much of the unused time. */
const BURST_MS = 500

/** Limits the bytes per second of one job, which may have several loops. */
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
