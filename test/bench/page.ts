/** Benchmarks write their tables into test/bench/RESULTS.md, between `<!-- name -->` and `<!-- /name -->`. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus } from 'node:os'
import { basename, dirname } from 'node:path'
import { OTTLA_NODE } from './brokers.js'
import { type Cells, omitRepeatedNames } from './cells.js'
import { RESULTS, replaceBetween, summarize } from './summary.js'

export interface PublishOptions {
  /** A table that lacks rows or brokers is only printed. */
  readonly isComplete?: boolean
  /** The default is the version that runs the brokers of a benchmark. */
  readonly nodeVersion?: string
  /** A shorter form of the table, which RESULTS.md gets instead of the printed one. */
  readonly pageTable?: string
  /** The program that was measured. The default is Ottla with the version of this checkout. */
  readonly subject?: string | undefined
}

/** What the tables say about syncs, by their markers. The brokers of all other tables do not sync. */
const SYNCS: Readonly<Record<string, string>> = {
  start: 'with default configs',
  apply: 'with default configs',
  'synced-cloud': 'both brokers sync',
  'synced-clients': 'both brokers sync',
  'synced-replicas': 'both brokers sync',
  'synced-local': 'only Ottla syncs',
  assignors: 'without a broker',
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

/**
 * Prints a table with its version, method, machine and command. If the command has `--write` and the table has a
 * marker, also writes it to RESULTS.md.
 */
export function publish(marker: string | null, table: string, method: string, options: PublishOptions = {}): void {
  const node = options.nodeVersion ?? execFileSync(OTTLA_NODE, ['--version'], { encoding: 'utf8' }).trim().slice(1)
  const machine = `${availableParallelism()} cores of ${cpus()[0]?.model.trim() ?? process.arch}`
  const [, script = '', ...args] = process.argv
  const words = args.filter(arg => arg !== '--write').map(arg => (arg.includes(' ') ? `"${arg}"` : arg))
  const command = ['npm run', basename(dirname(script)), '--', ...words].join(' ')
  const platform = `Node.js ${node}, ${machine}`
  const subject = options.subject ?? `Ottla ${JSON.parse(readFileSync('package.json', 'utf8')).version}`
  const syncs = marker === null ? '' : `, ${SYNCS[marker] ?? 'without syncs'}`
  const withFooter = (body: string, note: string) => `${body}\n\n${subject}${syncs}. ${note}.\n\`${command}\``
  console.log(`\n${withFooter(table, `${method}; ${platform}`)}\n`)
  if (marker === null || !args.includes('--write')) return
  if (options.isComplete === false) return console.error(`The table "${marker}" is incomplete, so it was not written.`)

  // The page names its usual platform once, at the top.
  const page = readFileSync(RESULTS, 'utf8')
  const note = page.includes(`measured with ${platform}.`) ? method : `${method}; ${platform}`
  const results = replaceBetween(page, marker, withFooter(omitRepeatedNames(options.pageTable ?? table), note))
  for (const [file, content] of summarize(results)) writeFileSync(file, content)
}
