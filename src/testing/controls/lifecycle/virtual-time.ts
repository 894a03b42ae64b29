import type { NodeParts } from '../../../broker/node-parts.js'
import { pauseUntil } from '../../../runtime/pause.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import { LogAges } from './log-ages.js'
import { cleanLogs, userReplicas } from './log-cleanup.js'
import { newestImage, settleReplication } from './settle.js'
import { VirtualClock } from './virtual-clock.js'

/**
 * The first step of a clock advance. The first hour passes in doubling steps rather than in one jump, because one
 * timeout can start another. For example, a group's offsets begin to expire only after its last session has timed out.
 */
const FIRST_STEP_MS = 1000
const STEPPED_MS_MAX = 3_600_000
/** How long a clock advance waits for the coordinators, which may never finish if nodes are stopped or cut off. */
const COORDINATORS_MS_MAX = 5000
const YEARS_MAX = 1000
const YEAR_MS = 365 * 86_400_000

/**
 * Advances the virtual time that retention, groups and transactions use. The quorum, broker heartbeats, replication and
 * connections stay in real time, because a jump would make all their timeouts fire.
 */
export class VirtualTime {
  readonly clock: VirtualClock
  readonly #real: Clock
  readonly #nodes: () => readonly NodeParts[]
  #ages = new LogAges()
  /** If the clock was advanced while no node ran, the virtual time before the first such advance. Otherwise null. */
  #missedFrom: Millis | null = null

  constructor(real: Clock, nodes: () => readonly NodeParts[]) {
    this.clock = new VirtualClock(real)
    this.#real = real
    this.#nodes = nodes
  }

  /** Saves the virtual time. The returned function restores it, and must be called while no node runs. */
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
    // Wait for coordinators that are still loading, so that their session timers start before the clock jumps.
    await this.#checkTimeouts(deadline)
    for (let done = 0; done < ms;) {
      const step = Math.min(ms - done, done < STEPPED_MS_MAX ? Math.max(done, FIRST_STEP_MS) : ms)
      this.clock.skip(step)
      done += step
      await this.#checkTimeouts(deadline)
    }
    for (const node of this.#nodes()) await cleanLogs(node, this.#ages, from, this.clock.wallTime())
  }

  /** Records the log end offsets before the broker stops, so that clock advances during the stop age its records. */
  beforeStop(): void {
    this.#closeSegments()
  }

  /** If the clock was advanced while the broker was stopped, runs the missed timeouts, retention and compaction. */
  async afterStart(): Promise<void> {
    const from = this.#missedFrom
    if (from === null) return
    this.#missedFrom = null
    await this.#checkTimeouts(this.#real.now() + COORDINATORS_MS_MAX)
    for (const node of this.#nodes()) await cleanLogs(node, this.#ages, from, this.clock.wallTime())
  }

  /** Rolls the user topics' logs and records their end offsets. Retention and compaction need closed segments. */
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
