import type { Millis } from '../../runtime/ports.js'
import type { Ledger } from './ledger.js'

/** Within these limits, we keep as many records waiting as the consumer finishes in one second. */
export const BACKLOG = { min: 8, max: 60 }
/** The most records that we write for a consumer that does nothing until its batch is full. */
const BATCH_MAX = 4096
/** A burst is some seconds of work. Only a fast consumer gets more than `usual`, to keep the check short. */
const BURST = { min: 12, usual: 36, max: 1500, ms: 4000 }
/** How often we write. A consumer that filters gets fewer records, because the filtered ones are written again. */
const FEED_MS = { usual: 100, filtered: 400 }
/** If the consumer has finished nothing for this long, it gets all the records that it may have. */
const IDLE_MS = 300
/**
 * A consumer that fetches, but finishes nothing, may be waiting for a full batch. After a while, we double its records
 * again and again. Both times are shares of the timeout, so that a consumer which is merely slow is not flooded.
 */
const STARVATION = { after: 1 / 4, doubling: 1 / 25 }

/** Decides how many records to write, so that the consumer is always busy but never far behind. */
export class Supply {
  /** The number of waiting records that the consumer needs to make progress. It doubles while the consumer starves. */
  needed = BACKLOG.min
  readonly #ledger: Ledger
  readonly #timeoutMs: Millis
  /** The value of `needed` that the first run has found. */
  #learned: number | null = null
  /** The times at which records were finished during the last second. */
  #finishTimes: Millis[] = []
  /** The most records that were finished within a second. */
  #peak = 0
  #activeAt = 0
  #fedAt = 0

  constructor(ledger: Ledger, timeoutMs: Millis) {
    this.#ledger = ledger
    this.#timeoutMs = timeoutMs
  }

  /** The number of records that make a large batch for this consumer. */
  get burst(): number {
    const isFast = this.#peak >= BACKLOG.max
    const count = isFast ? (this.#peak * BURST.ms) / 1000 : BURST.ms / this.#ledger.seen.fastestMs
    return Math.round(Math.min(Math.max(count, 3 * this.#peak, BURST.min), isFast ? BURST.max : BURST.usual))
  }

  onFinish(nowMs: Millis): void {
    this.#finishTimes.push(nowMs)
    this.#activeAt = nowMs
    this.needed = this.#learned ?? this.needed
  }

  /** Notes that the consumer has another reason than starvation to finish nothing, such as a restart. */
  excuse(nowMs: Millis): void {
    this.#activeAt = nowMs
  }

  /** Ends the first run. A consumer that only seemed to starve, because it is slow, has finished no large batch. */
  learn(partitions: number): void {
    const { passed, filters } = this.#ledger
    const { largestBatch, finishedCount } = this.#ledger.seen
    const forBatches = Math.min(this.needed, (partitions + 1) * largestBatch)
    const forFilter = BACKLOG.min * (filters ? 1 + passed.length / finishedCount : 1)
    this.#learned = Math.max(forBatches, Math.min(Math.round(forFilter), BACKLOG.max))
    this.needed = this.#learned
  }

  /** Returns the number of records to write now. */
  due(nowMs: Millis, fetchedAt: Millis): number {
    const { filters } = this.#ledger
    const { fastestMs, finishedCount } = this.#ledger.seen
    if (nowMs - this.#fedAt < (filters ? FEED_MS.filtered : FEED_MS.usual)) return 0
    const idleMs = nowMs - this.#activeAt
    const isStarved = idleMs > Math.max(STARVATION.after * this.#timeoutMs, finishedCount > 0 ? 2 * fastestMs : 0)
    if (isStarved && fetchedAt > this.#fedAt && nowMs - this.#fedAt >= STARVATION.doubling * this.#timeoutMs) {
      this.needed = Math.min(2 * this.needed, BATCH_MAX, 8 * (this.#learned ?? BATCH_MAX))
    }

    const { waiting } = this.#ledger
    const uncommitted = waiting.filter(entry => entry.passed === undefined).length
    this.#finishTimes = this.#finishTimes.filter(time => time > nowMs - 1000)
    this.#peak = Math.max(this.#peak, this.#finishTimes.length)
    // A consumer that has run out of records could have finished more.
    const rate = this.#finishTimes.length * (waiting.length === 0 ? 1.5 : 1)
    const wanted = Math.max(Math.min(Math.round(rate), BACKLOG.max), this.needed)
    const count = wanted - uncommitted
    if (count < (idleMs > IDLE_MS ? 1 : wanted / 2)) return 0
    // Also limit the committed records. A consumer that commits before the work would otherwise get new records faster
    // than it can finish them.
    if (!filters && waiting.length >= Math.max(BACKLOG.max, this.needed)) return 0
    this.#fedAt = nowMs
    return count
  }
}
