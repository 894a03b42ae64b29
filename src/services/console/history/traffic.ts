import { sum } from '../../../base/lists.js'
import type { Pace } from '../../../base/pace.js'
import type { NodeParts } from '../../../broker/node-parts.js'
import { addTraffic, type TopicTraffic } from '../../../replication/topic-index.js'
import type { Millis } from '../../../runtime/ports.js'
import type { BrokerTrafficPoint, TopicTrafficPoint, TrafficRates } from '../api/traffic/types.js'
import { HISTORY_MS, roundedRate } from './snapshot.js'

/** The limit on stored topic rates, at about 150 bytes each. Above it, the oldest measurements are dropped. */
const ENTRIES_MAX = 60_000
const IDLE: TrafficRates = { bytesIn: 0, bytesOut: 0, replicationBytesIn: 0, failedProduces: 0, failedFetches: 0 }

/** The values of the broker's counters at one time. */
interface Counters {
  readonly at: Millis
  /** By topic id. Topics that have never had traffic on this broker are left out. */
  readonly topics: ReadonlyMap<string, TopicTraffic>
  readonly total: TopicTraffic
  readonly produce: Responses
  readonly fetch: Responses
  readonly failedRequests: number
}

interface Responses {
  readonly count: number
  readonly totalMs: Millis
}

interface TrafficSnapshot {
  readonly broker: BrokerTrafficPoint
  /** By topic id. Idle topics are left out, so they take no memory. */
  readonly topics: ReadonlyMap<string, TrafficRates>
}

/**
 * Keeps the recent traffic, latency and errors of the local broker, for one run of its node. It only reads counters
 * that the broker updates anyway, so it adds no work to requests. No request can read the counters of other brokers.
 */
export class TrafficHistory {
  readonly #entriesMax: number
  #last: Counters | null = null
  #snapshots: readonly TrafficSnapshot[] = []

  constructor(entriesMax = ENTRIES_MAX) {
    this.#entriesMax = entriesMax
  }

  ofBroker(): BrokerTrafficPoint[] {
    return this.#snapshots.map(({ broker }) => broker)
  }

  ofTopic(topicId: string): TopicTrafficPoint[] {
    return this.#snapshots.map(({ broker: { time }, topics }) => ({ time, ...(topics.get(topicId) ?? IDLE) }))
  }

  /** Stores the rates since the previous call. `at` is the monotonic time, and `time` is the wall time. */
  async measure(parts: NodeParts, at: Millis, time: Millis, pace: Pace): Promise<void> {
    const [last, current] = [this.#last, await readCounters(parts, at, pace)]
    this.#last = current
    if (last === null || at <= last.at) return

    const rate: Rate = (now, before) => roundedRate((Math.max(0, now - before) * 1000) / (at - last.at))
    const topics = new Map<string, TrafficRates>()
    for (const [topicId, traffic] of current.topics) {
      const rates = ratesOf(traffic, last.topics.get(topicId) ?? IDLE, rate)
      if (Object.values(rates).some(value => value > 0)) topics.set(topicId, rates)
      if (pace.isDue) await pace.pause()
    }

    const broker = {
      time,
      ...ratesOf(current.total, last.total, rate),
      replicationBytesOut: rate(current.total.replicationBytesOut, last.total.replicationBytesOut),
      produceRequests: rate(current.produce.count, last.produce.count),
      fetchRequests: rate(current.fetch.count, last.fetch.count),
      failedRequests: rate(current.failedRequests, last.failedRequests),
      produceMs: meanMs(current.produce, last.produce),
      fetchMs: meanMs(current.fetch, last.fetch),
    }
    this.#add({ broker, topics })
  }

  #add(snapshot: TrafficSnapshot): void {
    const { time } = snapshot.broker
    // Drop expired measurements, and those in the future in case the clock was set back.
    const older = this.#snapshots.filter(({ broker }) => broker.time < time && broker.time >= time - HISTORY_MS)
    let entries = snapshot.topics.size + sum(older.map(({ topics }) => topics.size))
    while (entries > this.#entriesMax && older.length > 0) entries -= older.shift()!.topics.size
    this.#snapshots = [...older, snapshot]
  }
}

/** Converts two values of a counter to its increase per second. */
type Rate = (now: number, before: number) => number

function ratesOf(now: TopicTraffic, before: Pick<TopicTraffic, keyof TrafficRates>, rate: Rate): TrafficRates {
  return {
    bytesIn: rate(now.bytesIn, before.bytesIn),
    bytesOut: rate(now.bytesOut, before.bytesOut),
    replicationBytesIn: rate(now.replicationBytesIn, before.replicationBytesIn),
    failedProduces: rate(now.failedProduces, before.failedProduces),
    failedFetches: rate(now.failedFetches, before.failedFetches),
  }
}

function meanMs(now: Responses, before: Responses): Millis | null {
  return now.count > before.count ? (now.totalMs - before.totalMs) / (now.count - before.count) : null
}

async function readCounters({ broker, dispatcher }: NodeParts, at: Millis, pace: Pace): Promise<Counters> {
  const apis = [...dispatcher.counters('broker')]
  const responsesOf = (name: string): Responses => {
    const api = apis.find(({ apiName }) => apiName === name)
    return { count: api?.responses ?? 0, totalMs: api?.timeMs ?? 0 }
  }
  const [produce, fetch] = [responsesOf('Produce'), responsesOf('Fetch')]
  const failedRequests = sum(apis.map(({ errors }) => errors))

  const index = broker!.replicas.topics
  const total = { ...index.removedTraffic }
  const topics = new Map<string, TopicTraffic>()
  for (const { id, traffic } of [...index.all()]) {
    addTraffic(total, traffic)
    if (Object.values(traffic).some(count => count > 0)) topics.set(id, { ...traffic })
    if (pace.isDue) await pace.pause()
  }
  return { at, topics, total, produce, fetch, failedRequests }
}
