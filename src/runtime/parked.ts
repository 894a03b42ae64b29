import type { Clock, Millis, Timer } from './ports.js'

/** A request that can wait in a ParkingPlace until an event or its deadline. */
export interface Parkable {
  /** The deadline as a time of `Clock.now`. It must not change while the request is parked. */
  readonly deadline: Millis
  /** The index in the heap; -1 if not parked. Only ParkingPlace changes it. */
  parkedAt: number
  /** Called when the deadline has passed, after the request was removed from the ParkingPlace. */
  onDeadline(): void
}

/**
 * Holds waiting requests in a heap ordered by deadline. They share one timer, because most fetches complete before
 * their deadline, and a timer for each would be wasted.
 */
export class ParkingPlace {
  readonly #clock: Clock
  readonly #capacity: number
  readonly #heap: Parkable[] = []
  #timer: Timer | null = null
  /** When the timer fires. That is at or before the earliest deadline. */
  #timerAt: Millis = Infinity

  constructor(clock: Clock, capacity: number) {
    this.#clock = clock
    this.#capacity = capacity
  }

  get size(): number {
    return this.#heap.length
  }

  get isFull(): boolean {
    return this.#heap.length >= this.#capacity
  }

  /** Parks a request. Returns false if the maximum number of requests is already parked. */
  park(parkable: Parkable): boolean {
    if (parkable.parkedAt !== -1) throw new Error('already parked')
    if (this.isFull) return false
    this.#heap.push(parkable)
    this.#up(this.#heap.length - 1, parkable)
    if (parkable.deadline < this.#timerAt) this.#arm()
    return true
  }

  /** Removes a request before its deadline. Returns false if it was not parked. */
  leave(parkable: Parkable): boolean {
    const at = parkable.parkedAt
    if (at === -1) return false
    parkable.parkedAt = -1
    const last = this.#heap.pop()!
    if (last === parkable) return true
    if (at > 0 && this.#heap[(at - 1) >> 1]!.deadline > last.deadline) this.#up(at, last)
    else this.#down(at, last)
    return true
  }

  /** Removes all parked requests without calling `onDeadline`. */
  close(): void {
    this.#timer?.cancel()
    this.#timer = null
    for (const parkable of this.#heap) parkable.parkedAt = -1
    this.#heap.length = 0
  }

  #arm(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#timerAt = this.#heap.length === 0 ? Infinity : this.#heap[0]!.deadline
    if (this.#timerAt !== Infinity) this.#timer = this.#clock.at(this.#timerAt, () => this.#due())
  }

  #due(): void {
    this.#timer = null
    this.#timerAt = Infinity
    const now = this.#clock.now()
    // Limit the iterations, or the loop would never end if `onDeadline` parks a request again with a past deadline.
    for (let left = this.#heap.length; left > 0 && this.#heap.length > 0; left--) {
      const first = this.#heap[0]!
      if (first.deadline > now) break
      this.leave(first)
      first.onDeadline()
    }
    if (this.#timer === null) this.#arm()
  }

  #up(at: number, parkable: Parkable): void {
    const heap = this.#heap
    while (at > 0) {
      const parentAt = (at - 1) >> 1
      const parent = heap[parentAt]!
      if (parent.deadline <= parkable.deadline) break
      heap[at] = parent
      parent.parkedAt = at
      at = parentAt
    }
    heap[at] = parkable
    parkable.parkedAt = at
  }

  #down(at: number, parkable: Parkable): void {
    const heap = this.#heap
    const half = heap.length >> 1
    while (at < half) {
      let childAt = 2 * at + 1
      if (childAt + 1 < heap.length && heap[childAt + 1]!.deadline < heap[childAt]!.deadline) childAt++
      const child = heap[childAt]!
      if (child.deadline >= parkable.deadline) break
      heap[at] = child
      child.parkedAt = at
      at = childAt
    }
    heap[at] = parkable
    parkable.parkedAt = at
  }
}
