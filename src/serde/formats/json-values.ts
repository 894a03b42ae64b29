/** Parses JSON to typed values with exact numbers. Filters do this for each record, so speed matters. */
import { JsonScanner } from '../../base/json-scanner.js'
import { FormatError } from './format.js'
import { ExactDecimal, type Value } from './values.js'

const DEPTH_MAX = 500
const VALUES_MAX = 1_000_000
const NUMBER_LENGTH_MAX = 1000
/** A double holds this many digits exactly. */
const SAFE_DIGITS = 15

const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const OPEN_LIST = 0x5b
const CLOSE_LIST = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d
const POINT = 0x2e
const ZERO = 0x30

/**
 * Parses a text, or returns undefined if it is not JSON. Throws FormatError if it exceeds a limit. If the top-level
 * object has all `fields`, its other fields are omitted.
 */
export function parseJsonValue(text: string, fields?: ReadonlySet<string>): Value | undefined {
  const value = new Reader(text, fields).document()
  return fields !== undefined && value instanceof Map && value.size < fields.size ? parseJsonValue(text) : value
}

/** Builds the values. Each method returns undefined for invalid JSON, and null for a value that it skips. */
class Reader {
  readonly #scanner: JsonScanner
  #values = 0
  readonly #fields: ReadonlySet<string> | undefined
  /** Whether the current value is validated but not built, because its field is not in `#fields`. */
  #onlyChecks = false

  constructor(text: string, fields: ReadonlySet<string> | undefined) {
    this.#fields = fields
    this.#scanner = new JsonScanner(text)
    this.#scanner.at = text.charCodeAt(0) === 0xfeff ? 1 : 0
  }

  document(): Value | undefined {
    const value = this.#value(0)
    return this.#scanner.peekCode() === -1 ? value : undefined
  }

  #value(depth: number): Value | undefined {
    if (++this.#values > VALUES_MAX) throw new FormatError(`The JSON text has more than ${VALUES_MAX} values`)
    const first = this.#scanner.peekCode()
    if (first === QUOTE) return this.#string()
    if (first === OPEN_OBJECT || first === OPEN_LIST) {
      if (depth === DEPTH_MAX) throw new FormatError(`The JSON text is nested deeper than ${DEPTH_MAX} levels`)
      this.#scanner.at++
      return first === OPEN_OBJECT ? this.#object(depth + 1) : this.#list(depth + 1)
    }
    return first > ZERO + 9 ? this.#scanner.readConstant() : this.#number()
  }

  #object(depth: number): Value | undefined {
    const members = this.#onlyChecks ? null : new Map<string, Value>()
    const fields = depth === 1 ? this.#fields : undefined
    if (this.#scanner.takeCode(CLOSE_OBJECT)) return members
    do {
      const name = this.#scanner.peekCode() === QUOTE ? this.#string() : undefined
      if (name === undefined || !this.#scanner.takeCode(COLON)) return undefined
      if (fields !== undefined) this.#onlyChecks = !fields.has(name!)
      const member = this.#value(depth)
      if (member === undefined) return undefined
      if (!this.#onlyChecks) members!.set(name!, member)
      if (fields !== undefined) this.#onlyChecks = false
    } while (this.#scanner.takeCode(COMMA))
    return this.#scanner.takeCode(CLOSE_OBJECT) ? members : undefined
  }

  #list(depth: number): Value | undefined {
    const items: Value[] | null = this.#onlyChecks ? null : []
    if (this.#scanner.takeCode(CLOSE_LIST)) return items
    do {
      const item = this.#value(depth)
      if (item === undefined) return undefined
      items?.push(item)
    } while (this.#scanner.takeCode(COMMA))
    return this.#scanner.takeCode(CLOSE_LIST) ? items : undefined
  }

  #string(): string | null | undefined {
    if (!this.#onlyChecks) return this.#scanner.readString()
    return this.#scanner.takeString() ? null : undefined
  }

  #number(): Value | undefined {
    const scanner = this.#scanner
    const start = scanner.at
    if (!scanner.takeNumber()) return undefined
    if (scanner.at - start <= NUMBER_LENGTH_MAX) return this.#onlyChecks ? null : exactNumber(scanner, start)
    // Digits that end with a point are not JSON, whatever their length.
    if (/^-?\d+\.$/.test(scanner.text.slice(start, scanner.at + 1))) return undefined
    throw new FormatError(`The JSON text has a number of more than ${NUMBER_LENGTH_MAX} characters`)
  }
}

/** Converts the number that the scanner has just skipped, which begins at `start`. */
function exactNumber({ text, at }: JsonScanner, start: number): bigint | ExactDecimal {
  const wholeStart = text[start] === '-' ? start + 1 : start
  let point = -1
  let small = 0
  let end = wholeStart
  for (; end < at; end++) {
    const code = text.charCodeAt(end)
    if (code > ZERO + 9) break
    if (code === POINT) point = end
    else small = small * 10 + (code - ZERO)
  }
  const isSmall = end - wholeStart <= SAFE_DIGITS
  const unscaled = BigInt(isSmall ? (start === wholeStart ? small : -small) : text.slice(start, end).replace('.', ''))
  if (point < 0 && end === at) return unscaled
  const exponent = end === at ? 0 : Number(text.slice(end + 1, at))
  return new ExactDecimal(unscaled, (point < 0 ? 0 : end - point - 1) - exponent)
}
