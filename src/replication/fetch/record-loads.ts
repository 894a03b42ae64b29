import type { DirectoryIo } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import { type FetchParameters, isConsumer } from './fetch-reading.js'
import { type LoadRequest, RecordLoad } from './record-load.js'

/** Limits per LoadQueue. RUNNING_MAX allows two loads per disk read thread, to keep the threads busy. */
const RUNNING_MAX = 16
const LOADS_MAX = 20_000
const QUEUE_BYTES_MAX = 32 * 1024 * 1024
/** One LoadQueue uses at most this share of the broker's memory budget. */
const BUDGET_SHARE = 1 / 8
/** One load reads at most this share of its queue's memory, unless its first batch is larger. */
const LOAD_SHARE = 1 / 4
/** Yield to the event loop after starting this many loads. Loads of cached data would otherwise never yield. */
const STARTS_MAX = 200
/** The minimum size for using the buffer pool. It is about the size of the pool's smallest buffer. */
const POOLED_BYTES_MIN = 16 * 1024

/** A background read is dropped if no fetch asks for it for this long. */
const UNWANTED_MS: Millis = 10_000
/** Records that no fetch has taken are dropped after this time if other loads need their memory. */
const UNTAKEN_MS: Millis = 1000
const SWEEP_MS: Millis = 250

/** The loads of one log directory, either for consumers or for followers. Each load is in exactly one of the sets. */
class LoadQueue {
  readonly queued = new Set<RecordLoad>()
  readonly running = new Set<RecordLoad>()
  /** Finished loads that wait for their fetch, the oldest first. */
  readonly held = new Set<RecordLoad>()
  /** The memory in use: the size limits of the running loads plus the buffers of the finished loads. */
  bytes = 0
  /** The time at which this queue last finished a load. */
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
  readonly queueBytesMax: number
  readonly #options: RecordLoadsOptions
  readonly #byLog = new Map<PartitionLog, Map<string, RecordLoad>>()
  readonly #consumerQueues = new Map<DirectoryIo, LoadQueue>()
  readonly #followerQueues = new Map<DirectoryIo, LoadQueue>()
  #sweep: Timer | null = null
  /** The number of loads that have started since the last yield to the event loop. */
  #starts = 0
  #isClosed = false

  constructor(options: RecordLoadsOptions) {
    this.#options = options
    this.queueBytesMax = Math.min(QUEUE_BYTES_MAX, Math.ceil(options.budget.bytesMax * BUDGET_SHARE))
  }

  /** The largest size that a fetch should request for one load. */
  get loadBytesMax(): number {
    return Math.ceil(this.queueBytesMax * LOAD_SHARE)
  }

