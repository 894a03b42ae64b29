/** Converts CSV cells to JSON. The type of a column comes from the schema, or is inferred from the first rows. */
import { quote } from '../../base/json-scanner.js'
import { shown } from '../../base/place.js'
import { keepsDigits } from '../formats/exact-values.js'
import { type FieldType, FormatError } from '../formats/format.js'
import { JsonNumber } from '../formats/json-text.js'
import { type DecimalMark, numberWith, parseNumber, provenMark, refuseRounded } from './csv-numbers.js'
import type { Cell } from './csv-splitter.js'
import { arrayJson, bytesReader } from './database-cells.js'
import type { Note } from './entries.js'
import { isJson } from './json-parts.js'

/** Converts a cell to JSON, or returns undefined to omit the field. Throws FormatError. */
export interface CellReader {
  (cell: Cell): string | undefined
  /** A pattern for cells that the reader returns unchanged and without a note, or PLAIN_TEXT. */
  readonly plain?: string
}

/** Stands for the pattern of text that the reader only puts into quotes. That pattern depends on the delimiter. */
export const PLAIN_TEXT = 'text'

/** Longer integers stay text, because many consumers read JSON numbers as doubles and would round them. */
const DIGITS_MAX = 15
/** No program prints a double with more characters by default. */
const FLOAT_LENGTH_MAX = 40
const BOOLEAN = /^(true|false)$/i
const TRUE = /^(true|t|yes|1|wahr|vrai)$/i
const FALSE = /^(false|f|no|0|falsch|faux)$/i
const NAN = /^[+-]?nan$/i
const INFINITY = /^[+-]?inf(inity)?$/i
/** How programs and people write a missing value. Such cells are never converted; they only affect the notes. */
const MISSING = /^(#?n\/?a|<na>|null|none|\\N|-)$/i
/** Ids that seem to have an exponent: a code such as 12E3, or 16 to 20 digits that a spreadsheet has rounded. */
const ID_WITH_EXPONENT = /^-?\d+[eE]\d|E\+0?1[5-9]$/

export const NUMERIC: readonly unknown[] = ['integer', 'decimal', 'float']

/** The fast path for most numbers: those that are valid JSON as they are, without an exponent or too many digits. */
const SIMPLE_INTEGER = `-?(?:0|[1-9]\\d{0,${DIGITS_MAX - 1}})`
const SIMPLE_NUMBER = `${SIMPLE_INTEGER}|-?(?:0|[1-9]\\d{0,8})\\.\\d{1,6}`
const WHOLE_INTEGER = new RegExp(`^${SIMPLE_INTEGER}$`)
const WHOLE_NUMBER = new RegExp(`^(?:${SIMPLE_NUMBER})$`)

function isSimpleNumber(cell: string, mark: DecimalMark | undefined): boolean {
  return (mark === '.' ? WHOLE_NUMBER : WHOLE_INTEGER).test(cell)
}

/** Whether the cell can become a JSON number without losing anything. 007, +49, 1e5 and long ids cannot. */
function isPlainNumber(cell: string, mark: DecimalMark): boolean {
  if (!/^[\u2212-]?(0(?!\d)|[1-9])/.test(cell) || ID_WITH_EXPONENT.test(cell)) return false
  const number = numberWith(mark, cell)
  if (number === undefined) return false
  if (!/e/i.test(number) && number.replace(/\D/g, '').length <= DIGITS_MAX) return true
  return /[.e]/i.test(number) && number.length <= FLOAT_LENGTH_MAX && keepsDigits(new JsonNumber(number), 'double')
}

/**
 * Whether all non-empty cells of an untyped column are numbers. Grouped digits such as 192.168.100.200 count only if
 * some cell clearly has a fraction, because they could be IP addresses or phone numbers.
 */
export function areNumbers(cells: readonly string[]): boolean {
  const others = cells.filter(cell => !isSimpleNumber(cell, '.'))
  if (cells.length === 0 || !others.every(cell => isPlainNumber(cell, '.') || isPlainNumber(cell, ','))) return false
  const isUngrouped = (cell: string) => /^[\u2212-]?\d+([.,]\d+)?(e.+)?$/i.test(cell)
  return others.every(isUngrouped) || cells.some(cell => provenMark(cell) !== undefined)
}

/** Whether a person would take the cell for a number, as with nan, $5 and 12%. */
function looksNumeric(given: string): boolean {
  const cell = given.replace(/\s?[\p{Sc}%]\s?/u, '')
  return (numberWith('.', cell) ?? numberWith(',', cell)) !== undefined || NAN.test(cell) || INFINITY.test(cell)
}

/** Says why a column is text although at least half of its values look like numbers or booleans. */
function explainText(sample: readonly string[]): string | undefined {
  const values = sample.filter(cell => !MISSING.test(cell))
  const areMost = (test: (cell: string) => boolean) => values.filter(test).length >= Math.max(1, values.length / 2)
  if (areMost(cell => BOOLEAN.test(cell))) return `${shown(sample.find(cell => !BOOLEAN.test(cell))!)} is no boolean`
  if (new Set(values).size === 2 && values.every(cell => /^[tf]$/.test(cell))) return 't and f may be letters'
  // Codes such as 007 are meant as text, so they need no note.
  const odd = areMost(looksNumeric) ? sample.find(cell => !/^0\d+$/.test(cell) && !areNumbers([cell])) : undefined
  if (odd === undefined) return undefined
  const isLong = /^-?[\d.,]+$/.test(odd) && odd.replace(/\D/g, '').length > DIGITS_MAX
  return `${shown(odd)} ${isLong ? `has more than ${DIGITS_MAX} digits` : 'is no plain number'}`
}

/**
 * Creates the reader of a column whose type is inferred from `sample`. A cell that does not fit that type stays text.
 * In a text column, a missing value becomes null if `hasNulls` is true, and an empty string otherwise.
 */
export function untypedReader(
  sample: readonly string[],
  mark: DecimalMark | undefined,
  hasNulls: boolean,
  note: Note,
): CellReader {
  const hasNumbers = areNumbers(sample)
  const hasBooleans = sample.length > 0 && sample.every(cell => BOOLEAN.test(cell))
  let isNoted = false
  const noteOnce = (text: string) => {
    if (!isNoted) note(text)
    isNoted = true
  }
  const reason = hasNumbers || hasBooleans ? undefined : explainText(sample)
  if (reason !== undefined) noteOnce(`is read as text, because ${reason}; a schema or --text-columns sets its type`)
  const emptyForms = new Set<Cell>()
  const read: CellReader = given => {
    if (!given) {
      if (hasNumbers || hasBooleans) return 'null'
      if (hasNulls) return JSON.stringify(given)
      if (emptyForms.size < 2 && emptyForms.add(given).size === 2) {
        note('has "" and empty cells, and both become empty text. If empty cells are null, add --null-cells unquoted')
      }
      return '""'
    }
    if (hasNumbers && isSimpleNumber(given, mark)) return given
    const cell = given.trim()
    refuseRounded(cell)
    if (hasNumbers || hasBooleans) {
      if (cell === '') return 'null'
      if (hasBooleans && BOOLEAN.test(cell)) return cell.toLowerCase()
      if (hasNumbers && (isPlainNumber(cell, '.') || isPlainNumber(cell, ','))) return parseNumber(cell, mark)
      const type = hasNumbers ? 'numbers' : 'booleans'
      noteOnce(`has ${type}, but ${shown(cell)} stays text; --text-columns makes all of it text`)
    } else if (sample.length === 0 && !isNoted && cell !== '' && (looksNumeric(cell) || BOOLEAN.test(cell))) {
      noteOnce(`is read as text, because its first rows are empty; ${shown(cell)} stays text too`)
    }
    return quote(given)
  }
  if (hasNumbers) return Object.assign(read, { plain: mark === '.' ? SIMPLE_NUMBER : SIMPLE_INTEGER })
  // If the sample is empty, any cell may need a note. So only empty cells are plain then.
  return Object.assign(read, { plain: hasBooleans ? 'true|false' : sample.length === 0 ? '' : PLAIN_TEXT })
}

/** Creates a cell reader for a column typed by the schema. Invalid cells stay text, so the encoder reports them. */
export function typedReader(type: FieldType, mark: DecimalMark | undefined, sample: string[], note?: Note): CellReader {
  const { kind, isNullable, items } = type
  const readBytes = kind === 'bytes' ? bytesReader(sample, note) : undefined
  const isNumeric = NUMERIC.includes(kind)
  const readItem = items && typedReader(items, '.', [])
  return given => {
    if (given === null) return isNullable ? 'null' : kind === 'text' ? '""' : undefined
    if (isNumeric && isSimpleNumber(given, kind === 'integer' ? undefined : mark)) return given
    const cell = given.trim()
    if (kind === 'text') {
      refuseRounded(cell)
      return quote(given)
    }
    if (given === '' && (kind === 'bytes' || kind === 'text-union')) return '""'
    if (cell === '') return isNullable ? 'null' : undefined

    const isStructure = kind === 'structure' || kind === 'bytes' || kind === 'text-union'
    const converted = readBytes?.(given) ?? (readItem && arrayJson(cell, readItem))
    if (converted !== undefined) return converted
    if (isStructure && /^[[{]/.test(cell) && isJson(cell)) return cell
    if (kind === 'boolean') return TRUE.test(cell) ? 'true' : FALSE.test(cell) ? 'false' : JSON.stringify(cell)
    if (kind !== 'float') refuseRounded(cell)
    if (isStructure) return JSON.stringify(given)
    if (kind === 'symbol') return quote(cell)
    if (kind === 'float' && NAN.test(cell)) return '"NaN"'
    if (kind === 'float' && INFINITY.test(cell)) return cell[0] === '-' ? '"-Infinity"' : '"Infinity"'
    const number = parseNumber(cell, mark)
    if (number === undefined) return JSON.stringify(cell)
    return kind === 'integer' ? toInteger(number) : number
  }
}

/**
 * Removes the fraction from 7.0. pandas keeps integers as doubles if their column has an empty cell, and spreadsheets
 * always do. Throws FormatError for a number that is printed as a double and is too large to be exact in one.
 */
function toInteger(number: string): string {
  const limit = /\.\d+e/i.test(number) ? 10 ** DIGITS_MAX : number.endsWith('.0') ? 2 ** 53 : undefined
  if (limit !== undefined && Math.abs(Number(number)) >= limit) {
    throw new FormatError(`${shown(number)} seems to be a long number that was rounded; save the column as text`)
  }
  return number.replace(/\.0+$/, '')
}
