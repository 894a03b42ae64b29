/** Work that can be promoted or cancelled while it waits in a Limiter. */
export interface LimitedTask {
  /** Does the work. The promise must not reject, because nobody awaits it. */
  run(): Promise<void>
}

/** A task that was passed to `add`, or the function that resumes a waiting call of `run`. */
type Waiter = LimitedTask | (() => void)

/**
 * Limits how many asynchronous tasks run at once. Further tasks wait in one of two FIFO queues, urgent or normal. With
 * the priority 'alternating', the queues take turns, so neither starves. With 'strict', urgent tasks always go first.
 */
export class Limiter {
  readonly #limit: () => number
  readonly #isStrict: boolean
  readonly #normal = new WaiterQueue()
  readonly #urgent = new WaiterQueue()
  #running = 0
  #wasUrgent = false

  /** If `limit` is a function, it is called again whenever a task arrives or ends. */
  constructor(limit: number | (() => number), priority: 'alternating' | 'strict' = 'alternating') {
    this.#limit = typeof limit === 'number' ? () => limit : limit
    this.#isStrict = priority === 'strict'
  }

  get running(): number {
    return this.#running
  }

  get waiting(): number {
    return this.#normal.size + this.#urgent.size
  }

  /** Runs `work` when a slot is free, and returns its result. If a slot is free now, `work` starts synchronously. */
  run<T>(work: () => Promise<T>, isUrgent = false): Promise<T> {
    return this.#run(work, isUrgent ? this.#urgent : this.#normal, undefined)
  }

  /** Like `run`, but rejects if `signal` aborts before `work` starts. Started work keeps its slot until it settles. */
  runUnlessAborted<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return this.#run(work, this.#normal, signal)
  }

  /** Runs a task in the background when a slot is free. A task that is already in the queue keeps its place. */
  add(task: LimitedTask, isUrgent = false): void {
    const queue = isUrgent ? this.#urgent : this.#normal
    queue.add(task)
    this.#startWaiting()
  }

  /** Moves a waiting task to the urgent queue. */
  promote(task: LimitedTask): void {
    if (this.#normal.delete(task)) this.#urgent.add(task)
  }

  /** Removes a waiting task. Returns false if the task was not waiting. */
  cancel(task: LimitedTask): boolean {
    return this.#urgent.delete(task) || this.#normal.delete(task)
  }

  async #run<T>(work: () => Promise<T>, queue: WaiterQueue, signal: AbortSignal | undefined): Promise<T> {
    signal?.throwIfAborted()
    this.#startWaiting()
    if (this.#running < this.#limit()) this.#running++
    else await waitIn(queue, signal)
    try {
      signal?.throwIfAborted()
      return await work()
    } finally {
      this.#release()
    }
  }

  readonly #release = (): void => {
    this.#running--
    this.#startWaiting()
  }

  #startWaiting(): void {
    while (this.waiting > 0 && this.#running < this.#limit()) {
      this.#wasUrgent = this.#urgent.size > 0 && (this.#isStrict || !this.#wasUrgent || this.#normal.size === 0)
      const waiter = (this.#wasUrgent ? this.#urgent : this.#normal).shift()
      this.#running++
      if (typeof waiter === 'function') waiter()
      else void waiter.run().finally(this.#release)
    }
  }
}

function waitIn(queue: WaiterQueue, signal: AbortSignal | undefined): Promise<void> {
  if (signal === undefined) return new Promise(resume => queue.add(resume))
  return new Promise((resolve, reject) => {
    const resume = (): void => {
      signal.removeEventListener('abort', giveUp)
      resolve()
    }
    const giveUp = (): void => {
      queue.delete(resume)
      reject(signal.reason)
    }
    queue.add(resume)
    signal.addEventListener('abort', giveUp, { once: true })
  })
}

/** A FIFO queue from which any waiter can be deleted. */
class WaiterQueue {
  readonly #waiters = new Set<Waiter>()
  /** Points at the first waiter. It is reused, because a new iterator must first skip the Set's deleted entries. */
  #head: Iterator<Waiter> | null = null

  get size(): number {
    return this.#waiters.size
  }

  add(waiter: Waiter): void {
    this.#waiters.add(waiter)
  }

  delete(waiter: Waiter): boolean {
    // Drop the iterator to avoid a leak: an idle iterator keeps the Set's old internal tables alive.
    this.#head = null
    return this.#waiters.delete(waiter)
  }

  /** Removes and returns the first waiter. The queue must not be empty. */
  shift(): Waiter {
    this.#head ??= this.#waiters.values()
    const waiter: Waiter = this.#head.next().value
    this.#waiters.delete(waiter)
    return waiter
  }
}
