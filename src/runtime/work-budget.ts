import type { Clock, Millis } from './ports.js'

/** The CPU time for new requests per event loop round. Deferred requests have a separate budget of the same size. */
const BUDGET_MS: Millis = 8
/** Work shorter than this is negligible: it neither lowers its connection's priority nor schedules a budget reset. */
const NOTED_MS: Millis = 1

interface Waiter {
  readonly start: Millis
  readonly bytes: number
  readonly resume: () => void
}

/**
 * Limits the CPU time that requests take in one round of the event loop, however many connections send them. A request
 * calls `admit` before each costly step, and `end` after its last one. If a step is not admitted, the request continues
 * with `later`. A round has these phases, of which the first two may each overrun their budget by one step:
 *
 *   | new requests, until the budget is spent | waiting requests, with a budget of their own | timers, input | ...
 *
 * Waiting requests are served by start-time fair queueing. Work advances its connection's virtual time, and the
 * connection with the lowest virtual time goes first. So light clients overtake those that have used much CPU time.
 */
export class WorkBudget {
  readonly #clock: Clock
  #spentMs: Millis = 0
  /** When the current request began its first step; -1 outside of requests. */
  #since: Millis = -1
  #isScheduled = false
  /** The virtual start time of the request that was resumed last. */
  #virtualNow: Millis = 0
  /** For each connection, the virtual time at which its latest work ended. */
  readonly #ends = new WeakMap<object, Millis>()
  /** The deferred requests, at most one per connection. The last element runs next. */
  readonly #waiters: Waiter[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether the current request may do another step in this round. */
  admit(): boolean {
    if (this.#since >= 0) return this.#spentMs + this.#clock.now() - this.#since < BUDGET_MS
    if (this.#spentMs >= BUDGET_MS) return false
    this.#since = this.#clock.now()
    return true
  }

  /** Ends the current request, and charges the time since its first admitted step to the connection. */
  end(connection: object): void {
    if (this.#since < 0) return
    const elapsedMs = this.#clock.now() - this.#since
    this.#since = -1
    this.#spentMs += elapsedMs
    if (elapsedMs >= NOTED_MS) this.#ends.set(connection, this.#startOf(connection) + elapsedMs)
    if (this.#spentMs >= NOTED_MS) this.#schedule()
  }

  /**
   * Queues `work` for a later round of the event loop, in which its first `admit` call will succeed. The connection
   * with the lowest virtual time runs first. On a tie, the smaller request (`bytes`) does.
   */
  later<T>(connection: object, bytes: number, work: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        try {
          resolve(work())
        } catch (error) {
          reject(error)
        }
        this.end(connection)
      }
      const start = this.#startOf(connection)
      const isAfter = (other: Waiter): boolean => other.start > start || (other.start === start && other.bytes > bytes)
      this.#waiters.splice(this.#waiters.findLastIndex(isAfter) + 1, 0, { start, bytes, resume })
      this.#schedule()
    })
  }

  #startOf(connection: object): Millis {
    return Math.max(this.#virtualNow, this.#ends.get(connection) ?? 0)
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(() => this.#nextRound())
  }

  #nextRound(): void {
    const waiters = this.#waiters
    const until = this.#clock.now() + BUDGET_MS
    this.#spentMs = 0
    for (let left = waiters.length; left > 0; left--) {
      const waiter = waiters.pop()!
      this.#virtualNow = waiter.start
      waiter.resume()
      if (this.#spentMs >= BUDGET_MS || this.#clock.now() >= until) break
    }
    this.#spentMs = 0
    this.#isScheduled = false
    if (waiters.length > 0) this.#schedule()
  }
}
