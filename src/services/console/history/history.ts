import { backOffMs, doubling } from '../../../base/back-off.js'
import { entryOf, sum } from '../../../base/lists.js'
import { Pace } from '../../../base/pace.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { Clock, Logger, Millis, Timer } from '../../../runtime/ports.js'
import { Measurement } from './measure.js'
import { HISTORY_MS, type Moment } from './moment.js'

/** The first pauses are short, so that a node that has just started has something to show. */
const PAUSES = doubling(1000, 10_000)
const PAUSE_MS_MAX: Millis = 40_000
/** A pause is at least this many times as long as the measurement before it, up to PAUSE_MS_MAX. */
const PAUSE_FACTOR = 100
/** The rates and lags of all moments. Each takes about 30 bytes. If there are more, the history is shorter. */
const ENTRIES_MAX = 300_000

export interface HistoryOptions {
  /** The current run of the node. */
  readonly broker: () => Broker | null
  readonly clock: Clock
  readonly logger: Logger
  readonly entriesMax?: number
}

/**
 * The rates and lags of the last minutes, which the node of a console measures whether or not a page is open. It has
 * all topics and groups, so that each user can get the part which they may see.
 */
export class History {
  readonly #options: HistoryOptions
  readonly #end = new AbortController()
  #timer: Timer | null = null
  #rounds = 0
  /** The run of the node to which the fields below belong. After a reset, the earlier offsets mean nothing. */
  #node: Broker | null = null
  #moments: readonly Moment[] = []
  /** The sum of the end offsets of each topic, by its id. */
  #last: { readonly at: Millis; readonly totals: ReadonlyMap<string, number> } | null = null
  /** All moments share one copy of the name of a group. */
  #groups = new Map<string, string>()

  constructor(options: HistoryOptions) {
    this.#options = options
  }

  /** Oldest first. */
  get moments(): readonly Moment[] {
    return this.#node === this.#options.broker() ? this.#moments : []
  }

  /** Measures from now on, until `close`. */
  start(): void {
    this.#schedule(PAUSES.firstMs)
  }

  close(): void {
    this.#end.abort()
    this.#timer?.cancel()
  }

  /** Adds a moment, except at the first call for a run of the node, which has no rates yet. Calls must not overlap. */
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
      // All messages of a new topic are new. An unclean election can move the end of a log back.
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
    this.#moments = []
    this.#last = null
    this.#rounds = 0
  }

  #add(moment: Moment): void {
    const { entriesMax = ENTRIES_MAX } = this.#options
    // The clock of the machine may have been set back.
    const moments = [
      ...this.#moments.filter(({ time }) => time < moment.time && time >= moment.time - HISTORY_MS),
      moment,
    ]
    const entriesOf = ({ rates, lags }: Moment) => rates.values.length + lags.values.length
    for (let entries = sum(moments.map(entriesOf)); entries > entriesMax; ) entries -= entriesOf(moments.shift()!)
    this.#moments = moments
  }

  #schedule(pauseMs: Millis): void {
    const { clock, logger } = this.#options
    this.#timer = clock.at(clock.now() + pauseMs, async () => {
      const since = clock.now()
      // The node may stop during the measurement.
      await this.measure().catch(error => logger.debug({ err: error }, 'cannot measure rates and lags for the console'))
      if (this.#end.signal.aborted) return
      const usualMs = backOffMs(PAUSES, this.#rounds)
      this.#schedule(Math.max(usualMs, Math.min(PAUSE_FACTOR * (clock.now() - since), PAUSE_MS_MAX)))
      if (this.#last !== null) this.#rounds++
    })
  }
}
