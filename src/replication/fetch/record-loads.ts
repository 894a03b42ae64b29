import type { DirectoryIo } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import { type FetchParameters, isConsumer } from './fetch-reading.js'
import { type LoadRequest, RecordLoad } from './record-load.js'

/** The limits of one LoadQueue. It runs two loads for each read thread of a directory, to keep the threads busy. */
const RUNNING_MAX = 16
const LOADS_MAX = 20_000
const LANE_BYTES_MAX = 32 * 1048576
/** One LoadQueue uses at most this share of the broker's memory budget. */
const BUDGET_SHARE = 1 / 8
/** One load reads at most this share of its queue's memory, unless its first batch is larger. */
const LOAD_SHARE = 1 / 4
/** Yield to the event loop after starting this many loads. Loads of cached data would otherwise never yield. */
const STARTS_MAX = 200
/** Smaller buffers do not come from the pool, whose smallest buffer has about this size. */
const POOLED_BYTES_MIN = 16384

/** A load that no fetch has asked for is dropped after this time. */
const UNWANTED_MS: Millis = 10_000
/** Records that no fetch has taken are dropped after this time if other loads need their memory. */
const UNTAKEN_MS: Millis = 1000
const SWEEP_MS: Millis = 250

/** The loads of one log directory, either for consumers or for followers. Each load is in exactly one of the sets. */
class Lane {
  readonly queued = new Set<RecordLoad>()
  readonly running = new Set<RecordLoad>()
  /** Finished loads that wait for their fetch, the oldest first. */
  readonly held = new Set<RecordLoad>()
  /** The memory in use: the size limits of the running loads plus the buffers of the finished loads. */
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
 * Runs the background reads (loads) of all fetches, and holds their records until a fetch takes them.
 *
 * Each log directory has one queue for consumers and one for followers, each with its own limits. So a stalled
 * directory ties up only a bounded amount of memory and delays no other directory. Fetches of the same offset share a
 * load, so a client that retries during a stall causes no extra work.
 */
export class RecordLoads {
  /** The memory limit of each LoadQueue. */
  readonly laneBytesMax: number
  readonly #options: RecordLoadsOptions
  readonly #byLog = new Map<PartitionLog, Map<string, RecordLoad>>()
  readonly #consumerLanes = new Map<DirectoryIo, Lane>()
  readonly #followerLanes = new Map<DirectoryIo, Lane>()
  #sweep: Timer | null = null
  /** The number of loads started since the last yield to the event loop. */
  #starts = 0
  #isClosed = false

  constructor(options: RecordLoadsOptions) {
    this.#options = options
    this.laneBytesMax = Math.min(LANE_BYTES_MAX, Math.ceil(options.budget.bytesMax * BUDGET_SHARE))
  }

  /** The largest size that a fetch should request for one load. */
  get loadBytesMax(): number {
    return Math.ceil(this.laneBytesMax * LOAD_SHARE)
  }

  /** Finds the load for a fetch offset. The offset -1 finds the load of the log's epochs and producer state. */
  find(log: PartitionLog, parameters: FetchParameters, fetchOffset: number): RecordLoad | undefined {
    if (this.#byLog.size === 0) return undefined
    const load = this.#byLog.get(log)?.get(keyOf(parameters, fetchOffset))
    if (load?.isDone === false) load.wantedAt = this.#options.clock.now()
    return load
  }

  /** Finds or queues the load for a request. Returns null if the queue is full or the log is closed. */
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

  /** Whether the load began after `since`, or its queue has finished another load since then. */
  isMoving(load: RecordLoad, since: Millis): boolean {
    return load.createdAt > since || this.#laneOf(load).doneAt > since
  }

  /**
   * Gives a response a reference to the buffer of a finished load, valid until `giveBack`. Drops the load, unless other
   * fetches are waiting for it.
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

  /** Whether a load fits into the queue and leaves memory for responses. An empty queue always accepts one load. */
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

/** The key of a load within its log. It includes the isolation level, because that decides the read limit. */
function keyOf({ replicaId, isReadCommitted }: FetchParameters, fetchOffset: number): string {
  return `${isConsumer(replicaId) ? (isReadCommitted ? 'stable' : 'committed') : 'all'} ${fetchOffset}`
}
