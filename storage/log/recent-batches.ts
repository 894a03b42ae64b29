/** How far behind a consumer may be without an index lookup, in batches. */
const capacity = 16
const columns = 3
const noRows = new Float64Array(0)

/**
 * The positions of the last batches of the active segment, which most reads ask for. Logs without appends need no
 * memory.
 */
export class RecentBatches {
  /** Rows of base offset, last offset, position; a ring, the newest at `#newest`. */
  #rows = noRows
  #count = 0
  #newest = 0

  add(baseOffset: number, lastOffset: number, position: number): void {
    if (this.#rows === noRows) this.#rows = new Float64Array(capacity * columns)
    const slot = (this.#newest + 1) % capacity
    this.#newest = slot
    this.#rows[slot * columns] = baseOffset
    this.#rows[slot * columns + 1] = lastOffset
    this.#rows[slot * columns + 2] = position
    if (this.#count < capacity) this.#count++
  }

  clear(): void {
    this.#count = 0
  }

  /** The slot of the first batch whose last offset is at least `offset`; -1 if it is not among these. */
  slotOf(offset: number): number {
    let found = -1
    for (let back = 0; back < this.#count; back++) {
      const slot = (this.#newest - back + capacity) % capacity
      // This batch ends below `offset`, so the one after it contains it.
      if (this.#rows[slot * columns + 1]! < offset) return found
      found = slot
    }
    // For the oldest batch, check that it starts at or before `offset`.
    return found >= 0 && this.baseOffsetAt(found) <= offset ? found : -1
  }

  baseOffsetAt(slot: number): number {
    return this.#rows[slot * columns]!
  }

  positionAt(slot: number): number {
    return this.#rows[slot * columns + 2]!
  }

  /** The end position of a batch. `segmentEnd` is the end of the segment. */
  endOf(slot: number, segmentEnd: number): number {
    return slot === this.#newest ? segmentEnd : this.positionAt((slot + 1) % capacity)
  }
}
