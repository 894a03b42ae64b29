/** Converts CSV cells to JSON. The type of a column comes from the schema, or is inferred from the first rows. */
import { shown } from '../../base/place.js'
import type { FieldType } from '../formats/format.js'
import { type DecimalMark, numberWith, parseNumber, provenMark, refuseRounded } from './csv-numbers.js'
import type { Note } from './entries.js'
import { isJson } from './json-parts.js'

/** Converts a cell to JSON, or returns undefined to omit the field. Throws FormatError. */
export type CellReader = (cell: string) => string | undefined

/** Longer numbers stay text, because many consumers read JSON numbers as doubles and would round them. */
const DIGITS_MAX = 15
const SIMPLE_INTEGER = /^-?(0|[1-9]\d{0,14})$/
const BOOLEAN = /^(true|false)$/i
const TRUE = /^(true|yes|1|wahr|vrai)$/i
const FALSE = /^(false|no|0|falsch|faux)$/i

/** Whether the cell can become a JSON number without losing anything. 007, +49, 1e5 and long ids cannot. */
function isPlainNumber(cell: string, mark: DecimalMark): boolean {
  if (!/^[\u2212-]?(0(?!\d)|[1-9])[^e]*$/i.test(cell)) return false
  const number = numberWith(mark, cell)
  return number !== undefined && number.replace(/\D/g, '').length <= DIGITS_MAX
}

/**
 * Whether all non-empty cells of an untyped column are numbers. Grouped digits such as 192.168.100.200 count only if
 * some cell clearly has a fraction, because they could be IP addresses or phone numbers.
 */
export function areNumbers(cells: readonly string[]): boolean {
  const hasFraction = cells.some(cell => provenMark(cell) !== undefined)
  const isNumber = (cell: string) =>
    (hasFraction || /^[\u2212-]?\d+([.,]\d+)?$/.test(cell)) && (isPlainNumber(cell, '.') || isPlainNumber(cell, ','))
  return cells.length > 0 && cells.every(isNumber)
}

/** Creates the reader of a column whose type is inferred from `sample`. Cells of another type stay text. */
export function untypedReader(sample: readonly string[], mark: DecimalMark | undefined, note: Note): CellReader {
  const hasNumbers = areNumbers(sample)
  const others = sample.filter(cell => !areNumbers([cell]))
  // Warn if a few cells such as n/a turn a numeric column into text. Codes such as 007 need no warning.
  const odd = others.length <= sample.length / 2 ? others.find(cell => /\D/.test(cell)) : undefined
  if (!hasNumbers && odd !== undefined) note(`is read as text, because ${shown(odd)} is no plain number`)
  let isMixed = false
  const hasBooleans = sample.length > 0 && sample.every(cell => BOOLEAN.test(cell))
  return given => {
    if (hasNumbers && SIMPLE_INTEGER.test(given)) return given
    const cell = given.trim()
    refuseRounded(cell)
    if (!hasNumbers && !hasBooleans) return JSON.stringify(given)
    if (cell === '') return 'null'
    if (hasBooleans) return BOOLEAN.test(cell) ? cell.toLowerCase() : JSON.stringify(given)
    if (isPlainNumber(cell, '.') || isPlainNumber(cell, ',')) return parseNumber(cell, mark)
    if (!isMixed) note(`has numbers, but ${shown(cell)} stays text; --text-columns makes all of it text`)
    isMixed = true
    return JSON.stringify(given)
  }
}

/** Creates a cell reader for a column typed by the schema. Invalid cells stay text, so the encoder reports them. */
export function typedReader({ kind, isNullable }: FieldType, mark: DecimalMark | undefined): CellReader {
  return given => {
    const cell = given.trim()
    if (kind === 'text' && given !== '') {
      refuseRounded(cell)
      return JSON.stringify(given)
    }
    if (cell === '') return isNullable ? 'null' : kind === 'text' ? '""' : undefined
    if (kind === 'structure' && /^[[{]/.test(cell) && isJson(cell)) return cell
    if (kind === 'boolean') return TRUE.test(cell) ? 'true' : FALSE.test(cell) ? 'false' : JSON.stringify(cell)
    if (kind !== 'float') refuseRounded(cell)
    if (kind === 'structure') return JSON.stringify(given)
    if (kind === 'symbol') return JSON.stringify(cell)
    const number = parseNumber(cell, mark)
    return (kind === 'integer' ? number?.replace(/\.0+$/, '') : number) ?? JSON.stringify(cell)
  }
}
