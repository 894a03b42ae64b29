import { type HrTime, ValueType } from '@opentelemetry/api'
import { OTLPMetricExporter } from '@opentelemetry/exporter-metrics-otlp-proto'
import { detectResources, envDetector, type Resource, resourceFromAttributes } from '@opentelemetry/resources'
import { AggregationTemporality, type DataPoint, DataPointType, type MetricData } from '@opentelemetry/sdk-metrics'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { definitionOf, isCounter, type SeriesTarget } from './catalog.js'
import type { Collector } from './collector.js'

/** The most data points per request. The library encodes a request synchronously, blocking the event loop. */
const POINTS_PER_REQUEST = 2000

type Batch = Map<string, { readonly help: string; readonly points: DataPoint<number>[] }>

export interface OtlpExportParts {
  readonly url: URL
  readonly intervalMs: Millis
  readonly nodeId: number
  readonly collector: Collector
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Periodically sends all metrics to an OpenTelemetry collector. It registers no global provider, so that an embedding
 * application keeps its own. A failed export is not retried, because counters are cumulative.
 */
export class OtlpExport {
  readonly #parts: OtlpExportParts
  readonly #resource: Resource
  readonly #failures: OnceLog
  readonly #startTime: HrTime
  /** Aborts the current request. Each request gets a new one, because a shared signal would leak old sockets. */
  #sending: AbortController | null = null
  #isClosed = false
  #timer: Timer

  constructor(parts: OtlpExportParts) {
    const { clock, logger, nodeId } = parts
    this.#parts = parts
    const own = resourceFromAttributes({ 'service.name': 'ottla', 'service.instance.id': String(nodeId) })
    this.#resource = own.merge(detectResources({ detectors: [envDetector] }))
    this.#failures = new OnceLog(clock, (fields, message) => logger.warn(fields, message))
    this.#startTime = timeOf(clock)
    this.#timer = this.#schedule()
  }

  /** Stops exporting, and aborts an export in progress. */
  close(): void {
    this.#timer.cancel()
    this.#isClosed = true
    this.#sending?.abort()
  }

  #schedule(): Timer {
    const { clock, intervalMs, url } = this.#parts
    return clock.at(clock.now() + intervalMs, async () => {
      const failure = await this.#export().catch((error: Error & { code?: unknown }) => error.message || error.code)
      if (this.#isClosed) return
      // Log only the origin, because the rest of the URL may contain a secret.
      if (failure) this.#failures.warn({}, `cannot export metrics to ${url.origin}: ${failure}`)
      this.#timer = this.#schedule()
    })
  }

  async #export(): Promise<void> {
    const batches: Batch[] = []
    const startTime = this.#startTime
    const endTime = timeOf(this.#parts.clock)
    let count = 0
    const report: SeriesTarget = (metric, value, ...labels) => {
      const { name, help, labels: names } = definitionOf(metric)
      if (count++ % POINTS_PER_REQUEST === 0) batches.push(new Map())
      const batch = batches.at(-1)!
      const attributes = Object.fromEntries(labels.map((label, i) => [names[i], String(label)]))
      if (!batch.has(name)) batch.set(name, { help, points: [] })
      batch.get(name)!.points.push({ startTime, endTime, attributes, value })
    }
    await this.#parts.collector.collect(report, true)
    for (const batch of batches) if (!this.#isClosed) await this.#send(batch)
  }

  #send(batch: Batch): Promise<void> {
    const metrics = [...batch].map(([name, { help, points }]) => metricOf(name, help, points))
    const request = { resource: this.#resource, scopeMetrics: [{ scope: { name: 'ottla' }, metrics }] }
    this.#sending = new AbortController()
    const exporter = createExporter(this.#parts.url, this.#sending.signal)
    return new Promise((resolve, reject) => {
      exporter.export(request, ({ error }) => (error === undefined ? resolve() : reject(error)))
    })
  }
}

function createExporter(url: URL, signal: AbortSignal): OTLPMetricExporter {
  // The exporter calls `headers` before each attempt, so throwing here stops it from retrying after an abort. A retry
  // would open a socket with the aborted signal, and nothing would catch that socket's error.
  const headers = async () => {
    signal.throwIfAborted()
    return {}
  }
  const httpAgentOptions = { keepAlive: false, signal }
  return new OTLPMetricExporter({ url: url.href, headers, httpAgentOptions })
}

function metricOf(name: string, description: string, dataPoints: DataPoint<number>[]): MetricData {
  const descriptor = { name, description, unit: '', valueType: ValueType.DOUBLE }
  const common = { descriptor, dataPoints, aggregationTemporality: AggregationTemporality.CUMULATIVE }
  if (isCounter(name)) return { ...common, dataPointType: DataPointType.SUM, isMonotonic: true }
  return { ...common, dataPointType: DataPointType.GAUGE }
}

function timeOf(clock: Clock): HrTime {
  const ms = clock.wallTime()
  return [Math.floor(ms / 1000), (ms % 1000) * 1e6]
}
