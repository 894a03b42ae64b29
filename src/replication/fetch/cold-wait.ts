import type { Millis } from '../../runtime/ports.js'
import type { FetchPass } from './fetch-pass.js'
import type { FetchLoad, LoadWaiter } from './record-load.js'
import type { RecordLoads } from './record-loads.js'

/** The extra time that a consumer fetch waits for active disk reads once it has enough records. */
const LINGER_MS: Millis = 50
/** A fetch without records waits this long for its disk reads, even if its `maxWaitMs` is shorter. */
const EMPTY_WAIT_MS: Millis = 500

export interface ColdWaitLimits {
  readonly startedAt: Millis
  /** The time at which the request's `maxWaitMs` expires. */
  readonly waitsUntil: Millis
  readonly minBytes: number
  /** True for a follower, which gets records without extra delay because producers may be waiting for acks. */
  readonly isFollower: boolean
}

/**
 * Decides how long a fetch waits for its background reads ("loads"), depending on the records that it already has:
 *
 *   no records          until `maxWaitMs` is over; a consumer waits at least EMPTY_WAIT_MS
 *   too few records     until `maxWaitMs` is over
 *   enough records      a consumer waits up to LINGER_MS for moving loads; a follower does not wait
 *
 * A load is "moving" if it has just begun, or if its directory has just finished another load. It will probably finish
 * soon, so a short wait gives a fuller response. A load on a stalled disk soon stops moving, and delays no later fetch.
 *
 * For a remote load, `remote.fetch.max.wait.ms` takes the place of EMPTY_WAIT_MS, and counts from the first fetch that
 * asked for it. Any remote records satisfy `minBytes`, and local records never wait for remote ones.
 */
export class ColdWait {
  readonly #terms: ColdWaitLimits
  readonly #recordLoads: RecordLoads
  readonly #waiter: LoadWaiter
  readonly #movedSince: Millis
  readonly #lingersUntil: Millis
  /** The background reads that the fetch waits for. `#pending` counts those that have not finished. */
  #loads: readonly FetchLoad[] = []
  #pending = 0
  readonly #moving = new Set<FetchLoad>()
  #bytes = 0
  #loadedBytes = 0
  #remoteBytes = 0
  /** If the fetch has no records yet, it waits until this time for its background reads. */
  #emptyUntil: Millis = -Infinity
  #movingRemote = 0
  /** True if the fetch must respond now: a background read has failed, or has finished for a follower. */
  #hasNews = false

  constructor(terms: ColdWaitLimits, waiter: LoadWaiter, recordLoads: RecordLoads, now: Millis) {
    this.#terms = terms
    this.#waiter = waiter
    this.#recordLoads = recordLoads
    this.#movedSince = now - LINGER_MS
    this.#lingersUntil = terms.isFollower ? now : now + LINGER_MS
  }

  get isPending(): boolean {
    return this.#pending > 0
  }

  /** Waits for the background reads that the latest pass over the partitions needs, instead of any earlier ones. */
  watch(pass: FetchPass): void {
    this.leave()
    this.#loads = pass.pending
    this.#pending = pass.pending.length
    this.#bytes = pass.bytes
    this.#loadedBytes = pass.loadedBytes
    this.#remoteBytes = pass.remoteBytes
    this.#emptyUntil = -Infinity
    for (const load of pass.pending) {
      load.waiters.add(this.#waiter)
      this.#emptyUntil = Math.max(this.#emptyUntil, this.#emptyUntilFor(load))
      if (load.isRemote ? load.askedAt! <= this.#movedSince : !this.#recordLoads.isMoving(load, this.#movedSince))
        continue
      this.#moving.add(load)
      if (load.isRemote) this.#movingRemote++
    }
  }

  #emptyUntilFor(load: FetchLoad): Millis {
    const { startedAt, waitsUntil, isFollower } = this.#terms
    // Respect a follower's nonzero `maxWaitMs`. It asks for a short wait when it has appends to confirm to the leader.
    if (!load.isRemote) return isFollower && waitsUntil > startedAt ? waitsUntil : startedAt + EMPTY_WAIT_MS
    // If `maxWaitMs` is 0, restart the remote timeout with each fetch, or the client would poll in a busy loop.
    const since = waitsUntil > startedAt ? Math.min(startedAt, load.askedAt!) : startedAt
    return since + load.request.partition.remote.fetchWaitMs
  }

  onLoaded(load: FetchLoad): void {
    this.#pending--
    if (this.#moving.delete(load) && load.isRemote) this.#movingRemote--
    this.#bytes += load.bytes
    if (load.isRemote) this.#remoteBytes += load.bytes
    else if (!load.isPrefetched) this.#loadedBytes += load.bytes
    this.#hasNews ||= load.error !== null || this.#terms.isFollower
  }

  /** The time at which the fetch responds even if background reads are still pending. */
  get deadline(): Millis {
    const { waitsUntil, minBytes } = this.#terms
    if (this.#hasNews) return -Infinity
    if (this.#bytes === 0) return Math.max(waitsUntil, this.#emptyUntil)
    const moving = this.#moving.size - (this.#bytes > this.#remoteBytes ? this.#movingRemote : 0)
    const lingersUntil = moving > 0 ? this.#lingersUntil : -Infinity
    if (this.#remoteBytes > 0) return lingersUntil
    // Also respond once the records fill half of the memory for disk reads, because a large `minBytes` may never fit.
    const isEnough = this.#bytes >= minBytes || this.#loadedBytes >= this.#recordLoads.queueBytesMax / 2
    return isEnough ? lingersUntil : Math.max(waitsUntil, lingersUntil)
  }

  leave(): void {
    for (const load of this.#loads) load.waiters.delete(this.#waiter)
    this.#loads = []
    this.#pending = 0
    this.#moving.clear()
    this.#movingRemote = 0
  }
}