  /** Finds the background read for a fetch offset. Offset -1 finds the read of the leader epochs and producer state. */
  find(log: PartitionLog, parameters: FetchParameters, fetchOffset: number): RecordLoad | undefined {
    if (this.#byLog.size === 0) return undefined
    const load = this.#byLog.get(log)?.get(loadKey(parameters, fetchOffset))
    if (load?.isDone === false) load.wantedAt = this.#options.clock.now()
    return load
  }

  /** Finds or queues the background read for a request. Returns null if the queue is full or the log is closed. */
  start(request: LoadRequest): RecordLoad | null {
    const { partition, parameters, fetchOffset } = request
    const known = this.find(partition.log, parameters, fetchOffset)
    if (known !== undefined) return known
    const load = new RecordLoad(request, this.#options.clock.now())
    const queue = this.#queueOf(load)
    if (this.#isClosed || load.log.isClosed || queue.queued.size + queue.held.size >= LOADS_MAX) return null
    const siblings = this.#byLog.get(load.log) ?? new Map<string, RecordLoad>()
    this.#byLog.set(load.log, siblings.set(loadKey(parameters, fetchOffset), load))
    queue.queued.add(load)
    this.#sweepLater()
    this.#runQueued(queue)
    return load
  }

  /** Whether the load is making progress: it was created, or its queue finished a load, after `since`. */
  isMoving(load: RecordLoad, since: Millis): boolean {
    return load.createdAt > since || this.#queueOf(load).doneAt > since
  }

  /**
   * Lends a finished background read's buffer to a response, which must call `giveBack` once it is sent. Later fetches
   * can no longer find the read, unless other fetches are already waiting for it.
   */
  take(load: RecordLoad): void {
    load.owners++
    if (load.waiters.size === 0) this.drop(load)
  }

  giveBack(load: RecordLoad): void {
    const { buffer } = load
    if (--load.owners > 0 || buffer === null) return
    load.buffer = null
    if (load.reservation === null) return this.free(buffer)
    this.#options.pool.give(buffer)
    load.reservation.release()
  }

  /** A huge batch waits for its turn. In the memory budget, it would hold back the very fetch that is to take it. */
  #allocateFor(load: RecordLoad, bytes: number): Buffer | Promise<Buffer> {
    const { pool, budget } = this.#options
    if (bytes <= budget.hugeBytes) return this.allocate(bytes)
    return new Promise<void>(resolve => {
      load.reservation = budget.buffers.reserve(bytes, resolve)
      if (load.reservation.isGranted) resolve()
    }).then(() => pool.take(bytes))
  }

  /** Takes a buffer for records from the memory budget. The caller must `free` it. */
  allocate(bytes: number): Buffer {
    const buffer = bytes < POOLED_BYTES_MIN ? Buffer.allocUnsafeSlow(bytes) : this.#options.pool.take(bytes)
    this.#options.budget.take(buffer.length)
    return buffer
  }

  free(buffer: Buffer): void {
    this.#options.pool.giveCharged(buffer, this.#options.budget)
  }

  /** Frees a finished load. */
  drop(load: RecordLoad): void {
    const queue = this.#queueOf(load)
    this.#remove(queue, load)
    this.#runQueued(queue)
  }

  close(): void {
    this.#isClosed = true
    this.#sweep?.cancel()
    for (const queue of this.#queues()) for (const load of [...queue.queued, ...queue.held]) this.#remove(queue, load)
  }

  #queues(): LoadQueue[] {
    return [...this.#consumerQueues.values(), ...this.#followerQueues.values()]
  }

  #queueOf({ log, request }: RecordLoad): LoadQueue {
    const queues = isConsumer(request.parameters.replicaId) ? this.#consumerQueues : this.#followerQueues
    let queue = queues.get(log.io)
    if (queue === undefined) queues.set(log.io, (queue = new LoadQueue()))
    return queue
  }

  #runQueued(queue: LoadQueue): void {
    for (const load of queue.queued) {
      if (this.#starts === STARTS_MAX || queue.running.size >= RUNNING_MAX) return
      if (!this.#hasRoom(queue, load.request.bytesMax)) return
      if (++this.#starts === STARTS_MAX) this.#options.clock.soon(this.#endPause)
      queue.queued.delete(load)
      queue.running.add(load)
      queue.bytes += load.request.bytesMax
      void load.run(bytes => this.#allocateFor(load, bytes)).then(() => this.#onDone(queue, load))
    }
  }

  readonly #endPause = (): void => {
    this.#starts = 0
    for (const queue of this.#queues()) this.#runQueued(queue)
  }

  /** Whether a load fits into the queue and leaves memory for responses. An empty queue always accepts one load. */
  #hasRoom(queue: LoadQueue, bytes: number): boolean {
    if (queue.bytes === 0 || bytes === 0) return true
    return queue.bytes + bytes <= this.queueBytesMax && this.#options.budget.leftForConsumers > this.queueBytesMax
  }

  #onDone(queue: LoadQueue, load: RecordLoad): void {
    queue.running.delete(load)
    queue.held.add(load)
    queue.bytes += (load.buffer?.length ?? 0) - load.request.bytesMax
    load.isDone = true
    queue.doneAt = this.#options.clock.now()
    load.wantedAt = queue.doneAt
    if (this.#isClosed || (load.request.bytesMax === 0 && load.error === null)) this.#remove(queue, load)
    if (!this.#isClosed) for (const waiter of [...load.waiters]) waiter.onLoaded(load)
    this.#runQueued(queue)
  }

  /** Removes a load that is not running, if it is still there. */
  #remove(queue: LoadQueue, load: RecordLoad): void {
    if (!queue.held.delete(load) && !queue.queued.delete(load)) return
    const { log, request, buffer } = load
    const siblings = this.#byLog.get(log)!
    siblings.delete(loadKey(request.parameters, request.fetchOffset))
    if (siblings.size === 0) this.#byLog.delete(log)
    queue.bytes -= buffer?.length ?? 0
    this.giveBack(load)
  }

  #sweepLater(): void {
    const { clock } = this.#options
    this.#sweep ??= clock.at(clock.now() + SWEEP_MS, () => {
      this.#sweep = null
      for (const queue of this.#queues()) this.#sweepQueue(queue, clock.now())
      if (this.#byLog.size > 0) this.#sweepLater()
    })
  }

  #sweepQueue(queue: LoadQueue, now: Millis): void {
    for (const load of [...queue.queued, ...queue.held]) {
      if (load.waiters.size === 0 && now - load.wantedAt >= UNWANTED_MS) this.#remove(queue, load)
    }
    this.#runQueued(queue)
    for (const load of queue.held) {
      const [next] = queue.queued
      const needsMemory = next !== undefined && !this.#hasRoom(queue, next.request.bytesMax)
      if (!needsMemory || now - load.wantedAt < UNTAKEN_MS) return
      this.drop(load)
    }
  }
}

/** The key of a load within its log. It includes all parameters that decide where the read begins and ends. */
function loadKey({ replicaId, isReadCommitted, skipsEmpty }: FetchParameters, fetchOffset: number): string {
  return `${isConsumer(replicaId) ? (isReadCommitted ? 'stable' : 'committed') : 'all'} ${skipsEmpty} ${fetchOffset}`
}
