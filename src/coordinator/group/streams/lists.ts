import { ApiError, ErrorCode } from '#protocol/errors.js'

export interface KeyValue {
  readonly key: string
  readonly value: string
}

export function sortedBy<T>(items: Iterable<T>, keyOf: (item: T) => string): T[] {
  return [...items].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : keyOf(a) > keyOf(b) ? 1 : 0))
}

export function ascending(numbers: Iterable<number>): number[] {
  return [...numbers].sort((a, b) => a - b)
}

export function samePairs(a: readonly KeyValue[], b: readonly KeyValue[]): boolean {
  return a.length === b.length && a.every(({ key, value }, index) => key === b[index]!.key && value === b[index]!.value)
}

/** The value of a key. A missing one is made and stored. */
export function entryOf<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  let value = map.get(key)
  if (value === undefined) {
    value = make()
    map.set(key, value)
  }
  return value
}

/** For mistakes that Kafka Streams cannot make. Kafka has no error code for them. */
export function malformed(reason: string): ApiError {
  return new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, reason)
}

export function requireDistinct<T>(items: readonly T[], keyOf: (item: T) => string, what: string): void {
  if (items.length > 1 && new Set(items.map(keyOf)).size < items.length) throw malformed(`${what} is listed twice`)
}

/** A sorted copy without other fields. */
export function sortedPairs(pairs: readonly KeyValue[]): KeyValue[] {
  return sortedBy(pairs, pair => pair.key).map(({ key, value }) => ({ key, value }))
}
