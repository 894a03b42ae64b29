/**
 * Summarizes the tables of RESULTS.md. It generates the list of results in which Kafka wins, and the table and the
 * chart for the manual's performance page.
 */
import { readFileSync } from 'node:fs'
import { headingAnchor } from '../support/markdown.js'
import { formatCells, formatLine } from './cells.js'
import { drawRatios } from './chart.js'

export const RESULTS = 'test/bench/RESULTS.md'
export const PAGE = 'docs/operate/performance.md'
const CHART = 'docs/images/performance.svg'

/** How much a ratio varies between runs, as a factor. Ratios of p99 latencies vary more. */
const NOISE = 1.25
const NOISE_OF_P99 = 3
const KAFKA_WINS = '**Kafka**'

/** The tables of RESULTS.md that compare Ottla with Kafka have this header. */
export const COMPARISON_HEADER = ['Work', 'Figure', 'Ottla', 'Kafka', 'Ratio']

/** The rows of the summary: the label of each, and its work and figure in RESULTS.md. */
const HEADLINES = [
  ['Start of a broker', 'an empty broker', 'process start to first response, ms'],
  ['Memory of an idle broker', 'an empty broker', 'idle resident memory, MiB'],
  ['Synced: one producer of 1 KiB', 'cloud volume: 1 x 1 KiB', 'throughput, requests/s'],
  ['Synced: 100 producers of 1 KiB', 'cloud volume: 100 x 1 KiB', 'throughput, requests/s'],
  ['Produce 16 KiB batches', 'produce 16 KiB batches', 'throughput, MiB/s'],
  ['Produce 1 MiB batches', 'produce 1 MiB batches', 'throughput, MiB/s'],
  ['Produce to consume, median', 'tail fetch: produce to consume, 1,000 batches/s', 'p50, ms'],
  ['Catch up from the page cache', 'catch-up, all cached', 'throughput, MiB/s'],
  ['Catch up from disk', 'catch-up, nothing cached', 'throughput, MiB/s'],
  ['Consume over TLS', 'fetch 1 MiB over TLS', 'throughput, MiB/s'],
  ['New connections with SCRAM', 'SCRAM authentications', 'connections, /s'],
  ['Pause when a leader is killed', '`kill -9` of a leader', 'longest gap, ms'],
] as const

/** A row that compares Ottla with Kafka, as RESULTS.md has it. */
interface Comparison {
  readonly section: string
  readonly work: string
  readonly figure: string
  readonly ottla: string
  readonly kafka: string
  readonly ratio: string
  readonly better: string
}

/** Returns the cell of the column "Better". A difference that only the noise of a p99 could explain is a "maybe". */
export function judge(figure: string, ratio: string): string {
  if (ratio === '') return ''
  const noise = figure.startsWith('p99') ? NOISE_OF_P99 : NOISE
  if (Number(ratio) > noise) return 'Ottla'
  if (Number(ratio) < 1 / noise) return KAFKA_WINS
  if (Number(ratio) > NOISE) return 'maybe Ottla'
  return Number(ratio) < 1 / NOISE ? 'maybe Kafka' : 'tie'
}

/** Takes the text of RESULTS.md, and returns the content of each generated file by path. */
export function summarize(results: string): Map<string, string> {
  const comparisons = readComparisons(results)
  const headlines = HEADLINES.map(([label, work, figure]) => {
    const found = comparisons.find(one => one.work === work && one.figure === figure)
    if (found === undefined) throw new Error(`${RESULTS} has no row "${work} | ${figure}"`)
    return { ...found, label }
  })

  const rows = headlines.map(({ label, figure, ottla, kafka, ratio, better }) => {
    const unit = figure.slice(figure.indexOf(', ') + 2).replace(/^\/s/, 'per second')
    return [label, unit, ottla, kafka, ratio, better]
  })
  const table = formatCells(['Work', 'Unit', 'Ottla', 'Kafka', 'Ratio', 'Better'], rows)
  const bars = headlines.map(({ label, ratio }) => ({ label, ratio: Number(ratio) }))
  return new Map([
    [RESULTS, replaceBetween(results, 'kafka-wins', listLosses(results))],
    [PAGE, replaceBetween(readFileSync(PAGE, 'utf8'), 'headlines', table)],
    [CHART, drawRatios(bars, NOISE)],
  ])
}

export function listLosses(results: string): string {
  const rows = readComparisons(results)
    .filter(({ better }) => better === KAFKA_WINS)
    .map(one => [`[${one.section}](#${headingAnchor(one.section)})`, one.work, one.figure, one.ratio])
  return rows.length === 0 ? 'Kafka wins no row.' : formatCells(['Section', 'Work', 'Figure', 'Ratio'], rows)
}

export function replaceBetween(page: string, marker: string, text: string): string {
  const between = new RegExp(`(?<=<!-- ${marker} -->\n).*?(?=<!-- /${marker} -->)`, 's')
  if (!between.test(page)) throw new Error(`the page has no marker "${marker}"`)
  return page.replace(between, () => `${text}\n`)
}

function readComparisons(results: string): Comparison[] {
  const comparisons: Comparison[] = []
  let section = ''
  let work = ''
  let isComparison = false
  for (const line of results.split('\n')) {
    section = /^##+ (.*)/.exec(line)?.[1] ?? section
    isComparison = line === formatLine(COMPARISON_HEADER) || (isComparison && line.startsWith('|'))
    const [name = '', figure = '', ottla = '', kafka = '', cell = ''] = line.slice(2, -2).split(' | ')
    const ratio = /^[\d.]+/.exec(cell)?.[0]
    // A row without a name continues the work of the row above it.
    work = name || work
    if (isComparison && ratio !== undefined) {
      comparisons.push({ section, work, figure, ottla, kafka, ratio, better: judge(figure, ratio) })
    }
  }
  return comparisons
}
