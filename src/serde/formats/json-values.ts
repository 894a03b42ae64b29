/** Parses JSON to the typed values that filters compare. */
import { JsonReader } from '../../base/json-reader.js'
import { DEPTH_MAX, STEPS_MAX } from './budget.js'
import { FormatError } from './format.js'
import { NUMBER_LENGTH_MAX } from './json-text.js'
import { ExactDecimal, type Value } from './values.js'

/** A double holds this many digits exactly. */
const SAFE_DIGITS = 15
const MINUS = 0x2d
const ZERO = 0x30

/**
 * Parses JSON, or returns undefined if the text is not JSON. Throws FormatError if the text exceeds a limit. If the
 * top-level object contains all of `fields`, only those fields are returned.
 */
export function parseJsonValue(text: string, fields?: ReadonlySet<string>): Value | undefined {
  const reader = new JsonReader(text, { number: exactNumber, depthMax: DEPTH_MAX, valuesMax: STEPS_MAX, fields })
  const value = reader.read()
  if (reader.kind === 'limit') throw new FormatError(`The JSON text is too large: ${reader.problem}`)
  return fields !== undefined && value instanceof Map && value.size < fields.size ? parseJsonValue(text) : value
}

function exactNumber(text: string, start: number, end: number): bigint | ExactDecimal {
  if (end - start > NUMBER_LENGTH_MAX) {
    throw new FormatError(`The JSON text has a number of more than ${NUMBER_LENGTH_MAX} characters`)
  }
  // Add up the digits before the exponent, because BigInt converts a number much faster than a text.
  const isNegative = text.charCodeAt(start) === MINUS
  let small = 0
  let point = -1
  let at = isNegative ? start + 1 : start
  for (; at < end; at++) {
    const digit = text.charCodeAt(at) - ZERO
    if (digit > 9) break
    if (digit < 0) point = at
    else small = small * 10 + digit
  }
  const isSmall = at - start <= SAFE_DIGITS
  const unscaled = BigInt(isSmall ? (isNegative ? -small : small) : text.slice(start, at).replace('.', ''))
  if (point < 0 && at === end) return unscaled
  const exponent = at === end ? 0 : Number(text.slice(at + 1, end))
  return new ExactDecimal(unscaled, (point < 0 ? 0 : at - point - 1) - exponent)
}
