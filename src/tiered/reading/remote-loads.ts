import type { Partition } from '../../replication/partition/partition.js'
import type { RemoteRequest } from '../../replication/partition/remote-log.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import type { ChunkCache } from './chunk-cache.js'
import { AHEAD_SHARE, ChunkLease } from './chunk-lease.js'
import type { ReadAheadWindow } from './read-ahead.js'
import type { ReadCounts, ReadTools } from './reader-parts.js'
import { NO_READ_AHEAD, type ReadAheadState, RemoteLoad } from './remote-load.js'

const LOADS_MAX = 20_000
/** One load reads at most LOAD_BYTES_MAX and at most LOAD_SHARE of the cache, unless its first batch is larger. */
const LOAD_BYTES_MAX = 8 * 1024 * 1024
const LOAD_SHARE = 1 / 8
/** The smallest and the largest size of one read from the object store. */
const READ_BYTES_MIN = 64 * 1024
const READ_BYTES_MAX = 4 * 1024 * 1024
/**
 * The read-ahead window starts at this multiple of the bytes that the reader has taken. It grows by the same factor
 * whenever the reader has had to wait for WAITED_MS. So the window gets large only if the store is the bottleneck.
 */
const AHEAD_FACTOR = 4
const WAITED_MS: Millis = 5
/** The read-ahead window holds this many requests per reader thread, so that no thread runs out of work. */
const WINDOW_FACTOR = 1.5

/** A background read's result is dropped if no fetch asks for it for this long. */
const UNWANTED_MS: Millis = 30_000
/** While memory is short, a result that no fetch asks for is dropped after this shorter time. */
const UNTAKEN_MS: Millis = 1000
/** The pause before a failed load is repeated. It is needed because clients retry at once. */
const RETRY_MS: Millis = 250

export interface RemoteLoadsParts {
  readonly tools: ReadTools
  readonly chunks: ChunkCache
  readonly clock: Clock
  readonly counts: ReadCounts
  readonly slotsMax: () => number
  readonly pendingMax: () => number
  /** Reports the failure of a load, and returns the error for the client. */
  readonly onFailure: (partition: Partition, error: unknown) => unknown
}

/**
 * Manages the background reads ("loads") of all remote fetches. When a fetch consumes a load, a new load starts for
 * the following records and inherits the prefetched chunks:
 *
 *   fetch at offset 100: waits for offsets 100-179 to load; the load from 180 starts
 *   fetch at offset 180: gets offsets 180-259 at once; the load from 260 starts
 *
 * Read-ahead memory is divided equally among the readers. If a reader's share is too small for a load, its next load
 * starts only when a fetch asks for it. This avoids reading data that might be evicted before it is used.
 */
export class RemoteLoads {
  readonly #parts: RemoteLoadsParts
  readonly #loads = new Map<string, RemoteLoad>()
  readonly #pauses = new Map<RemoteLoad, Timer>()
  #running = 0
  #isClosed = false

  constructor(parts: RemoteLoadsParts) {
    this.#parts = parts
  }

  get size(): number {
    return this.#loads.size
  }

  get running(): number {
    return this.#running
  }

