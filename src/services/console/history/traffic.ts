import { entryOf, sum } from '../../../base/lists.js'
import type { Pace } from '../../../base/pace.js'
import type { Millis } from '../../../runtime/ports.js'
import type { BrokerRates, ClientRates, MissingBroker, TrafficInterval, TrafficRates } from '../api/traffic/types.js'
import { HISTORY_MS, roundedRate } from './snapshot.js'
import type { Reading, TimedCounters } from './traffic-readings.js'

/** The limit on stored topic rates, at up to 300 bytes each. Above it, the oldest measurements are dropped. */
const ENTRIES_MAX = 60_000
/** No rate is computed from readings further apart than this: such a long average is not the current rate. */
const INTERVAL_MS_MAX: Millis = 120_000
const CLIENT_RATES = ['bytesIn', 'bytesOut', 'failedProduces', 'failedFetches'] as const
const NO_CLIENTS: ClientRates = { bytesIn: 0, bytesOut: 0, failedProduces: 0, failedFetches: 0 }
const IDLE: TrafficRates = { ...NO_CLIENTS, replicationBytesIn: 0 }

interface TopicEntry extends Record<keyof ClientRates, number> {
  /** The brokers whose share is unknown, because their previous reading may have hidden this topic. */
  pending?: readonly number[]
}

interface BrokerEntry {
  readonly rates: BrokerRates | null
  /** Why the sums of topics lack this broker. Null if they cover it. */
  readonly reason: MissingBroker['reason'] | null
}

interface TrafficSnapshot {
  readonly time: Millis
  readonly brokers: ReadonlyMap<number, BrokerEntry>
  /** The sums over all brokers, by topic id. Idle topics are left out, so they take no memory. */
  readonly topics: ReadonlyMap<string, TopicEntry>
}

/**
 * Keeps the recent traffic, latency and errors of all brokers. A rate needs two consecutive readings from the same run
 * of a broker. Without them, the broker is missing from that interval.
 */
export class TrafficHistory {
  readonly #entriesMax: number
  #last: ReadonlyMap<number, Reading> = new Map()
  #snapshots: readonly TrafficSnapshot[] = []

  constructor(entriesMax = ENTRIES_MAX) {
    this.#entriesMax = entriesMax
  }

