import type { Millis } from '../../runtime/ports.js'
import type { FetchPass } from './fetch-pass.js'
import type { LoadWaiter, RecordLoad } from './record-load.js'
import type { RecordLoads } from './record-loads.js'

/** A consumer's records that are ready wait this long for those of loads that are moving. */
const LINGER_MS: Millis = 50
/** A fetch without records waits this long for its loads even with a shorter `maxWaitMs`, as it would in Kafka. */
const EMPTY_WAIT_MS: Millis = 500

export interface ColdWaitTerms {
  readonly startedAt: Millis
  /** When `maxWaitMs` is over. */
  readonly waitsUntil: Millis
  readonly minBytes: number
  /** Producers may be waiting for the records of a follower's fetch, so these never linger. */
  readonly isFollower: boolean
}

/**
 * Decides how long a fetch waits for its loads:
 *
 *   no records          until `maxWaitMs` is over, but at least EMPTY_WAIT_MS
 *   too few records     until `maxWaitMs` is over
 *   enough records      a consumer waits for moving loads, at most LINGER_MS; a follower does not wait
 *
 * A load is moving if it has just begun, or if its directory has just finished another one. So a stalled directory
 * delays a consumer's other records only once, and a busy one does not cause a response for each load.
 */
export class ColdWait {
  readonly #terms: ColdWaitTerms
  readonly #lanes: RecordLoads
  readonly #waiter: LoadWaiter
  readonly #movedSince: Millis
  readonly #lingersUntil: Millis
  /** The loads of the last pass, how many of them have not ended, and the moving ones among these. */
  #loads: readonly RecordLoad[] = []
  #pending = 0
  readonly #moving = new Set<RecordLoad>()
  #bytes = 0
  #loadedBytes = 0
  /** A load has failed, or a load of a follower has ended. */
  #hasNews = false

  constructor(terms: ColdWaitTerms, waiter: LoadWaiter, lanes: RecordLoads, now: Millis) {
    this.#terms = terms
    this.#waiter = waiter
    this.#lanes = lanes
    this.#movedSince = now - LINGER_MS
    this.#lingersUntil = terms.isFollower ? now : now + LINGER_MS
  }

  get isPending(): boolean {
    return this.#pending > 0
  }

  /** Waits for the loads of this pass instead of those of the last one. */
  watch(pass: FetchPass): void {
    this.leave()
    this.#loads = pass.pending
    this.#pending = pass.pending.length
    this.#bytes = pass.bytes
    this.#loadedBytes = pass.loadedBytes
    for (const load of pass.pending) {
      load.waiters.add(this.#waiter)
      if (this.#lanes.isMoving(load, this.#movedSince)) this.#moving.add(load)
    }
  }

  onLoaded(load: RecordLoad): void {
    this.#pending--
    this.#moving.delete(load)
    this.#bytes += load.bytes
    this.#loadedBytes += load.bytes
    this.#hasNews ||= load.error !== null || this.#terms.isFollower
  }

  /** When the fetch must respond although loads are pending. */
  get deadline(): Millis {
    const { startedAt, waitsUntil, minBytes } = this.#terms
    if (this.#hasNews) return -Infinity
    if (this.#bytes === 0) return Math.max(waitsUntil, startedAt + EMPTY_WAIT_MS)
    const lingersUntil = this.#moving.size > 0 ? this.#lingersUntil : -Infinity
    // A lane holds little more than this for all fetches, so it is useless to wait for a larger `minBytes`.
    const isEnough = this.#bytes >= minBytes || this.#loadedBytes >= this.#lanes.laneBytesMax / 2
    return isEnough ? lingersUntil : Math.max(waitsUntil, lingersUntil)
  }

  leave(): void {
    for (const load of this.#loads) load.waiters.delete(this.#waiter)
    this.#loads = []
    this.#pending = 0
    this.#moving.clear()
  }
}
