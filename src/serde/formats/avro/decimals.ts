/** Avro's decimal types. `decimal` has its scale in the schema; the other types store the scale in each value. */
import { scaledInteger } from '../exact-values.js'
import type { JsonNumber } from '../json-text.js'
import { DECIMAL_DIGITS_MAX, readDecimal } from '../readable/decimals.js'
import { ExactDecimal } from '../values.js'
import type { DecimalType } from './logical-types.js'
import { WireReader } from './wire.js'

/** Decodes a `big-decimal`: the unscaled value as Avro bytes, followed by the scale as an Avro int. */
export function readBigDecimal(bytes: Buffer): ExactDecimal | undefined {
  const reader = new WireReader(bytes)
  try {
    const start = reader.skip(reader.int())
    const unscaled = readDecimal(reader, start, 0)?.unscaled
    const scale = reader.int()
    const isValid = unscaled !== undefined && reader.at === bytes.length && Math.abs(scale) <= DECIMAL_DIGITS_MAX
    return isValid ? new ExactDecimal(unscaled, scale) : undefined
  } catch {
    return undefined
  }
}

/** Returns `number * 10 ** scale`, or undefined if the decimal type cannot hold the number exactly. */
export function unscaledOf(number: JsonNumber, { scale, precision, limit }: DecimalType): bigint | undefined {
  const { text } = number
  const point = text.length - scale - 1
  if (text[point] !== '.' || /e/i.test(text)) return scaledInteger(number, scale, precision)
  // Fast path: the number has exactly `scale` decimal places, so just remove the decimal point.
  const unscaled = BigInt(text.slice(0, point) + text.slice(point + 1))
  return (unscaled < 0n ? -unscaled : unscaled) < limit ? unscaled : undefined
}
