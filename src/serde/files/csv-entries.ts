/** Reads CSV input with a header row: either an Ottla export or an arbitrary table. */
import { listed, shown } from '../../base/place.js'
import { FormatError } from '../formats/format.js'
import type { Part } from '../types.js'
import { type ColumnOptions, OTHER_HEADER, type RowReader, refuseColumnOptions, rowReader } from './csv-columns.js'
import { type CsvLayout, detectLayout, isBlank, type LayoutOptions, quotesEmptyText } from './csv-layout.js'
import { type Cell, CsvSplitter, splitCells } from './csv-splitter.js'
import { RECORD_COLUMNS } from './csv-writer.js'
import { utf8Text } from './encodings.js'
import {
  brokenEntry,
  type Chunks,
  ENTRY_BYTES_MAX,
  type Entries,
  type InputEntry,
  type Note,
  Pending,
  type Piece,
  PieceEntry,
  TOO_LARGE,
} from './entries.js'
import { isExportedCsv, parseExportedRow } from './exported-csv.js'
import type { RowCopier } from './plain-rows.js'
import { inField, NO_HEADERS, type RecordInput } from './record-input.js'

export interface CsvOptions extends LayoutOptions, ColumnOptions {
  /** Whether the user has explicitly chosen CSV. If not, input that looks like JSON is rejected. */
  readonly isChosen?: boolean
  readonly isVerbatim: (part: Part) => boolean
}

