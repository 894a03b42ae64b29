import type { Clock, Millis } from '../runtime/ports.js'

const SLICE_MS: Millis = 5

/** Lets a long request yield to the event loop. In each step of a loop: `if (pace.isDue) await pace.pause()`. */
export class Pace {
  readonly #clock: Pick<Clock, 'now' | 'soon'>
  readonly #signal: AbortSignal
  #until: Millis

  constructor(clock: Pick<Clock, 'now' | 'soon'>, signal: AbortSignal) {
    this.#clock = clock
    this.#signal = signal
    this.#until = clock.now() + SLICE_MS
  }

  get isDue(): boolean {
    return this.#clock.now() >= this.#until
  }

  /** Yields to the event loop. Rejects if the client has disconnected. */
  async pause(): Promise<void> {
    await new Promise<void>(resolve => this.#clock.soon(resolve))
    this.#signal.throwIfAborted()
    this.#until = this.#clock.now() + SLICE_MS
  }

  async find<T>(items: Iterable<T>, matches: (item: T) => boolean): Promise<T | undefined> {
    for (const item of items) {
      if (matches(item)) return item
      if (this.isDue) await this.pause()
    }
    return undefined
  }
}
