/** The big-endian numbers of Kafka's serializers. */
import { floatProblem, numberInText, scaledInteger } from './formats/exact-values.js'
import { FormatError } from './formats/format.js'
import { shortestFloat } from './formats/java-numbers.js'
import type { NumberFormat } from './types.js'

export const NUMBER_BYTES: Readonly<Record<NumberFormat, number>> = {
  short: 2,
  integer: 4,
  long: 8,
  float: 4,
  double: 8,
}

export function isNumberFormat(format: string): format is NumberFormat {
  return Object.hasOwn(NUMBER_BYTES, format)
}

/** Decodes a number. `bytes` must have exactly the size of the format. */
export function readNumber(bytes: Buffer, format: NumberFormat): bigint | number {
  if (format === 'double') return bytes.readDoubleBE()
  if (format === 'float') return shortestFloat(bytes.readFloatBE())
  return format === 'long' ? bytes.readBigInt64BE() : BigInt(bytes.readIntBE(0, bytes.length))
}

export function numberText(value: bigint | number): string {
  return Object.is(value, -0) ? '-0' : String(value)
}

export function numberBytes(given: string, format: NumberFormat): Buffer {
  const text = given.trim()
  const bytes = Buffer.alloc(8)
  const size = NUMBER_BYTES[format]
  const number = numberInText(text)
  if (format === 'float' || format === 'double') {
    if (number === undefined && !/^(NaN|-?Infinity)$/.test(text)) throw new FormatError('expected a number')
    const problem = number && floatProblem(number, format)
    if (problem !== undefined) throw new FormatError(problem)
    bytes[format === 'float' ? 'writeFloatBE' : 'writeDoubleBE'](Number(text))
    return bytes.subarray(0, size)
  }
  const integer = number && scaledInteger(number, 0, 20)
  const bits = 8 * size
  if (integer === undefined || BigInt.asIntN(bits, integer) !== integer) {
    const limit = 1n << BigInt(bits - 1)
    throw new FormatError(`expected a whole number from ${-limit} to ${limit - 1n}`)
  }
  bytes.writeBigInt64BE(integer)
  return bytes.subarray(8 - size)
}
