import { backOffMs, doubling } from '../../../base/back-off.js'
import { entryOf, sum } from '../../../base/lists.js'
import { Pace } from '../../../base/pace.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { Clock, Logger, Millis, Timer } from '../../../runtime/ports.js'
import { Measurement } from './measure.js'
import { type ActivitySnapshot, HISTORY_MS } from './snapshot.js'

/** The pauses between measurements. They start short, so that a new node soon has data for its charts. */
const PAUSES = doubling(1000, 10_000)
const PAUSE_MS_MAX: Millis = 40_000
/** After a slow measurement, pause for its duration times this factor, but at most for PAUSE_MS_MAX. */
const PAUSE_FACTOR = 100
/** The limit on stored rate and lag values, at about 30 bytes each. Above it, the oldest measurements are dropped. */
const ENTRIES_MAX = 300_000

export interface HistoryOptions {
  /** Returns the current broker instance, which changes when the node restarts. */
  readonly broker: () => Broker | null
  readonly clock: Clock
  readonly logger: Logger
  readonly entriesMax?: number
}

/**
 * Measures message rates and consumer lags in the background, and keeps those of the last minutes. It covers all topics
 * and groups. The routes filter the result by the permissions of each user.
 */
export class History {
  readonly #options: HistoryOptions
  readonly #end = new AbortController()
  #timer: Timer | null = null
  #rounds = 0
  /** The broker instance that was measured. The history is cleared when a restart or reset replaces it. */
  #node: Broker | null = null
  #snapshots: readonly ActivitySnapshot[] = []
  /** The previous measurement: its time, and the sum of the end offsets by topic id. */
  #last: { readonly at: Millis; readonly totals: ReadonlyMap<string, number> } | null = null
  /** Interns group names, so that all measurements share one string for each group. */
  #groups = new Map<string, string>()

  constructor(options: HistoryOptions) {
    this.#options = options
  }

  /** The stored measurements, oldest first. */
  get snapshots(): readonly ActivitySnapshot[] {
    return this.#node === this.#options.broker() ? this.#snapshots : []
  }

  /** Measures from now on, until `close`. */
  start(): void {
    this.#schedule(PAUSES.firstMs)
  }

  close(): void {
    this.#end.abort()
    this.#timer?.cancel()
  }

  /** Takes a measurement. The first one after a start is only the baseline for rates. Calls must not overlap. */
  async measure(): Promise<void> {
    const { broker, clock } = this.#options
    const node = broker()
    if (node !== this.#node) this.#begin(node)
    if (!node?.isServing) return
    const pace = new Pace(node.parts!.ports.clock, this.#end.signal)
    const measurement = new Measurement(node, pace)
    const [at, time] = [clock.now(), clock.wallTime()]
    const ends = await measurement.ends()
    const last = this.#last
    const totals = new Map<string, number>()
    const rates = { topicIds: [] as string[], values: [] as number[] }
    for (const [topicId, partitions] of ends) {
      const total = sum(partitions)
      totals.set(topicId, total)
      // A new topic's previous total is 0. Ignore a decrease, which an unclean leader election can cause.
      const added = Math.max(0, total - (last?.totals.get(topicId) ?? 0))
      if (last !== null && added !== 0) {
        rates.topicIds.push(topicId)
        rates.values.push((added * 1000) / (at - last.at))
      }
      if (pace.isDue) await pace.pause()
    }
    this.#last = { at, totals }
    if (last === null) return
    const lags = { groups: [] as string[], topicIds: [] as string[], values: [] as number[] }
    const groups = new Map<string, string>()
    const hasAllGroups = await measurement.lags(ends, (group, topicId, lag) => {
      const topic = node.parts!.image().topics.byId(topicId)
      if (lag === 0 || topic === undefined) return
      lags.groups.push(entryOf(groups, group, () => this.#groups.get(group) ?? group))
      lags.topicIds.push(topic.id)
      lags.values.push(lag)
    })
    this.#groups = groups
    this.#add({ time, rates, lags, hasAllGroups })
  }

  #begin(node: Broker | null): void {
    this.#node = node
    this.#snapshots = []
    this.#last = null
    this.#rounds = 0
  }

  #add(snapshot: ActivitySnapshot): void {
    const { entriesMax = ENTRIES_MAX } = this.#options
    // Drop expired measurements, and those in the future in case the clock was set back.
    const snapshots = [
      ...this.#snapshots.filter(({ time }) => time < snapshot.time && time >= snapshot.time - HISTORY_MS),
      snapshot,
    ]
    const entriesOf = ({ rates, lags }: ActivitySnapshot) => rates.values.length + lags.values.length
    for (let entries = sum(snapshots.map(entriesOf)); entries > entriesMax; ) entries -= entriesOf(snapshots.shift()!)
    this.#snapshots = snapshots
  }

  #schedule(pauseMs: Millis): void {
    const { clock, logger } = this.#options
    this.#timer = clock.at(clock.now() + pauseMs, async () => {
      const since = clock.now()
      // Log failures only at debug level: they are expected if the node stops during a measurement.
      await this.measure().catch(error => logger.debug({ err: error }, 'cannot measure rates and lags for the console'))
      if (this.#end.signal.aborted) return
      const usualMs = backOffMs(PAUSES, this.#rounds)
      this.#schedule(Math.max(usualMs, Math.min(PAUSE_FACTOR * (clock.now() - since), PAUSE_MS_MAX)))
      if (this.#last !== null) this.#rounds++
    })
  }
}
