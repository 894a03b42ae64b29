import type { Millis } from '../runtime/ports.js'
import { type Attribute, type Point, readPoints } from './otlp-points.js'
import { ALL_METRICS } from './subscriptions.js'

export const SERIES_PER_CLIENT_MAX = 5000
/** The memory limit for all series. It allows about 50,000 typical series, and at most 66,000. */
const BYTES_MAX = 16 * 1024 * 1024
const SERIES_BYTES = 256
const CLIENT_BYTES = 1024
const ATTRIBUTES_MAX = 16
const TEXT_LENGTH_MAX = 255
const SWEEP_INTERVAL_MS: Millis = 1000

export interface Push {
  readonly instanceId: string
  readonly clientId: string
  /** The subscribed prefixes of metric names. Metrics without such a prefix are ignored. */
  readonly prefixes: readonly string[]
  /** The uncompressed OpenTelemetry MetricsData message. */
  readonly bytes: Buffer
  readonly expiresAt: Millis
}

export interface ClientSeries {
  /** The Prometheus name of the series. Only counters end with `_total`. */
  readonly name: string
  readonly labels: readonly Attribute[]
  readonly value: number
}

interface PushingClient {
  readonly clientId: string
  /** The latest value of each series. Keys are JSON strings of the name and labels, to save memory. */
  readonly values: ReadonlyMap<string, number>
  /** The series that accumulate deltas. They are kept even if a push omits them. */
  readonly summed: ReadonlySet<string>
  readonly bytes: number
  readonly expiresAt: Millis
}

/** Stores the latest client metric values. At a limit, new series are dropped but existing ones still update. */
export class PushedMetrics {
  readonly #clients = new Map<string, PushingClient>()
  readonly #bytesMax: number
  #bytes = 0
  #sweepAt: Millis = -Infinity
  /** The total number of data points that were dropped because of a limit. */
  dropped = 0

  constructor(bytesMax = BYTES_MAX) {
    this.#bytesMax = bytesMax
  }

  /** Stores the values of a push. If the payload is invalid, throws ProtocolError and stores nothing. */
  add(push: Push, now: Millis): void {
    const { points, refused } = wantedPoints(push)
    this.dropped += refused
    this.#sweep(now)
    const before = this.#clients.get(push.instanceId)
    const values = new Map([...(before?.values ?? [])].filter(([id]) => points.has(id) || before!.summed.has(id)))
    const summed = new Set(before?.summed)
    let bytes = CLIENT_BYTES
    for (const id of values.keys()) bytes += estimateBytes(id)
    this.#forget(push.instanceId)
    for (const [id, { value, isDelta }] of points) {
      if (!values.has(id)) {
        if (values.size === SERIES_PER_CLIENT_MAX || this.#bytes + bytes + estimateBytes(id) > this.#bytesMax) {
          this.dropped++
          continue
        }
        bytes += estimateBytes(id)
      }
      const total = isDelta ? value + (values.get(id) ?? 0) : value
      values.set(id, Number.isFinite(total) ? total : value)
      if (isDelta) summed.add(id)
    }
    if (values.size === 0) return
    // Copy the client id, because a sliced string would keep the whole original in memory.
    const clientId = Buffer.from(push.clientId.slice(0, TEXT_LENGTH_MAX)).toString()
    this.#clients.set(push.instanceId, { clientId, values, summed, bytes, expiresAt: push.expiresAt })
    this.#bytes += bytes
  }

  /** Yields all series as they are at the start of the iteration. */
  *series(now: Millis): Generator<ClientSeries, void, void> {
    this.#sweep(now)
    for (const [instanceId, { clientId, values }] of [...this.#clients]) {
      for (const [id, value] of values) {
        const [name, labels] = JSON.parse(id) as [string, Attribute[]]
        yield { name, labels: [['client_id', clientId], ['client_instance_id', instanceId], ...labels], value }
      }
    }
  }

  #sweep(now: Millis): void {
    if (now < this.#sweepAt) return
    this.#sweepAt = now + SWEEP_INTERVAL_MS
    for (const [instanceId, { expiresAt }] of this.#clients) if (expiresAt <= now) this.#forget(instanceId)
  }

  #forget(instanceId: string): void {
    this.#bytes -= this.#clients.get(instanceId)?.bytes ?? 0
    this.#clients.delete(instanceId)
  }
}

function estimateBytes(id: string): number {
  return Math.max(SERIES_BYTES, 64 + 2 * id.length)
}

/** Extracts a push's subscribed data points, keyed by series id. `refused` counts those that exceed a limit. */
function wantedPoints({ bytes, prefixes }: Push): { points: ReadonlyMap<string, Point>; refused: number } {
  const points = new Map<string, Point>()
  let wanted = 0
  let refused = 0
  readPoints(bytes, point => {
    if (!Number.isFinite(point.value)) return
    if (!prefixes.some(prefix => prefix === ALL_METRICS || point.name.startsWith(prefix))) return
    const id = ++wanted > SERIES_PER_CLIENT_MAX ? null : buildSeriesId(point)
    if (id === null) refused++
    else points.set(id, point)
  })
  return { points, refused }
}

/** Builds a series key from a point's name and labels. Null if they exceed the length or label count limits. */
function buildSeriesId({ name, isCounter, resource, attributes }: Point): string | null {
  if (name.length > TEXT_LENGTH_MAX || resource.length + attributes.length > ATTRIBUTES_MAX) return null
  const labels = new Map<string, string>()
  for (const [key, value] of [...resource, ...attributes]) {
    if (key.length > TEXT_LENGTH_MAX || value.length > TEXT_LENGTH_MAX) return null
    // Prometheus reserves the names that begin with two underscores.
    labels.set(key.replace(/\W/g, '_').replace(/^[\d_]/, 'key_$&'), value)
  }
  labels.delete('client_id')
  labels.delete('client_instance_id')
  // With this prefix, a client cannot imitate a metric of the node.
  const plain = `kafka_client_${name.replace(/^org\.apache\.kafka\./, '').replace(/\W/g, '_')}`
  const suffix = isCounter === plain.endsWith('_total') ? '' : isCounter ? '_total' : '_value'
  return JSON.stringify([plain + suffix, [...labels].sort(([a], [b]) => (a < b ? -1 : 1))])
}
