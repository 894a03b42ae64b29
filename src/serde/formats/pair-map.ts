/** A map whose keys are pairs of objects. Comparisons use it to visit each pair of shared types once. */
export class PairMap<Key, Value> {
  readonly #rows = new Map<Key, Map<Key, Value>>()

  get(first: Key, second: Key): Value | undefined {
    return this.#rows.get(first)?.get(second)
  }

  set(first: Key, second: Key, value: Value): void {
    this.#rows.set(first, (this.#rows.get(first) ?? new Map<Key, Value>()).set(second, value))
  }

  delete(first: Key, second: Key): void {
    this.#rows.get(first)?.delete(second)
  }
}
