import { entryOf } from '../../base/lists.js'
import type { NodeParts } from '../../broker/node-parts.js'
import type { ApiCounters } from '../../server/request-metrics.js'
import { type ReportSeries, type Scrape, toLabel } from './catalog.js'
import { RecentTimes } from './recent-times.js'

/** The quantiles, spelled as the JMX exporter writes them. */
const QUANTILES = ['0.50', '0.75', '0.95', '0.98', '0.99', '0.999']

/** Reports a running node's request and connection metrics. The constructor turns on request timing. */
export class RequestMetrics {
  readonly parts: NodeParts
  /** The counters by API name. An API has two if both broker and controller listeners serve it. */
  readonly #counters = new Map<string, ApiCounters[]>()
  readonly #times = new Map<string, RecentTimes>()

  constructor(parts: NodeParts) {
    this.parts = parts
    for (const counters of [...parts.dispatcher.counters('broker'), ...parts.dispatcher.counters('controller')]) {
      const { apiName } = counters
      this.#counters.set(apiName, [...(this.#counters.get(apiName) ?? []), counters])
      let times: RecentTimes | undefined
      counters.onTime = (elapsed, responses) => (times ??= this.#timesOf(apiName)).add(elapsed, responses)
    }
    if (parts.broker === null) return
    const consumers = this.#timesOf('FetchConsumer')
    const followers = this.#timesOf('FetchFollower')
    parts.broker.replicas.fetchHandler.onTime = (elapsed, isFollower) =>
      (isFollower ? followers : consumers).add(elapsed, 1)
  }

  beginPeriod(): void {
    for (const times of this.#times.values()) times.beginPeriod()
  }

  *report(report: ReportSeries): Scrape {
    for (const [api, counters] of this.#counters) {
      const sumOf = (key: 'requests' | 'errors'): number => counters.reduce((sum, one) => sum + one[key], 0)
      if (sumOf('requests') === 0) continue
      report('kafka_network_requestmetrics_requests_total', sumOf('requests'), api)
      report('ottla_request_failures_total', sumOf('errors'), api)
    }
    for (const [api, times] of this.#times) {
      if (!this.#counters.has(api)) report('kafka_network_requestmetrics_requests_total', times.count, api)
      for (const quantile of QUANTILES) {
        report('kafka_network_requestmetrics_totaltimems', times.quantile(Number(quantile)), api, quantile)
      }
      yield
    }
    this.#reportConnections(report)
  }

  #reportConnections(report: ReportSeries): void {
    const { server, config } = this.parts
    const { counters } = server
    const open = new Map(config().node.listeners.map(({ name }) => [name, 0]))
    for (const { listenerName } of server.connections()) open.set(listenerName, (open.get(listenerName) ?? 0) + 1)
    for (const [name, count] of open)
      report('kafka_server_socket_server_metrics_connection_count', count, toLabel(name))
    report('kafka_network_requestchannel_requestqueuesize', server.queued.count)
    report('ottla_connections_accepted_total', counters.accepted)
    report('ottla_connections_dropped_total', counters.refusedByCount + counters.refusedByIp, 'limit')
    report('ottla_connections_dropped_total', counters.closedIdle, 'idle')
    report('ottla_connections_dropped_total', counters.closedStalled, 'stalled')
    report('ottla_connections_dropped_total', counters.closedBad, 'invalid')
  }

  #timesOf(api: string): RecentTimes {
    return entryOf(this.#times, api, () => new RecentTimes())
  }
}
