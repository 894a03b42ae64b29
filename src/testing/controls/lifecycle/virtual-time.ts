import type { NodeParts } from '../../../broker/node-parts.js'
import { pauseUntil } from '../../../runtime/pause.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import { LogAges } from './log-ages.js'
import { cleanLogs, userReplicas } from './log-cleanup.js'
import { newestImage, settleReplication } from './settle.js'
import { VirtualClock } from './virtual-clock.js'

/**
 * One timeout starts the next: offsets expire a week after the last session of their group. So an advance begins with
 * steps of growing length, until sessions and transactions are over.
 */
const STEP_MS_FIRST = 1000
const STEPPED_MS_MAX = 3_600_000
/** Coordinators that take longer cannot commit, because nodes are stopped or cut off. They finish later. */
const COORDINATORS_MS_MAX = 5000
const YEARS_MAX = 1000
const YEAR_MS = 365 * 86_400_000

/**
 * The time of a cluster's data. The quorum, heartbeats of brokers, replication and connections stay in real time: their
 * peers could not keep up with a jump.
 */
export class VirtualTime {
  readonly clock: VirtualClock
  readonly #real: Clock
  readonly #nodes: () => readonly NodeParts[]
  #ages = new LogAges()
  /** The start of the advances that no node has seen; null if there are none. */
  #missedFrom: Millis | null = null

  constructor(real: Clock, nodes: () => readonly NodeParts[]) {
    this.clock = new VirtualClock(real)
    this.#real = real
    this.#nodes = nodes
  }

  /** Returns a function that brings back the present time, while no node runs. */
  save(): () => void {
    const ages = this.#ages
    const { skippedMs } = this.clock
    return () => {
      this.#ages = ages
      this.#missedFrom = null
      this.clock.restore(skippedMs)
    }
  }

  async advance(ms: Millis): Promise<void> {
    if (this.clock.skippedMs + ms > YEARS_MAX * YEAR_MS) {
      throw new RangeError(`clock.advance: the clock can be at most ${YEARS_MAX} years ahead`)
    }
    await settleReplication(this.#real, this.#nodes(), 'all')
    this.#closeSegments()
    const from = this.clock.wallTime()
    if (this.#nodes().length === 0) this.#missedFrom ??= from
    const deadline = this.#real.now() + COORDINATORS_MS_MAX
    // Coordinators that are loading start their sessions now, not after the first step.
    await this.#checkTimeouts(deadline)
    for (let done = 0; done < ms; ) {
      const step = Math.min(ms - done, done < STEPPED_MS_MAX ? Math.max(done, STEP_MS_FIRST) : ms)
      this.clock.skip(step)
      done += step
      await this.#checkTimeouts(deadline)
    }
    for (const node of this.#nodes()) await cleanLogs(node, this.#ages, from, this.clock.wallTime())
  }

  /** Dates the records of the only node, so that they age by the advances during which it is stopped. */
  beforeStop(): void {
    this.#closeSegments()
  }

  /** Does the retention and compaction of those advances. */
  async afterStart(): Promise<void> {
    const from = this.#missedFrom
    if (from === null) return
    this.#missedFrom = null
    await this.#checkTimeouts(this.#real.now() + COORDINATORS_MS_MAX)
    for (const node of this.#nodes()) await cleanLogs(node, this.#ages, from, this.clock.wallTime())
  }

  /** Retention and compaction work on closed segments. */
  #closeSegments(): void {
    const image = newestImage(this.#nodes())
    const logs = this.#nodes().flatMap(node => {
      node.broker?.replicas.appends.write()
      return [...userReplicas(node)].map(({ log }) => log)
    })
    for (const log of logs) if (log.logEndOffset > log.activeBaseOffset) log.roll(this.#real.wallTime())
    const moment = { wallTime: this.clock.wallTime(), skippedMs: this.clock.skippedMs }
    this.#ages = this.#ages.marked(logs, moment, id => image === undefined || image.topics.byId(id) !== undefined)
  }

  async #checkTimeouts(deadline: Millis): Promise<void> {
    const checks = this.#nodes().map(async ({ broker }) => {
      await broker?.transactions.coordinator.abortTimedOut()
      await broker?.groups.expireOffsets()
    })
    await pauseUntil(this.#real, deadline, Promise.all(checks))
  }
}
