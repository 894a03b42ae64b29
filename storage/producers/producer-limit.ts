import type { ProducerEntry } from './producer-entry.js'
import type { ProducerState } from './producer-state.js'

/** A round of evictions looks at every log, so it makes room for many producers: this share of the limit, or less. */
const ROUND_SHARE = 1 / 64
const ROUND_COUNT_MAX = 4096

export interface ProducerLimitOptions {
  readonly countMax: number
  /** The broker's clock, ms since 1970. */
  readonly wallTime: () => number
  /** Called after each round of evictions. `idleMs` is how long the last evicted producer had been idle. */
  readonly onEvicted?: (idleMs: number) => void
}

/** The next producer that a log would give up. */
interface Candidate {
  readonly state: ProducerState
  readonly rest: Iterator<ProducerEntry, undefined>
  entry: ProducerEntry
}

/**
 * Limits the producers that all logs of a node remember. A producer counts once for each log that it has written to.
 *
 * At the limit, we evict the producers that have been idle longest, in whichever log they are. So many short-lived
 * producers on one topic do not displace the active producers of another. A producer with an open transaction is never
 * evicted, even if that exceeds the limit.
 *
 * An evicted producer gets no error, because after UNKNOWN_PRODUCER_ID clients either fail or resend the batch in a new
 * epoch. Its next batch may have any sequence, as after an expiry. EvictedBatches recognizes a retry while the
 * original is recent and in a local segment.
 */
export class ProducerLimit {
  readonly countMax: number
  readonly wallTime: () => number
  /** The producers of all states that this limit holds. The states keep it up to date. */
  count = 0
  /** How many producers were evicted since the start. */
  evictedCount = 0
  readonly #onEvicted: ((idleMs: number) => void) | undefined
  /** Each log has at most one state here: its current one, or the one that it is loading. */
  readonly #states = new Map<object, ProducerState>()
  readonly #roundCount: number
  /** After a round that found only open transactions, this many producers are added without another round. */
  #exemptCount = 0

  constructor({ countMax, wallTime, onEvicted }: ProducerLimitOptions) {
    this.countMax = countMax
    this.wallTime = wallTime
    this.#onEvicted = onEvicted
    this.#roundCount = Math.min(Math.ceil(countMax * ROUND_SHARE), ROUND_COUNT_MAX)
  }

  /** Counts `state` as the producers of `log`, instead of any earlier state. */
  hold(log: object, state: ProducerState): void {
    if (this.#states.get(log) === state) return
    this.release(log)
    this.#states.set(log, state)
    state.join(this)
    if (this.count > this.countMax) this.#evictDownTo(this.countMax)
  }

  release(log: object): void {
    const state = this.#states.get(log)
    if (state === undefined) return
    this.#states.delete(log)
    this.count -= state.count
    // A replay may still be adding to it.
    this.holdApart(state)
  }

  /** Gives a temporary state a limit of its own, so that it displaces no producers of the logs. */
  holdApart(state: ProducerState): ProducerState {
    const own = new ProducerLimit({ countMax: this.countMax, wallTime: this.wallTime })
    own.hold(state, state)
    return state
  }

  /** Makes room for one more producer, and counts it. */
  admit(): void {
    if (this.#exemptCount > 0) this.#exemptCount--
    else if (this.count >= this.countMax) this.#evictDownTo(this.countMax - this.#roundCount)
    this.count++
  }

  /** Merges the logs' lists of producers, each of which begins with the one that has been idle longest. */
  #evictDownTo(count: number): void {
    const candidates: Candidate[] = []
    for (const state of this.#states.values()) {
      const rest = state.evictable()
      const entry = rest.next().value
      if (entry !== undefined) candidates.push({ state, rest, entry })
    }
    candidates.sort((left, right) => right.entry.usedAt - left.entry.usedAt)

    let usedAt: number | null = null
    while (this.count > count && candidates.length > 0) {
      const candidate = candidates.pop()!
      usedAt = candidate.entry.usedAt
      candidate.state.evict(candidate.entry)
      this.evictedCount++
      const next = candidate.rest.next().value
      if (next === undefined) continue
      candidate.entry = next
      candidates.splice(placeAmong(candidates, next.usedAt), 0, candidate)
    }

    if (this.count > count) this.#exemptCount = this.#roundCount
    if (usedAt !== null) this.#onEvicted?.(this.wallTime() - usedAt * 1000)
  }
}

/** Returns the index after the candidates that were used at `usedAt` or later. They are sorted newest first. */
function placeAmong(candidates: readonly Candidate[], usedAt: number): number {
  let low = 0
  let high = candidates.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (candidates[middle]!.entry.usedAt >= usedAt) low = middle + 1
    else high = middle
  }
  return low
}
