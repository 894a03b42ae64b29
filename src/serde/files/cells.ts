/**
 * Escapes exported CSV cells, so that a spreadsheet neither runs nor converts them. `unescapeCell` restores the exact
 * text. The ' and " below are part of the cell's content, because spreadsheets drop CSV's own quoting when they save.
 *
 *   (empty)     null
 *   '007        text that could pass for a formula, a number or a date
 *   "a\nb"      a JSON string: for text that is empty, has control characters, or begins with ' or "
 */

import { printable } from '../../runtime/text.js'
import { FormatError } from '../formats/format.js'
import { isJson } from './json-parts.js'

/** Longer text is quoted. If Excel cuts the cell at 32,767 characters, an import notices the missing end quote. */
const UNQUOTED_LENGTH_MAX = 32_000
/** Matches a semicolon before a formula. Some spreadsheets split the cell there, and would run the formula. */
const INNER_FORMULA = /;(?=[\s"\\]*[=+\-@＝＋－＠])/g
const NEEDS_QUOTES = /^$|^['"\s]|\s$/
/** Integers that need no escaping. Spreadsheets save larger ones with an exponent, which loses digits. */
const SMALL_INTEGER = /^(0|[1-9]\d{0,10})$/
const UTC_TIME_OR_UUID = /^(\d{4}-\d\d-\d\dT[\d:.]+Z|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12})$/
const TEXT_START = /^[\p{L}[{]/u
const TRUTH = /^(true|false|wahr|falsch|vrai|faux|verdadero|verdadeiro|falso|vero|waar|onwaar|истина|ложь)$/i
const MONTHS =
  'jan|ene|gen|f[eé][bv]|m[aäe][ryig]|mrt|a[pbv]r|ju[nli]|giu|lug|aug|ago|aoû|se[pt]|o[ckut]t|nov|d[eéi][cz]'
const DATE_OR_AMOUNT = new RegExp(String.raw`^((${MONTHS})\p{L}{0,7}[ ./-]*|\p{L}{1,3}(\.? |\$ ?))\d[\d ,./:-]*$`, 'iu')

export function escapeCell(text: string | null): string {
  if (text === null) return ''
  const isCuttable = text.length > UNQUOTED_LENGTH_MAX
  if (isCuttable || NEEDS_QUOTES.test(text) || printable(text) !== text || text.search(INNER_FORMULA) >= 0) {
    return printable(JSON.stringify(text)).replace(INNER_FORMULA, '\\u003b')
  }
  if (SMALL_INTEGER.test(text) || UTC_TIME_OR_UUID.test(text)) return text
  return TEXT_START.test(text) && !TRUTH.test(text) && !DATE_OR_AMOUNT.test(text) ? text : `'${text}`
}

/** Decodes a cell from `escapeCell`, even if a spreadsheet has dropped the leading apostrophe. Throws FormatError. */
export function unescapeCell(cell: string): string | null {
  if (cell === '') return null
  if (cell[0] !== '"') return cell[0] === "'" ? cell.slice(1) : cell
  if (isJson(cell)) return JSON.parse(cell)
  throw new FormatError('a cell that begins with " must be a JSON string; a spreadsheet may have cut it')
}
