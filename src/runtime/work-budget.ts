import type { Clock, Millis } from './ports.js'

/** The CPU time for new requests per event loop round. Waiting work has a separate budget of the same size. */
const BUDGET_MS: Millis = 8
/** Work shorter than this is negligible: it neither makes its connection heavy nor schedules a budget reset. */
const NOTED_MS: Millis = 1
/** A request of at least this size makes its connection heavy, however little time it takes. */
export const HEAVY_BYTES = 32 * 1024

/** Reading a request and writing its records are not timed. A busy event loop moves about this much. */
const MOVED_BYTES_PER_MS = 512 * 1024

/** A connection, or another source of work. */
export interface WorkSource {
  /**
   * Stops reading from the connection until the returned function is called. Returns null if an earlier call has
   * already stopped it.
   */
  yieldReading?(): (() => void) | null
}

interface Waiter {
  /** When the last heavy request of the connection ended. */
  readonly servedAt: Millis
  readonly resume: () => void
}

/**
 * Limits the CPU time that requests take in one round of the event loop, however many connections send them. A request
 * calls `admit` before each costly step, and `end` after its last one. If a step is not admitted, the request continues
 * with `later`. A round has these phases, of which the first two may each overrun their budget by one step:
 *
 *   | new requests, until the budget is spent | waiting work, with a budget of its own | timers, input | ...
 *
 * A connection is *heavy* if its last request was slow (NOTED_MS) or large (HEAVY_BYTES), and otherwise *light*. Under
 * overload, heavy connections take turns: each stops reading after its request, and the one that was served longest ago
 * continues first. So no connection overtakes another twice. Their next requests wait in the sockets, where they need
 * not be copied. Light connections never stop reading, and their waiting work alternates with that of heavy ones.
 */
export class WorkBudget {
  readonly #clock: Clock
  #spentMs: Millis = 0
  /** When the current request began its first step; -1 outside of requests. */
  #since: Millis = -1
  #isScheduled = false
  /** The heavy connections, each with the time at which its last request ended. */
  readonly #servedAt = new WeakMap<WorkSource, Millis>()
  /** The waiting work of light and of heavy connections. The first element of each runs next. */
  readonly #light: Waiter[] = []
  readonly #heavy: Waiter[] = []
  #wasLight = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether the current request may do another step in this round. */
  admit(): boolean {
    if (this.#since >= 0) return this.#spentMs + this.#clock.now() - this.#since < BUDGET_MS
    if (this.#spentMs >= BUDGET_MS) return false
    this.begin()
    return true
  }

  /**
   * Starts to time the current request without checking the budget. Use it instead of `admit` if deferring the request
   * would cost more than its work.
   */
  begin(): void {
    if (this.#since < 0) this.#since = this.#clock.now()
  }

  /** Ends the current request, whose size is `bytes`, and charges the time since its first step to the budget. */
  end(source: WorkSource, bytes: number): void {
    if (this.#since < 0) return
    const now = this.#clock.now()
    const elapsedMs = now - this.#since
    this.#since = -1
    this.#spentMs += elapsedMs
    if (this.#spentMs >= NOTED_MS) this.#schedule()
    if (elapsedMs < NOTED_MS && bytes < HEAVY_BYTES) return void this.#servedAt.delete(source)

    this.#servedAt.set(source, now)
    const isOverloaded = this.#spentMs >= BUDGET_MS || this.#heavy.length > 0
    const readOn = isOverloaded ? source.yieldReading?.() : null
    if (readOn == null) return
    const resume = (): void => {
      // Reserve budget for this connection's next request now. Reserve twice the time of its last request, so that the
      // next request fits the budget even if it is slower.
      this.#spentMs += Math.max(2 * elapsedMs, bytes / MOVED_BYTES_PER_MS)
      readOn()
    }
    this.#heavy.push({ servedAt: now, resume })
  }

  /** Queues `work` for a later round of the event loop, in which its first `admit` call will succeed. */
  later<T>(source: WorkSource, bytes: number, work: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        try {
          resolve(work())
        } catch (error) {
          reject(error)
        }
        this.end(source, bytes)
      }
      const servedAt = this.#servedAt.get(source) ?? this.#clock.now()
      const waiters = bytes < HEAVY_BYTES && !this.#servedAt.has(source) ? this.#light : this.#heavy
      waiters.splice(waiters.findLastIndex(other => other.servedAt <= servedAt) + 1, 0, { servedAt, resume })
      this.#schedule()
    })
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(() => this.#nextRound())
  }

  #nextRound(): void {
    const [light, heavy] = [this.#light, this.#heavy]
    const until = this.#clock.now() + BUDGET_MS
    this.#spentMs = 0
    for (let left = light.length + heavy.length; left > 0; left--) {
      this.#wasLight = heavy.length === 0 || (light.length > 0 && !this.#wasLight)
      ;(this.#wasLight ? light : heavy).shift()!.resume()
      if (this.#spentMs >= BUDGET_MS || this.#clock.now() >= until) break
    }
    this.#spentMs = 0
    this.#isScheduled = false
    if (light.length + heavy.length > 0) this.#schedule()
  }
}
