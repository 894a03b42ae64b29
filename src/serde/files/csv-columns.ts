/** Converts CSV rows to records. Columns are either value fields (`amount`) or record paths (`key`, `value.amount`). */
import { entryOf, groupBy } from '../../base/lists.js'
import { listed, shown } from '../../base/place.js'
import { shellWord } from '../../runtime/text.js'
import { parseFieldPath } from '../fields.js'
import { type FieldType, FormatError, type ParsedSchema, unlessInvalid } from '../formats/format.js'
import type { Part } from '../types.js'
import { escapeCell, unescapeCell } from './cells.js'
import { describeMissing, findName, fittingNames, hasField, similarName } from './column-names.js'
import { areNumbers, type CellReader, NUMERIC, typedReader, untypedReader } from './csv-cells.js'
import { type DateColumn, type DateOptions, DateReader } from './csv-dates.js'
import { type DecimalMark, provenMark, refuseRounded } from './csv-numbers.js'
import type { Cell } from './csv-splitter.js'
import type { InputEntry, Note } from './entries.js'
import { isJson } from './json-parts.js'
import { type RowCopier, rowCopier } from './plain-rows.js'
import { errorIn, inField, NO_HEADERS, type PartInput, parseColumnTime, type RecordInput } from './record-input.js'

export interface ColumnOptions extends DateOptions {
  /** The columns to import. The key and the timestamp may come from others. */
  readonly columns?: readonly string[] | undefined
  readonly keyColumn?: string | undefined
  readonly timestampColumn?: string | undefined
  readonly textColumns?: readonly string[] | undefined
  readonly decimalMark?: DecimalMark | undefined
  /** Whether a dot in a column name separates nested fields. By default, this is decided for each column separately. */
  readonly columnDots?: 'nested' | 'literal' | undefined
  /**
   * Which CSV cells are imported as null: 'unquoted' means empty cells without quotes, and 'empty' also includes `""`.
   * If this option is not set, a text column without a schema gets empty strings instead of nulls.
   */
  readonly nullCells?: 'unquoted' | 'empty' | undefined
  readonly schemaOf: (part: Part) => { readonly schema: ParsedSchema | null; readonly message: string | undefined }
  readonly note: Note
}

export interface Table {
  readonly delimiter: string
  /** The column names from the header. An unnamed column has the empty string. */
  readonly names: readonly string[]
  /** The first data rows, as a sample. */
  readonly rows: readonly (readonly Cell[])[]
}

interface Column {
  readonly index: number
  readonly name: string
  readonly root: string
  readonly steps: readonly string[]
  readonly type?: FieldType | undefined
  /** Set if the schema refuses the column. It is a suggestion for a misspelled name, or the empty string. */
  readonly refusal?: string
}

/** How a file writes its cells. */
interface Notation {
  readonly mark: DecimalMark | undefined
  readonly dates: DateReader
  /** Whether the columns are record paths, as `consume --columns` writes them. */
  readonly hasPaths: boolean
}

type Row = readonly Cell[]

export interface RowReader extends Pick<InputEntry, 'isPlainData'> {
  read(cells: Row): RecordInput
  /** The fast path for the value, if a record has nothing else and each column is one of its top-level fields. */
  readonly copy?: RowCopier | undefined
}

/**
 * Matches a dot that is punctuation, not the separator of a nested field: a dot between digits, beside a space or in
 * brackets, as in `PM2.5` and `Avg. price`.
 */
