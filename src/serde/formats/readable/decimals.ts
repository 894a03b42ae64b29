/** Converts decimals to and from bytes. The unscaled value is a big-endian two's complement integer. */
import { plainDecimal, toDecimal } from '../java-numbers.js'
import type { JsonNumber } from '../json-text.js'
import { ExactDecimal } from '../values.js'

/** The digit limit for decimals. Longer ones are shown as bytes, because conversion time is superlinear. */
export const DECIMAL_DIGITS_MAX = 200

/** The largest integer size that Buffer can read and write without a bigint. */
const NUMBER_BYTES_MAX = 6
const UNSCALED_LIMIT = 10n ** BigInt(DECIMAL_DIGITS_MAX)

/** Decodes the decimal from `start` to the reader's position. Returns undefined if it is empty or too large. */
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

/** Formats a decimal so that its scale is preserved: 1.50 has the scale 2, and 15e+1 the scale -1. */
export function decimalText({ unscaled, scale }: ExactDecimal): string {
  return scale < 0 ? `${unscaled}e+${-scale}` : plainDecimal(unscaled, scale)
}

/** Converts a number to a decimal with the scale as written (2 for 1.50). Returns an error message if too large. */
export function decimalAsWritten(number: JsonNumber): ExactDecimal | string {
  const { unscaled, scale } = toDecimal(number)
  const fits = (unscaled < 0n ? -unscaled : unscaled) < UNSCALED_LIMIT && Math.abs(scale) <= DECIMAL_DIGITS_MAX
  return fits ? new ExactDecimal(unscaled, scale) : `expected at most ${DECIMAL_DIGITS_MAX} digits`
}

/** Encodes an integer in big-endian two's complement, in `size` bytes or else in as few as possible. */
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
