import { type Cells, formatCells, formatLine } from '../cells.js'
import { median } from '../works.js'
import { type Better, isNearLimit, type Pair, RATIO_MIN, ratioOf, summarize } from './ratios.js'

/** A line of the table. */
export interface Row {
  /** The name by which the work is selected. A work may have several rows. */
  readonly name: string
  /** Tells the rows of a work apart. */
  readonly figure: string
  readonly better: Better
}

interface Rounds {
  readonly row: Row
  readonly pairs: Pair[]
}

/** What all rounds measured. */
export class Results {
  readonly #all = new Map<string, Rounds>()

  /** Adds one round. Returns the line of the table, with all rounds so far. */
  add(row: Row, pair: Pair): string {
    const key = `${row.name}, ${row.figure}`
    const rounds = this.#all.get(key) ?? { row, pairs: [] }
    rounds.pairs.push(pair)
    this.#all.set(key, rounds)
    return formatLine(toCells(rounds))
  }

  /** Whether more rounds could decide on which side of the limit a row of this work is. */
  isOpen(name: string): boolean {
    const all = [...this.#all.values()].filter(({ row }) => row.name === name)
    return all.length === 0 || all.some(rounds => isNearLimit(summarize(ratios(rounds))))
  }

  /** The table in Markdown. `before`: the name of the older version. */
  table(before: string): string {
    return formatCells(['', 'now', before, 'ratio', 'range', 'rounds', ''], [...this.#all.values()].map(toCells))
  }
}

function toCells(rounds: Rounds): Cells {
  const { row, pairs } = rounds
  const summary = summarize(ratios(rounds))
  const { ratio, range } = summary
  return [
    `${row.name}, ${row.figure}`,
    numberText(median(pairs.flatMap(({ now }) => now))),
    numberText(median(pairs.flatMap(({ before }) => before))),
    ratio.toFixed(3),
    range === null ? '' : `${range.low.toFixed(2)} to ${range.high.toFixed(2)}`,
    summary.rounds,
    ratio >= RATIO_MIN ? '' : isNearLimit(summary) ? `below ${RATIO_MIN}?` : `BELOW ${RATIO_MIN}`,
  ]
}

function ratios({ row, pairs }: Rounds): number[] {
  return pairs.map(pair => ratioOf(pair, row.better))
}

function numberText(value: number): string {
  return value >= 100 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(3)
}
