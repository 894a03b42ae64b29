import { execFileSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { removeDirectory } from './brokers.js'
import { type Cells, formatCells, formatLine } from './cells.js'
import { publish } from './page.js'
import { COMPARISON_HEADER, judge } from './summary.js'
import { type Figure, type Measured, median, type Work } from './works.js'

/** A row of the table: one figure of one work, for each kind of broker. */
export interface Row {
  readonly work: string
  readonly figure: Pick<Figure, 'name' | 'unit' | 'isNeutral'>
  readonly values: ReadonlyMap<string, number>
  /** The value of each round. If it is set, the table lists the ratio of each round, and "Ratio" is their median. */
  readonly rounds?: ReadonlyMap<string, readonly number[]>
}

/** Prints rows that have just been measured, and returns them. */
export function printRows(rows: readonly Row[], ourName = 'Ottla', theirName = 'Kafka'): readonly Row[] {
  for (const one of rows) console.log(formatLine(compare(one, ourName, theirName)))
  return rows
}

/** Publishes a comparison with Kafka. The table is incomplete if one of the brokers was left out. */
export function publishRows(marker: string | null, rows: readonly Row[], method: string, isComplete = true): void {
  const hasBoth = ['Ottla', 'Kafka'].every(name => rows.some(({ values }) => values.has(name)))
  const options = { isComplete: isComplete && hasBoth, pageTable: formatPageTable(rows) }
  if (rows.length > 0) publish(marker, formatTable(rows), method, options)
}

/** RESULTS.md has only the comparison with Kafka, without earlier versions, single rounds and neutral figures. */
export function formatPageTable(rows: readonly Row[]): string {
  const judged = rows.filter(({ figure }) => !figure.isNeutral).map(one => compare(one, 'Ottla', 'Kafka'))
  const cells = judged.map(([work, figure, ours, theirs, ratio, better]) => {
    const remark = better === 'Ottla' || better === '' ? '' : ` (${better})`
    return [work!, figure!, ours!, theirs!, `${ratio}${remark}`]
  })
  return formatCells(COMPARISON_HEADER, cells)
}

/** A ratio above 1 means that `ourName` is better. */
export function formatTable(rows: readonly Row[], ourName = 'Ottla', theirName = 'Kafka'): string {
  const hasEarlier = theirName !== 'Earlier' && rows.some(({ values }) => values.has('Earlier'))
  const byRound = rows.some(({ rounds }) => rounds !== undefined) ? ['By round'] : []
  const more = [
    ...(theirName === 'Kafka' ? ['Better'] : []),
    ...byRound,
    ...(hasEarlier ? ['Earlier', 'Ratio to it', ...byRound] : []),
  ]
  const earlier = (one: Row) => (hasEarlier ? compare(one, ourName, 'Earlier').slice(3) : [])
  return formatCells(
    ['Work', 'Figure', ourName, theirName, 'Ratio', ...more],
    rows.map(one => [...compare(one, ourName, theirName), ...earlier(one)]),
  )
}

/** Lower is better for times, shares of a core and memory. Higher is better for all other figures. */
export function isCost({ name, unit }: Row['figure']): boolean {
  return ['ms', 's', '%'].includes(unit) || name.includes('memory')
}

function compare({ work, figure, values, rounds }: Row, ourName: string, theirName: string): Cells {
  const ours = values.get(ourName) ?? Number.NaN
  const theirs = values.get(theirName) ?? Number.NaN
  const ratios = (rounds?.get(ourName) ?? [ours]).map((our, at) => {
    const their = rounds?.get(theirName)?.[at] ?? theirs
    return figure.isNeutral ? Number.NaN : isCost(figure) ? their / our : our / their
  })
  const ratio = round(median(ratios))
  const cells = [work, `${figure.name}, ${figure.unit}`, round(ours), round(theirs), ratio]
  if (theirName === 'Kafka') cells.push(judge(figure.name, ratio))
  if (rounds !== undefined) cells.push(ratio === '' ? '' : ratios.map(round).join(', '))
  return cells
}

function round(value: number): string {
  if (Number.isNaN(value)) return ''
  return value >= 100
    ? value.toFixed(0)
    : value >= 10
      ? value.toFixed(1)
      : value >= 0.1
        ? value.toFixed(2)
        : value.toPrecision(2)
}

/** Makes a row of the medians of all rounds. */
export function row(work: string, figure: Row['figure'], values: ReadonlyMap<string, readonly number[]>): Row {
  return { work, figure, values: new Map([...values].map(([name, all]) => [name, median(all)])) }
}

/** The values of each figure for each kind of broker, in measured order. */
export class Figures {
  readonly #all = new Map<string, Map<string, number[]>>()

  /** Also prints the value, so that a run that is interrupted has results. */
  add(figure: string, name: string, value: number): void {
    console.error(`  ${name}: ${figure}: ${round(value)}`)
    const ofFigure = this.#all.get(figure) ?? new Map<string, number[]>()
    ofFigure.set(name, [...(ofFigure.get(name) ?? []), value])
    this.#all.set(figure, ofFigure)
  }

  of(figure: string): ReadonlyMap<string, readonly number[]> {
    return this.#all.get(figure) ?? new Map()
  }

  median(figure: string, name: string): number {
    return median(this.of(figure).get(name)!)
  }
}

/** The results of all rounds, by work and kind of broker. */
export class Measurements {
  readonly #all = new Map<Work, Map<string, Measured[]>>()
  readonly #listsRounds: boolean

  constructor({ listsRounds = false } = {}) {
    this.#listsRounds = listsRounds
  }

  /** Also prints the figures of this round. */
  add(work: Work, name: string, result: Measured): void {
    const figures = work.figures.map(figure => `${figure.name} ${round(figure.of(result))} ${figure.unit}`)
    console.error(`  ${name}: ${work.name}: ${figures.join(', ')}`)
    const ofWork = this.#all.get(work) ?? new Map<string, Measured[]>()
    ofWork.set(name, [...(ofWork.get(name) ?? []), result])
    this.#all.set(work, ofWork)
  }

  rows(): Row[] {
    return [...this.#all].flatMap(([work, byName]) =>
      work.figures.map(figure => {
        const rounds = new Map([...byName].map(([name, results]) => [name, results.map(figure.of)]))
        return { ...row(work.name, figure, rounds), ...(this.#listsRounds ? { rounds } : {}) }
      }),
    )
  }
}

/** Makes a folder that is removed when the process ends. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-bench-'))
  process.once('exit', () => removeDirectory(folder))
  return folder
}

/** Compiles the load generator and returns its path. */
export function compileLoad(folder: string): string {
  return compile(folder, 'load', [])
}

/** The load generator with TLS and SCRAM. Needs the headers of OpenSSL. */
export function compileSecureLoad(folder: string): string {
  return compile(folder, 'load', ['-DSECURITY', '-pthread', '-lssl', '-lcrypto'])
}

/** Compiles the program of `--floor` for this processor and returns its path. */
export function compileFloor(folder: string): string {
  return compile(folder, 'floor', ['-march=native', '-pthread'])
}

function compile(folder: string, name: string, flags: readonly string[]): string {
  const program = join(folder, name)
  execFileSync('cc', ['-O2', '-o', program, `test/bench/${name}.c`, ...flags])
  return program
}
