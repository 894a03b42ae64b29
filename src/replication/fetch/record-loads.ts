import type { DirectoryIo } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import { type FetchParameters, isConsumer } from './fetch-parameters.js'
import { type LoadRequest, RecordLoad } from './record-load.js'

/** The limits of one lane. Twice as many loads run as a directory has threads for reads, so that none is idle. */
const RUNNING_MAX = 16
const LOADS_MAX = 20_000
const LANE_BYTES_MAX = 32 * 1048576
/** With little memory, a lane gets this share of it. */
const BUDGET_SHARE = 1 / 8
/** One load reads at most this share of the memory of its lane, unless its first batch is larger. */
const LOAD_SHARE = 1 / 4
/** Loads that find everything in memory never wait, so the event loop gets a turn after this many. */
const STARTS_MAX = 200
/** Smaller buffers do not come from the pool, whose smallest buffer has about this size. */
const POOLED_BYTES_MIN = 16384

/** A load that no fetch has asked for is dropped after this time. */
const UNWANTED_MS: Millis = 10_000
/** Records that no fetch has taken are dropped after this time if other loads need their memory. */
const UNTAKEN_MS: Millis = 1000
const SWEEP_MS: Millis = 250

/** The loads of one log directory, either of consumers or of followers. Each load is in one of the three sets. */
class Lane {
  readonly queued = new Set<RecordLoad>()
  readonly running = new Set<RecordLoad>()
  /** Finished loads that wait for their fetch, the oldest first. */
  readonly held = new Set<RecordLoad>()
  /** What the running loads may read, and the buffers of the held ones. */
  bytes = 0
  /** When a load last ended. */
  doneAt: Millis = -Infinity
}

export interface RecordLoadsOptions {
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly clock: Clock
}

/**
 * Runs the loads of all fetches, and holds their records until a fetch takes them.
 *
 * Each log directory has one lane for consumers and one for followers, with limits of its own. So a stalled directory
 * keeps only a bounded amount of memory, and delays no other. Fetches of the same offset share a load, so a client that
 * asks again and again during a stall adds nothing.
 */
export class RecordLoads {
  /** The memory of one lane. */
  readonly laneBytesMax: number
  readonly #options: RecordLoadsOptions
  readonly #byLog = new Map<PartitionLog, Map<string, RecordLoad>>()
  readonly #consumerLanes = new Map<DirectoryIo, Lane>()
  readonly #followerLanes = new Map<DirectoryIo, Lane>()
  #sweep: Timer | null = null
  /** Loads that were started since the last pause. */
  #starts = 0
  #isClosed = false

  constructor(options: RecordLoadsOptions) {
    this.#options = options
    this.laneBytesMax = Math.min(LANE_BYTES_MAX, Math.ceil(options.budget.bytesMax * BUDGET_SHARE))
  }

  /** The most that a fetch should ask one load for. */
  get loadBytesMax(): number {
    return Math.ceil(this.laneBytesMax * LOAD_SHARE)
  }

