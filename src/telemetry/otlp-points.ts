/** Reads the gauges and sums of OpenTelemetry's MetricsData, the format of PushTelemetry. */
import { ProtobufReader } from './protobuf-reader.js'

// Field numbers by message.
const DATA = { resourceMetrics: 1 }
const RESOURCE_METRICS = { resource: 1, scopeMetrics: 2 }
const RESOURCE = { attributes: 1 }
const SCOPE_METRICS = { metrics: 2 }
const METRIC = { name: 1, gauge: 5, sum: 7 }
const SUM = { points: 1, temporality: 2, isMonotonic: 3 }
const POINT = { double: 4, integer: 6, attributes: 7 }
const ATTRIBUTE = { key: 1, value: 2 }
const VALUE = { string: 1, boolean: 2, integer: 3, double: 4 }
const DELTA = 1n

export type Attribute = readonly [key: string, value: string]

export interface Point {
  readonly name: string
  /** The value never decreases. */
  readonly isCounter: boolean
  /** Whether the value is a delta since the last push. */
  readonly isDelta: boolean
  readonly resource: readonly Attribute[]
  readonly attributes: readonly Attribute[]
  /** The value of the point; NaN if it has none. */
  readonly value: number
}

/** Calls `onPoint` for each point in MetricsData. Throws ProtocolError for invalid bytes, possibly after some calls. */
export function readPoints(bytes: Buffer, onPoint: (point: Point) => void): void {
  for (const data = new ProtobufReader(bytes); data.find(DATA.resourceMetrics);) {
    const head = data.message()
    const resource = head.find(RESOURCE_METRICS.resource) ? readAttributes(head.message(), RESOURCE.attributes) : []
    for (const scopes = data.message(); scopes.find(RESOURCE_METRICS.scopeMetrics);) {
      for (const metrics = scopes.message(); metrics.find(SCOPE_METRICS.metrics);) {
        const named = metrics.message()
        const name = named.find(METRIC.name) ? named.string() : ''
        for (const metric = metrics.message(); metric.next();) {
          if (metric.field === METRIC.gauge || metric.field === METRIC.sum) readSum(metric, name, resource, onPoint)
        }
      }
    }
  }
}

/** Reads the points of a sum or a gauge. One function serves both, because a gauge has a subset of a sum's fields. */
function readSum(metric: ProtobufReader, name: string, resource: Attribute[], onPoint: (point: Point) => void): void {
  let isCounter = false
  let isDelta = false
  for (const sum = metric.message(); sum.next();) {
    if (sum.field === SUM.temporality) isDelta = sum.integer() === DELTA
    if (sum.field === SUM.isMonotonic) isCounter = sum.integer() !== 0n
  }
  for (const points = metric.message(); points.find(SUM.points);) {
    let value = Number.NaN
    for (const point = points.message(); point.next();) {
      if (point.field === POINT.double) value = point.double()
      if (point.field === POINT.integer) value = Number(point.fixed64())
    }
    onPoint({
      name,
      isCounter,
      isDelta,
      resource,
      attributes: readAttributes(points.message(), POINT.attributes),
      value,
    })
  }
}

function readAttributes(message: ProtobufReader, field: number): Attribute[] {
  const attributes: Attribute[] = []
  while (message.find(field)) {
    let key = ''
    let value = ''
    for (const attribute = message.message(); attribute.next();) {
      if (attribute.field === ATTRIBUTE.key) key = attribute.string()
      if (attribute.field === ATTRIBUTE.value) value = attributeText(attribute.message())
    }
    // For Prometheus, an empty label is the same as none.
    if (key !== '' && value !== '') attributes.push([key, value])
  }
  return attributes
}

/** Converts an attribute value to text. Lists, maps and bytes become the empty string. */
function attributeText(value: ProtobufReader): string {
  value.next()
  if (value.field === VALUE.string) return value.string()
  if (value.field === VALUE.boolean) return String(value.integer() !== 0n)
  if (value.field === VALUE.integer) return String(value.integer())
  return value.field === VALUE.double ? String(value.double()) : ''
}
