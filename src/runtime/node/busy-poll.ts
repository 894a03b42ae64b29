import type { Millis } from '../ports.js'
import { now as monotonicTime, soon } from './real-time.js'

/** How long the event loop polls for a request before it sleeps. */
const POLL_MS: Millis = 0.15
/** A request counts as quick if it arrives this soon after the last response, including process wake-up times. */
const QUICK_MS: Millis = 0.3
/** Busy polling starts after this many quick requests in a row. */
const QUICK_MIN = 8

/**
 * Keeps the event loop awake briefly if the next request is likely to arrive immediately.
 *
 * A lagging consumer sends its next fetch as soon as it gets a response. On the same machine, that is faster than
 * putting this process to sleep and waking it again. A pending `setImmediate` makes the event loop poll its sockets
 * without sleeping.
 */
export class BusyPoll {
  readonly #now: () => Millis
  readonly #defer: (task: () => void) => void
  #until: Millis = 0
  #isPolling = false

  /** `defer`: calls the task after the event loop has polled its sockets once. */
  constructor(now: () => Millis = monotonicTime, defer: (task: () => void) => void = soon) {
    this.#now = now
    this.#defer = defer
  }

  /** Polls until POLL_MS from now. */
  extend(now: Millis): void {
    this.#until = now + POLL_MS
    if (this.#isPolling) return
    this.#isPolling = true
    this.#defer(this.#look)
  }

  readonly #look = (): void => {
    if (this.#now() < this.#until) this.#defer(this.#look)
    else this.#isPolling = false
  }
}

/** Measures how soon the peer of a connection sends its next request after a response. */
export class RequestPace {
  /** When the last response was sent; -1 if no request is expected. */
  #answeredAt: Millis = -1
  #quick = 0

  /** Records that a response was sent. Returns whether the next request will probably arrive immediately. */
  answered(now: Millis): boolean {
    this.#answeredAt = now
    return this.#quick >= QUICK_MIN
  }

  get isExpecting(): boolean {
    return this.#answeredAt >= 0
  }

  /** Records the arrival of a request. */
  asked(now: Millis): void {
    this.#quick = now - this.#answeredAt <= QUICK_MS ? this.#quick + 1 : 0
    this.#answeredAt = -1
  }
}