  /** The load of the records at an offset. With the offset -1, the load that reads only the history. */
  find(log: PartitionLog, parameters: FetchParameters, fetchOffset: number): RecordLoad | undefined {
    if (this.#byLog.size === 0) return undefined
    const load = this.#byLog.get(log)?.get(keyOf(parameters, fetchOffset))
    if (load?.isDone === false) load.wantedAt = this.#options.clock.now()
    return load
  }

  /** Returns the load for the request, and queues one if there is none. Null if its lane is full or its log closed. */
  start(request: LoadRequest): RecordLoad | null {
    const { partition, parameters, fetchOffset } = request
    const known = this.find(partition.log, parameters, fetchOffset)
    if (known !== undefined) return known
    const load = new RecordLoad(request, this.#options.clock.now())
    const lane = this.#laneOf(load)
    if (this.#isClosed || load.log.isClosed || lane.queued.size + lane.held.size >= LOADS_MAX) return null
    const siblings = this.#byLog.get(load.log) ?? new Map<string, RecordLoad>()
    this.#byLog.set(load.log, siblings.set(keyOf(parameters, fetchOffset), load))
    lane.queued.add(load)
    this.#sweepLater()
    this.#runQueued(lane)
    return load
  }

  /** Whether the load began after `since`, or its lane has finished another load since then. */
  isMoving(load: RecordLoad, since: Millis): boolean {
    return load.createdAt > since || this.#laneOf(load).doneAt > since
  }

  /**
   * A response has taken the records of a finished load. The load is dropped, unless other fetches wait for it. Its
   * buffer stays valid until `giveBack`.
   */
  take(load: RecordLoad): void {
    load.owners++
    if (load.waiters.size === 0) this.drop(load)
  }

  giveBack(load: RecordLoad): void {
    const { buffer } = load
    if (--load.owners > 0 || buffer === null) return
    load.buffer = null
    this.#options.pool.give(buffer)
    this.#options.budget.give(buffer.length)
  }

  /** Frees a finished load. */
  drop(load: RecordLoad): void {
    const lane = this.#laneOf(load)
    this.#remove(lane, load)
    this.#runQueued(lane)
  }

  close(): void {
    this.#isClosed = true
    this.#sweep?.cancel()
    for (const lane of this.#lanes()) for (const load of [...lane.queued, ...lane.held]) this.#remove(lane, load)
  }

  #lanes(): Lane[] {
    return [...this.#consumerLanes.values(), ...this.#followerLanes.values()]
  }

  #laneOf({ log, request }: RecordLoad): Lane {
    const lanes = isConsumer(request.parameters.replicaId) ? this.#consumerLanes : this.#followerLanes
    let lane = lanes.get(log.io)
    if (lane === undefined) lanes.set(log.io, (lane = new Lane()))
    return lane
  }

  #runQueued(lane: Lane): void {
    for (const load of lane.queued) {
      if (this.#starts === STARTS_MAX || lane.running.size >= RUNNING_MAX) return
      if (!this.#hasRoom(lane, load.request.bytesMax)) return
      if (++this.#starts === STARTS_MAX) this.#options.clock.soon(this.#endPause)
      lane.queued.delete(load)
      lane.running.add(load)
      lane.bytes += load.request.bytesMax
      void load.run(bytes => this.#allocate(bytes)).then(() => this.#onDone(lane, load))
    }
  }

  readonly #endPause = (): void => {
    this.#starts = 0
    for (const lane of this.#lanes()) this.#runQueued(lane)
  }

  /** Loads leave memory for the responses that take their records. An empty lane always has room for one load. */
  #hasRoom(lane: Lane, bytes: number): boolean {
    if (lane.bytes === 0 || bytes === 0) return true
    return lane.bytes + bytes <= this.laneBytesMax && this.#options.budget.leftForConsumers > this.laneBytesMax
  }

  #allocate(bytes: number): Buffer {
    const buffer = bytes < POOLED_BYTES_MIN ? Buffer.allocUnsafeSlow(bytes) : this.#options.pool.take(bytes)
    this.#options.budget.take(buffer.length)
    return buffer
  }

  #onDone(lane: Lane, load: RecordLoad): void {
    lane.running.delete(load)
    lane.held.add(load)
    lane.bytes += (load.buffer?.length ?? 0) - load.request.bytesMax
    load.isDone = true
    lane.doneAt = this.#options.clock.now()
    load.wantedAt = lane.doneAt
    if (this.#isClosed || (load.request.bytesMax === 0 && load.error === null)) this.#remove(lane, load)
    if (!this.#isClosed) for (const waiter of [...load.waiters]) waiter.onLoaded(load)
    this.#runQueued(lane)
  }

  /** Removes a load that is not running, if it is still there. */
  #remove(lane: Lane, load: RecordLoad): void {
    if (!lane.held.delete(load) && !lane.queued.delete(load)) return
    const { log, request, buffer } = load
    const siblings = this.#byLog.get(log)!
    siblings.delete(keyOf(request.parameters, request.fetchOffset))
    if (siblings.size === 0) this.#byLog.delete(log)
    lane.bytes -= buffer?.length ?? 0
    this.giveBack(load)
  }

  #sweepLater(): void {
    const { clock } = this.#options
    this.#sweep ??= clock.at(clock.now() + SWEEP_MS, () => {
      this.#sweep = null
      for (const lane of this.#lanes()) this.#sweepLane(lane, clock.now())
      if (this.#byLog.size > 0) this.#sweepLater()
    })
  }

  #sweepLane(lane: Lane, now: Millis): void {
    for (const load of [...lane.queued, ...lane.held]) {
      if (load.waiters.size === 0 && now - load.wantedAt >= UNWANTED_MS) this.#remove(lane, load)
    }
    this.#runQueued(lane)
    for (const load of lane.held) {
      const [next] = lane.queued
      const needsMemory = next !== undefined && !this.#hasRoom(lane, next.request.bytesMax)
      if (!needsMemory || now - load.wantedAt < UNTAKEN_MS) return
      this.drop(load)
    }
  }
}

/** Readers with different read limits do not share a load. */
function keyOf({ replicaId, isReadCommitted }: FetchParameters, fetchOffset: number): string {
  return `${isConsumer(replicaId) ? (isReadCommitted ? 'stable' : 'committed') : 'all'} ${fetchOffset}`
}
