interface Waiter {
  readonly start: () => void
  next: Waiter | null
}

interface Line {
  first: Waiter | null
  last: Waiter | null
}

/**
 * Limits how many asynchronous tasks run at once. The others wait in the order of their arrival, urgent ones in a line
 * of their own. The two lines take turns, so that neither can starve the other.
 */
export class Permits {
  /** Tasks that wait or run. */
  demand = 0
  #running = 0
  readonly #limit: () => number
  readonly #usual: Line = { first: null, last: null }
  readonly #urgent: Line = { first: null, last: null }
  #wasUrgent = false

  /** A limit that changes applies when the next task arrives or ends. */
  constructor(limit: number | (() => number)) {
    this.#limit = typeof limit === 'number' ? () => limit : limit
  }

  /** Starts the task at once if a permit is free. */
  async run<T>(task: () => Promise<T>, isUrgent = false): Promise<T> {
    this.#startWaiting()
    this.demand++
    if (this.#running < this.#limit()) this.#running++
    else await new Promise<void>(start => join(isUrgent ? this.#urgent : this.#usual, { start, next: null }))
    try {
      return await task()
    } finally {
      this.demand--
      this.#running--
      this.#startWaiting()
    }
  }

  #startWaiting(): void {
    while (this.#running < this.demand && this.#running < this.#limit()) this.#startNext()
  }

  #startNext(): void {
    this.#wasUrgent = this.#urgent.first !== null && (!this.#wasUrgent || this.#usual.first === null)
    const line = this.#wasUrgent ? this.#urgent : this.#usual
    const waiter = line.first!
    this.#running++
    line.first = waiter.next
    if (line.first === null) line.last = null
    waiter.start()
  }
}

function join(line: Line, waiter: Waiter): void {
  if (line.last === null) line.first = waiter
  else line.last.next = waiter
  line.last = waiter
}
