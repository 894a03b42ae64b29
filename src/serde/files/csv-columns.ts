/** Converts CSV rows to records. Columns are either value fields (`amount`) or record paths (`key`, `value.amount`). */
import { listed, shown } from '../../base/place.js'
import { parseFieldPath } from '../fields.js'
import { type FieldType, FormatError, type ParsedSchema, unlessInvalid } from '../formats/format.js'
import type { Part } from '../types.js'
import { escapeCell, unescapeCell } from './cells.js'
import { areNumbers, type CellReader, typedReader, untypedReader } from './csv-cells.js'
import { type DecimalMark, provenMark, refuseRounded } from './csv-numbers.js'
import type { Cell } from './csv-splitter.js'
import type { Note } from './entries.js'
import { isJson, joinObject } from './json-parts.js'
import { describeMissing, inField, type PartInput, parseColumnTime, type RecordInput } from './record-input.js'

export interface ColumnOptions {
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
}

interface Leaf {
  readonly column: Column
  readonly read: CellReader
}

/** An object in the key or value. Each member is a column or a nested object. */
interface Branch {
  readonly members: Map<string, Branch | Leaf>
  readonly isNullable: boolean
}

/**
 * Matches a dot that is punctuation, not the separator of a nested field: a dot between digits, beside a space or in
 * brackets, as in `PM2.5` and `Avg. price`.
 */
