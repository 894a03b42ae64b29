/** The number of batches remembered. A consumer that is further behind needs an index lookup. */
const CAPACITY = 16
const COLUMNS = 3
const noRows = new Float64Array(0)

/** Caches the positions of the newest batches, which most fetches ask for. Uses no buffer until an append. */
export class RecentBatches {
  /** A ring buffer with three numbers per batch: base offset, last offset and position. */
  #rows = noRows
  #count = 0
  #newest = 0

  add(baseOffset: number, lastOffset: number, position: number): void {
    if (this.#rows === noRows) this.#rows = new Float64Array(CAPACITY * COLUMNS)
    const slot = (this.#newest + 1) % CAPACITY
    this.#newest = slot
    this.#rows[slot * COLUMNS] = baseOffset
    this.#rows[slot * COLUMNS + 1] = lastOffset
    this.#rows[slot * COLUMNS + 2] = position
    if (this.#count < CAPACITY) this.#count++
  }

  clear(): void {
    this.#count = 0
  }

  /** Returns the slot of the first batch whose last offset is at least `offset`; -1 if it is not in the ring. */
  slotOf(offset: number): number {
    let found = -1
    for (let back = 0; back < this.#count; back++) {
      const slot = (this.#newest - back + CAPACITY) % CAPACITY
      // This batch ends before `offset`, so the next newer batch is the result.
      if (this.#rows[slot * COLUMNS + 1]! < offset) return found
      found = slot
    }
    // We reached the oldest cached batch. If it starts after `offset`, the wanted batch may be older still.
    return found >= 0 && this.baseOffsetAt(found) <= offset ? found : -1
  }

  baseOffsetAt(slot: number): number {
    return this.#rows[slot * COLUMNS]!
  }

  positionAt(slot: number): number {
    return this.#rows[slot * COLUMNS + 2]!
  }

  /** Returns the file position where the batch in `slot` ends. The newest batch ends at `segmentEnd`. */
  endOf(slot: number, segmentEnd: number): number {
    return slot === this.#newest ? segmentEnd : this.positionAt((slot + 1) % CAPACITY)
  }
}
