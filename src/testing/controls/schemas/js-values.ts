/** Converts JSON to JavaScript values. Unlike `JSON.parse`, it does not round numbers. */
import { type Json, JsonNumber, parseJson } from '../../../serde/formats/json-text.js'
import { RawJson } from '../data/json-input.js'

/** Matches numbers that a double may not hold exactly: those with 16 or more digits, or with an exponent. */
const LONG_NUMBER = /[\d.]{16}|\d[eE]/

/**
 * Parses JSON without losing digits. An integer beyond 2^53 becomes a bigint, and a decimal that a double would round
 * is converted by `inexact`. `typed` returns the same data as decoded with its schema: any field that is a number
 * there, such as a large double, stays a number. Throws FormatError if the JSON exceeds the parser's limits.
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

/** Parses RawJson, and returns other values unchanged. Numbers such as 1.0 stay RawJson to keep their spelling. */
export function unwrapped(given: unknown): unknown {
  if (!(given instanceof RawJson)) return given
  return mapNumbers(parseJson(given.rawJSON), null, ({ text, value }) =>
    String(value) === text ? value : new RawJson(text),
  )
}

/**
 * Converts parsed JSON to plain JavaScript values, passing each number through `convert`. `typed` is an optional tree
 * of the same shape; `convert` also receives the number's counterpart in it.
 */
function mapNumbers(json: Json, typed: unknown, convert: (number: JsonNumber, typed: unknown) => unknown): unknown {
  if (json instanceof JsonNumber) return convert(json, typed)
  if (Array.isArray(json)) return json.map((item, at) => mapNumbers(item, Array.isArray(typed) && typed[at], convert))
  if (!(json instanceof Map)) return json
  const memberOf = (name: string) => typed instanceof Map && typed.get(name)
  return Object.fromEntries([...json].map(([name, member]) => [name, mapNumbers(member, memberOf(name), convert)]))
}

/**
 * Returns the significant digits of a number, without its sign, decimal point, exponent, and leading or trailing zeros.
 */
export function digitsOf(number: string): string | undefined {
  return /[1-9](\d*[1-9])?/.exec(number.replace(/\.|e.*/gi, ''))?.[0]
}
