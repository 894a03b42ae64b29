/** Formats numbers as Java does. Confluent stores schemas with that formatting, and lookups compare the text. */
import { isReadableNumber, type JsonNumber } from './json-text.js'

/** A finite number as `unscaled * 10 ** -scale`. */
export function toDecimal(number: JsonNumber): { unscaled: bigint; scale: number } {
  const [mantissa = '', exponent = '0'] = number.text.split(/e/i)
  const [whole = '', fraction = ''] = mantissa.split('.')
  return { unscaled: BigInt(whole + fraction), scale: fraction.length - Number(exponent) }
}

/** The text of a decimal without an exponent. `scale` is not negative. */
export function plainDecimal(unscaled: bigint, scale: number): string {
  if (unscaled < 0n) return `-${plainDecimal(-unscaled, scale)}`
  const digits = String(unscaled).padStart(scale + 1, '0')
  return scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

/** Formats a number like Java's `Double.toString`: `1.0`, `0.001`, `1.0E7`. */
export function doubleText(value: number): string {
  if (!Number.isFinite(value)) return String(value)
  if (value < 0 || Object.is(value, -0)) return `-${doubleText(-value)}`
  if (value === Number.MIN_VALUE) return '4.9E-324'
  const withFraction = (digits: string) => (digits.includes('.') ? digits : `${digits}.0`)
  if (value === 0 || (value >= 1e-3 && value < 1e7)) return withFraction(String(value))
  const [digits = '', exponent] = value.toExponential().split('e')
  return `${withFraction(digits)}E${Number(exponent)}`
}

/** The number with the fewest digits that rounds to the same 32-bit float as `value`. */
export function shortestFloat(value: number): number {
  const float = Math.fround(value)
  for (let digits = 6; digits <= 9 && float !== 0; digits++) {
    const candidate = Number(float.toPrecision(digits))
    if (Math.fround(candidate) === float) return candidate
  }
  return float
}

/** Formats a number in an Avro schema. A number with a fraction or an exponent is printed like a Java double. */
export function spellAsDouble(number: JsonNumber): string {
  if (number.isInteger) return number.text === '-0' ? '0' : number.text
  return Number.isFinite(number.value) ? doubleText(number.value) : `"${number.value}"`
}

/** Formats a number of a JSON schema like Java's `BigDecimal`, which keeps all digits: `1.50`, `1E+3`. */
export function spellAsDecimal(number: JsonNumber): string {
  if (number.isInteger) return spellAsDouble(number)
  const text = bigDecimalText(number)
  // Keep the original text if Java's form exceeds our parser's limits, so that the stored schema stays readable.
  return isReadableNumber(text) ? text : number.text
}

function bigDecimalText(number: JsonNumber): string {
  const { unscaled, scale } = toDecimal(number)
  const fractionDigits = String(unscaled).length - (unscaled < 0n ? 2 : 1)
  const exponent = fractionDigits - scale
  if (scale >= 0 && exponent >= -6) return plainDecimal(unscaled, scale)
  return `${plainDecimal(unscaled, fractionDigits)}E${exponent > 0 ? '+' : ''}${exponent}`
}
