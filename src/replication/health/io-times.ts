import type { Millis } from '../../runtime/ports.js'

/** The upper bounds of the buckets, ms. */
export const IO_BUCKETS_MS: readonly Millis[] = [1, 5, 25, 100, 500, 2000, 10_000, Infinity]

/** A histogram of the durations of one kind of operation. */
export class IoTimes {
  /** The number of operations in each bucket. The counts are not cumulative. */
  readonly counts: number[] = IO_BUCKETS_MS.map(() => 0)
  sumMs: Millis = 0

  add(elapsedMs: Millis): void {
    let bucket = 0
    while (elapsedMs > IO_BUCKETS_MS[bucket]!) bucket++
    this.counts[bucket]!++
    this.sumMs += elapsedMs
  }
}
