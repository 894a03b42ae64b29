import { RequestBuffers } from './request-buffers.js'

export interface MemoryWaiter {
  /** Tells the waiter to retry, because memory may be free. Called synchronously from `give` and `pass`. */
  onMemory(): void
}

const MIB = 1024 * 1024
/** The share of memory that is off limits to fetch responses, so that slow consumers never block other clients. */
const SPARE_SHARE = 1 / 4
/** Ordinary and large requests may each buffer this fraction of the memory budget, in addition to that budget. */
const REQUEST_BUFFERS_SHARE = 1 / 2
const HUGE_SHARE = 1 / 4

/**
 * Returns how much the buffer pool may keep, and how much may wait to be written. Both come on top of the budget. A
 * node with 256 MiB needs most of its memory for Node.js and one large request, so its share is smaller.
 */
export function cushionBytesOf(budgetBytes: number): number {
  return Math.max(4 * MIB, (budgetBytes - 48 * MIB) / 2)
}

/**
 * Limits the memory of all requests and responses in progress. `tryTake` fails at the limit, and the caller can then
 * wait for memory. `take` may exceed the limit, and is for small amounts that cannot wait. No new request starts while
 * usage is above the limit.
 *
 * Fetch responses to consumers get memory only while total usage is below 3/4 of the limit. The last quarter is
 * reserved for requests and all other responses.
 */
export class MemoryBudget {
  readonly bytesMax: number
  readonly buffers: RequestBuffers
  /** A fetch gets its first batch whatever its size. One above this size takes turns with large requests. */
  readonly hugeBytes: number
  readonly #consumersMax: number
  #used = 0
  /** The bytes that each waiter needs, in the order of arrival. */
  readonly #waiting = new Map<MemoryWaiter, number>()
  /** The waiters that need memory for a response to a consumer. */
  readonly #consumers = new Set<MemoryWaiter>()

  constructor(bytesMax: number) {
    if (!(bytesMax > 0)) throw new RangeError(`not a number of bytes: ${bytesMax}`)
    this.bytesMax = bytesMax
    this.buffers = new RequestBuffers(bytesMax * REQUEST_BUFFERS_SHARE)
    this.hugeBytes = bytesMax * HUGE_SHARE
    this.#consumersMax = bytesMax * (1 - SPARE_SHARE)
  }

  get used(): number {
    return this.#used
  }

  /** Bytes that are available; 0 if more than the limit is used. */
  get left(): number {
    return Math.max(0, this.bytesMax - this.#used)
  }

  /** Bytes that are available for responses to consumers. */
  get leftForConsumers(): number {
    return Math.max(0, this.#consumersMax - this.#used)
  }

  /** Whether a waiter is blocked for lack of memory: either the first in the queue, or any consumer. */
  get isShort(): boolean {
    const [first] = this.#waiting.values()
    if (first !== undefined && this.#used + first > this.bytesMax) return true
    return this.#consumers.size > 0 && this.leftForConsumers === 0
  }

  tryTake(bytes: number): boolean {
    if (this.#used + bytes > this.bytesMax) return false
    this.#used += bytes
    return true
  }

  /** Takes the bytes even if that exceeds the limit. */
  take(bytes: number): void {
    this.#used += bytes
  }

  give(bytes: number): void {
    this.#used -= bytes
    if (this.#used < 0) throw new Error('more memory was given back than taken')
    this.pass()
  }

  /** Queues a waiter, to be notified when `bytes` bytes are free. An already queued waiter keeps its place. */
  wait(waiter: MemoryWaiter, bytes: number): void {
    if (bytes > this.bytesMax)
      throw new RangeError(`${bytes} bytes will never be available: the limit is ${this.bytesMax}`)
    this.#waiting.set(waiter, bytes)
  }

  /** Queues a waiter that needs memory for a fetch response. All other waiters have priority. */
  waitAsConsumer(waiter: MemoryWaiter): void {
    this.#consumers.add(waiter)
  }

  isWaiting(waiter: MemoryWaiter): boolean {
    return this.#waiting.has(waiter) || this.#consumers.has(waiter)
  }

  forget(waiter: MemoryWaiter): void {
    this.#waiting.delete(waiter)
    this.#consumers.delete(waiter)
  }

  /**
   * Wakes the first waiter if enough memory is free for it. That waiter takes its memory and then calls `pass` again.
   * Waiters thus wake in order, and small requests cannot starve a large one.
   */
  pass(): void {
    for (const [waiter, bytes] of this.#waiting) {
      if (this.#used + bytes > this.bytesMax) return
      this.#waiting.delete(waiter)
      waiter.onMemory()
      return
    }
    if (this.leftForConsumers === 0) return
    for (const waiter of this.#consumers) {
      this.#consumers.delete(waiter)
      waiter.onMemory()
      return
    }
  }
}
