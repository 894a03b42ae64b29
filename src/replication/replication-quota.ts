import type { Millis } from '../runtime/ports.js'

/** A parsed `*.replication.throttled.replicas` option: a set of partition:broker pairs, or all replicas. */
export class ThrottledReplicas {
  readonly #pairs: ReadonlySet<string> | 'all'

  private constructor(pairs: ReadonlySet<string> | 'all') {
    this.#pairs = pairs
  }

  /** Parses the entries of the option. Returns null for an empty list, so that callers can skip the check. */
  static of(entries: readonly string[]): ThrottledReplicas | null {
    if (entries.length === 0) return null
    return new ThrottledReplicas(entries.includes('*') ? 'all' : new Set(entries))
  }

  has(partition: number, brokerId: number): boolean {
    return this.#pairs === 'all' || this.#pairs.has(`${partition}:${brokerId}`)
  }
}

export interface QuotaOptions {
  /** Bytes per second; Infinity for no limit. */
  readonly bytesPerSecondMax: () => number
  /** `replication.quota.window.num`, `replication.quota.window.size.seconds`. */
  readonly windowCount: number
  readonly windowMs: Millis
}

/** A byte rate limit for replication traffic, measured over a rolling set of time windows. */
export class ReplicationQuota {
  readonly #options: QuotaOptions
  readonly #bytes: number[]
  #window = 0
  #startedAt: Millis = -1

  constructor(options: QuotaOptions) {
    this.#options = options
    this.#bytes = new Array<number>(options.windowCount).fill(0)
  }

  record(bytes: number, now: Millis): void {
    this.#roll(now)
    this.#bytes[this.#window % this.#bytes.length]! += bytes
  }

  isExceeded(now: Millis): boolean {
    const limit = this.#options.bytesPerSecondMax()
    if (limit === Infinity) return false
    return this.rate(now) > limit
  }

  /** Bytes per second over all windows. */
  rate(now: Millis): number {
    this.#roll(now)
    const { windowMs, windowCount } = this.#options
    const bytes = this.#bytes.reduce((sum, each) => sum + each, 0)
    // As in Kafka, divide by the time of all windows, even if measuring began more recently than that.
    const elapsed = (windowCount - 1) * windowMs + (now - this.#startedAt - this.#window * windowMs)
    return (bytes * 1000) / Math.max(windowMs, elapsed)
  }

  #roll(now: Millis): void {
    const { windowMs, windowCount } = this.#options
    if (this.#startedAt === -1) this.#startedAt = now
    const window = Math.floor((now - this.#startedAt) / windowMs)
    if (window <= this.#window) return
    const passed = Math.min(window - this.#window, windowCount)
    for (let i = 0; i < passed; i++) this.#bytes[(window - i) % windowCount] = 0
    this.#window = window
  }
}
