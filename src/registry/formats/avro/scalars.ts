/**
 * The binary form of single values, from avsc. Records and collections are left to decode.ts and encode.ts: avsc
 * generates code from names in the schema, and loops as often as a damaged count says.
 */
import avsc from 'avsc'
import { type AvroType, type Decimal, decimalType } from './types.js'

export const SCALARS = {
  int: avsc.Type.forSchema('int'),
  float: avsc.Type.forSchema('float'),
  double: avsc.Type.forSchema('double'),
  /** As a bigint. */
  long: avsc.types.LongType.__with({
    fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
    toBuffer: (value: bigint) => {
      const bytes = Buffer.allocUnsafe(8)
      bytes.writeBigInt64LE(value)
      return bytes
    },
    fromJSON: BigInt,
    toJSON: String,
    isValid: (value: unknown) => typeof value === 'bigint',
    compare: (left: bigint, right: bigint) => Math.sign(Number(left - right)),
  }),
}

export const SCALAR_BYTES_MAX = { int: 5, long: 10, float: 4, double: 8 }

/** Larger decimals are shown as bytes, because the time to convert them grows faster than their size. */
export const DECIMAL_DIGITS_MAX = 200

/** The parameters of a decimal that appears as a number in JSON. */
export function numericDecimal(type: AvroType): Decimal | undefined {
  const decimal = decimalType(type)
  if (decimal === undefined || decimal.scale > DECIMAL_DIGITS_MAX) return undefined
  if (type.kind === 'fixed' && type.size > DECIMAL_DIGITS_MAX) return undefined
  return { scale: decimal.scale, precision: Math.min(decimal.precision, DECIMAL_DIGITS_MAX) }
}
