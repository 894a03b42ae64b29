/** Benchmarks write their tables into the page on performance, between `<!-- name -->` and `<!-- /name -->`. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus } from 'node:os'
import { basename, dirname } from 'node:path'
import { headingAnchor } from '../support/markdown.js'
import { OTTLA_NODE } from './brokers.js'

const PAGE = 'docs/internals/performance.md'
const LOSSES = 'kafka-wins'
/** Rows with this mark are also listed at the top of the page. */
export const KAFKA_WINS = '**Kafka wins**'

export type Cells = readonly (string | number)[]

export interface PublishOptions {
  /** A table that lacks rows or brokers is only printed. */
  readonly isComplete?: boolean
  /** The default is the version that runs the brokers of a benchmark. */
  readonly nodeVersion?: string
}

export function formatLine(cells: Cells): string {
  return `| ${cells.join(' | ')} |`
}

export function formatCells(header: Cells, rows: readonly Cells[]): string {
  return [formatLine(header), `|${'---|'.repeat(header.length)}`, ...rows.map(formatLine)].join('\n')
}

/** Measures a row of cells such as '1,046 MiB' in several rounds, and returns the median cell of each column. */
export async function medianCells(rounds: number, measure: () => Promise<Cells>): Promise<Cells> {
  const rows: Cells[] = []
  while (rows.length < rounds) rows.push(await measure())
  const numberOf = (cell: Cells[number]) => Number.parseFloat(String(cell).replaceAll(',', ''))
  const sorted = (column: number) => rows.map(row => row[column]!).sort((a, b) => numberOf(a) - numberOf(b))
  return rows[0]!.map((_, column) => sorted(column)[rounds >> 1]!)
}

export function describeRounds(rounds: number): string {
  return rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`
}

/** Prints a table with its method, machine and command. If the command has `--write`, also puts it into the page. */
export function publish(marker: string, table: string, method: string, options: PublishOptions = {}): void {
  const node = options.nodeVersion ?? execFileSync(OTTLA_NODE, ['--version'], { encoding: 'utf8' }).trim().slice(1)
  const machine = `${availableParallelism()} cores of ${cpus()[0]?.model.trim() ?? process.arch}`
  const [, script = '', ...args] = process.argv
  const words = args.filter(arg => arg !== '--write').map(arg => (arg.includes(' ') ? `"${arg}"` : arg))
  const command = ['npm run', basename(dirname(script)), '--', ...words].join(' ')
  const text = `${table}\n\n${method}; Node.js ${node}, ${machine}.\n\`${command}\``
  console.log(`\n${text}\n`)
  if (!args.includes('--write')) return
  if (options.isComplete === false) console.error(`The table "${marker}" is incomplete, so it was not written.`)
  else writeFileSync(PAGE, replaceTable(readFileSync(PAGE, 'utf8'), marker, text))
}

/** Returns the page with a new table, and with the current list of the rows in which Kafka wins. */
export function replaceTable(page: string, marker: string, table: string): string {
  const updated = replaceBetween(page, marker, table)
  return replaceBetween(updated, LOSSES, listLosses(updated))
}

function replaceBetween(page: string, marker: string, text: string): string {
  const between = new RegExp(`(?<=<!-- ${marker} -->\n).*?(?=<!-- /${marker} -->)`, 's')
  if (!between.test(page)) throw new Error(`${PAGE} has no marker "${marker}"`)
  return page.replace(between, () => `${text}\n`)
}

function listLosses(page: string): string {
  const rows: Cells[] = []
  let section = ''
  for (const line of page.split('\n')) {
    section = /^##+ (.*)/.exec(line)?.[1] ?? section
    if (!line.startsWith('| ') || !line.includes(KAFKA_WINS)) continue
    const cells = line.replace(` ${KAFKA_WINS}`, '').slice(2, -2).split(' | ')
    rows.push([`[${section}](#${headingAnchor(section)})`, ...cells])
  }
  if (rows.length === 0) return 'Kafka wins no row of this page.'
  return formatCells(['Section', 'Work', 'Figure', 'Ottla', 'Kafka', 'Ratio'], rows)
}
