/** Finds the delimiter and the header of a CSV file from its beginning. */
import { groupBy } from '../../base/lists.js'
import { FormatError } from '../formats/format.js'
import { type Cell, CsvSplitter, splitCells } from './csv-splitter.js'
import type { Piece } from './entries.js'

const DELIMITERS = [',', ';', '\t', '|']
/** Matches a first line such as `sep=;`, with which Excel declares the delimiter. */
const SEPARATOR_LINE = /^"?sep=(.)"?[,;\t]*(?:\r|\n|$)/i

export interface LayoutOptions {
  readonly delimiter?: string | undefined
  readonly headerLine?: number | undefined
}

export interface SampleRow extends Pick<Piece, 'bytes' | 'line'> {
  /** The cells of the row, or an empty list if its quotes are invalid. */
  readonly cells: readonly Cell[]
}

export interface CsvLayout {
  readonly delimiter: string
  /** The non-blank rows above the header. */
  readonly titles: readonly SampleRow[]
  /** The header row, or undefined if the file is blank. */
  readonly header: SampleRow | undefined
  readonly rows: readonly SampleRow[]
  /** Whether any cell below the header is `""`. Cells in otherwise blank rows count too. */
  readonly hasQuotedEmpty: boolean
}

/** Detects the layout from a sample, which is the entire input if `isWhole`. Throws FormatError. */
export function detectLayout(sample: Buffer, isWhole: boolean, options: LayoutOptions): CsvLayout {
  const named = SEPARATOR_LINE.exec(sample.toString('latin1', 0, 200))?.[1]
  const firstLine = options.headerLine ?? (named === undefined ? 1 : 2)
  const layoutWith = (delimiter: string): CsvLayout => {
    const splitter = new CsvSplitter(delimiter)
    const all = [...splitter.push(sample), ...(isWhole ? splitter.end() : [])]
      .filter(({ line }) => line >= firstLine)
      .map(row => {
        const cells = splitCells(row.bytes.toString(), delimiter)
        // Keep a copy of the cells, for the reason that `Piece` gives.
        return { bytes: row.bytes, line: row.line, cells: typeof cells === 'string' ? [] : cells.slice() }
      })
    const rows = all.filter(({ cells }) => cells.length === 0 || !isBlank(cells))
    const at = options.headerLine === undefined ? headerIndex(rows) : 0
    const hasQuotedEmpty = all.some(({ line, cells }) => line > (rows[at]?.line ?? 0) && cells.includes(''))
    return { delimiter, titles: rows.slice(0, at), header: rows[at], rows: rows.slice(at + 1), hasQuotedEmpty }
  }
  const given = options.delimiter ?? named
  if (given !== undefined) return layoutWith(given)
  const [best, second] = DELIMITERS.filter(delimiter => delimiter === ',' || sample.includes(delimiter))
    .map(layoutWith)
    .map(layout => ({ layout, score: rateLayout(layout) }))
    .sort((a, b) => b.score - a.score)
  if (best!.score === 0 || best!.score > (second?.score ?? 0)) return best!.layout
  const names = [best!, second!].map(({ layout }) => JSON.stringify(layout.delimiter)).join(' or ')
  throw new FormatError(`the delimiter may be ${names}; name it with --delimiter`)
}

/** Whether all cells are blank. The Ctrl-Z at the end of a DOS file counts as blank. */
export function isBlank(cells: readonly Cell[]): boolean {
  return cells.every(cell => !cell?.trim() || cell === '\x1a')
}

/**
 * Guesses whether `""` means empty text in this file, and not a missing value.
 *
 * PostgreSQL and DuckDB write `""` for empty text, and an empty cell without quotes for NULL. Python's CSV writer also
 * writes `""` for a missing value, in two cases: if it quotes all text, and if the table has only one column.
 */
export function quotesEmptyText(header: SampleRow, rows: readonly SampleRow[], width: number): boolean {
  const hasUnquotedText = ({ bytes }: SampleRow) => /[\p{L}\d]/u.test(bytes.toString().replace(/"[^"]*"/g, ''))
  const hasNull = rows.some(({ cells }) => cells.slice(0, width).includes(null))
  return width > 1 && (hasNull || (hasUnquotedText(header) && rows.some(hasUnquotedText)))
}

/** Finds the header row, skipping comments and titles. A title is a single-cell row above a wider table. */
function headerIndex(rows: readonly SampleRow[]): number {
  const isWide = ({ cells }: SampleRow) => cells.filter(cell => cell?.trim()).length > 1
  const isComment = ({ cells }: SampleRow) =>
    /^# +\S/.test(cells[0] ?? '') && cells.length !== rows.at(-1)!.cells.length
  const at = rows.findIndex(row => !isComment(row) && isWide(row))
  const table = rows.slice(at)
  if (at >= 0 && table.length > 1 && table.filter(({ cells }) => cells.length > 1).length > table.length / 2) return at
  return Math.max(
    0,
    rows.findIndex(row => !isComment(row)),
  )
}

/**
 * Scores how well a delimiter splits the sample. The score is the largest number of rows with an equal cell count, plus
 * 0.5 if the header is one of those rows.
 */
function rateLayout({ header, rows }: CsvLayout): number {
  if (header === undefined || header.cells.length < 2) return 0
  const widths = [header, ...rows].map(({ cells }) => cells.length).filter(width => width > 1)
  const scores = [...groupBy(widths, width => width)].map(
    ([width, { length }]) => length + (width === header.cells.length ? 0.5 : 0),
  )
  return Math.max(...scores)
}
