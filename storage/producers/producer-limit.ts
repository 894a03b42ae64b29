import type { ProducerSource } from './producer-entry.js'
import type { ProducerState } from './producer-state.js'

/** By default, librdkafka retries a batch for five minutes, and Java's producer for two. */
const IDLE_SECONDS = 600
/** A round of evictions looks at every log, so it makes room for many producers: this share of the limit, or less. */
const ROUND_SHARE = 1 / 64
const ROUND_COUNT_MAX = 4096
/** Up to which multiple of the limit a producer is added. Stored producers end first, to leave room for new ones. */
const CEILINGS: Record<ProducerSource, number> = { stored: 1.1, client: 1.2, broker: 1.3 }

export interface ProducerLimitOptions {
  readonly countMax: number
  /** The node's monotonic clock, in ms. Without it, every producer counts as idle. */
  readonly now?: () => number
  readonly onRefused?: () => void
}

/**
 * Limits the producers that all logs of a node remember. A producer counts once for each log that it has written to.
 *
 * Invariant: a producer that may still retry is never forgotten. At the limit, we evict only producers that have been
 * idle for ten minutes, and have no open transaction. If there is none, new producers must wait. Idle time comes from
 * the monotonic clock, because record timestamps and the wall clock can have any value.
 *
 * Files do not tell when a producer last wrote, so its ten minutes begin when it is loaded. Most such *stored*
 * producers are long gone, so they must not keep new producers out. They may exceed the limit instead.
 *
 * Replication, replays and coordinators cannot wait. If they pass their ceiling, the logs with the most producers
 * evict their earliest ones anyway. For ten minutes, those logs then refuse what could be a retry (`admits`).
 */
export class ProducerLimit {
  readonly countMax: number
  /** A snapshot with more producers than this is not loaded whole. */
  readonly storedCountMax: number
  /** The producers of all states that this limit holds, and the stored ones among them. The states update both. */
  count = 0
  storedCount = 0
  /** How many producers were evicted, and how many batches were refused, since the start. */
  evictedCount = 0
  refusedCount = 0
  readonly #options: ProducerLimitOptions
  /** Each log has at most one state here: its current one, or the one that it is loading. */
  readonly #states = new Map<object, ProducerState>()
  readonly #roundCount: number
  /** The second in which a round has last run out of idle producers. No more become idle within that second. */
  #exhaustedAt = NaN
  /** After a round that could not get below a ceiling, this many producers are added without another round. */
  #exemptCount = 0

  constructor(options: ProducerLimitOptions) {
    this.#options = options
    this.countMax = options.countMax
    this.storedCountMax = this.#ceilingOf('stored')
    this.#roundCount = Math.min(Math.ceil(options.countMax * ROUND_SHARE), ROUND_COUNT_MAX)
  }

  /** The time in whole seconds. */
  now(): number {
    return Math.floor((this.#options.now?.() ?? 0) / 1000)
  }

  /** Whether ten minutes have passed since the second `usedAt`, or `idleMs` if that is less. */
  isIdle(usedAt: number, idleMs = Infinity): boolean {
    const seconds = this.now() - usedAt
    return this.#options.now === undefined || seconds > IDLE_SECONDS || seconds * 1000 >= idleMs
  }

  /** Counts `state` as the producers of `log`, instead of any earlier state. */
  hold(log: object, state: ProducerState): void {
    if (this.#states.get(log) === state) return
    this.release(log)
    this.#states.set(log, state)
    state.join(this)
    if (state.count > 0 && this.count > this.storedCountMax) this.#evictDownTo(this.storedCountMax)
  }

  release(log: object): void {
    const state = this.#states.get(log)
    if (state === undefined) return
    this.#states.delete(log)
    // A replay may still be adding to it.
    this.holdApart(state)
  }

  /** Gives a temporary state a limit of its own, so that it displaces no producers of the logs. */
  holdApart(state: ProducerState): ProducerState {
    new ProducerLimit(this.#options).hold(state, state)
    return state
  }

  /** Whether a client may begin to write to the log of `state` with an unknown producer. Counts a refusal. */
  admits(state: ProducerState, producerId: number): boolean {
    const mayBeRetry = producerId <= state.droppedIdMax && !this.isIdle(state.droppedAt)
    if (this.count >= this.countMax) this.#evictIdle(this.countMax - this.#roundCount)
    if (!mayBeRetry && this.#hasRoomFor(producerId)) return true
    this.refusedCount++
    this.#options.onRefused?.()
    return false
  }

  /** A producer that another log knows may exceed the limit: it is not new, and only moves on to more partitions. */
  #hasRoomFor(producerId: number): boolean {
    if (this.count >= this.#ceilingOf('client')) return false
    if (this.count - this.storedCount < this.countMax) return true
    for (const state of this.#states.values()) if (state.get(producerId) !== undefined) return true
    return false
  }

  /** Makes room for one more producer that cannot be refused. */
  makeRoom(source: ProducerSource): void {
    if (this.count >= this.countMax) this.#evictIdle(this.countMax - this.#roundCount)
    if (this.#exemptCount > 0) this.#exemptCount--
    else if (this.count >= this.#ceilingOf(source)) this.#evictDownTo(this.#ceilingOf(source) - this.#roundCount)
  }

  #ceilingOf(source: ProducerSource): number {
    return Math.ceil(this.countMax * CEILINGS[source])
  }

  /** Evicts idle producers down to `count`. Begins with the log whose first producer has been idle longest. */
  #evictIdle(count: number): void {
    if (this.#exhaustedAt === this.now()) return
    const logs = Array.from(this.#states.values(), state => ({ state, first: state.evictable().next().value }))
    const idle = logs.filter(({ first }) => first !== undefined && this.isIdle(first.usedAt))
    for (const { state } of idle.sort((left, right) => left.first!.usedAt - right.first!.usedAt)) {
      for (const entry of state.evictable()) {
        if (this.count <= count || !this.isIdle(entry.usedAt)) break
        state.evict(entry)
      }
    }
    if (this.count > count && this.#options.now !== undefined) this.#exhaustedAt = this.now()
  }

  /** Evicts producers even if they are not idle, but none that this node has admitted. Large logs go first. */
  #evictDownTo(count: number): void {
    this.#evictIdle(count)
    for (let before = Infinity; this.count > count && this.count < before;) {
      before = this.count
      for (const state of [...this.#states.values()].sort((left, right) => right.count - left.count)) {
        // A log gives up only a small share at a time, so that it keeps its latest producers.
        const end = Math.max(count, this.count - Math.ceil(state.count * 2 * ROUND_SHARE))
        for (const entry of state.evictable()) {
          if (this.count <= end) break
          if (entry.source !== 'client') state.evict(entry)
        }
      }
    }
    if (this.count > count) this.#exemptCount = this.#roundCount
  }
}
