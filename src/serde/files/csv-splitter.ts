import { Pending, Piece } from './entries.js'

const LF = 0x0a
const CR = 0x0d
const SPACE = 0x20
const QUOTE = 0x22

/** The text of a cell, or null for an empty cell without quotes. That is how databases write NULL. */
export type Cell = string | null

/** The parser's state within a cell. 'closed' follows a closing quote, which may still turn out to start `""`. */
type State = 'start' | 'plain' | 'quoted' | 'closed'

/** Splits a stream into RFC 4180 rows, without their LF, CRLF or CR. A quote in an unquoted cell is literal. */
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

  push(chunk: Buffer): Piece[] {
    const rows: Piece[] = []
    let start = 0
    let state = this.#state
    for (let at = 0; at < chunk.length; at++) {
      if (state === 'start' || state === 'plain') {
        // Up to the next quote or line break, only the last byte that is not a space decides the state.
        const first = at
        at = skipUnquoted(chunk, at)
        let last = at - 1
        while (last >= first && chunk[last] === SPACE && this.#delimiter !== SPACE) last--
        if (last >= first) state = chunk[last] === this.#delimiter ? 'start' : 'plain'
        if (at === chunk.length) break
      }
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

  end(): Piece[] {
    return this.pending.length === 0 ? [] : [this.#row(Buffer.alloc(0))]
  }

  #row(last: Buffer): Piece {
    const line = this.firstLine
    this.firstLine = this.#line + 1
    return new Piece(this.pending.take(last), line, this.#line)
  }
}

function skipUnquoted(chunk: Buffer, at: number): number {
  for (const { length } = chunk; at < length; at++) {
    const byte = chunk[at]!
    if (byte <= QUOTE && (byte === QUOTE || byte === LF || byte === CR)) break
  }
  return at
}

/** Splits a row into cells, or returns an error message. Spaces around a quoted cell are dropped. */
export function splitCells(row: string, delimiter: string): Cell[] | string {
  const cells: Cell[] = []
  for (let at = 0, end = 0; at <= row.length; at = end + 1) {
    const first = afterSpaces(row, at, delimiter)
    if (first === row.length || row.charCodeAt(first) !== QUOTE) {
      end = row.indexOf(delimiter, at)
      if (end < 0) end = row.length
      cells.push(row.slice(at, end) || null)
      continue
    }
    let last = row.indexOf('"', first + 1)
    while (last >= 0 && row[last + 1] === '"') last = row.indexOf('"', last + 2)
    if (last < 0) return `the quote at the start of cell ${cells.length + 1} is not closed`
    cells.push(row.slice(first + 1, last).replaceAll('""', '"'))
    end = afterSpaces(row, last + 1, delimiter)
    if (end < row.length && row[end] !== delimiter) {
      return `cell ${cells.length} has text after its closing quote; a quote inside a cell is written as ""`
    }
  }
  return cells
}

function afterSpaces(row: string, at: number, delimiter: string): number {
  while (at < row.length && row.charCodeAt(at) === SPACE && delimiter !== ' ') at++
  return at
}
