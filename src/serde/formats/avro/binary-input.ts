/**
 * Parses the JSON notations for Avro bytes:
 *
 *   {"hex": "04e2"}     any bytes
 *   {"text": "Müller"}  the UTF-8 of a text
 *   "\u0004â"           Avro's own JSON encoding, with one character for each byte
 *
 * In Avro's encoding, "5" is the byte 53, or 0.53 as a decimal with scale 2. But a user means the number 5. So numeric
 * types do not apply Avro's encoding to strings that look hand-typed, such as "5", "12,50" or "n/a".
 */

import { labelledBytes, numberOf } from '../exact-values.js'
import type { Json } from '../json-text.js'
import { DECIMAL_DIGITS_MAX, readDecimal, twosComplement } from '../readable/decimals.js'
import { durationBytes } from '../readable/times.js'
import { UUID } from '../values.js'
import { unscaledOf } from './decimals.js'
import type { AvroLayout } from './layout.js'
import type { DecimalType } from './logical-types.js'
import { WireReader } from './wire.js'

export const UUID_EXAMPLE = '123e4567-e89b-12d3-a456-426614174000'
export const EXPECTED_UUID = `expected a UUID such as "${UUID_EXAMPLE}"`

/** The parsed bytes, an error message, or undefined if the parser does not recognize the notation. */
type Outcome = Buffer | string | undefined

/** Parses bytes given in Avro's JSON encoding or as a decimal number. Unions try these before `readableBytes`. */
export function strictBytes({ logical, size }: AvroLayout, value: Json, isDefault: boolean): Outcome {
  const isLatin1 = typeof value === 'string' && !/[\u0100-\uffff]/.test(value)
  if (logical === undefined) return isLatin1 ? Buffer.from(value, 'latin1') : undefined
  if (logical.name === 'uuid') return isLatin1 && value.length === size ? Buffer.from(value, 'latin1') : undefined
  if (value instanceof Map) return labelledBytes(value, false)
  if (isLatin1 && isDefault && /^-?\d+\.\d+$/.test(value)) {
    return 'expected a value, because Avro reads the characters of the default as bytes, not as the number that they spell'
  }
  if (isLatin1 && (isDefault || !seemsTyped(value))) {
    const bytes = Buffer.from(value, 'latin1')
    return logical.name === 'decimal' ? checked(logical, bytes) : bytes
  }
  const number = logical.name === 'decimal' ? numberOf(value) : undefined
  if (number === undefined || logical.name !== 'decimal') return undefined
  const unscaled = unscaledOf(number, logical)
  return unscaled === undefined ? `expected ${described(logical)}` : twosComplement(unscaled, size)
}

/** Parses the convenient notations of bytes: `{"hex": …}`, `{"text": …}`, durations and UUIDs. */
export function readableBytes({ logical }: AvroLayout, value: Json): Outcome {
  if (typeof value !== 'string') return labelledBytes(value, logical === undefined)
  if (logical?.name === 'duration') return durationBytes(value)
  return logical?.name === 'uuid' && UUID.test(value) ? Buffer.from(value.replaceAll('-', ''), 'hex') : undefined
}

export function expectedBytes({ logical }: AvroLayout): string {
  switch (logical?.name) {
    case 'decimal':
      return `expected ${described(logical)}, as a number or as {"hex": "..."}`
    case 'big-decimal':
      return 'expected a number such as 12.50'
    case 'duration':
      return 'expected a duration such as "P1M2DT3H4M5.006S"'
    case 'uuid':
      return EXPECTED_UUID
    case 'opaque':
      return `the schema's logical type is unusable: ${logical.cause}. Correct the schema, or write {"hex": "..."}`
    default:
      return 'expected {"text": "..."}, {"hex": "..."}, or a string with a character up to \\u00ff for each byte'
  }
}

/** Guesses whether a person typed the text: it has no control characters, and is ASCII or has a digit. */
function seemsTyped(text: string): boolean {
  return !/[^\P{Cc}\t\n\r]/u.test(text) && (!/[\u00a0-\u00ff]/.test(text) || /\d/.test(text))
}

function checked(type: DecimalType, bytes: Buffer): Buffer | string {
  if (bytes.length === 0 || type.precision === DECIMAL_DIGITS_MAX) return bytes
  const reader = new WireReader(bytes)
  const decimal = readDecimal(reader, reader.skip(bytes.length), type.scale, type.limit)
  return decimal === undefined ? `the bytes of the text are not ${described(type)}` : bytes
}

function described({ precision, scale }: DecimalType): string {
  return `a decimal with precision ${precision} and scale ${scale}`
}
