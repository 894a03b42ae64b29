import type { StartTimer } from '../directory-io.js'
import type { GroupWriter } from '../disk.js'
import type { ThreadShares } from './thread-share.js'

/** One change to a file or folder, waiting in the write queue. */
export interface QueuedOperation {
  /** Selects the thread limit that applies. A 'wait' only waits for another folder's queue, and needs no thread. */
  readonly kind: 'write' | 'sync' | 'wait'
  /** Runs the operation. It gets a `writer` only if `fitsGroup` has just returned true, and must use it at once. */
  readonly run: (writer: GroupWriter | null) => Promise<unknown>
  /** Set only for appends. Returns whether this append can be written together with the appends of other folders. */
  readonly fitsGroup?: () => boolean
}

interface Entry {
  readonly operation: QueuedOperation
  bytes: number
  /** Only the last entry of a lane can be held. It does not start until it is released. */
  state: 'held' | 'ready' | 'started'
  ended: PromiseWithResolvers<void> | null
  next: Entry | null
}

/** The queue of one folder's operations. They run one at a time, in order. Only WriteQueue modifies a lane. */
export class FolderLane {
  readonly shares: ThreadShares
  /** Whether the lane is exempt from barriers. That is true only for the metadata log. */
  readonly isIndependent: boolean
  /** False if the folder may be on another file system than its log directory, so that a shared sync may miss it. */
  mayShareSyncs: boolean
  /** Whether the folder's log has asked for appends on the event loop. No file of another folder is written there. */
  writesInline = false
  first: Entry | null = null
  last: Entry | null = null
  /** The number of queued operations. Once it exceeds `SHORT_LANE_MAX`, `isLong` stays set until the lane is empty. */
  length = 0
  isLong = false
  /** How many of those operations are not appends. */
  nonAppends = 0
  /** The most recent barrier that this lane had to wait for. */
  barrier: Promise<void> | null = null
  /**
   * A second queue for the folder's cleanup, such as renames of expired segments. Appends may overtake the operations
   * in it. It is null until it is first needed. See `WriteQueue.addAside`.
   */
  aside: FolderLane | null = null

  constructor(shares: ThreadShares, isIndependent: boolean) {
    this.shares = shares
    this.isIndependent = isIndependent
    this.mayShareSyncs = !isIndependent
  }
}

/** The queue is full when it reaches either limit. It has room again when both counts have dropped to half. */
const BYTES_MAX = 32 * 1024 * 1024
const OPERATIONS_MAX = 16_384
/** Each busy lane raises that limit, so that creating or deleting thousands of logs does not stop all appends. */
const OPERATIONS_PER_LANE = 32
/** Lanes with at most this many operations get threads first. This favors appends over segment rolls. */
const SHORT_LANE_MAX = 3
/** A held append starts after this time, at this size, or when all held appends take this share of the queue. */
const HELD_MS_MAX = 200
const HELD_BYTES_MAX = 256 * 1024
const HELD_SHARE_MAX = 1 / 4

const done = Promise.resolve()

/**
 * The pending disk operations of one log directory. Each folder has its own FIFO queue, called a lane, and lanes run
 * concurrently. A barrier orders all lanes. It stops every client, so only the start and the shutdown use one.
 * Below, each row is a lane, time runs to the right, and the barrier between the bars replaces a checkpoint file:
 *
 *   orders-0   append append |          | append append
 *   orders-1   append        |          | append
 *   root                     | replace  |
 *
 * An append that the journal makes durable is *held*, so that later appends can join it and one write serves them all.
 * Holding delays nobody: the append starts at once when another operation follows it, or when somebody waits for it.
 *
 * The first failure stops the queue, so that no file gets a gap. All waiting callers receive the error.
 */
export class WriteQueue {
  /** The number of queued and running operations, and the total size of their data. */
  operations = 0
  bytes = 0
  /** How many of those operations are not appends. */
  nonAppends = 0
  /** The error that stopped the queue; null while the queue is running. */
  failure: Error | null = null
  readonly #onFailure: (error: Error) => void
  readonly #bytesMax: number
  readonly #busy = new Set<FolderLane>()
  readonly #after: StartTimer
  /** The lanes that end with a held append, and the total size of those appends. */
  readonly #held = new Set<FolderLane>()
  #heldBytes = 0
  #isTimerRunning = false
  /** Resolves when the latest barrier has completed; null if no barrier is pending. */
  #barrier: Promise<void> | null = null
  /** Resolves when there is room again; null while the queue is not full. */
  #room: PromiseWithResolvers<void> | null = null

  constructor(onFailure: (error: Error) => void, after: StartTimer, bytesMax = Infinity) {
    this.#after = after
    this.#bytesMax = Math.min(bytesMax, BYTES_MAX)
    this.#onFailure = onFailure
  }

