import type { Millis } from '../runtime/ports.js'

/** A deadline that can be set, moved and cleared. The owner keeps one object and reuses it. */
export interface Alarm<Due> {
  readonly due: Due
  /** The time at which the alarm is due, or Infinity if it is not set. */
  at: Millis
  /** The time of this alarm's earliest entry in the heap, or Infinity if the heap has no entry for it. */
  queuedAt: Millis
}

export function alarm<Due>(due: Due): Alarm<Due> {
  return { due, at: Infinity, queuedAt: Infinity }
}

interface Entry<Due> {
  readonly alarm: Alarm<Due>
  readonly at: Millis
  /** Makes the order of alarms with the same time deterministic. */
  readonly order: number
}

/** The heap is purged of stale entries only when it is larger than this. */
const STALE_ENTRIES_MIN = 64

/**
 * The deadlines of a machine, in a heap that may contain stale entries. Every heartbeat moves an alarm to a later time,
 * so that must be cheap: the heap keeps the old entry and corrects it when it reaches the top.
 */
export class Deadlines<Due> {
  #heap: Entry<Due>[] = []
  #order = 0
  #set = 0

  /** The number of alarms that are set. */
  get size(): number {
    return this.#set
  }

  /** Sets the alarm, or moves it. */
  set(alarm: Alarm<Due>, at: Millis): void {
    if (alarm.at === Infinity) this.#set++
    alarm.at = at
    if (at < alarm.queuedAt) this.#push(alarm, at)
    if (this.#heap.length > STALE_ENTRIES_MIN && this.#heap.length > 4 * this.#set) this.#sweep()
  }

  clear(alarm: Alarm<Due>): void {
    if (alarm.at === Infinity) return
    alarm.at = Infinity
    this.#set--
  }

  /** When the next alarm is due; Infinity if none is set. */
  get next(): Millis {
    for (;;) {
      const top = this.#heap[0]
      if (top === undefined) return Infinity
      if (top.at === top.alarm.at && top.at === top.alarm.queuedAt) return top.at
      this.#pop()
      // An alarm that was moved earlier has several heap entries. Discard any but the one that `queuedAt` points to.
      if (top.at !== top.alarm.queuedAt) continue
      top.alarm.queuedAt = Infinity
      if (top.alarm.at !== Infinity) this.#push(top.alarm, top.alarm.at)
    }
  }

  /** Clears the next alarm and returns its `due` value. Returns null if no alarm is due at `now`. */
  takeDue(now: Millis): Due | null {
    if (this.next > now) return null
    const { alarm } = this.#pop()!
    alarm.at = Infinity
    alarm.queuedAt = Infinity
    this.#set--
    return alarm.due
  }

  #push(alarm: Alarm<Due>, at: Millis): void {
    alarm.queuedAt = at
    const heap = this.#heap
    const entry = { alarm, at, order: this.#order++ }
    let index = heap.push(entry) - 1
    while (index > 0) {
      const above = (index - 1) >> 1
      if (!isBefore(entry, heap[above]!)) break
      heap[index] = heap[above]!
      index = above
    }
    heap[index] = entry
  }

  #pop(): Entry<Due> | undefined {
    const heap = this.#heap
    const top = heap[0]
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return top
    let index = 0
    for (;;) {
      let below = 2 * index + 1
      if (below >= heap.length) break
      if (below + 1 < heap.length && isBefore(heap[below + 1]!, heap[below]!)) below++
      if (!isBefore(heap[below]!, last)) break
      heap[index] = heap[below]!
      index = below
    }
    heap[index] = last
    return top
  }

  /** Removes stale entries, so that the size of the heap stays proportional to the number of alarms. */
  #sweep(): void {
    const entries = this.#heap.filter(({ alarm, at }) => at === alarm.queuedAt)
    for (const { alarm } of entries) alarm.queuedAt = Infinity
    this.#heap = []
    entries.sort((a, b) => a.order - b.order)
    for (const { alarm } of entries)
      if (alarm.at !== Infinity && alarm.queuedAt === Infinity) this.#push(alarm, alarm.at)
  }
}

function isBefore<Due>(a: Entry<Due>, b: Entry<Due>): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order)
}
