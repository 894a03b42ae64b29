/** One system call that waits for a thread. */
export interface PendingSystemCall {
  /** Runs the call in the runtime's thread pool. Calls `done` before delivering the result. */
  inPool(done: () => void): void
}

/** A thread outside of the pool. It runs one call at a time. */
export interface CallWorker<C> {
  /** Runs a call and then calls `done`. `hasEnded` is true if the worker thread exited during the call. */
  run(call: C, done: (hasEnded: boolean) => void): void
}

export interface LaneHost {
  /** How many calls may be in the pool. */
  readonly poolShare: number
  /** Calls `check` after a few milliseconds. */
  later(check: () => void): void
  /** Starts a worker, or returns false if not allowed. `addWorker` or `workerFailed` later reports the outcome. */
  startWorker(): boolean
}

interface CallLane<C> {
  readonly name: string
  readonly waiting: C[]
  inWorkers: number
  /** Whether the lane was created or has started a call since the last check for stalled lanes. */
  hasMoved: boolean
}

const WORKERS_PER_LANE = 2

/**
 * Schedules system calls so that a stalled device cannot block other devices. Calls are grouped into lanes; for
 * example, the reads of one log directory form a lane.
 *
 * Calls may use a fixed share of the runtime's thread pool. When that share is full, calls are queued and the lanes are
 * served in turn. Hung calls keep their threads and can fill the whole share, so a lane that makes no progress gets a
 * worker thread. Each lane is limited to one or two workers, to bound memory use.
 */
export class CallLanes<C extends PendingSystemCall> {
  readonly #host: LaneHost
  readonly #workersPerLane: number
  /** The lanes that have waiting calls or calls running in workers, least recently served first. */
  readonly #lanes = new Map<string, CallLane<C>>()
  readonly #idle: CallWorker<C>[] = []
  #inPool = 0
  #starting = 0
  #isCheckDue = false

  constructor(host: LaneHost, workersPerLane = WORKERS_PER_LANE) {
    this.#workersPerLane = workersPerLane
    this.#host = host
  }

  /** Runs a call in the thread pool. If `poolShare` calls are already running, queues the call in its lane. */
  run(call: C, laneOf: (call: C) => string): void {
    if (this.#inPool < this.#host.poolShare) {
      this.#runInPool(call)
      return
    }
    const name = laneOf(call)
    const lane = this.#lanes.get(name) ?? { name, waiting: [], inWorkers: 0, hasMoved: true }
    this.#lanes.set(name, lane)
    lane.waiting.push(call)
    this.#dispatch()
    this.#checkLater()
  }

  addWorker(worker: CallWorker<C>): void {
    this.#starting--
    this.#idle.push(worker)
    this.#dispatch()
  }

  workerFailed(): void {
    this.#starting--
  }

  /** Takes an idle worker out of use. */
  removeWorker(worker: CallWorker<C>): void {
    const index = this.#idle.indexOf(worker)
    if (index >= 0) this.#idle.splice(index, 1)
  }

  #runInPool(call: C): void {
    this.#inPool++
    call.inPool(() => {
      this.#inPool--
      this.#dispatch()
    })
  }

  #runInWorker(lane: CallLane<C>): void {
    // Take the most recently used worker, so that the others reach their idle timeout.
    const worker = this.#idle.pop()!
    lane.inWorkers++
    worker.run(this.#take(lane), hasEnded => {
      lane.inWorkers--
      if (lane.inWorkers === 0 && lane.waiting.length === 0) this.#lanes.delete(lane.name)
      if (!hasEnded) this.#idle.push(worker)
      this.#dispatch()
    })
  }

  #dispatch(): void {
    while (this.#inPool < this.#host.poolShare) {
      const lane = this.#next(Infinity)
      if (lane === null) return
      this.#runInPool(this.#take(lane))
    }
    while (this.#idle.length > 0) {
      const lane = this.#next(this.#workersPerLane)
      if (lane === null) return
      this.#runInWorker(lane)
    }
  }

  /** Picks the waiting lane that uses the fewest workers. Skips lanes that use `workersMax` or more. */
  #next(workersMax: number): CallLane<C> | null {
    let best: CallLane<C> | null = null
    for (const lane of this.#lanes.values()) {
      if (lane.waiting.length > 0 && lane.inWorkers < (best?.inWorkers ?? workersMax)) best = lane
    }
    return best
  }

  #take(lane: CallLane<C>): C {
    const call = lane.waiting.shift()!
    lane.hasMoved = true
    this.#lanes.delete(lane.name)
    if (lane.waiting.length > 0 || lane.inWorkers > 0) this.#lanes.set(lane.name, lane)
    return call
  }

  #checkLater(): void {
    if (this.#isCheckDue) return
    this.#isCheckDue = true
    this.#host.later(() => this.#check())
  }

  #check(): void {
    this.#isCheckDue = false
    let stuck = 0
    for (const lane of this.#lanes.values()) {
      if (lane.waiting.length === 0) continue
      if (!lane.hasMoved && lane.inWorkers < this.#workersPerLane) stuck++
      lane.hasMoved = false
      this.#checkLater()
    }
    while (this.#starting < stuck && this.#host.startWorker()) this.#starting++
  }
}
