import type { Millis } from '../../runtime/ports.js'

/** Each bucket's upper bound is 9% above the previous one. The buckets cover 0.01 ms to 45 minutes. */
const BUCKETS_PER_DOUBLING = 8
const SMALLEST_MS: Millis = 0.01
const BUCKETS = 28 * BUCKETS_PER_DOUBLING

/** A histogram of the durations in the current and the previous period, used to compute quantiles. */
export class RecentTimes {
  /** The total number of durations ever recorded. */
  count = 0
  #current = new Uint32Array(BUCKETS)
  #previous = new Uint32Array(BUCKETS)

  add(elapsed: Millis, count: number): void {
    const bucket = elapsed > SMALLEST_MS ? Math.ceil(Math.log2(elapsed / SMALLEST_MS) * BUCKETS_PER_DOUBLING) : 0
    this.#current[Math.min(bucket, BUCKETS - 1)]! += count
    this.count += count
  }

  beginPeriod(): void {
    const emptied = this.#previous.fill(0)
    this.#previous = this.#current
    this.#current = emptied
  }

  /** Returns a quantile of the recent durations (`share` is 0.99 for p99), or 0 if there are none. */
  quantile(share: number): Millis {
    const counts = this.#current.map((count, bucket) => count + this.#previous[bucket]!)
    let left = share * counts.reduce((sum, count) => sum + count, 0)
    if (left === 0) return 0
    const bucket = counts.findIndex(count => (left -= count) <= 0)
    return Number((SMALLEST_MS * 2 ** (bucket / BUCKETS_PER_DOUBLING)).toPrecision(4))
  }
}
