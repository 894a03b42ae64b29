/** Several values for each key, in the order of insertion. A key with one value, the usual case, needs no Set. */
export class MultiMap<K, V extends object> {
  readonly #entries = new Map<K, V | Set<V>>()

  get(key: K): Iterable<V> {
    const entry = this.#entries.get(key)
    if (entry === undefined) return []
    return entry instanceof Set ? entry : [entry]
  }

  first(key: K): V | undefined {
    const entry = this.#entries.get(key)
    return entry instanceof Set ? entry.values().next().value : entry
  }

  count(key: K): number {
    const entry = this.#entries.get(key)
    if (entry === undefined) return 0
    return entry instanceof Set ? entry.size : 1
  }

  add(key: K, value: V): void {
    const entry = this.#entries.get(key)
    if (entry instanceof Set) entry.add(value)
    else this.#entries.set(key, entry === undefined ? value : new Set([entry, value]))
  }

  delete(key: K, value: V): void {
    const entry = this.#entries.get(key)
    if (entry instanceof Set) entry.delete(value)
    if (entry instanceof Set ? entry.size === 0 : entry === value) this.#entries.delete(key)
  }
}
