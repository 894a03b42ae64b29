/** The unscaled value of a decimal is a big-endian integer in two's complement. */
import { decimalOf, plainDecimal } from '../java-numbers.js'
import type { JsonNumber } from '../json-text.js'
import { ExactDecimal } from '../values.js'

/** Larger decimals are shown as bytes, because the time to convert them grows faster than their size. */
export const DECIMAL_DIGITS_MAX = 200

/** Buffer reads and writes integers of up to six bytes without a bigint. */
const NUMBER_BYTES_MAX = 6
const UNSCALED_LIMIT = 10n ** BigInt(DECIMAL_DIGITS_MAX)

/** The decimal in the bytes from `start` up to the position of a reader, if they are one within the limits. */
export function readDecimal(
  { bytes, at: end }: { readonly bytes: Buffer; readonly at: number },
  start: number,
  scale: number,
  limit = UNSCALED_LIMIT,
): ExactDecimal | undefined {
  const size = end - start
  if (size === 0 || size > DECIMAL_DIGITS_MAX || Math.abs(scale) > DECIMAL_DIGITS_MAX) return undefined
  const unscaled =
    size <= NUMBER_BYTES_MAX
      ? BigInt(bytes.readIntBE(start, size))
      : BigInt.asIntN(8 * size, BigInt(`0x${bytes.toString('hex', start, end)}`))
  return (unscaled < 0n ? -unscaled : unscaled) < limit ? new ExactDecimal(unscaled, scale) : undefined
}

/** The text tells the scale: 1.50 has the scale 2, and 15e+1 the scale -1. */
export function decimalText({ unscaled, scale }: ExactDecimal): string {
  return scale < 0 ? `${unscaled}e+${-scale}` : plainDecimal(unscaled, scale)
}

/** A number with the scale that it is written with, or why it is too large. */
export function decimalAsWritten(number: JsonNumber): ExactDecimal | string {
  const { unscaled, scale } = decimalOf(number)
  const fits = (unscaled < 0n ? -unscaled : unscaled) < UNSCALED_LIMIT && Math.abs(scale) <= DECIMAL_DIGITS_MAX
  return fits ? new ExactDecimal(unscaled, scale) : `expected at most ${DECIMAL_DIGITS_MAX} digits`
}

/** Without `size`, the result is as short as possible. */
export function twosComplement(value: bigint, size?: number): Buffer {
  const magnitude = Number(value < 0n ? ~value : value)
  if (size === undefined) {
    size = 1
    if (magnitude >= 2 ** 53) size += (value < 0n ? ~value : value).toString(2).length >> 3
    else for (let limit = 128; magnitude >= limit; limit *= 256) size++
  }
  if (size > NUMBER_BYTES_MAX) {
    const hex = BigInt.asUintN(size * 8, value).toString(16)
    return Buffer.from(hex.padStart(size * 2, '0'), 'hex')
  }
  const bytes = Buffer.allocUnsafe(size)
  bytes.writeIntBE(Number(value), 0, size)
  return bytes
}
