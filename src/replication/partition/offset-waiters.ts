import type { ErrorCode } from '#protocol/errors.js'
import { emptyList } from '../../base/lists.js'

/** A request that waits until all records before `endOffset` are committed or stored on disk. */
export interface OffsetWaiter {
  readonly endOffset: number
  /** True if the waiter has given up and can be removed from the queue. */
  readonly isOver?: boolean
  onReached(): void
  /** Called if the broker stops leading (NOT_LEADER_OR_FOLLOWER) or cannot write (KAFKA_STORAGE_ERROR). */
  onLost(code: ErrorCode): void
}

/** Completed waiters are removed from the array in groups of this size. */
const COMPACT_WAITERS_MIN = 256
/** The minimum queue length at which abandoned waiters are purged. */
const SWEEP_WAITERS_MIN = 1024

/**
 * A queue of waiters, sorted by offset. Abandoned waiters are purged whenever the queue has doubled in size. So it
 * stays small even if the offset is stuck for a long time, for example while there is no controller.
 */
export class OffsetWaiters {
  #waiters: OffsetWaiter[] = []
  #first = 0
  #sweepAt = SWEEP_WAITERS_MIN

  get size(): number {
    return this.#waiters.length - this.#first
  }

  /** Inserts a waiter in offset order. It usually goes at the end, but a retried batch waits for an earlier offset. */
  add(waiter: OffsetWaiter): void {
    if (this.#waiters.length >= this.#sweepAt) this.#sweep()
    let at = this.#waiters.length
    while (at > this.#first && this.#waiters[at - 1]!.endOffset > waiter.endOffset) at--
    if (at === this.#waiters.length) this.#waiters.push(waiter)
    else this.#waiters.splice(at, 0, waiter)
  }

  #sweep(): void {
    this.#waiters = this.#waiters.filter((waiter, at) => at >= this.#first && waiter.isOver !== true)
    this.#first = 0
    this.#sweepAt = Math.max(SWEEP_WAITERS_MIN, 2 * this.#waiters.length)
  }

  /** Completes all waiters whose end offset is at most `offset`. Their callbacks may modify the queue. */
  advance(offset: number): void {
    while (this.#first < this.#waiters.length && this.#waiters[this.#first]!.endOffset <= offset) {
      this.#waiters[this.#first++]!.onReached()
    }
    if (this.#first === this.#waiters.length) {
      emptyList(this.#waiters)
      this.#first = 0
    } else if (this.#first >= COMPACT_WAITERS_MIN) {
      this.#waiters.splice(0, this.#first)
      this.#first = 0
    }
  }

  /** Fails all waiters. */
  lose(code: ErrorCode): void {
    const lost = this.#waiters
    const first = this.#first
    this.#waiters = []
    this.#first = 0
    for (let i = first; i < lost.length; i++) lost[i]!.onLost(code)
  }
}
