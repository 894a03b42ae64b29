export interface BufferWaiter {
  /** Called when the memory that the connection waits for has been reserved. Never called from inside `take`. */
  onBuffer(): void
}

/** Memory for a huge batch that is read, or a place in the line for it. */
export interface Reservation {
  readonly isGranted: boolean
  /** Gives up the memory or the place. Call this once. */
  release(): void
}

interface SizeClass {
  readonly bytesMax: number
  used: number
  /** The bytes that each waiter asked for, first come first served. */
  readonly waiting: Map<BufferWaiter, number>
}

/** A request counts as large if it needs more than this fraction of the memory limit for ordinary requests. */
const LARGE_SHARE = 1 / 4

/**
 * Limits the memory of requests that need their own receive buffer. A request gets all of its memory at once, so two
 * requests cannot deadlock while each holds a part. Large requests have a separate limit, so that a large, slow request
 * does not block ordinary ones. A request that exceeds the limit by itself waits until no other large one holds memory.
 */
export class RequestBuffers {
  /**
   * `queued.max.request.bytes`: once requests use this much memory, further requests wait. As in Kafka, the last
   * admitted request may exceed the limit.
   */
  queuedBytesMax = Infinity
  readonly #usual: SizeClass
  readonly #large: SizeClass

  constructor(sizeClassBytesMax: number) {
    this.#usual = { bytesMax: sizeClassBytesMax, used: 0, waiting: new Map() }
    this.#large = { bytesMax: sizeClassBytesMax, used: 0, waiting: new Map() }
  }

  get used(): number {
    return this.#usual.used + this.#large.used
  }

  /** Whether any connection waits for a buffer. */
  get isShort(): boolean {
    return this.#usual.waiting.size > 0 || this.#large.waiting.size > 0
  }

  isWaiting(waiter: BufferWaiter): boolean {
    return this.#usual.waiting.has(waiter) || this.#large.waiting.has(waiter)
  }

  /** Reserves memory for a request. If none is free, returns false and calls `onBuffer` once it is granted. */
  take(waiter: BufferWaiter, bytes: number): boolean {
    const sizeClass = this.#sizeClassOf(bytes)
    if (sizeClass.waiting.size === 0 && this.#hasRoom(sizeClass, bytes)) {
      sizeClass.used += bytes
      return true
    }
    sizeClass.waiting.set(waiter, bytes)
    return false
  }

  /** Like `take`, for a huge batch. `onGranted` is called only if it had to wait. */
  reserve(bytes: number, onGranted: () => void): Reservation {
    const reservation = {
      isGranted: false,
      onBuffer: () => {
        reservation.isGranted = true
        onGranted()
      },
      release: () => (reservation.isGranted ? this.give(bytes) : this.forget(reservation)),
    }
    reservation.isGranted = this.take(reservation, bytes)
    return reservation
  }

  /** Gives memory back. `bytes` must be the number that was passed to `take`. */
  give(bytes: number): void {
    const sizeClass = this.#sizeClassOf(bytes)
    sizeClass.used -= bytes
    if (sizeClass.used < 0) throw new Error('more memory was given back than was taken')
    if (this.isShort) this.serve()
  }

  /** Removes a waiter from the queue. Memory that it has already taken must still be given back with `give`. */
  forget(waiter: BufferWaiter): void {
    if (this.#usual.waiting.delete(waiter) || this.#large.waiting.delete(waiter)) this.serve()
  }

  /** Grants the available memory to the waiters, in the order of their arrival. */
  serve(): void {
    for (const sizeClass of [this.#usual, this.#large]) {
      for (const [waiter, bytes] of sizeClass.waiting) {
        if (!this.#hasRoom(sizeClass, bytes)) break
        sizeClass.waiting.delete(waiter)
        sizeClass.used += bytes
        waiter.onBuffer()
      }
    }
  }

  #sizeClassOf(bytes: number): SizeClass {
    return bytes > this.#usual.bytesMax * LARGE_SHARE ? this.#large : this.#usual
  }

  #hasRoom(sizeClass: SizeClass, bytes: number): boolean {
    if (this.used >= this.queuedBytesMax) return false
    return sizeClass.used === 0 || sizeClass.used + bytes <= sizeClass.bytesMax
  }
}
