/** A binary heap that returns the item with the least load. It breaks ties as Java's PriorityQueue does. */
export class LoadQueue<T extends { readonly load: number }> {
  readonly #heap: T[] = []

  constructor(items: readonly T[]) {
    for (const item of items) this.add(item)
  }

  add(item: T): void {
    const heap = this.#heap
    let index = heap.length
    while (index > 0 && item.load < heap[(index - 1) >> 1]!.load) {
      heap[index] = heap[(index - 1) >> 1]!
      index = (index - 1) >> 1
    }
    heap[index] = item
  }

  take(): T | undefined {
    const heap = this.#heap
    if (heap.length <= 1) return heap.pop()
    const least = heap[0]
    const last = heap.pop()!
    let index = 0
    for (let child = 1; child < heap.length; child = 2 * index + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.load < heap[child]!.load) child++
      if (last.load <= heap[child]!.load) break
      heap[index] = heap[child]!
      index = child
    }
    heap[index] = last
    return least
  }
}
