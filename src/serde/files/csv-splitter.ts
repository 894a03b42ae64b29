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
  const cells: Cell[] = []
  const afterSpaces = (at: number) => {
    while (row[at] === ' ' && delimiter !== ' ') at++
    return at
  }
  for (let at = 0, end = 0; at <= row.length; at = end + 1) {
    const first = afterSpaces(at)
    if (row[first] !== '"') {
      end = row.indexOf(delimiter, at)
      if (end < 0) end = row.length
      cells.push(row.slice(at, end) || null)
      continue
    }
    let last = row.indexOf('"', first + 1)
    while (last >= 0 && row[last + 1] === '"') last = row.indexOf('"', last + 2)
    if (last < 0) return `the quote at the start of cell ${cells.length + 1} is not closed`
    cells.push(row.slice(first + 1, last).replaceAll('""', '"'))
    end = afterSpaces(last + 1)
    if (end < row.length && row[end] !== delimiter) {
      return `cell ${cells.length} has text after its closing quote; a quote inside a cell is written as ""`
    }
  }
  return cells
}
