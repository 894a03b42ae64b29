import { Pending } from './entries.js'

const LF = 0x0a
const CR = 0x0d
const SPACE = 0x20
const QUOTE = 0x22

/** One row, without its line end. */
export interface CsvRow {
  readonly bytes: Buffer
  readonly line: number
  readonly lastLine: number
}

/** The text of a cell, or null for an empty cell without quotes. That is how databases write NULL. */
export type Cell = string | null

/** The parser's state within a cell. 'closed' follows a closing quote, which may still turn out to start `""`. */
type State = 'start' | 'plain' | 'quoted' | 'closed'

/** Splits a stream into RFC 4180 rows. Lines end with LF, CRLF or CR. A quote in an unquoted cell is literal. */
export class CsvSplitter {
  /** The line number at which the current, incomplete row starts. */
  firstLine = 1
  readonly pending = new Pending()
  readonly #delimiter: number
  #line = 1
  #state: State = 'start'
  #previous = 0

  constructor(delimiter: string) {
    this.#delimiter = delimiter.charCodeAt(0)
  }

  push(chunk: Buffer): CsvRow[] {
    const rows: CsvRow[] = []
    let start = 0
    let state = this.#state
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!
      if (byte === LF || byte === CR) {
        const isSecondHalf = byte === LF && (at === 0 ? this.#previous : chunk[at - 1]) === CR
        if (state !== 'quoted') {
          if (!isSecondHalf) rows.push(this.#row(chunk.subarray(start, at)))
          start = at + 1
          state = 'start'
        }
        if (!isSecondHalf) this.#line++
      } else if (state === 'quoted') {
        if (byte === QUOTE) state = 'closed'
      } else if (byte === this.#delimiter) state = 'start'
      else if (byte === QUOTE && state !== 'plain') state = 'quoted'
      else if (byte !== SPACE || state !== 'start') state = 'plain'
    }
    this.pending.add(chunk.subarray(start))
    this.#state = state
    this.#previous = chunk[chunk.length - 1] ?? this.#previous
    return rows
  }

  end(): CsvRow[] {
    return this.pending.length === 0 ? [] : [this.#row(Buffer.alloc(0))]
  }

  #row(last: Buffer): CsvRow {
    const line = this.firstLine
    this.firstLine = this.#line + 1
    return { bytes: this.pending.take(last), line, lastLine: this.#line }
  }
}

/** Splits a row into cells, or returns an error message. Spaces around a quoted cell are dropped. */
export function splitCells(row: string, delimiter: string): Cell[] | string {
  if (!row.includes('"')) return row.split(delimiter).map(cell => cell || null)
  const cells: Cell[] = []
  const afterSpaces = (from: number) => {
    let at = from
    while (row[at] === ' ' && delimiter !== ' ') at++
    return at
  }
  for (let at = 0; at <= row.length; at++) {
    const first = afterSpaces(at)
    if (row[first] === '"') {
      let end = row.indexOf('"', first + 1)
      while (end >= 0 && row[end + 1] === '"') end = row.indexOf('"', end + 2)
      if (end < 0) return `the quote at the start of cell ${cells.length + 1} is not closed`
      cells.push(row.slice(first + 1, end).replaceAll('""', '"'))
      at = afterSpaces(end + 1)
      if (at < row.length && row[at] !== delimiter) {
        return `cell ${cells.length} has text after its closing quote; a quote inside a cell is written as ""`
      }
    } else {
      const end = row.indexOf(delimiter, at)
      cells.push(row.slice(at, end < 0 ? row.length : end) || null)
      at = end < 0 ? row.length : end
    }
  }
  return cells
}
