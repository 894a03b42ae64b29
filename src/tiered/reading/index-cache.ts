import type { LimitedTask, Limiter } from '#storage/queue/limiter.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { ReadCounts, ReaderMemory } from './reader-parts.js'

/** The estimated memory of an entry without its buffers. */
const ENTRY_BYTES = 1000

export interface Sized<T> {
  readonly value: T
  readonly bytes: number
}

interface Kept extends Sized<unknown> {
  usedAt: Millis
}

export interface IndexCacheParts {
  readonly slots: Limiter
  readonly clock: Clock
  readonly budget: ReaderMemory
  readonly counts: ReadCounts
  readonly bytesMax: () => number
}

/**
 * An LRU cache of manifests and indexes. Concurrent readers of an entry share one request to the store. An entry that
 * is larger than the whole cache is returned but not kept.
 */
export class IndexCache {
  readonly #parts: IndexCacheParts
  /** The cached entries, the least recently used first. */
  readonly #kept = new Map<string, Kept>()
  readonly #reading = new Map<string, LimitedTask & { readonly result: Promise<unknown> }>()
  #bytes = 0
  #isClosed = false

  constructor(parts: IndexCacheParts) {
    this.#parts = parts
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Returns a cached value and marks it as used. Returns undefined if it is not cached. */
  peek<T>(key: string): T | undefined {
    const kept = this.#kept.get(key)
    if (kept === undefined) return undefined
    this.#kept.delete(key)
    this.#kept.set(key, kept)
    kept.usedAt = this.#parts.clock.now()
    return kept.value as T
  }

  /** Returns a cached value, or loads it. `read` must not call `get`, which could deadlock. Failures are not cached. */
  get<T>(key: string, read: () => Promise<Sized<T>>, isNeeded: boolean): Promise<T> {
    const { slots, counts } = this.#parts
    const value = this.peek<T>(key)
    if (isNeeded) counts[value === undefined ? 'indexMisses' : 'indexHits']++
    if (value !== undefined) return Promise.resolve(value)
    const known = this.#reading.get(key)
    if (known !== undefined) {
      if (isNeeded) slots.promote(known)
      return known.result as Promise<T>
    }
    let run!: LimitedTask['run']
    const result = new Promise<T>((resolve, reject) => {
      run = () => this.#read(key, read).then(resolve, reject)
    })
    const task = { run, result }
    this.#reading.set(key, task)
    slots.add(task, isNeeded)
    return result
  }

  async #read<T>(key: string, read: () => Promise<Sized<T>>): Promise<T> {
    try {
      const sized = await read()
      const bytes = sized.bytes + ENTRY_BYTES
      if (!this.#isClosed && bytes <= this.#parts.bytesMax()) {
        this.#kept.set(key, { value: sized.value, bytes, usedAt: this.#parts.clock.now() })
        this.#bytes += bytes
        this.#parts.budget.take(bytes)
        this.trim(-Infinity)
      }
      return sized.value
    } finally {
      this.#reading.delete(key)
    }
  }

  /** Evicts entries until the cache is within its limit. Also evicts entries unused since `usedSince`. */
  trim(usedSince: Millis): void {
    for (const [key, { bytes, usedAt }] of this.#kept) {
      if (this.#bytes <= this.#parts.bytesMax() && usedAt >= usedSince) return
      this.#kept.delete(key)
      this.#bytes -= bytes
      this.#parts.budget.give(bytes)
    }
  }

  close(): void {
    this.#isClosed = true
    this.trim(Infinity)
  }
}
