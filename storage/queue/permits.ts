interface Waiter {
  readonly start: () => void
  next: Waiter | null
}

/** Limits how many asynchronous tasks run at once. The others wait in the order of their arrival. */
export class Permits {
  /** Tasks that wait or run. */
  demand = 0
  readonly #limit: number
  #first: Waiter | null = null
  #last: Waiter | null = null

  constructor(limit: number) {
    this.#limit = limit
  }

  /** Starts the task at once if a permit is free. An urgent task gets the next free one. */
  async run<T>(task: () => Promise<T>, isUrgent = false): Promise<T> {
    if (this.demand++ >= this.#limit) await new Promise<void>(start => this.#wait({ start, next: null }, isUrgent))
    try {
      return await task()
    } finally {
      this.demand--
      this.#startNext()
    }
  }

  #wait(waiter: Waiter, isUrgent: boolean): void {
    if (this.#first === null) {
      this.#first = waiter
      this.#last = waiter
    } else if (isUrgent) {
      waiter.next = this.#first
      this.#first = waiter
    } else {
      this.#last!.next = waiter
      this.#last = waiter
    }
  }

  #startNext(): void {
    const waiter = this.#first
    if (waiter === null) return
    this.#first = waiter.next
    if (this.#first === null) this.#last = null
    waiter.start()
  }
}
