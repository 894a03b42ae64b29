import { inSlices } from '../../base/slices.js'
import type { Broker } from '../../broker/create-broker.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { ClientSeries } from '../../telemetry/pushed-metrics.js'
import { reportBackups } from './backup-metrics.js'
import { METRICS, type MetricName, type ReportSeries, type Scrape, type SeriesTarget, toLabel } from './catalog.js'
import { reportController } from './controller-metrics.js'
import { reportCopies, reportMirrors } from './copy-metrics.js'
import { EventLoopDelay } from './event-loop.js'
import { consumedTopics, reportGroups, reportLag, wantHighWatermarks } from './group-metrics.js'
import { HighWatermarks, WAIT_MS_MAX } from './high-watermarks.js'
import { reportNode } from './node-metrics.js'
import { reportProcess } from './process-metrics.js'
import { reportReplicas, reportTraffic } from './replica-metrics.js'
import { RequestMetrics } from './request-metrics.js'
import { SharePositions } from './share-positions.js'

/** The maximum number of per-topic or per-group series that one metric may have. */
export const SERIES_MAX = 50_000
/** The labels that contain user-chosen names. */
export const NAME_LABELS = ['topic', 'consumergroup', 'backup', 'mirror']
/** After this much work on metrics, the collector pauses so that the node can handle requests. */
const SLICE_MS: Millis = 3
/** Quantiles are computed over the current and the previous period of this length. */
const PERIOD_MS: Millis = 60_000

export interface CollectorParts {
  /** Returns the running node, or null if there is none. */
  readonly broker: () => Broker | null
  readonly isReady: () => boolean
  /** Reports the metrics of the node's pod, if it has one. */
  readonly reportPod?: ((report: ReportSeries) => void) | undefined
  /** A real-time clock, even if the node uses a virtual clock. */
  readonly clock: Clock
}

/** Collects a node's metrics in short time slices, without changing the node's state. */
export class Collector {
  readonly #parts: CollectorParts
  readonly #eventLoop: EventLoopDelay
  readonly #lateLeaders = new Set<number>()
  readonly #pendingShares = new Set<string>()
  #requests: RequestMetrics | null = null
  #periodEnd: Millis = 0
  #isClosed = false

  constructor(parts: CollectorParts) {
    this.#parts = parts
    this.#eventLoop = new EventLoopDelay(parts.clock, () => this.refresh())
  }

  /** Attaches to the node again if it has restarted, and begins a new period for the quantiles when one is due. */
  refresh(): void {
    const parts = this.#parts.broker()?.parts ?? null
    if (parts !== this.#requests?.parts) this.#requests = parts === null ? null : new RequestMetrics(parts)
    if (parts?.broker) parts.broker.telemetry.isExported = true
    const now = this.#parts.clock.now()
    if (now < this.#periodEnd) return
    this.#periodEnd = now + PERIOD_MS
    this.#requests?.beginPeriod()
    this.#eventLoop.times.beginPeriod()
  }

  /** Reports all metrics. Without `showsNames`, it omits series that have one of `NAME_LABELS`, or name a client. */
  async collect(target: SeriesTarget, showsNames: boolean): Promise<void> {
    const counts = new Map<MetricName, number>()
    let omitted = 0
    const report: ReportSeries = (name, value, ...labels) => {
      const [first] = METRICS[name].labels
      if (labels.length === 0 || !NAME_LABELS.includes(first!)) return target(name, value, ...labels)
      if (!showsNames) return
      const count = (counts.get(name) ?? 0) + 1
      counts.set(name, count)
      if (count > SERIES_MAX) omitted++
      else target(name, value, ...labels)
    }
    await this.#collectNode(report, target, showsNames)
    this.#eventLoop.report(report)
    this.#parts.reportPod?.(report)
    await reportProcess(report)
    report('ottla_metrics_omitted_series', omitted)
    report('ottla_metrics_names_hidden', Number(!showsNames))
  }

  close(): void {
    this.#isClosed = true
    this.#eventLoop.close()
  }

  async #collectNode(report: ReportSeries, target: SeriesTarget, showsNames: boolean): Promise<void> {
    const { clock, isReady } = this.#parts
    this.refresh()
    const broker = this.#parts.broker()
    const requests = this.#requests
    if (broker === null || requests === null) return report('ottla_ready', 0)
    const run = (steps: Scrape) => inSlices(steps, { clock, sliceMs: SLICE_MS, isOver: () => this.#isClosed })
    const { parts } = requests
    report('ottla_ready', Number(isReady()), broker.nodeId, toLabel(broker.clusterId))
    reportNode(parts, report)
    await run(requests.report(report))
    await run(reportController(parts, report))
    if (parts.controller !== null) await run(reportCopies(parts.image().configs, report))
    if (parts.broker === null) return
    const { replicas, groups, tier } = parts.broker
    await run(reportReplicas(replicas, parts.image, report))
    await run(reportTraffic(replicas.topics, report))
    if (tier !== null) {
      const { reportTier } = await import('./tier-metrics.js')
      await run(reportTier(replicas, tier, report))
    }
    await run(reportGroups(groups.machines(), report))
    if (!showsNames) return
    await run(reportClients(parts.broker.telemetry.metrics?.series(parts.ports.clock.now()) ?? [], target))
    const shares = new SharePositions(parts.broker.shareState.client, this.#pendingShares)
    await run(shares.ask(groups.machines(), parts.image().topics))
    const ends = new HighWatermarks(broker)
    await run(wantHighWatermarks(consumedTopics(groups.machines(), shares.topics), ends))
    const deadline = clock.now() + WAIT_MS_MAX
    await ends.askLeaders(clock, this.#lateLeaders)
    await pauseUntil(clock, deadline, Promise.all(shares.answers))
    await run(reportLag(consumedTopics(groups.machines(), shares.topics), ends, report))
    await run(reportBackups(groups.machines(), ends, report))
    await run(reportMirrors(groups.machines(), clock.wallTime(), report))
  }
}

/** Reports the metrics that clients have pushed (KIP-714). */
export function* reportClients(series: Iterable<ClientSeries>, target: SeriesTarget): Scrape {
  for (const { name, labels, value } of series) {
    const metric = { name, help: 'Pushed by a client.', labels: labels.map(([key]) => key) }
    target(metric, value, ...labels.map(([, text]) => toLabel(text)))
    yield
  }
}
