import { LogError } from '#storage/log-error.js'
import { inSlices } from '../../base/slices.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'

/** A periodic background task. */
export interface Chore {
  /** The name in log messages, as in "log retention failed". */
  readonly name: string
  /** Time from the start of housekeeping to the first run. */
  readonly initialDelayMs: Millis
  /**
   * Returns the interval between runs. As in Kafka's scheduler, 0 or less stops further runs. It is called after each
   * run, because options can change at runtime.
   */
  readonly intervalMs: () => Millis
  /**
   * Runs the chore. A long chore either returns a promise, or is a generator that yields to let other work run. Runs of
   * the same chore never overlap.
   */
  run(): Iterable<void> | Promise<void> | void
}

/** How long a generator chore may run before it yields to the event loop. */
const SLICE_MS = 5

/** Runs each chore on its own schedule. A chore that throws is logged and runs again at its next time. */
export class Housekeeping {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #timers = new Map<Chore, { readonly timer: Timer; readonly deadline: Millis }>()
  #isClosed = false

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  add(chore: Chore): void {
    this.#schedule(chore, chore.initialDelayMs)
  }

  /** Runs a waiting chore within `withinMs`. Does nothing if it is due sooner, or is running now. */
  hurry(chore: Chore, withinMs: Millis): void {
    const waiting = this.#timers.get(chore)
    if (waiting === undefined || waiting.deadline <= this.#clock.now() + withinMs) return
    waiting.timer.cancel()
    this.#schedule(chore, withinMs)
  }

  close(): void {
    this.#isClosed = true
    for (const { timer } of this.#timers.values()) timer.cancel()
    this.#timers.clear()
  }

  #schedule(chore: Chore, delayMs: Millis): void {
    if (this.#isClosed || delayMs === Infinity) return
    const deadline = this.#clock.now() + Math.max(1, delayMs)
    this.#timers.set(chore, { timer: this.#clock.at(deadline, () => this.#run(chore)), deadline })
  }

  #run(chore: Chore): void {
    this.#timers.delete(chore)
    const scheduleNext = (): void => {
      const intervalMs = chore.intervalMs()
      if (intervalMs > 0) this.#schedule(chore, intervalMs)
    }
    try {
      const rest = this.#start(chore)
      if (rest !== undefined) {
        rest.catch((error: unknown) => this.#report(chore, error)).then(scheduleNext)
        return
      }
    } catch (error) {
      this.#report(chore, error)
    }
    scheduleNext()
  }

  /** Starts a chore. Returns a promise if it continues in the background. */
  #start(chore: Chore): Promise<void> | undefined {
    const steps = chore.run()
    if (steps instanceof Promise) return steps
    if (steps === undefined) return undefined
    const isOver = (): boolean => this.#isClosed
    return inSlices<void>(steps[Symbol.iterator](), { clock: this.#clock, sliceMs: SLICE_MS, isOver }) ?? undefined
  }

  #report(chore: Chore, error: unknown): void {
    // A failed log directory was already logged when it went offline.
    if (error instanceof LogError) this.#logger.debug({ err: error }, `${chore.name} was interrupted`)
    else this.#logger.error({ err: error }, `${chore.name} failed`)
  }
}