/** The delimiter, the header and the types of the columns are chosen from this much of the input. */
const SAMPLE_BYTES = 256 * 1024
const EXPORT_HEADER = Buffer.from(`${RECORD_COLUMNS}\n`)
const NOT_A_NAME = /^[+-]?\d[\d.,:/ TZ+-]*$/
const TOTAL = /^((grand |sub)?totals?|sum|summe|gesamt):?$/i
const JSON_START = /^\s*(\[\s*)?\{\s*"/
const FENCE = '```'
/** Matches the line below the header in a table that Markdown or psql has drawn. */
const RULE = /^(?=.*---)(?=.*[|+])[|+: -]+$/

/** Reads CSV input as entries. Throws FormatError if the header is invalid. */
export async function* csvEntries(input: Chunks, options: CsvOptions): Entries {
  const head = new Pending()
  let reader: CsvReader | undefined
  for await (const chunk of input) {
    let bytes = chunk
    if (reader === undefined) {
      // The layout of an export is known, so its rows are read at once, without waiting for a full sample.
      const isExport = head.length === 0 && chunk.subarray(0, EXPORT_HEADER.length).equals(EXPORT_HEADER)
      head.add(chunk)
      if (!isExport && head.length <= SAMPLE_BYTES) continue
      bytes = head.take()
      reader = new CsvReader(layoutOf(bytes.subarray(0, SAMPLE_BYTES), false, options), options)
    }
    yield reader.entriesOf(reader.splitter.push(bytes))
    if (reader.splitter.pending.length > ENTRY_BYTES_MAX) {
      return yield [brokenEntry(reader.splitter.firstLine, `${TOO_LARGE}, or a quote is not closed`)]
    }
  }
  if (reader === undefined) {
    const bytes = head.take()
    const layout = layoutOf(bytes, true, options)
    if (layout.header === undefined && options.headerLine === undefined) return
    reader = new CsvReader(layout, options)
    yield reader.entriesOf(reader.splitter.push(bytes))
  }
  yield reader.entriesOf(reader.splitter.end())
}

function layoutOf(sample: Buffer, isWhole: boolean, options: CsvOptions): CsvLayout {
  if (!options.isChosen && JSON_START.test(sample.toString('latin1', 0, 256))) {
    throw new FormatError(
      'the input seems to be JSON, but is read as CSV; add --format json or --format csv. ' +
        'Of the flags for columns, JSON has only --key-column and --timestamp-column',
    )
  }
  return detectLayout(sample, isWhole, options)
}

class CsvReader {
  readonly splitter: CsvSplitter
  readonly #delimiter: string
  readonly #headerLine: number
  readonly #names: readonly string[]
  /** Whether a space follows each delimiter, as in "a, b". */
  readonly #isSpaced: boolean
  readonly #rows: RowReader
  readonly #copy: RowCopier | undefined
  readonly #note: Note
  readonly #isExport: boolean
  /** Whether `""` is empty text. Otherwise it is a missing value, like an empty cell without quotes. */
  readonly #hasEmptyText: boolean
  /**
   * Whether a row in which every value is missing is imported as a record. Such a row is data in a database export, but
   * only padding in a spreadsheet.
   */
  readonly #keepsNullRows: boolean
  /** Whether cells in a column without a name are refused. They are dropped if the user has chosen the columns. */
  readonly #needsNames: boolean
  /** Whether the table was copied from Markdown with its code fence. */
  readonly #isFenced: boolean
  #hasTotals = false

  constructor({ delimiter, titles, header, rows, hasQuotedEmpty }: CsvLayout, options: CsvOptions) {
    if (header === undefined || header.line !== (options.headerLine ?? header.line)) {
      const place = options.headerLine === undefined ? '' : ` on line ${options.headerLine}`
      throw new FormatError(`the first 256 KiB of the input have no header${place}`)
    }
    if (delimiter === '|' && RULE.test(String(rows[0]?.bytes.subarray(0, 200)))) {
      throw new FormatError(`line ${rows[0]!.line} is the rule of a drawn table, as in Markdown; save the table as CSV`)
    }
    this.splitter = new CsvSplitter(delimiter)
    this.#delimiter = delimiter
    this.#note = options.note
    this.#headerLine = header.line
    const filled = header.cells.slice(1).filter(cell => cell)
    this.#isSpaced = filled.length > 0 && filled.every(cell => cell![0] === ' ')
    const names = inField(`line ${header.line}`, () => readNames(this.#cellsOf(utf8Text(header.bytes)), options))
    this.#names = names
    this.#isFenced = titles.some(({ cells }) => cells[0]?.startsWith(FENCE))
    this.#needsNames = names.includes('') && options.columns === undefined
    if (titles.length > 0) options.note(`line ${header.line} is read as the header, and the text above it is skipped`)
    const smallNames = names.map(name => name.toLowerCase())
    this.#isExport = isExportedCsv(smallNames)
    const [{ nullCells }, width] = [options, names.length]
    this.#keepsNullRows = nullCells === 'unquoted'
    this.#hasEmptyText = nullCells ? this.#keepsNullRows : !this.#isExport && quotesEmptyText(header, rows, width)
    if (this.#isExport) {
      refuseColumnOptions(options)
      const added = names.filter((name, at) => name !== '' && !RECORD_COLUMNS.includes(smallNames[at]!))
      if (added.length > 0)
        options.note(`these columns are no part of an export, and are ignored: ${listed(added)}`, 'fact')
      this.#rows = { read: cells => parseExportedRow(smallNames, cells) }
    } else {
      const mayMatter = width === 1 || options.schemaOf('value').schema !== null
      if (mayMatter && !nullCells && !this.#hasEmptyText && hasQuotedEmpty) {
        options.note('"" is read as a missing value. If it is empty text, add --null-cells unquoted')
      }
      const data = rows.filter(row => !this.#isBlank(row))
      const sample = data.map(({ cells }) => this.#trimmed(cells)).filter(cells => !this.#isHeader(cells))
      this.#rows = rowReader({ delimiter, names, rows: sample }, options)
    }
    this.#copy = options.isVerbatim('value') && !this.#isSpaced && !this.#needsNames ? this.#rows.copy : undefined
  }

  entriesOf(rows: readonly Piece[]): InputEntry[] {
    const read = (row: Piece) => this.#read(row)
    return rows
      .filter(row => row.line > this.#headerLine && !this.#isBlank(row))
      .map(row => new PieceEntry(row, read, this.#rows.isPlainData))
  }

  #isBlank({ bytes }: Pick<Piece, 'bytes'>): boolean {
    if (this.#isFenced && bytes.length === FENCE.length && bytes.toString() === FENCE) return true
    if (this.#keepsNullRows) return bytes.length === 0 && this.#names.length > 1
    // Fast path: a row with an ASCII letter or digit is not blank.
    for (let at = 0; at < bytes.length; at++) {
      const byte = bytes[at]!
      if ((byte >= 0x30 && byte <= 0x39) || (byte >= 0x41 && byte <= 0x7a)) return false
    }
    const cells = splitCells(bytes.toString(), this.#delimiter)
    if (typeof cells === 'string' || !isBlank(cells)) return false
    return !this.#hasEmptyText || cells.length < this.#names.length || !cells.includes('')
  }

  #isHeader(cells: readonly Cell[]): boolean {
    return this.#names.length > 1 && this.#names.every((name, at) => (cells[at] ?? '').trim() === name)
  }

  #read(row: Piece): RecordInput {
    const names = this.#names
    const text = utf8Text(row.bytes)
    const value = this.#copy !== undefined && this.#isOrdinary(text) ? this.#copy(row.bytes, text) : undefined
    if (value !== undefined) return { key: null, value, headers: NO_HEADERS }

    const cells = this.#cellsOf(text)
    if (this.#isHeader(cells)) throw new FormatError('the header appears again')
    if (cells.length < names.length || cells.some((cell, at) => at >= names.length && cell?.trim())) {
      const own = cells.length === 1 ? '1 cell' : `${cells.length} cells`
      const counts = `the row has ${own}, but the header on line ${this.#headerLine} has ${names.length}`
      const isWide = cells.length > names.length
      throw new FormatError(isWide ? `${counts}. A cell with the delimiter needs quotes. ${OTHER_HEADER}` : counts)
    }
    const unnamed = this.#needsNames ? names.findIndex((name, at) => name === '' && cells[at]?.trim()) : -1
    // Allow an unnamed first column in an export, because pandas and R add one for the row numbers.
    if (unnamed >= 0 && !(this.#isExport && unnamed === 0)) {
      const advice =
        unnamed === 0 ? 'If it has the row numbers of pandas, save the file with index=False' : OTHER_HEADER
      const problem = `column ${unnamed + 1} has no name in the header on line ${this.#headerLine}`
      throw new FormatError(`${problem}. ${advice}${this.#isExport ? '' : '. --columns chooses the columns to import'}`)
    }
    if (!this.#hasTotals && cells.some(cell => !cell) && TOTAL.test(cells[0] ?? '')) {
      this.#hasTotals = true
      this.#note(`line ${row.line} looks like a row of totals, but is read as a record too`)
    }
    return this.#rows.read(this.#hasEmptyText || !cells.includes('') ? cells : cells.map(cell => cell || null))
  }

  /** Whether a row without quotes is certainly neither the header nor a row of totals. */
  #isOrdinary(text: string): boolean {
    const end = text.indexOf(this.#delimiter)
    const first = end < 0 ? text : text.slice(0, end)
    return first.trim() !== this.#names[0] && !TOTAL.test(first)
  }

  #cellsOf(text: string): readonly Cell[] {
    const cells = splitCells(text, this.#delimiter)
    if (typeof cells === 'string') throw new FormatError(cells)
    return this.#trimmed(cells)
  }

  #trimmed(cells: readonly Cell[]): readonly Cell[] {
    return this.#isSpaced ? cells.map(cell => cell && (cell.replace(/^ +/, '') || null)) : cells
  }
}

function readNames(cells: readonly Cell[], { headerLine }: CsvOptions): string[] {
  const names = cells.map(cell => cell?.trim() ?? '')
  while (names.at(-1) === '') names.pop()
  const seen = new Set<string>()
  for (const name of names.filter(name => name !== '')) {
    if (headerLine === undefined && NOT_A_NAME.test(name)) {
      throw new FormatError(
        `expected a header, but ${shown(name)} looks like data. Name the line of the header with --header-line, ` +
          'or write each line as it is with --format lines',
      )
    }
    if (/^(```|~~~)/.test(name)) throw new FormatError('remove the Markdown fence')
    if (seen.has(name)) throw new FormatError(`the header has the column ${shown(name)} twice`)
    seen.add(name)
  }
  return names
}
