/** JSON as values of JavaScript, without the rounding of `JSON.parse`. `piecesOf` gives the same numbers again. */
import { type Json, JsonNumber, parseJson } from '../../../serde/formats/json-text.js'
import { RawJson } from '../data/json-input.js'

/** Text with fewer digits in a row, and no exponent, has only numbers that a double keeps. */
const LONG_NUMBER = /[\d.]{16}|\d[eE]/

/**
 * A number is a bigint if it is an integer beyond 2^53. If it has a fraction and a double would lose digits, it is what
 * `inexact` makes of its text. `typed` gives the `Value` of the same content, which tells doubles from integers.
 * Throws FormatError for JSON beyond the limits of the parser.
 */
export function parseExactly(json: string, inexact: (text: string) => unknown, typed: () => unknown): unknown {
  if (!LONG_NUMBER.test(json)) return JSON.parse(json)
  return mapNumbers(parseJson(json), typed(), (number, known) => {
    const { text, value } = number
    if (typeof known === 'number') return value
    if (number.isInteger) return Number.isSafeInteger(value) ? value : BigInt(text)
    return Number.isFinite(value) && digitsOf(text) === digitsOf(String(value)) ? value : inexact(text)
  })
}

/** The value of RawJson. A number whose text would change stays RawJson, so that a schema keeps its text. */
export function unwrapped(given: unknown): unknown {
  if (!(given instanceof RawJson)) return given
  return mapNumbers(parseJson(given.rawJSON), null, ({ text, value }) =>
    String(value) === text ? value : new RawJson(text),
  )
}

/** `convert` also gets what `typed` has at the place of the number. */
function mapNumbers(json: Json, typed: unknown, convert: (number: JsonNumber, typed: unknown) => unknown): unknown {
  if (json instanceof JsonNumber) return convert(json, typed)
  if (Array.isArray(json)) return json.map((item, at) => mapNumbers(item, Array.isArray(typed) && typed[at], convert))
  if (!(json instanceof Map)) return json
  const memberOf = (name: string) => typed instanceof Map && typed.get(name)
  return Object.fromEntries([...json].map(([name, member]) => [name, mapNumbers(member, memberOf(name), convert)]))
}

function digitsOf(number: string): string | undefined {
  return /[1-9](\d*[1-9])?/.exec(number.replace(/\.|e.*/gi, ''))?.[0]
}
