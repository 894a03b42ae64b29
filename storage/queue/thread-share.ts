import type { AppendGroups } from './append-groups.js'
import { Limiter } from './limiter.js'

/** Runs one kind of disk operation off the event loop with limited concurrency, and times each operation. */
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

  /** The number of queued and running operations. */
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

/** The concurrency limiters for a log directory's disk operations. The metadata log has its own set. */
export interface ThreadShares {
  readonly write: ThreadShare
  readonly read: ThreadShare
  readonly sync: ThreadShare
  readonly removal: ThreadShare
  /** Lets appends share one of the threads of `write`. */
  readonly groups?: AppendGroups
}
