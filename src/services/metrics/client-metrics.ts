import type { ClientSeries } from '../../telemetry/pushed-metrics.js'
import type { SeriesTarget, Steps } from './catalog.js'
import { labelOf } from './label.js'

/** The metrics that clients have pushed (KIP-714). */
export function* reportClients(series: Iterable<ClientSeries>, target: SeriesTarget): Steps {
  for (const { name, labels, value } of series) {
    const metric = { name, help: 'Pushed by a client.', labels: labels.map(([key]) => key) }
    target(metric, value, ...labels.map(([, text]) => labelOf(text)))
    yield
  }
}
