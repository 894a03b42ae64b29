import { Deadline, Retry } from '../../../base/retry.js'
import { LATE, within } from '../../../base/waits.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import { StoreError } from './log.js'

const BACK_OFF = { firstMs: 1, factor: 1.2, maxMs: 100 }

/** Retries one request's operations on the schemas topic until the request's deadline. */
export class Attempts {
  /** Why the last attempt failed. */
  reason = 'it does not respond in time'
  readonly #clock: Clock
  readonly #retry: Retry

  constructor(clock: Clock, timeoutMs: Millis) {
    this.#clock = clock
    this.#retry = new Retry(new Deadline(timeoutMs, clock), {
      backOff: BACK_OFF,
      isTemporary: error => error === LATE,
      giveUp: () => this.#unavailable(),
    })
  }

  /** Calls `work` until it succeeds or throws StoreError. */
  repeat<T>(work: () => Promise<T>): Promise<T> {
    return this.#retry.run(async () => {
      const result = await this.once(work)
      if (result === LATE) throw LATE
      return result as T
    })
  }

  /** Calls `work` once. Returns LATE on a timeout or a temporary failure, and throws StoreError on a final one. */
  async once<T>(work: () => Promise<T>): Promise<T | typeof LATE> {
    const { leftMs } = this.#retry.deadline
    if (leftMs <= 0) throw this.#unavailable()
    try {
      return await within(this.#clock, leftMs, work())
    } catch (error) {
      if (error instanceof StoreError) throw error
      this.reason = (error as Error).message
      return LATE
    }
  }

  /** Waits before the next attempt, with a growing back-off. */
  pause(): Promise<void> {
    return this.#retry.pause()
  }

  #unavailable(): StoreError {
    return new StoreError('unavailable', `The schemas topic is not available: ${this.reason}.`)
  }
}
