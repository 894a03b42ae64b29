import { backOffMs, doubling } from '../../../base/back-off.js'
import { entryOf, sum } from '../../../base/lists.js'
import { Pace } from '../../../base/pace.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { Clock, Logger, Millis, Timer } from '../../../runtime/ports.js'
import type { LagPoint } from '../api/groups/types.js'
import { Measurement } from './measure.js'
import { type ActivitySnapshot, HISTORY_MS, lagOfGroup } from './snapshot.js'
import { TrafficHistory } from './traffic.js'

/** The pauses between measurements. They start short, so that a new node soon has data for its charts. */
const PAUSES = doubling(1000, 10_000)
const PAUSE_MS_MAX: Millis = 40_000
/** After slow measurements, pause for their duration times this factor, but at most for PAUSE_MS_MAX. */
const PAUSE_FACTOR = 100
/** The limit on stored rate and lag values, at about 30 bytes each. Above it, the oldest measurements are dropped. */
const ENTRIES_MAX = 300_000

interface KnownGroup {
  /** All measurements share this one string, to save memory. */
  readonly name: string
  /** The time of the first measurement in which the group had a committed offset. */
  readonly since: Millis
}

export interface HistoryOptions {
  /** Returns the current broker instance, which changes when the node restarts. */
  readonly broker: () => Broker | null
  readonly clock: Clock
  readonly logger: Logger
  readonly entriesMax?: number
}

/**
 * Measures message rates, consumer lags and the traffic of all brokers in the background, and keeps the last ten
 * minutes. It covers all topics and groups. The routes filter the result by the permissions of each user.
 */
export class History {
  readonly #options: HistoryOptions
  readonly #end = new AbortController()
  #timer: Timer | null = null
  #rounds = 0
  /**
   * How long the last two measurements took in which all brokers responded. The shorter one counts as the cost, because
   * a single one may have waited for new connections or a busy machine.
   */
  #durationsMs: readonly [Millis, Millis] = [0, 0]
  /** The broker instance that was measured. The history is cleared when a restart or reset replaces it. */
  #node: Broker | null = null
  #snapshots: readonly ActivitySnapshot[] = []
  /** The previous measurement: its time, and the sum of the end offsets by topic id. */
  #last: { readonly at: Millis; readonly totals: ReadonlyMap<string, number> } | null = null
  /** The groups that have committed offsets, by name. */
  #groups = new Map<string, KnownGroup>()
  #traffic = new TrafficHistory()

  constructor(options: HistoryOptions) {
    this.#options = options
  }

  /** The stored measurements, oldest first. */
  get snapshots(): readonly ActivitySnapshot[] {
    return this.#node === this.#options.broker() ? this.#snapshots : []
  }

  /** The traffic of all brokers. Null if the node has restarted since the last measurement. */
  get traffic(): Omit<TrafficHistory, 'add'> | null {
    return this.#node === this.#options.broker() ? this.#traffic : null
  }

  /** The pause before the next measurement. */
  get pauseMs(): Millis {
    const costMs = Math.min(...this.#durationsMs)
    return Math.max(backOffMs(PAUSES, this.#rounds), Math.min(PAUSE_FACTOR * costMs, PAUSE_MS_MAX))
  }

  /** Returns a group's total lag in these topics, for each measurement since the group's first commit. */
  lagsOf(group: string, topicIds: ReadonlySet<string>): LagPoint[] {
    const since = this.#groups.get(group)?.since ?? Infinity
    return this.snapshots
      .filter(({ time }) => time >= since)
      .map(snapshot => ({ time: snapshot.time, lag: lagOfGroup(snapshot, group, topicIds) }))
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
    const since = clock.now()
    await this.#record(node, measurement, pace)
    if (!measurement.hasMissedBroker) this.#durationsMs = [this.#durationsMs[1], clock.now() - since]
  }

  async #record(node: Broker, measurement: Measurement, pace: Pace): Promise<void> {
    const { clock } = this.#options
    const [at, time] = [clock.now(), clock.wallTime()]
    const [readings, ends] = await Promise.all([measurement.traffic(() => clock.now()), measurement.ends()])
    await this.#traffic.add(readings, time, pace)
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
    const groups = new Map<string, KnownGroup>()
    const hasAllGroups = await measurement.lags(ends, (group, topicId, lag) => {
      const topic = node.parts!.image().topics.byId(topicId)
      const { name } = entryOf(groups, group, () => this.#groups.get(group) ?? { name: group, since: time })
      if (lag === 0 || topic === undefined) return
      lags.groups.push(name)
      lags.topicIds.push(topic.id)
      lags.values.push(lag)
    })
    // If a coordinator did not respond, its groups still exist. Remember them for as long as the history has their lag.
    if (!hasAllGroups && this.#snapshots.some(snapshot => snapshot.hasAllGroups)) {
      for (const [name, known] of this.#groups) groups.set(name, known)
    }
    this.#groups = groups
    this.#add({ time, rates, lags, hasAllGroups })
  }

  #begin(node: Broker | null): void {
    this.#node = node
    this.#snapshots = []
    this.#groups = new Map()
    this.#traffic = new TrafficHistory()
    this.#last = null
    this.#rounds = 0
    this.#durationsMs = [0, 0]
  }

  #add(snapshot: ActivitySnapshot): void {
    const { entriesMax = ENTRIES_MAX } = this.#options
    // Drop expired measurements, and those in the future in case the clock was set back.
    const snapshots = [
      ...this.#snapshots.filter(({ time }) => time < snapshot.time && time >= snapshot.time - HISTORY_MS),
      snapshot,
    ]
    const entriesOf = ({ rates, lags }: ActivitySnapshot) => rates.values.length + lags.values.length
    for (let entries = sum(snapshots.map(entriesOf)); entries > entriesMax;) entries -= entriesOf(snapshots.shift()!)
    this.#snapshots = snapshots
  }

  #schedule(pauseMs: Millis): void {
    const { clock, logger } = this.#options
    this.#timer = clock.at(clock.now() + pauseMs, async () => {
      // Log failures only at debug level: they are expected if the node stops during a measurement.
      await this.measure().catch(error => logger.debug({ err: error }, 'cannot measure rates and lags for the console'))
      if (this.#end.signal.aborted) return
      this.#schedule(this.pauseMs)
      if (this.#last !== null) this.#rounds++
    })
  }
}