  ofBroker(broker: number): TrafficInterval<BrokerRates>[] {
    return this.#snapshots.map(({ time, brokers }) => {
      const { rates = null, reason = 'silent' } = brokers.get(broker) ?? {}
      return { time, rates, missing: rates === null ? [{ broker, reason: reason ?? 'pending' }] : [] }
    })
  }

  /** Sums a topic's traffic over all brokers. Only `replicas`, the brokers that host the topic, can be missing. */
  ofTopic(topicId: string, replicas: readonly number[]): TrafficInterval<ClientRates>[] {
    // A broker is not missing from the time before it joined the cluster.
    const joinedAt = replicas.map(broker => this.#snapshots.findIndex(({ brokers }) => brokers.has(broker)))
    return this.#snapshots.map(({ time, brokers, topics }, index) => {
      const entry = topics.get(topicId)
      const expected = replicas.filter((_, at) => index >= joinedAt[at]!)
      const missing = expected.flatMap((broker): MissingBroker[] => {
        const { reason = 'silent' } = brokers.get(broker) ?? {}
        if (reason !== null) return [{ broker, reason }]
        return entry?.pending?.includes(broker) ? [{ broker, reason: 'pending' }] : []
      })

      const rates = { ...NO_CLIENTS }
      for (const name of CLIENT_RATES) rates[name] = roundedRate(entry?.[name] ?? 0)
      const isUnknown = missing.length === expected.length && CLIENT_RATES.every(name => rates[name] === 0)
      return { time, rates: isUnknown ? null : rates, missing }
    })
  }

  /** Stores the rates since the previous readings. `time` is the console's wall time. Calls must not overlap. */
  async add(readings: ReadonlyMap<number, Reading>, time: Millis, pace: Pace): Promise<void> {
    const brokers = new Map<number, BrokerEntry>()
    const topics = new Map<string, TopicEntry>()
    for (const [broker, now] of readings) {
      const before = this.#last.get(broker)
      if (typeof now === 'string') brokers.set(broker, { rates: null, reason: now })
      else if (!isBaseline(before, now)) brokers.set(broker, { rates: null, reason: 'pending' })
      else {
        brokers.set(broker, { rates: brokerRatesOf(now, before), reason: now.isTruncated ? 'truncated' : null })
        await this.#addTopics(topics, broker, now, before, pace)
      }
    }
    this.#last = readings

    // Drop expired measurements, and those in the future in case the clock was set back.
    const older = this.#snapshots.filter(one => one.time < time && one.time >= time - HISTORY_MS)
    let entries = topics.size + sum(older.map(one => one.topics.size))
    while (entries > this.#entriesMax && older.length > 0) entries -= older.shift()!.topics.size
    this.#snapshots = [...older, { time, brokers, topics }]
  }

  async #addTopics(
    sums: Map<string, TopicEntry>,
    broker: number,
    now: TimedCounters,
    before: TimedCounters,
    pace: Pace,
  ): Promise<void> {
    const rate = rateOver(now.at - before.at)
    const baselines = new Map(before.topics.map(topic => [topic.topicId, topic]))
    for (const topic of now.topics) {
      if (pace.isDue) await pace.pause()
      const baseline = baselines.get(topic.topicId)
      const rates = ratesOf(topic, baseline ?? IDLE, rate)
      if (Object.values(rates).every(value => value === 0)) continue

      const entry = entryOf(sums, topic.topicId, (): TopicEntry => ({ ...NO_CLIENTS }))
      if (baseline === undefined && (before.isFiltered || before.isTruncated)) {
        entry.pending = [...(entry.pending ?? []), broker]
        continue
      }
      for (const name of CLIENT_RATES) entry[name] += rates[name]
    }
  }
}

function isBaseline(before: Reading | undefined, now: TimedCounters): before is TimedCounters {
  if (typeof before !== 'object' || before.incarnationId !== now.incarnationId) return false
  return now.at > before.at && now.at - before.at <= INTERVAL_MS_MAX
}

/** Converts two values of a counter to its increase per second. */
type Rate = (now: number, before: number) => number

function rateOver(elapsedMs: Millis): Rate {
  return (now, before) => roundedRate((Math.max(0, now - before) * 1000) / elapsedMs)
}

function ratesOf(now: TrafficRates, before: TrafficRates, rate: Rate): TrafficRates {
  return {
    bytesIn: rate(now.bytesIn, before.bytesIn),
    bytesOut: rate(now.bytesOut, before.bytesOut),
    replicationBytesIn: rate(now.replicationBytesIn, before.replicationBytesIn),
    failedProduces: rate(now.failedProduces, before.failedProduces),
    failedFetches: rate(now.failedFetches, before.failedFetches),
  }
}

function brokerRatesOf({ total: now, at }: TimedCounters, { total: before, at: since }: TimedCounters) {
  if (now === null || before === null) return null
  const rate = rateOver(at - since)
  return {
    ...ratesOf(now, before, rate),
    replicationBytesOut: rate(now.replicationBytesOut, before.replicationBytesOut),
    produceRequests: rate(now.produce.count, before.produce.count),
    fetchRequests: rate(now.fetch.count, before.fetch.count),
    failedRequests: rate(now.failedRequests, before.failedRequests),
    produceMs: meanMs(now.produce, before.produce),
    fetchMs: meanMs(now.fetch, before.fetch),
  }
}

interface Responses {
  readonly count: number
  readonly totalMs: Millis
}

function meanMs(now: Responses, before: Responses): Millis | null {
  return now.count > before.count ? (now.totalMs - before.totalMs) / (now.count - before.count) : null
}
