import { ApiError, ErrorCode } from '#protocol/errors.js'
import { sortedBy } from '../../../base/lists.js'

export interface KeyValue {
  readonly key: string
  readonly value: string
}

export function samePairs(a: readonly KeyValue[], b: readonly KeyValue[]): boolean {
  return a.length === b.length && a.every(({ key, value }, index) => key === b[index]!.key && value === b[index]!.value)
}

/** The error for a malformed request that Kafka Streams would never send. Kafka has no specific code for it. */
export function malformed(reason: string): ApiError {
  return new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, reason)
}

export function requireDistinct<T>(items: readonly T[], getName: (item: T) => string, what: string): void {
  if (items.length > 1 && new Set(items.map(getName)).size < items.length) throw malformed(`${what} is listed twice`)
}

/** Copies the pairs, sorted by key, and drops all fields except `key` and `value`. */
export function sortedPairs(pairs: readonly KeyValue[]): KeyValue[] {
  return sortedBy(pairs, pair => pair.key).map(({ key, value }) => ({ key, value }))
}
