/**
 * Formats chosen fields as CSV cells for analysis. Numbers, booleans and ISO 8601 times are written bare, so that
 * spreadsheets and data frames recognize their types. All other text is escaped, so that it cannot become a formula.
 */
import { unquote } from '../../base/json-scanner.js'
import { printable } from '../../runtime/text.js'
import { type FieldPath, fieldText, followSteps } from '../fields.js'
import { decimalText } from '../formats/readable/decimals.js'
import { ExactDecimal, type Value } from '../formats/values.js'
import { Undecodable } from '../plain.js'
import type { RecordCodec } from '../record-codec.js'
import type { Part, PlacedRecord } from '../types.js'
import { escapeCell } from './cells.js'

const NUMBER_OR_BOOLEAN = /^(-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?|true|false)$/
/** A number in text that has no type. Longer ones, and codes such as 007 or 12e3, are more likely ids. */
const NUMBER_IN_TEXT = /^-?(0|[1-9]\d{0,14})(\.\d+)?([eE][+-]\d+)?$/
const CLOCK = /\d\d:\d\d:\d\d(\.\d+)?/.source
const ISO_TIME = new RegExp(String.raw`^(\d{4}-\d\d-\d\d([T ]${CLOCK}(Z|[+-]\d\d(:?\d\d)?)?)?|${CLOCK})$`)
/** Numbers that JSON shows in another form: Protobuf's 64-bit integers, infinity, and a decimal with a precision. */
const DISGUISED_NUMBER = /^("-?(\d+|Infinity)"$|\{"value":)/

/** Returns a cell for each path, without CSV's own quoting. Call `codec.load` first. */
export function formatFields(record: PlacedRecord, codec: RecordCodec, paths: readonly FieldPath[]): string[] {
  const values: Partial<Record<Part, Value | Undecodable>> = {}
  const typedNumber = ({ root, steps }: FieldPath) => {
    if (root !== 'key' && root !== 'value') return undefined
    values[root] ??= codec.value(record, root)
    const value = values[root]
    const field = value instanceof Undecodable ? undefined : followSteps(value, steps)
    if (field instanceof ExactDecimal) return decimalText(field)
    return typeof field === 'bigint' || typeof field === 'number' ? `${field}` : undefined
  }
  const isUntypedValue = ({ text }: FieldPath) =>
    text === 'value' && codec.decodingOf('value') === 'auto' && codec.content(record, 'value')?.format === 'text'
  return paths.map(path => {
    const json = fieldText(record, codec, path)
    if (json === null || json === 'null') return ''
    // The exponent gets a small letter, because an import takes 1.5E+12 for an id that a spreadsheet has rounded.
    if (NUMBER_OR_BOOLEAN.test(json)) return json.toLowerCase()
    const number = DISGUISED_NUMBER.test(json) ? typedNumber(path) : undefined
    if (number !== undefined) return number
    const text = json[0] === '"' ? unquote(json) : printable(json)
    return ISO_TIME.test(text) || (NUMBER_IN_TEXT.test(text) && isUntypedValue(path)) ? text : escapeCell(text)
  })
}