const PUNCTUATION = /\d\.\d|\s\.|\.\s|[([][^()[\]]*\./
export const OTHER_HEADER = 'If the header is on another line, add --header-line'
const COLUMN_OPTIONS = ['columns', 'keyColumn', 'timestampColumn', 'textColumns', 'columnDots', 'nullCells'] as const
const CELL_OPTIONS = ['decimalMark', 'dateFormat', 'timeZone'] as const

/**
 * Throws FormatError if any column option is set. Call it when the input is an export of whole records, to which these
 * options do not apply.
 */
export function refuseColumnOptions(options: ColumnOptions): void {
  if ([...COLUMN_OPTIONS, ...CELL_OPTIONS].every(name => options[name] === undefined)) return
  throw new FormatError('the input is an export of whole records, so the flags for columns do not apply')
}

/** Creates a row-to-record converter. An invalid header, or later an invalid row, throws FormatError. */
export function rowReader(table: Table, given: ColumnOptions): RowReader {
  const { names } = table
  const options = withHeaderNames(given, table)
  const { keyColumn, timestampColumn, textColumns = [] } = options
  const isLiteral = options.columnDots === 'literal' && names.some(name => name.includes('.'))
  const paths = isLiteral ? undefined : recordPaths(names)
  if (paths !== undefined)
    options.note('the columns are read as parts of the record, such as its key and its value', 'fact')
  const columns = (paths ?? valuePaths(names, options))
    .filter(({ name }) => options.columns?.includes(name) ?? true)
    .map(column => withType(column, names, options))
  if (options.columns !== undefined && !columns.some(({ root }) => root === 'value')) {
    throw new FormatError('--columns names no column for the value')
  }
  const whole = (root: string, name?: string) =>
    name === undefined ? columns.find(one => one.root === root && one.steps.length === 0)?.index : names.indexOf(name)
  const wholes = { key: whole('key', keyColumn), value: whole('value') }
  const [time, partition] = [whole('timestamp', timestampColumn), whole('partition')]
  // A column with the whole key or value takes precedence over the columns of its fields.
  const fields = columns.filter(({ root }) => (root === 'key' || root === 'value') && wholes[root] === undefined)
  refuseExtraColumns(fields, columns)

  const plain = (cells: Row) => (paths === undefined ? cells : cells.map(unprotected))
  const rows = table.rows.map(plain)
  const samples = new Map<number, string[]>()
  const sampleOf = ({ index }: { index: number }) =>
    entryOf(samples, index, () => rows.map(cells => cells[index]?.trim() ?? '').filter(Boolean))
  const keys = keyColumn === undefined || options.schemaOf('key').schema ? [] : sampleOf({ index: wholes.key! })
  if (keys.length > 0 && keys.every(key => /^\d+\.0$/.test(key))) {
    options.note(`keys are text, so ${shown(keys[0]!)} keeps its .0. If the keys are integers, save them without it`)
  }
  const mark =
    options.decimalMark ?? (paths === undefined ? inferDecimalMark(table, fields, sampleOf, textColumns) : '.')
  const dated = fields.filter(({ name, type }) => type?.time !== undefined && !textColumns.includes(name))
  const dates = dateReader(options, [
    ...dated.map(column => ({ kind: column.type!.time!, sample: sampleOf(column) })),
    ...(time === undefined ? [] : [{ kind: 'record-time' as const, sample: sampleOf({ index: time }) }]),
  ])
  const readers = new Map<Column, CellReader>()
  const readerOf = (column: Column) =>
    entryOf(readers, column, () => cellReader(column, sampleOf(column), { mark, dates, hasPaths: !!paths }, options))
  const partReader = (part: Part): ((cells: Row) => PartInput) => {
    const own = fields.filter(({ root }) => root === part)
    if (own.length === 0) return wholeReader(names, wholes[part], part, options)
    const build = objectBuilder(own, 0, readerOf, steps => typeAt(options, part, steps)?.isNullable === true)
    return cells => ({ kind: 'json', text: build(cells) })
  }
  const [key, value] = [partReader('key'), partReader('value')]
  const headers = columns.filter(({ root }) => root === 'headers')
  const readTime = (cell: string) => parseColumnTime(dates.read(cell, 'record-time'))
  const number = (cells: Row, index: number | undefined, read: (cell: string) => number) =>
    index === undefined || !cells[index]?.trim() ? undefined : inField(names[index]!, () => read(cells[index]!.trim()))
  const headersOf = (cells: Row) =>
    headers
      .filter(({ index }) => cells[index] !== null)
      .map(({ index, steps }) => ({ key: steps[0]!, value: Buffer.from(cells[index]!) }))
  const read = (given: Row) => {
    const cells = plain(given)
    return {
      key: key(cells),
      value: value(cells),
      headers: headers.length === 0 ? NO_HEADERS : headersOf(cells),
      timestamp: number(cells, time, readTime),
      partition: number(cells, partition, cellPartition),
    }
  }
  const isFlat = fields.length === names.length && fields.every(({ steps }) => steps.length === 1)
  const isOnlyValue = paths === undefined && (keyColumn ?? timestampColumn) === undefined
  const members = isFlat && isOnlyValue ? fields.map(column => [column.steps[0]!, readerOf(column)] as const) : null
  const copy = members === null ? undefined : rowCopier(members, table.delimiter)
  return { read, copy, isPlainData: time === undefined && headers.length === 0 }
}

function cellReader(
  column: Column,
  sample: string[],
  { mark, dates, hasPaths }: Notation,
  options: ColumnOptions,
): CellReader {
  const { name, type } = column
  const hasNulls = options.nullCells !== undefined
  const missing = hasNulls && type?.isNullable !== false ? null : ''
  if (options.textColumns?.includes(name)) return cell => JSON.stringify(cell ?? missing)
  const note: Note = text => options.note(`the column ${shown(name)} ${text}`)
  if (type === undefined) {
    const read = untypedReader(sample, mark, hasNulls, note)
    return hasPaths ? cell => (cell && /^[[{]/.test(cell) && isJson(cell) ? cell : read(cell)) : read
  }
  const [read, kind] = [typedReader(type, mark, sample, note), type.time]
  // JSON Schema does not validate `format`, so its dates are converted only on request.
  const isJsonSchema = options.schemaOf(column.root as Part).schema?.type === 'JSON'
  if (kind === undefined || (isJsonSchema && !options.dateFormat && !options.timeZone)) return read
  return cell => read(cell?.trim() ? dates.read(cell.trim(), kind) : cell)
}

/** Returns the options with each column spelled as in the header. Throws FormatError if a column is missing. */
function withHeaderNames(options: ColumnOptions, { names, rows }: Table): ColumnOptions {
  const find = (name: string) => {
    const found = findName(name, names)
    if (found !== undefined) return found
    if (fittingNames(name, rows[0]?.map(cell => cell?.trim() ?? '') ?? []).length > 0) {
      throw new FormatError(`the header has no column ${shown(name)}, but the row below it has. ${OTHER_HEADER}`)
    }
    const index = `column 1 has no name; if it is the index of pandas, use to_csv(index_label="${shown(name)}")`
    throw new FormatError(describeMissing('column', name, names) + (names[0] === '' ? ` (${index})` : ''))
  }
  const [keyColumn, timestampColumn] = [options.keyColumn, options.timestampColumn].map(name => name && find(name))
  const [columns, textColumns] = [options.columns?.map(find), options.textColumns?.map(find)]
  const dropped = textColumns?.find(name => columns?.includes(name) === false)
  if (dropped !== undefined) throw new FormatError(`--text-columns names ${shown(dropped)}, but --columns does not`)
  return { ...options, keyColumn, timestampColumn, columns, textColumns }
}

/** Throws FormatError if the schema refuses some of the `fields`. The message lists the other `columns`. */
function refuseExtraColumns(fields: readonly Column[], columns: readonly Column[]): void {
  const extra = fields.filter(({ refusal }) => refusal !== undefined)
  if (extra.length === 0) return
  const [names, isOne] = [listed(extra.map(({ name }) => name)), extra.length === 1]
  const problem = `the schema has no field for the ${isOne ? 'column' : 'columns'} ${names}`
  const hint = extra.find(({ refusal }) => refusal)?.refusal ?? '.'
  const others = columns.filter(column => !extra.includes(column)).map(({ name }) => name)
  if (others.length === 0) throw new FormatError(`${problem}${hint} ${OTHER_HEADER}`)
  const value = others.some(name => name.includes(',') || shown(name) !== name) ? 'NAMES' : shellWord(`${others}`)
  throw new FormatError(`${problem}${hint} To import only the other columns, add --columns ${value}`)
}

/** Creates the reader for the columns with dates. Throws FormatError if an option for dates would have no effect. */
function dateReader(options: DateOptions, columns: readonly DateColumn[]): DateReader {
  if (options.dateFormat !== undefined && columns.length === 0) {
    throw new FormatError('--date-format needs --timestamp-column, or a column that is a date or timestamp in a schema')
  }
  if (options.timeZone !== undefined && !columns.some(({ kind }) => kind === 'timestamp' || kind === 'record-time')) {
    throw new FormatError('--time-zone needs --timestamp-column, or a column that is a timestamp in a schema')
  }
  return new DateReader(options, columns)
}

/** Parses a header of field paths, such as `timestamp,value.amount`. Returns undefined for any other header. */
function recordPaths(names: readonly string[]): Column[] | undefined {
  const columns: Column[] = []
  for (const [index, name] of names.entries()) {
    if (name === '') continue
    const path = unlessInvalid(() => parseFieldPath(name))
    if (path === undefined) return undefined
    columns.push({ index, name, root: path.root, steps: path.steps.map(String) })
  }
  // Require a `key` column or a nested path. A table with just `timestamp` and `value` is probably ordinary data.
  const isRecord = columns.some(({ root, steps }) => root === 'key' || steps.length > 0)
  if (!isRecord || !columns.some(({ root }) => root === 'value')) return undefined
  const odd = columns.find(
    ({ name, root, steps }) => /\[\s*\d/.test(name) || (root === 'headers' && steps.length !== 1),
  )
  if (odd === undefined) return columns
  throw new FormatError(`the column ${shown(odd.name)} cannot be imported; export the default columns instead`)
}

function valuePaths(names: readonly string[], options: ColumnOptions): Column[] {
  const { schema, message } = options.schemaOf('value')
  const columns = names.flatMap((name, index) => {
    const steps = isNested(name, options) ? name.split('.') : [name]
    const isChosen = name === options.keyColumn || name === options.timestampColumn
    // The key and timestamp columns are also copied into the value, unless the value's schema lacks that field.
    const isLeftOut =
      isChosen && schema !== null && !typeAt(options, 'value', steps) && !hasField(schema, name, message, names)
    const isWanted = options.columns?.includes(name) ?? (name !== '' && !isLeftOut)
    return isWanted ? [{ index, name, root: 'value', steps }] : []
  })
  const guessed = columns.filter(({ steps }) => steps.length > 1 && typeAt(options, 'value', steps) === undefined)
  if (guessed.length > 0 && options.columnDots === undefined) {
    const titles = listed(guessed.map(({ name }) => name))
    options.note(`the dots in ${titles} make nested fields. For one field per column, add --column-dots literal`)
  }
  return columns
}

/**
 * Returns whether a column name, such as `a.b`, is the path of a nested field. The option `columnDots` takes
 * precedence. Without that option, we follow the schema if it has a matching field. If neither applies, the name is a
 * path unless one of its dots looks like punctuation.
 */
function isNested(name: string, options: ColumnOptions): boolean {
  const steps = name.split('.')
  if (options.columnDots === 'literal' || steps.includes('')) return false
  if (options.columnDots === 'nested') return true
  if (typeAt(options, 'value', [name]) !== undefined) return false
  return typeAt(options, 'value', steps) !== undefined || !PUNCTUATION.test(name)
}

/** Finds the column's field. If the schema would refuse the name, a field that differs only in case is taken. */
function withType(column: Column, names: readonly string[], options: ColumnOptions): Column {
  const { root } = column
  if (root !== 'key' && root !== 'value') return column
  const steps: string[] = []
  for (const step of column.steps) {
    const fields = typeAt(options, root, steps)?.fields
    // `@unknown` holds the unknown fields of a Protobuf message.
    const isExact = fields === undefined || fields.has(step) || step === '@unknown'
    const [name, other] = isExact ? [step] : fittingNames(step, [...fields.keys()])
    if (name === undefined || other !== undefined) return { ...column, refusal: similarName(step, [...fields!.keys()]) }
    steps.push(name)
  }
  const [declared] = fittingNames(column.name, options.schemaOf(root).schema?.fieldNames ?? [])
  if (declared !== undefined && declared !== steps[0] && typeAt(options, root, steps) === undefined) {
    options.note(`the column ${shown(column.name)} is not the schema's field ${shown(declared)}, whose case differs`)
  }
  const isTaken = steps.some((step, at) => step !== column.steps[at]) && names.includes(steps.join('.'))
  return isTaken ? { ...column, refusal: '' } : { ...column, steps, type: typeAt(options, root, steps) }
}

function typeAt(options: ColumnOptions, part: Part, steps: readonly string[]): FieldType | undefined {
  const { schema, message } = options.schemaOf(part)
  return schema?.fieldType(steps, message)
}

/** Infers the decimal mark from the first rows. If they are ambiguous, a comma-separated file uses the point. */
function inferDecimalMark(
  { delimiter }: Table,
  fields: readonly Column[],
  sampleOf: (column: Column) => string[],
  textColumns: readonly string[],
): DecimalMark | undefined {
  const numeric = fields
    .filter(({ name }) => !textColumns.includes(name))
    .filter(column => (column.type ? NUMERIC.includes(column.type.kind) : areNumbers(sampleOf(column))))
  const cells = numeric.flatMap(column => sampleOf(column).map(cell => ({ column, cell })))
  const first = cells.find(({ cell }) => provenMark(cell) !== undefined)
  if (first === undefined) return delimiter === ',' && !cells.some(({ cell }) => cell.includes(',')) ? '.' : undefined
  const mark = provenMark(first.cell)
  if (mark === '.' || delimiter === ';' || first.column.type !== undefined) return mark
  throw new FormatError(
    `${first.cell} in the column ${shown(first.column.name)} may be a number or text; ` +
      'add --decimal-mark comma, or name the column with --text-columns',
  )
}

/** Returns a function that builds the JSON object of columns whose first `depth` steps are the same. */
function objectBuilder(
  columns: readonly Column[],
  depth: number,
  readerOf: (column: Column) => CellReader,
  isNullable: (steps: readonly string[]) => boolean,
): (cells: Row) => string {
  const members = [...groupBy(columns, ({ steps }) => steps[depth]!)].map(([step, group]) => {
    const leaf = group.find(({ steps }) => steps.length === depth + 1)
    if (leaf !== undefined && group.length > 1) {
      throw new FormatError(`the column ${shown(group[1]!.name)} and another one both fill the field ${shown(step)}`)
    }
    // `join` makes flat strings, which are copied faster than the results of `+`.
    const [first, later] = ['{', ','].map(start => [start, JSON.stringify(step), ':'].join(''))
    const build = leaf ? undefined : objectBuilder(group, depth + 1, readerOf, isNullable)
    return { first: first!, later: later!, leaf, read: leaf && readerOf(leaf), build }
  })
  const mayBeNull = depth > 0 && isNullable(columns[0]!.steps.slice(0, depth))
  const isNull = (cells: Row) => columns.every(({ index }) => cells[index] === null)
  return cells => {
    if (mayBeNull && isNull(cells)) return 'null'
    let text = ''
    for (const { first, later, leaf, read, build } of members) {
      try {
        const json = leaf ? read!(cells[leaf.index] ?? null) : build!(cells)
        if (json !== undefined) text = (text === '' ? first : text + later) + json
      } catch (error) {
        throw leaf ? errorIn(leaf.name, error) : error
      }
    }
    return text === '' ? '{}' : `${text}}`
  }
}

function wholeReader(names: readonly string[], index: number | undefined, part: Part, options: ColumnOptions) {
  // Only an export of whole records proves that an empty cell was a tombstone.
  let doubtsNull = part === 'value' && options.nullCells === undefined
  return (cells: Row): PartInput => {
    if (index === undefined) return null
    if (cells[index] === null) {
      if (doubtsNull) options.note('an empty value is read as a tombstone. If it is one, add --null-cells unquoted')
      doubtsNull = false
      return null
    }
    inField(names[index]!, () => refuseRounded(cells[index]!))
    return { kind: 'text', text: cells[index]! }
  }
}

/** Reverses `escapeCell`. A cell that `escapeCell` could not have produced is returned unchanged. */
function unprotected(cell: Cell): Cell {
  const text = cell && /^['"]/.test(cell) ? unlessInvalid(() => unescapeCell(cell)) : undefined
  return typeof text === 'string' && escapeCell(text) === cell ? text : cell
}

function cellPartition(cell: string): number {
  if (!/^\d{1,9}$/.test(cell)) throw new FormatError('expected the number of a partition')
  return Number(cell)
}
