import { definitionOf, histogramOf, isCounter, type SeriesTarget } from './catalog.js'

export const PROMETHEUS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'
/** The output is encoded in pieces of this length, to keep event loop pauses short and the heap small. */
const PIECE_LENGTH = 32_768

/** Writes series in Prometheus' text format, which needs all series of a metric together. */
export class PrometheusText {
  readonly #metrics = new Map<string, { readonly pieces: Buffer[]; rest: string }>()

  readonly report: SeriesTarget = (metric, value, ...labels) => {
    const { name, help, labels: names } = definitionOf(metric)
    const histogram = histogramOf(name)
    const family = histogram ?? name
    let text = this.#metrics.get(family)
    if (text === undefined) {
      const type = histogram !== undefined ? 'histogram' : isCounter(name) ? 'counter' : 'gauge'
      text = { pieces: [], rest: `# HELP ${family} ${help}\n# TYPE ${family} ${type}\n` }
      this.#metrics.set(family, text)
    }
    const pairs = labels.map((label, i) => `${names[i]}="${escaped(label)}"`)
    text.rest += pairs.length === 0 ? `${name} ${value}\n` : `${name}{${pairs.join(',')}} ${value}\n`
    if (text.rest.length < PIECE_LENGTH) return
    text.pieces.push(Buffer.from(text.rest))
    text.rest = ''
  }

  finish(): Buffer[] {
    return [...this.#metrics.values()].flatMap(({ pieces, rest }) => [...pieces, Buffer.from(rest)])
  }
}

function escaped(label: string | number): string | number {
  return typeof label === 'number' ? label : label.replace(/[\\"\n]/g, found => (found === '\n' ? '\\n' : `\\${found}`))
}
