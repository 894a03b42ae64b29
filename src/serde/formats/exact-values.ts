/** Converts JSON values for Avro and Protobuf, and detects values that a field's type cannot store exactly. */

import { shortestFloat, toDecimal } from './java-numbers.js'
import { isReadableNumber, type Json, JsonNumber, textOf } from './json-text.js'

/** The most digits that `toExponential` prints. */
const FLOAT_DIGITS_MAX = 101
const PLAIN_FRACTION = /\.\d*[1-9]$/
export const NON_FINITE: readonly Json[] = ['NaN', 'Infinity', '-Infinity']

/** Parses a number such as "12.50", "+007" or ".5e3". */
export function numberInText(text: string): JsonNumber | undefined {
  const [, sign, whole = '', fraction = '', exponent = ''] = /^([+-]?)(\d*)(?:\.(\d*))?([eE].*)?$/.exec(text) ?? []
  if (whole === '' && fraction === '') return undefined
  const json = `${sign === '-' ? '-' : ''}${whole.replace(/^0+/, '') || '0'}${fraction && `.${fraction}`}${exponent}`
  return isReadableNumber(json) ? new JsonNumber(json) : undefined
}

/** Returns a JSON number as it is, or parses a string as a number. */
export function numberOf(value: Json): JsonNumber | undefined {
  if (typeof value === 'string') return numberInText(value)
  return value instanceof JsonNumber ? value : undefined
}

/** Returns `number * 10 ** scale`, or undefined if that is not an integer or exceeds `digitsMax` digits. */
export function scaledInteger(number: JsonNumber, scale: number, digitsMax: number): bigint | undefined {
  const { digits, exponent } = significantPart(number.text)
  if (digits === '') return 0n
  const zeros = exponent + scale
  if (zeros < 0 || digits.length + zeros > digitsMax) return undefined
  return BigInt(`${number.text.startsWith('-') ? '-' : ''}${digits}${'0'.repeat(zeros)}`)
}

type FloatKind = 'float' | 'double'

/**
 * Returns an error message if a float or double cannot hold the number. A fraction may be rounded, as in every
 * serializer. An integer must stay exact, because it is often an id. Underflow to zero and overflow are errors.
 */
export function floatProblem(number: JsonNumber, kind: FloatKind): string | undefined {
  if (kind === 'double' && number.shortValue !== undefined) return undefined
  const stored = storedAs(kind, number)
  if (!Number.isFinite(stored)) return `the number is too large for a ${kind}`
  if (stored !== 0 && PLAIN_FRACTION.test(number.text)) return undefined
  if (keepsDigits(number, kind) || (stored !== 0 && significantPart(number.text).exponent < 0)) return undefined
  return `a ${kind} would round the number to ${shortestText(kind, stored)}`
}

/** Whether the number prints with the same digits after being stored. In a float, 0.1 does; 1234567.89 does not. */
export function keepsDigits(number: JsonNumber, kind: FloatKind): boolean {
  if (kind === 'double' && number.shortValue !== undefined) return true
  const stored = storedAs(kind, number)
  if (!Number.isFinite(stored)) return false
  const shortest = shortestText(kind, stored)
  if (shortest === number.text) return true
  const given = significantPart(number.text)
  const rounded = stored.toExponential(Math.min(Math.max(given.digits.length, 1), FLOAT_DIGITS_MAX) - 1)
  return [shortest, String(stored), rounded]
    .map(significantPart)
    .some(({ digits, exponent }) => digits === given.digits && exponent === given.exponent)
}

/**
 * Whether every reader gets the same number back. This asks more than `keepsDigits`: Python and JavaScript widen a
 * float to a double, so they read 0.1 as 0.10000000149, and 123456790 as 123456792.
 */
export function holdsExactly(number: JsonNumber, kind: FloatKind): boolean {
  if (storedAs(kind, number) !== number.value || !keepsDigits(number, 'double')) return false
  return !number.isInteger || BigInt(number.value) === BigInt(number.text)
}

function storedAs(kind: FloatKind, { value }: JsonNumber): number {
  return kind === 'float' ? Math.fround(value) : value
}

function shortestText(kind: FloatKind, stored: number): string {
  return String(kind === 'float' ? shortestFloat(stored) : stored)
}

/** Returns an error message if the text has an unpaired surrogate, which UTF-8 cannot encode. */
export function unicodeProblem(text: string): string | undefined {
  return text.isWellFormed() ? undefined : 'the text has half of a surrogate pair'
}

/** The magnitude of a number as `digits * 10 ** exponent`, without zeros at either end. Zero has no digits. */
function significantPart(text: string): { digits: string; exponent: number } {
  const { unscaled, scale } = toDecimal(new JsonNumber(text))
  const all = String(unscaled < 0n ? -unscaled : unscaled)
  let length = all.length
  while (all[length - 1] === '0') length--
  return { digits: all.slice(0, length), exponent: length === 0 ? 0 : all.length - length - scale }
}

/** Parses `{"hex": …}` or `{"text": …}`. Returns the bytes, an error message, or undefined for other values. */
export function labelledBytes(value: Json, mayBeText: boolean): Buffer | string | undefined {
  if (!(value instanceof Map) || value.size !== 1) return undefined
  const text = mayBeText ? textOf(value, 'text') : undefined
  if (text !== undefined) return unicodeProblem(text) ?? Buffer.from(text)
  const hex = textOf(value, 'hex')
  if (hex === undefined) return undefined
  return hex.length % 2 === 0 && !/[^\da-f]/i.test(hex)
    ? Buffer.from(hex, 'hex')
    : 'expected pairs of hexadecimal digits'
}
