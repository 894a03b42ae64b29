import { Limiter } from './limiter.js'

/** Runs operations of one kind off the event loop, a limited number at a time, and knows how long they take. */
export class ThreadShare {
  readonly #limiter: Limiter
  readonly #now: () => number
  readonly #onDone: (startedAt: number) => void
  /** When each running operation began, in ascending order. */
  readonly #starts: number[] = []

  constructor(threads: number, now: () => number, onDone: (startedAt: number) => void) {
    this.#limiter = new Limiter(threads)
    this.#now = now
    this.#onDone = onDone
  }

  /** When the oldest running operation began; Infinity if none runs. */
  get busySince(): number {
    return this.#starts[0] ?? Infinity
  }

  /** Operations that wait or run. */
  get size(): number {
    return this.#limiter.waiting + this.#limiter.running
  }

  /** Runs `work`, which must make one system call at a time. Urgent work waits in a separate queue. */
  run<T>(work: () => Promise<T>, isUrgent = false): Promise<T> {
    return this.#limiter.run(async () => {
      const startedAt = this.#now()
      this.#starts.push(startedAt)
      try {
        return await work()
      } finally {
        this.#starts.splice(this.#starts.indexOf(startedAt), 1)
        this.#onDone(startedAt)
      }
    }, isUrgent)
  }
}

/** The threads of a directory, or of the metadata log in it. */
export interface ThreadShares {
  readonly write: ThreadShare
  readonly read: ThreadShare
  readonly sync: ThreadShare
}
