export function groupBy<T, K>(items: Iterable<T>, getKey: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>()
  for (const item of items) {
    const key = getKey(item)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return groups
}

/** Returns a sorted copy. The sort is stable and does not depend on the locale. */
export function sortedBy<T>(items: Iterable<T>, getKey: (item: T) => string | number): T[] {
  return [...items].sort((one, other) => Number(getKey(one) > getKey(other)) - Number(getKey(one) < getKey(other)))
}

export function unique<T>(items: Iterable<T>): T[] {
  return [...new Set(items)]
}

/** Returns the items that occur more than once, in the order of their second occurrences. */
export function duplicatesIn<T>(items: Iterable<T>): Set<T> {
  const seen = new Set<T>()
  const duplicates = new Set<T>()
  for (const item of items) {
    if (seen.has(item)) duplicates.add(item)
    else seen.add(item)
  }
  return duplicates
}

export function* batches<T>(items: readonly T[], size: number): Generator<T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size)
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}

export function ascending(numbers: Iterable<number>): number[] {
  return [...numbers].sort((a, b) => a - b)
}

/** Returns the value of a key. If the key is missing, first stores the result of `make` under it. */
export function entryOf<K, V>(
  map: Pick<Map<K, V>, 'get'> & { set(key: K, value: V): unknown },
  key: K,
  make: () => V,
): V {
  let value = map.get(key)
  if (value === undefined) {
    value = make()
    map.set(key, value)
  }
  return value
}

/** Binary search: the first index in `[low, high)` for which `isBefore` is false, or `high` if there is none. */
export function bisect(low: number, high: number, isBefore: (index: number) => boolean): number {
  while (low < high) {
    const middle = (low + high) >>> 1
    if (isBefore(middle)) low = middle + 1
    else high = middle
  }
  return low
}

/** Adds `change` to the count of a key, and removes the key when its count reaches 0. */
export function addCount<K>(counts: Map<K, number>, key: K, change: number): void {
  const count = (counts.get(key) ?? 0) + change
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}

/** Empties a list that is usually short. Setting its length would be slower, and would free its memory. */
export function emptyList(list: unknown[]): void {
  while (list.length > 0) list.pop()
}