const PUNCTUATION = /\d\.\d|\s\.|\.\s|[([][^()[\]]*\./
const NUMERIC: readonly unknown[] = ['integer', 'decimal', 'float']

/**
 * Throws FormatError if any column option is set. Call it when the input is an export of whole records, to which these
 * options do not apply.
 */
export function refuseColumnOptions(options: ColumnOptions): void {
  const { keyColumn, timestampColumn, textColumns, decimalMark, columnDots, nullCells } = options
  if ((keyColumn ?? timestampColumn ?? textColumns ?? decimalMark ?? columnDots ?? nullCells) === undefined) return
  throw new FormatError('the input is an export of whole records, so the flags for columns do not apply')
}

/** Creates a row-to-record converter. An invalid header, or later an invalid row, throws FormatError. */
export function rowReader(table: Table, options: ColumnOptions): (cells: readonly Cell[]) => RecordInput {
  const { keyColumn, timestampColumn, textColumns = [] } = options
  const { names } = table
  for (const name of [keyColumn, timestampColumn, ...textColumns]) {
    if (name === undefined || names.includes(name)) continue
    const index = `column 1 has no name; if it is the index of pandas, use to_csv(index_label="${shown(name)}")`
    throw new FormatError(describeMissing('column', name, names) + (names[0] === '' ? ` (${index})` : ''))
  }
  const isLiteral = options.columnDots === 'literal' && names.some(name => name.includes('.'))
  const paths = isLiteral ? undefined : recordPaths(names)
  if (paths !== undefined) options.note('the columns are read as parts of the record, such as its key and its value')
  const plain = (cells: readonly Cell[]) => (paths === undefined ? cells : cells.map(unprotected))
  const columns = typed(paths ?? valuePaths(names, options), options)
  const rows = table.rows.map(plain)
  const sampleOf = ({ index }: Column) => rows.map(cells => cells[index]?.trim() ?? '').filter(cell => cell !== '')
  const fields = columns.filter(({ root, steps }) => (root === 'key' || root === 'value') && steps.length > 0)
  const mark =
    options.decimalMark ?? (paths === undefined ? inferDecimalMark(table, fields, sampleOf, textColumns) : '.')
  const readerOf = (column: Column): CellReader => {
    const { name, type } = column
    const hasNulls = options.nullCells !== undefined
    const missing = hasNulls && type?.isNullable !== false ? null : ''
    if (textColumns.includes(name)) return cell => JSON.stringify(cell ?? missing)
    const note: Note = text => options.note(`the column ${shown(name)} ${text}`)
    if (type !== undefined) return typedReader(type, mark, sampleOf(column), note)
    const read = untypedReader(sampleOf(column), mark, hasNulls, note)
    return paths === undefined ? read : cell => (cell && /^[[{]/.test(cell) && isJson(cell) ? cell : read(cell))
  }
  const whole = (root: string, name?: string) =>
    name === undefined ? columns.find(one => one.root === root && one.steps.length === 0)?.index : names.indexOf(name)
  const partReader = (part: Part, index: number | undefined) => {
    const own = fields.filter(({ root }) => root === part)
    // A column with the whole key or value takes precedence over the columns of its fields.
    if (index !== undefined || own.length === 0) return (cells: readonly Cell[]) => wholePart(names, cells, index)
    const tree = buildTree(own, readerOf, steps => typeAt(options, part, steps)?.isNullable === true)
    return (cells: readonly Cell[]): PartInput => ({ kind: 'json', text: buildJson(tree, cells) })
  }
  const [key, value] = [partReader('key', whole('key', keyColumn)), partReader('value', whole('value'))]
  const [time, partition] = [whole('timestamp', timestampColumn), whole('partition')]
  const headers = columns.filter(({ root }) => root === 'headers')
  return given => {
    const cells = plain(given)
    const number = (index: number | undefined, read: (cell: string) => number) =>
      index === undefined || !cells[index]?.trim()
        ? undefined
        : inField(names[index]!, () => read(cells[index]!.trim()))
    return {
      key: key(cells),
      value: value(cells),
      headers: headers
        .filter(({ index }) => cells[index] !== null)
        .map(({ index, steps }) => ({ key: steps[0]!, value: Buffer.from(cells[index]!) })),
      timestamp: number(time, parseColumnTime),
      partition: number(partition, cellPartition),
    }
  }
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
  const { schema } = options.schemaOf('value')
  const columns = names.flatMap((name, index) => {
    const steps = isNested(name, options) ? name.split('.') : [name]
    const isChosen = name === options.keyColumn || name === options.timestampColumn
    // The key and timestamp columns are also copied into the value, unless the value's schema lacks that field.
    const isLeftOut = isChosen && schema !== null && typeAt(options, 'value', steps) === undefined
    return name === '' || isLeftOut ? [] : [{ index, name, root: 'value', steps }]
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

function typed(columns: readonly Column[], options: ColumnOptions): Column[] {
  return columns.map(column => {
    const { root, steps } = column
    return root === 'key' || root === 'value' ? { ...column, type: typeAt(options, root, steps) } : column
  })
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
  const proofs = numeric.flatMap(column => sampleOf(column).map(cell => ({ column, cell, mark: provenMark(cell) })))
  const first = proofs.find(({ mark }) => mark !== undefined)
  if (first === undefined) {
    return delimiter === ',' && !proofs.some(({ cell }) => cell.includes(',')) ? '.' : undefined
  }
  if (first.mark === '.' || delimiter === ';' || first.column.type !== undefined) return first.mark
  throw new FormatError(
    `${first.cell} in the column ${shown(first.column.name)} may be a number or text; ` +
      'add --decimal-mark comma, or name the column with --text-columns',
  )
}

function buildTree(
  columns: readonly Column[],
  readerOf: (column: Column) => CellReader,
  isNullable: (steps: readonly string[]) => boolean,
): Branch {
  const root: Branch = { members: new Map(), isNullable: false }
  for (const column of columns) {
    let { members } = root
    for (const [depth, step] of column.steps.entries()) {
      const isLast = depth === column.steps.length - 1
      const found = members.get(step)
      if (found !== undefined && (isLast || 'column' in found)) {
        throw new FormatError(`the column ${shown(column.name)} and another one both fill the field ${shown(step)}`)
      }
      if (isLast) members.set(step, { column, read: readerOf(column) })
      else {
        const branch = found ?? { members: new Map(), isNullable: isNullable(column.steps.slice(0, depth + 1)) }
        members.set(step, branch)
        members = (branch as Branch).members
      }
    }
  }
  return root
}

function buildJson(branch: Branch, cells: readonly Cell[]): string {
  if (branch.isNullable && isEmpty(branch, cells)) return 'null'
  const members: [string, string][] = []
  for (const [name, member] of branch.members) {
    const json =
      'column' in member
        ? inField(member.column.name, () => member.read(cells[member.column.index] ?? null))
        : buildJson(member, cells)
    if (json !== undefined) members.push([name, json])
  }
  return joinObject(members)
}

function isEmpty(node: Branch | Leaf, cells: readonly Cell[]): boolean {
  if ('column' in node) return cells[node.column.index] === null
  return [...node.members.values()].every(member => isEmpty(member, cells))
}

function wholePart(names: readonly string[], cells: readonly Cell[], index: number | undefined): PartInput {
  if (index === undefined || cells[index] === null) return null
  inField(names[index]!, () => refuseRounded(cells[index]!))
  return { kind: 'text', text: cells[index]! }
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
