import { atAfterPendingInput } from './pause.js'
import type { Clock, Millis, Timer } from './ports.js'

/** All tickers of a node tick at the multiples of this interval, so that they share one wake-up. */
export const TICK_MS: Millis = 250

/** Returns the next multiple of `intervalMs` that is at least half an interval away. */
export function nextTickAfter(now: Millis, intervalMs = TICK_MS): Millis {
  return (Math.round(now / intervalMs) + 1) * intervalMs
}

/**
 * A regular timer for code that judges other nodes. Ticks that this process misses are not made up for. So whoever
 * counts ticks instead of reading the clock does not blame another node for a pause of this one.
 */
export class Ticker {
  readonly #clock: Clock
  readonly #onTick: (lateMs: Millis) => void
  #timer: Timer | null = null
  #dueAt: Millis = Infinity

  constructor(clock: Clock, onTick: (lateMs: Millis) => void) {
    this.#clock = clock
    this.#onTick = onTick
  }

  /** How long the next tick is overdue. */
  get lateMs(): Millis {
    return Math.max(0, this.#clock.now() - this.#dueAt)
  }

  /** Starts ticking, unless the ticker runs already. */
  start(): void {
    if (this.#timer === null) this.#arm()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#dueAt = Infinity
  }

  #arm(): void {
    this.#dueAt = nextTickAfter(this.#clock.now())
    this.#timer = atAfterPendingInput(this.#clock, this.#dueAt, this.#tick)
  }

  readonly #tick = (): void => {
    const { lateMs } = this
    this.#arm()
    this.#onTick(lateMs)
  }
}
