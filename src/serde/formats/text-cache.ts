const ENTRIES_MAX = 1000
/**
 * The limit for the total length of the cached texts, including their references. A parsed schema is several times as
 * large as its text.
 */
const LENGTH_MAX = 4 * 1024 * 1024

interface Entry<Value> {
  readonly value: Value
  /** The level of the checks that the schema has passed. Each level includes the lower ones. */
  readonly checks: number
  readonly length: number
}

/** An LRU cache of values that were derived from schema texts. */
export class TextCache<Value> {
  /** The cache entries, least recently used first. */
  readonly #entries = new Map<string, Entry<Value>>()
  #length = 0

  /** Returns the cached value, if its schema has passed at least this level of checks. */
  get(key: string, checks: number): Value | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined || entry.checks < checks) return undefined
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    return entry.value
  }

  /** Adds a value, evicts the oldest entries beyond the limits, and returns the value. */
  set(key: string, checks: number, length: number, value: Value): Value {
    if (!this.#entries.delete(key)) this.#length += length
    this.#entries.set(key, { value, checks, length })
    for (const [oldest, entry] of this.#entries) {
      if (oldest === key || (this.#entries.size <= ENTRIES_MAX && this.#length <= LENGTH_MAX)) break
      this.#entries.delete(oldest)
      this.#length -= entry.length
    }
    return value
  }
}
