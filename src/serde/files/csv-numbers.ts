/** Parses numbers as spreadsheets save them, with a decimal point or comma and with thousands separators. */
import { FormatError } from '../formats/format.js'

export type DecimalMark = '.' | ','

const PATTERNS: Readonly<Record<DecimalMark, RegExp>> = {
  '.': /^([+\u2212-]?)(\d*|[1-9]\d{0,2}(?:[,'’ \u00a0\u202f]\d{3})+)(?:\.(\d+))?([eE][+-]?\d{1,3})?$/,
  ',': /^([+\u2212-]?)(\d*|[1-9]\d{0,2}(?:[.'’ \u00a0\u202f]\d{3})+)(?:,(\d+))?([eE][+-]?\d{1,3})?$/,
}
/** Matches text such as 1.23457E+18, which Excel saves for an integer of twelve or more digits. */
const ROUNDED = /^-?\d([.,]\d{1,5})?E\+(1[1-9]|[2-9]\d)$/

/** Converts a cell to a JSON number, using the given decimal mark. Returns undefined if it is not a number. */
export function numberWith(mark: DecimalMark, cell: string): string | undefined {
  const [, sign, whole = '', fraction, exponent = ''] = PATTERNS[mark].exec(cell) ?? []
  if (whole === '' && fraction === undefined) return undefined
  // A number with an exponent has no thousands separators, so 1.234e-05 is not ambiguous.
  if (exponent !== '' && /\D/.test(whole)) return undefined
  const digits = whole.replace(/\D/g, '').replace(/^0+/, '') || '0'
  return `${sign && sign !== '+' ? '-' : ''}${digits}${fraction === undefined ? '' : `.${fraction}`}${exponent}`
}

/** Returns the decimal mark of a cell if it is unambiguous, as in 12,50 but not in 1,250. */
export function provenMark(cell: string): DecimalMark | undefined {
  if (!/[.,]/.test(cell)) return undefined
  const marks = (['.', ','] as const).filter(mark => numberWith(mark, cell) !== undefined)
  return marks.length === 1 && cell.includes(marks[0]!) ? marks[0] : undefined
}

/**
 * Converts a cell to a JSON number, or returns undefined if it is not a number. Throws FormatError if the cell's
 * decimal mark differs from `mark`, or if `mark` is unknown and the cell is ambiguous.
 */
export function parseNumber(cell: string, mark: DecimalMark | undefined): string | undefined {
  const own = mark && numberWith(mark, cell)
  if (own !== undefined) return own
  const [withPoint, withComma] = [numberWith('.', cell), numberWith(',', cell)]
  if (withPoint === withComma) return withPoint
  if (mark !== undefined) {
    throw new FormatError(`${cell} does not have the decimal mark '${mark}'; if it is text, add --text-columns`)
  }
  if (withPoint === undefined || withComma === undefined) return withPoint ?? withComma
  throw new FormatError(`${cell} may be ${withPoint} or ${withComma}; add --decimal-mark point or --decimal-mark comma`)
}

/** Throws FormatError if the cell looks like a long id that a spreadsheet has rounded. */
export function refuseRounded(cell: string): void {
  if (cell[cell.length - 3] === '+' && ROUNDED.test(cell)) {
    throw new FormatError(`${cell} seems to be a long number that a spreadsheet has rounded; save the column as text`)
  }
}
