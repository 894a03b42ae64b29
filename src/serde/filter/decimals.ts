/**
 * Arithmetic for filters. Integers, decimals and doubles act as one type, without overflow or binary rounding. A double
 * is treated as its displayed decimal value, so a field shown as 0.1 always equals the literal 0.1.
 */
import { plainDecimal } from '../formats/java-numbers.js'
import { ExactDecimal } from '../formats/values.js'
import type { Operand } from './operands.js'

export type Numeric = bigint | number | ExactDecimal
export type Arithmetic = '+' | '-' | '*' | '/' | '%'

/** The limit on a number's digit count and exponent. It bounds the time of each operation. */
export const DIGITS_MAX = 1000
/** Division keeps this many decimal places, plus one for each digit of the divisor. */
const QUOTIENT_DIGITS = 40
const LIMIT = 10n ** BigInt(DIGITS_MAX)
const NEGATIVE_LIMIT = -LIMIT
const NUMBER = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$/

const powers: bigint[] = []

function power(exponent: number): bigint {
  return exponent > 400 ? 10n ** BigInt(exponent) : (powers[exponent] ??= 10n ** BigInt(exponent))
}

export function isNumeric(operand: Operand | undefined): operand is Numeric {
  return typeof operand === 'bigint' || typeof operand === 'number' || operand instanceof ExactDecimal
}

/** Parses a number such as "12.50", "+007" or "1e3". */
export function parseDecimal(text: string): bigint | ExactDecimal | undefined {
  const match = text.length > DIGITS_MAX ? null : NUMBER.exec(text)
  if (match === null) return undefined
  const [, sign, whole, fraction = '', exponent] = match
  const unscaled = BigInt(sign! + whole + fraction)
  if (fraction === '' && exponent === undefined) return unscaled
  return new ExactDecimal(unscaled, fraction.length - Number(exponent ?? 0))
}

/** Converts a number to an exact decimal. Returns undefined if it is not finite or exceeds DIGITS_MAX. */
function toExact(number: Numeric): ExactDecimal | undefined {
  const value = typeof number === 'number' ? parseDecimal(String(number)) : number
  const exact = typeof value === 'bigint' ? new ExactDecimal(value, 0) : value
  if (exact === undefined || Math.abs(exact.scale) > DIGITS_MAX) return undefined
  return exact.unscaled < LIMIT && exact.unscaled > NEGATIVE_LIMIT ? exact : undefined
}

function scaledTo(scale: number, number: ExactDecimal): bigint {
  return scale === number.scale ? number.unscaled : number.unscaled * power(scale - number.scale)
}

/** The cost of an operation on a number, in steps of the budget. */
export function stepsOf(number: Numeric): number {
  if (typeof number === 'number') return number === 0 || Math.abs(Math.log10(Math.abs(number))) < 40 ? 20 : 500
  const unscaled = typeof number === 'bigint' ? number : number.unscaled
  const isSmall = Math.abs(Number(unscaled)) < 1e80 && (typeof number === 'bigint' || Math.abs(number.scale) < 80)
  return isSmall ? 3 : 500
}

export function orderOf<T extends bigint | number | string>(left: T, right: T): number {
  return left < right ? -1 : left > right ? 1 : left === right ? 0 : Number.NaN
}

/** Returns -1, 0 or 1 for the order, NaN if either number is NaN, and undefined if one exceeds DIGITS_MAX. */
export function compareNumbers(left: Numeric, right: Numeric): number | undefined {
  if (typeof left === typeof right && typeof left !== 'object') return orderOf(left, right as bigint | number)
  if (typeof left === 'number' && !Number.isFinite(left)) return Math.sign(left)
  if (typeof right === 'number' && !Number.isFinite(right)) return -Math.sign(right)
  const [one, other] = [toExact(left), toExact(right)]
  if (one === undefined || other === undefined) return undefined
  const scale = Math.max(one.scale, other.scale)
  return orderOf(scaledTo(scale, one), scaledTo(scale, other))
}

/** Applies an arithmetic operator. Returns the result, or an error message. */
export function calculate(operator: Arithmetic, left: Numeric, right: Numeric): Numeric | string {
  const [one, other] = [toExact(left), toExact(right)]
  if (one === undefined || other === undefined) return `a number is not finite or has more than ${DIGITS_MAX} digits`
  if (other.unscaled === 0n && (operator === '/' || operator === '%')) return 'division by zero'
  const result = calculateExactly(operator, one, other)
  return result.scale === 0 ? result.unscaled : result
}

function calculateExactly(operator: Arithmetic, left: ExactDecimal, right: ExactDecimal): ExactDecimal {
  if (operator === '*') return new ExactDecimal(left.unscaled * right.unscaled, left.scale + right.scale)
  const scale = Math.max(left.scale, right.scale)
  const [one, other] = [scaledTo(scale, left), scaledTo(scale, right)]
  if (operator === '+') return new ExactDecimal(one + other, scale)
  if (operator === '-') return new ExactDecimal(one - other, scale)
  if (operator === '%') return new ExactDecimal(one % other, scale)
  if (one % other === 0n) return new ExactDecimal(one / other, 0)
  const digits = QUOTIENT_DIGITS + String(other < 0n ? -other : other).length
  const quotient = String((one * power(digits)) / other)
  let zeros = 0
  while (quotient[quotient.length - 1 - zeros] === '0') zeros++
  return new ExactDecimal(BigInt(quotient.slice(0, quotient.length - zeros)), digits - zeros)
}

export function negated(number: Numeric): Numeric {
  return number instanceof ExactDecimal ? new ExactDecimal(-number.unscaled, number.scale) : -number
}

/** Truncates `number * 10 ** shift` to an integer. Returns undefined if it is not finite or exceeds DIGITS_MAX. */
export function truncated(number: Numeric, shift = 0): bigint | undefined {
  const exact = toExact(number)
  if (exact === undefined) return undefined
  return exact.scale > shift ? exact.unscaled / power(exact.scale - shift) : scaledTo(shift, exact)
}

/** Formats a number. Returns undefined if it exceeds DIGITS_MAX. */
export function numericText(number: Numeric): string | undefined {
  if (typeof number === 'number') return String(number)
  const exact = toExact(number)
  const scale = Math.max(exact?.scale ?? 0, 0)
  return exact && plainDecimal(scaledTo(scale, exact), scale)
}
