import type { ProducerEntry } from './producer-entry.js'
import type { ProducerState } from './producer-state.js'

/** Twice as long as librdkafka retries a batch by default. Java's producer and kafkajs give up sooner. */
const RETRY_MS = 600_000
/** This share of the limit is closed to new producers, so that followers seldom have to evict early. */
const RESERVED_SHARE = 1 / 8
/** A round of evictions looks at every log, so it makes room for many producers: this share of the limit, or less. */
const ROUND_SHARE = 1 / 64
const ROUND_COUNT_MAX = 4096
/** The pause after a round that has found too few idle producers. */
const ROUND_PAUSE_MS = 1000

export interface ProducerLimitOptions {
  readonly countMax: number
  /** A clock that never jumps, in ms. It should be near the time since 1970, to compare it with timestamps. */
  readonly now: () => number
  /** How long after the append of a batch its retry may arrive. */
  readonly retryMs?: number
  /** Called when producers are evicted, and when one is refused for lack of room. */
  readonly onFull?: (action: 'evicted' | 'refused') => void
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
 * A producer is *idle* if it has no open transaction, and has not written for `retryMs`. It retries none of its stored
 * batches any more, so a log can forget it. Near the limit, we evict the producers that have been idle longest, in
 * whichever log they are. If none is idle, leaders refuse new producers with a retriable error. FirstSequences keeps
 * the batches of an evicted producer in order when it writes again.
 *
 * Two cases evict a producer *early*, while it may still retry. The log then refuses what could be that retry (see
 * EarlyEvictions).
 *
 * - A follower or a replay cannot refuse a batch. At the limit, it evicts the oldest producers of its own log.
 * - For a stored batch, only its timestamp tells when it was written, and the client has chosen that timestamp.
 *
 * A producer with an open transaction is never evicted, even if that exceeds the limit.
 */
export class ProducerLimit {
  countMax: number
  readonly now: () => number
  readonly retryMs: number
  /** The producers of all states that this limit holds. The states keep it up to date. */
  count = 0
  /** How many producers were evicted since the start. */
  evictedCount = 0
  /** How many batches were refused since the start. */
  refusedCount = 0
  readonly #onFull: ProducerLimitOptions['onFull']
  /** Each log has at most one state here: its current one, or the one that it is loading. */
  readonly #states = new Map<object, ProducerState>()
  #nextRoundMs = -Infinity

  constructor({ countMax, now, retryMs = RETRY_MS, onFull }: ProducerLimitOptions) {
    this.countMax = countMax
    this.now = now
    this.retryMs = retryMs
    this.#onFull = onFull
  }

  /** From this count on, a new producer needs the place of an idle one. */
  get #fullCount(): number {
    return this.countMax - Math.floor(this.countMax * RESERVED_SHARE)
  }

  get #roundCount(): number {
    return Math.min(Math.ceil(this.countMax * ROUND_SHARE), ROUND_COUNT_MAX)
  }

  /** Counts `state` as the producers of `log`, instead of any earlier state. */
  hold(log: object, state: ProducerState): void {
    if (this.#states.get(log) === state) return
    this.release(log)
    this.#states.set(log, state)
    state.join(this)
    if (this.count <= this.countMax) return
    this.#evictIdle(this.countMax)
    this.#evictFrom(state, this.countMax)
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
    new ProducerLimit({ countMax: this.countMax, now: this.now, retryMs: this.retryMs }).hold(state, state)
    return state
  }

  /**
   * Whether a leader may add a producer. One that continues its sequence may use the reserve, so that a flood of
   * short-lived producers does not lock out those that were idle.
   */
  makeRoom(isContinuing: boolean): boolean {
    this.#evictIfFull()
    if (this.count < (isContinuing ? this.countMax : this.#fullCount)) return true
    this.#onFull?.('refused')
    return false
  }

  /** Counts one more producer of `state`, whether or not there is room. */
  admit(state: ProducerState): void {
    this.#evictIfFull()
    if (this.count >= this.countMax) this.#evictFrom(state, this.countMax - this.#roundCount)
    this.count++
  }

  #evictIfFull(): void {
    if (this.count < this.#fullCount || this.now() < this.#nextRoundMs) return
    const wanted = this.#fullCount - this.#roundCount
    this.#evictIdle(wanted)
    if (this.count > wanted) this.#nextRoundMs = this.now() + ROUND_PAUSE_MS
  }

  /** Merges the logs' lists of idle producers, each of which begins with the one that has been idle longest. */
  #evictIdle(count: number): void {
    const idleBeforeMs = this.now() - this.retryMs
    // An early eviction can stall an active producer whose timestamps are old. So spare the logs with few producers.
    const sparedCount = this.#fullCount / 2 / this.#states.size
    const candidates: Candidate[] = []
    for (const state of this.#states.values()) {
      const rest = state.idle(idleBeforeMs, sparedCount)
      const entry = rest.next().value
      if (entry !== undefined) candidates.push({ state, rest, entry })
    }
    candidates.sort((left, right) => right.entry.usedAt - left.entry.usedAt)

    while (this.count > count && candidates.length > 0) {
      const candidate = candidates.pop()!
      this.#evict(candidate.state, candidate.entry)
      const next = candidate.rest.next().value
      if (next === undefined) continue
      candidate.entry = next
      candidates.splice(placeAmong(candidates, next.usedAt), 0, candidate)
    }
  }

  #evictFrom(state: ProducerState, count: number): void {
    if (state.count <= state.openCount) return
    for (const entry of state.evictable()) {
      if (this.count <= count) return
      this.#evict(state, entry)
    }
  }

  #evict(state: ProducerState, entry: ProducerEntry): void {
    state.evict(entry)
    this.evictedCount++
    this.#onFull?.('evicted')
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