  get loadBytesMax(): number {
    return Math.min(LOAD_BYTES_MAX, Math.ceil(this.#parts.chunks.bytesMax * LOAD_SHARE))
  }

  /**
   * Returns the running or finished background read for a request, starting one if needed. Returns null if a new read
   * is needed but `mayStart` is false or too many are running. The log's leader epochs must already be loaded.
   */
  ask(wanted: RemoteRequest, mayStart: boolean): RemoteLoad | null {
    const { clock, slotsMax, pendingMax, counts } = this.#parts
    const request = { ...wanted, bytesMax: Math.max(1, Math.min(wanted.bytesMax, this.loadBytesMax)) }
    const now = clock.now()
    let load = this.#loads.get(remoteLoadKey(request))
    if (load !== undefined && isUseless(load, request)) {
      const isSameLog = load.log === request.partition.log
      load = this.#replace(load, request, isSameLog ? load.ahead : NO_READ_AHEAD)
    }
    if (load !== undefined) load.wantedAt = now
    if (load === undefined || load.state === 'dormant') {
      if (!mayStart || this.#isClosed) return null
      if (this.#running >= slotsMax() + pendingMax() || (load === undefined && !this.#makeRoom())) {
        counts.refusals++
        return null
      }
      load ??= this.#add(request, new ChunkLease(this.#parts.chunks, counts), NO_READ_AHEAD)
      load.request = request
      this.#start(load)
    }
    load.askedAt ??= now
    load.askedBoundOffset = request.boundOffset
    return load
  }

  /** Marks a load as consumed up to `nextOffset`, and prepares the next load at that offset. */
  take(load: RemoteLoad, nextOffset: number): void {
    const request = { ...load.request, fetchOffset: nextOffset, boundOffset: load.askedBoundOffset }
    const { segment, log } = load
    const isRemote = segment !== null && nextOffset < Math.min(log.localStartOffset, request.boundOffset)
    if (isRemote && !this.#loads.has(remoteLoadKey(request)) && this.#loads.size < LOADS_MAX) {
      const place = load.placeOf(nextOffset)
      const { position } = place
      const bytes = position - load.position
      const grown = load.ahead.aheadBytes * (load.waitedMs < WAITED_MS ? 1 : AHEAD_FACTOR)
      const aheadBytes = Math.min(Math.max(grown, AHEAD_FACTOR * bytes), this.#parts.chunks.bytesMax)
      const ahead = { ...load.ahead, place, aheadBytes }
      const next = this.#add(request, load.lease.forkFrom(segment, position), ahead)
      const isReadAlready = next.lease.bytesFrom(segment, position) >= request.bytesMax
      const isAffordable = this.#shareBytes >= 2 * request.bytesMax && this.#parts.chunks.waiters.size === 0
      if (isReadAlready || isAffordable) this.#startAhead(next)
      else next.lease.release()
    }
    if (load.waiters.size === 0 && nextOffset !== load.request.fetchOffset) this.#drop(load)
  }

  /** Replaces a failed load after its error was delivered. The next attempt starts after a pause. */
  takeError(load: RemoteLoad): void {
    if (load.waiters.size > 0) return
    const next = this.#replace(load, load.request, load.ahead)
    next.startsAt = this.#parts.clock.now() + RETRY_MS
  }

  /** Drops the loads that no fetch has asked for recently. `isShort` means that the broker is short of memory. */
  sweep(isShort: boolean): void {
    const now = this.#parts.clock.now()
    const loads = [...this.#loads.values()]
    const unasked = (ms: Millis) => loads.filter(load => load.waiters.size === 0 && now - load.wantedAt >= ms)
    for (const load of unasked(UNWANTED_MS)) this.#drop(load)
    const starving = loads.filter(load => load.lease.isWaitingForMemory && load.waiters.size > 0)
    const { waiters } = this.#parts.chunks
    const abandoned = unasked(UNTAKEN_MS)
    // If more readers wait for memory than there are waiting loads, the others are lookups, such as timestamp searches.
    const hasLookups = waiters.size > loads.filter(({ lease }) => lease.isWaitingForMemory).length
    if (!isShort && !hasLookups && starving.length === 0) return
    // First drop the abandoned loads that wait for memory. Otherwise they would take the memory that is freed below.
    for (const load of abandoned) if (load.lease.isWaitingForMemory) this.#drop(load)
    for (const load of abandoned) {
      if (!isShort && waiters.size === 0) return
      if (load.state === 'dormant') load.lease.release()
      else this.#drop(load)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const load of [...this.#loads.values()]) this.#drop(load)
  }

  /** The memory that one reader may use for reading ahead. */
  get #shareBytes(): number {
    return (this.#parts.chunks.bytesMax * AHEAD_SHARE) / Math.max(1, this.#loads.size)
  }

  #chooseWindow({ ahead, request }: RemoteLoad): ReadAheadWindow {
    const calls = Math.ceil(this.#parts.slotsMax() * WINDOW_FACTOR)
    // Plan with only three quarters of this reader's memory, because reads are rounded up to whole chunks.
    const affordable = (this.#shareBytes * 3) / 4
    const wanted = Math.min(ahead.aheadBytes, calls * READ_BYTES_MAX, affordable)
    const bytes = Math.floor(wanted)
    // Choose the size of each request to the store. Prefer a few large requests: at least the size of one fetch, or
    // half the window if that is less. Round down to a power of two to match the sizes of pooled buffers.
    const perCall = Math.max(READ_BYTES_MIN, (2 * bytes) / calls, Math.min(request.bytesMax, bytes / 2))
    return { bytes, readBytes: Math.min(READ_BYTES_MAX, 2 ** Math.floor(Math.log2(perCall))) }
  }

  #makeRoom(): boolean {
    if (this.#loads.size < LOADS_MAX) return true
    for (const load of this.#loads.values()) {
      if (load.waiters.size > 0) continue
      this.#drop(load)
      return true
    }
    return false
  }

  #add(request: RemoteRequest, lease: ChunkLease, ahead: ReadAheadState): RemoteLoad {
    const load = new RemoteLoad(request, lease, ahead, this.#parts.clock.now())
    this.#loads.set(remoteLoadKey(request), load)
    return load
  }

  /** Replaces a background read with a new one that has not started. The data read so far stays pinned in the cache. */
  #replace(load: RemoteLoad, request: RemoteRequest, ahead: ReadAheadState): RemoteLoad {
    const lease = load.lease.forkFrom(null, 0)
    this.#drop(load)
    return this.#add(request, lease, ahead)
  }

  #drop(load: RemoteLoad): void {
    const key = remoteLoadKey(load.request)
    if (this.#loads.get(key) !== load) return
    this.#loads.delete(key)
    load.lease.close()
    this.#pauses.get(load)?.cancel()
    if (this.#pauses.delete(load)) this.#running--
  }

  /** Starts a load as read-ahead, unless the queue is half full. The other half is reserved for actual fetches. */
  #startAhead(load: RemoteLoad): void {
    const { slotsMax, pendingMax } = this.#parts
    if (this.#running < slotsMax() + pendingMax() / 2) this.#start(load)
  }

  #start(load: RemoteLoad): void {
    const { clock } = this.#parts
    load.state = 'running'
    this.#running++
    if (load.startsAt > clock.now())
      this.#pauses.set(
        load,
        clock.at(load.startsAt, () => void this.#run(load)),
      )
    else void this.#run(load)
  }

  async #run(load: RemoteLoad): Promise<void> {
    const { tools, clock, onFailure } = this.#parts
    this.#pauses.delete(load)
    try {
      await load.run(tools, this.#chooseWindow(load))
    } catch (error) {
      load.bytes = 0
      load.lease.releaseAfter(error)
      if (!load.lease.isClosed) load.error = onFailure(load.request.partition, error)
    }
    this.#running--
    load.state = 'done'
    load.wantedAt = clock.now()
    load.waitedMs = load.wantedAt - (load.askedAt ?? load.wantedAt)
    if (!this.#isClosed) for (const waiter of [...load.waiters]) waiter.onLoaded(load)
  }
}

/** Whether an existing load cannot serve this request and must be replaced. */
function isUseless(load: RemoteLoad, request: RemoteRequest): boolean {
  if (load.state === 'running') return false
  if (load.log !== request.partition.log) return true
  if (load.state === 'dormant') return false
  // Retry a failed prefetch that no fetch has asked for yet, because its error may be outdated.
  if (load.error !== null) return load.askedAt === null
  return !load.answers(request) || load.request.bytesMax < request.bytesMax
}

function remoteLoadKey({ partition, isReadCommitted, skipsEmpty = false, fetchOffset }: RemoteRequest): string {
  return `${partition.topic.id} ${partition.index} ${isReadCommitted} ${skipsEmpty} ${fetchOffset}`
}