  get isFull(): boolean {
    return this.#room !== null
  }

  get isEmpty(): boolean {
    return this.#busy.size === 0 && this.failure === null
  }

  whenRoom(): Promise<void> {
    return this.#room?.promise ?? done
  }

  /** Whether a new operation in this lane could start at once. */
  isClear(lane: FolderLane): boolean {
    return lane.first === null && (this.#barrier === null || lane.isIndependent) && this.failure === null
  }

  /** Queues an operation that holds `bytes` of memory. Throws if the queue has failed. */
  add(lane: FolderLane, operation: QueuedOperation, bytes = 0, isHeld = false): void {
    if (this.failure !== null) throw this.failure
    if (operation.fitsGroup === undefined) this.#afterLast(lane, lane.aside)
    if (this.#owesBarrier(lane)) {
      const barrier = this.#barrier!
      lane.barrier = barrier
      this.#push(lane, { kind: 'wait', run: () => barrier }, 0)
    }
    this.#push(lane, operation, bytes, isHeld)
  }

  /**
   * Like `add`, for housekeeping on which no record depends, such as renaming an expired segment. Later appends do not
   * wait for the operation, because a rename can take far longer than a write on a busy file system. All other later
   * operations of the folder do wait for it.
   */
  addAside(lane: FolderLane, operation: QueuedOperation, bytes = 0): void {
    if (this.failure !== null) throw this.failure
    const aside = (lane.aside ??= new FolderLane(lane.shares, lane.isIndependent))
    this.#afterLast(aside, lane)
    this.add(aside, operation, bytes)
  }

  /** Grows a queued operation by `bytes`. Succeeds only if it is the last in its lane and has not started. */
  tryExtend(lane: FolderLane, operation: QueuedOperation, bytes: number, isHeld = false): boolean {
    const { last } = lane
    if (last?.operation !== operation || last.state === 'started' || this.#owesBarrier(lane)) return false
    if (!isHeld) this.#release(lane)
    last.bytes += bytes
    this.#grow(0, bytes)
    if (last.state === 'held') this.#hold(lane, bytes)
    return true
  }

  /** Makes later operations of `lane` wait until the operations now queued in `other` have completed. */
  after(lane: FolderLane, other: FolderLane): void {
    if (other.first === null && other.aside?.first == null) return
    const written = this.whenWritten(other)
    this.add(lane, { kind: 'wait', run: () => written })
  }

  /** Makes the operations that `add` queues in `lane` run after those of all lanes. Resolves when they are done. */
  afterAll(lane: FolderLane, add: () => void): Promise<void> {
    const earlier = this.whenAllWritten()
    this.add(lane, { kind: 'wait', run: () => earlier })
    add()
    return this.whenAppended(lane)
  }

  /** Queues a barrier. Operations that the `add` callback queues run after all earlier and before all later ones. */
  barrier(lane: FolderLane, add: () => void): void {
    const barrier = this.afterAll(lane, add)
    this.#barrier = barrier
    lane.barrier = barrier
    const pass = (): void => {
      if (this.#barrier === barrier) this.#barrier = null
    }
    barrier.then(pass, pass)
  }

  /** Resolves when all operations now queued for the folder are done, including those added with `addAside`. */
  whenWritten(lane: FolderLane): Promise<unknown> {
    const appended = this.whenAppended(lane)
    return lane.aside?.first == null ? appended : handled(Promise.all([appended, this.whenAppended(lane.aside)]))
  }

  /** Like `whenWritten`, but does not wait for the operations that were added with `addAside`. */
  whenAppended(lane: FolderLane): Promise<void> {
    if (this.failure !== null) return handled(Promise.reject(this.failure))
    this.#release(lane)
    return lane.last === null ? done : (lane.last.ended ??= newOutcome()).promise
  }

  /** Resolves when all operations queued so far have completed. `withIndependent` includes the metadata log. */
  whenAllWritten(withIndependent = false): Promise<unknown> {
    if (this.failure !== null) return handled(Promise.reject(this.failure))
    const lanes = [...this.#busy].filter(lane => withIndependent || !lane.isIndependent)
    return handled(Promise.all(lanes.map(lane => this.whenAppended(lane))))
  }

  /** Drops all operations that have not started, and rejects the promises waiting for them. */
  stop(reason: Error): void {
    if (this.failure !== null) return
    this.failure = reason
    for (const lane of this.#busy) {
      for (let entry = lane.first; entry !== null; entry = entry.next) entry.ended?.reject(reason)
      lane.first = null
      lane.last = null
    }
    this.#busy.clear()
    this.#held.clear()
    this.#grow(-this.operations, -this.bytes)
  }

  #afterLast(lane: FolderLane, other: FolderLane | null): void {
    if (other?.last == null) return
    const ended = this.whenAppended(other)
    this.#push(lane, { kind: 'wait', run: () => ended }, 0)
  }

  #owesBarrier(lane: FolderLane): boolean {
    return this.#barrier !== null && lane.barrier !== this.#barrier && !lane.isIndependent
  }

  #push(lane: FolderLane, operation: QueuedOperation, bytes: number, isHeld = false): void {
    this.#release(lane)
    const entry: Entry = { operation, bytes, state: isHeld ? 'held' : 'ready', ended: null, next: null }
    if (++lane.length > SHORT_LANE_MAX) lane.isLong = true
    this.#countKind(lane, operation, 1)
    this.#grow(1, bytes)
    if (lane.last === null) lane.first = entry
    else lane.last.next = entry
    lane.last = entry
    this.#busy.add(lane)

    if (isHeld) this.#hold(lane, bytes)
    else if (lane.first === entry) void this.#drain(lane)
  }

  /** Notes that the held append of a lane has got `bytes`, and releases what has reached a limit. */
  #hold(lane: FolderLane, bytes: number): void {
    this.#held.add(lane)
    this.#heldBytes += bytes
    if (this.#heldBytes >= this.#bytesMax * HELD_SHARE_MAX) this.#releaseAll()
    else if (lane.last!.bytes > HELD_BYTES_MAX) this.#release(lane)
    else if (!this.#isTimerRunning) {
      // One timer serves all lanes, so that their appends share a hand-over to a thread.
      this.#isTimerRunning = true
      this.#after(HELD_MS_MAX, () => {
        this.#isTimerRunning = false
        this.#releaseAll()
      })
    }
  }

  #release(lane: FolderLane): void {
    const entry = lane.last
    if (entry?.state !== 'held') return
    entry.state = 'ready'
    this.#held.delete(lane)
    this.#heldBytes -= entry.bytes
    if (lane.first === entry) void this.#drain(lane)
  }

  #releaseAll(): void {
    for (const lane of this.#held) this.#release(lane)
  }

  async #drain(lane: FolderLane): Promise<void> {
    try {
      // Yield once, so that the caller can finish updating its state before the first operation starts.
      await done
      for (let entry = lane.first; entry?.state === 'ready'; entry = lane.first) {
        await this.#run(lane, entry)
        if (this.failure !== null) return
        this.#complete(lane, entry)
      }
    } catch (error) {
      if (this.failure !== null) return
      this.stop(error as Error)
      this.#onFailure(error as Error)
    }
  }

  #run({ shares, isLong }: FolderLane, entry: Entry): Promise<unknown> {
    const { operation } = entry
    if (operation.kind === 'wait') return operation.run(null)
    const start = (writer: GroupWriter | null = null): Promise<unknown> => {
      // Another lane may have failed while this operation waited for a thread.
      if (this.failure !== null) return Promise.reject(this.failure)
      entry.state = 'started'
      return operation.run(writer)
    }
    // This sync blocks the appends behind it in the lane, so it has priority over background syncs.
    if (operation.kind === 'sync') return shares.sync.run(start, true)
    const { fitsGroup } = operation
    if (fitsGroup !== undefined && !isLong && shares.groups !== undefined)
      return shares.groups.run({ fitsGroup, start }, this.#busy.size)
    // Short lanes have priority, so that an append stays fast while thousands of logs roll.
    return shares.write.run(start, !isLong)
  }

  #complete(lane: FolderLane, entry: Entry): void {
    lane.first = entry.next
    lane.length--
    this.#countKind(lane, entry.operation, -1)
    if (lane.first === null) {
      lane.last = null
      lane.isLong = false
      this.#busy.delete(lane)
    }
    this.#grow(-1, -entry.bytes)
    entry.ended?.resolve()
  }

  #countKind(lane: FolderLane, { fitsGroup }: QueuedOperation, change: number): void {
    if (fitsGroup !== undefined) return
    lane.nonAppends += change
    this.nonAppends += change
  }

  #grow(operations: number, bytes: number): void {
    this.operations += operations
    this.bytes += bytes
    const operationsMax = OPERATIONS_MAX + OPERATIONS_PER_LANE * this.#busy.size
    const fill = Math.max(this.operations / operationsMax, this.bytes / this.#bytesMax)
    if (fill >= 1) this.#room ??= newOutcome()
    else if (fill <= 0.5 && this.#room !== null) {
      this.#room.resolve()
      this.#room = null
    }
  }
}

function newOutcome(): PromiseWithResolvers<void> {
  const outcome = Promise.withResolvers<void>()
  void handled(outcome.promise)
  return outcome
}

/** Suppresses the promise's unhandled rejection. If the queue stops, nothing may be left to await the promise. */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(ignore)
  return promise
}

function ignore(): void {}
