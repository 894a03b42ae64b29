/**
 * Parses JSON to typed values with exact numbers. Filters call this for every record, so it has its own tokenizer.
 * Using `JsonScanner` would make filters 5 to 15% slower.
 */
import { FormatError } from './format.js'
import { ExactDecimal, type Value } from './values.js'

const DEPTH_MAX = 500
const VALUES_MAX = 1_000_000
const NUMBER_LENGTH_MAX = 1000
/** A double holds this many digits exactly. */
const SAFE_DIGITS = 15

const QUOTE = 0x22
const COMMA = 0x2c
const MINUS = 0x2d
const POINT = 0x2e
const ZERO = 0x30
const COLON = 0x3a
const OPEN_LIST = 0x5b
const BACKSLASH = 0x5c
const CLOSE_LIST = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y
const EXPONENT = /[eE][+-]?\d+/y

/**
 * Parses JSON, or returns undefined if the text is not JSON. Throws FormatError if the text exceeds a limit. If the
 * top-level object contains all of `fields`, only those fields are returned.
 */
export function parseJsonValue(text: string, fields?: ReadonlySet<string>): Value | undefined {
  const value = new Reader(text, fields).document()
  return fields !== undefined && value instanceof Map && value.size < fields.size ? parseJsonValue(text) : value
}

/** Builds the values. Each method returns undefined for invalid JSON, and null for a value that it skips. */
class Reader {
  readonly #text: string
  #at: number
  #values = 0
  readonly #fields: ReadonlySet<string> | undefined
  /** Whether the current value is validated but not built, because its field is not in `#fields`. */
  #onlyChecks = false

  constructor(text: string, fields: ReadonlySet<string> | undefined) {
    this.#fields = fields
    this.#text = text
    this.#at = text.charCodeAt(0) === 0xfeff ? 1 : 0
  }

  document(): Value | undefined {
    const value = this.#value(0)
    return this.#peek() === -1 ? value : undefined
  }

  /** Skips white space, and returns the next character, or -1 at the end. */
  #peek(): number {
    const text = this.#text
    for (; this.#at < text.length; this.#at++) {
      const code = text.charCodeAt(this.#at)
      if (code > 0x20 || (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09)) return code
    }
    return -1
  }

  #take(code: number): boolean {
    if (this.#peek() !== code) return false
    this.#at++
    return true
  }

  #value(depth: number): Value | undefined {
    if (++this.#values > VALUES_MAX) throw new FormatError(`The JSON text has more than ${VALUES_MAX} values`)
    const first = this.#peek()
    if (first === QUOTE) return this.#string()
    if (first === OPEN_OBJECT || first === OPEN_LIST) {
      if (depth === DEPTH_MAX) throw new FormatError(`The JSON text is nested deeper than ${DEPTH_MAX} levels`)
      this.#at++
      return first === OPEN_OBJECT ? this.#object(depth + 1) : this.#list(depth + 1)
    }
    if (first === 0x74) return this.#word('true', true)
    if (first === 0x66) return this.#word('false', false)
    return first === 0x6e ? this.#word('null', null) : this.#number()
  }

  #word(word: string, value: Value): Value | undefined {
    if (!this.#text.startsWith(word, this.#at)) return undefined
    this.#at += word.length
    return value
  }

  #object(depth: number): Value | undefined {
    const members = this.#onlyChecks ? null : new Map<string, Value>()
    const fields = depth === 1 ? this.#fields : undefined
    if (this.#take(CLOSE_OBJECT)) return members
    do {
      const name = this.#peek() === QUOTE ? this.#string() : undefined
      if (name === undefined || !this.#take(COLON)) return undefined
      if (fields !== undefined) this.#onlyChecks = !fields.has(name!)
      const member = this.#value(depth)
      if (member === undefined) return undefined
      if (!this.#onlyChecks) members!.set(name!, member)
      if (fields !== undefined) this.#onlyChecks = false
    } while (this.#take(COMMA))
    return this.#take(CLOSE_OBJECT) ? members : undefined
  }

  #list(depth: number): Value | undefined {
    const items: Value[] | null = this.#onlyChecks ? null : []
    if (this.#take(CLOSE_LIST)) return items
    do {
      const item = this.#value(depth)
      if (item === undefined) return undefined
      items?.push(item)
    } while (this.#take(COMMA))
    return this.#take(CLOSE_LIST) ? items : undefined
  }

  #string(): string | null | undefined {
    const text = this.#text
    const start = this.#at
    let hasEscape = false
    for (let at = start + 1; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code === QUOTE) {
        this.#at = at + 1
        if (this.#onlyChecks) return null
        return hasEscape ? JSON.parse(text.slice(start, at + 1)) : text.slice(start + 1, at)
      }
      if (code < 0x20) return undefined
      if (code !== BACKSLASH) continue
      ESCAPE.lastIndex = at
      if (!ESCAPE.test(text)) return undefined
      hasEscape = true
      at++
    }
    return undefined
  }

  #number(): Value | undefined {
    const text = this.#text
    const start = this.#at
    const wholeStart = text.charCodeAt(start) === MINUS ? start + 1 : start
    let point = -1
    let small = 0
    let end = wholeStart
    for (; end < text.length; end++) {
      const code = text.charCodeAt(end)
      if (code >= ZERO && code <= ZERO + 9) small = small * 10 + (code - ZERO)
      else if (code === POINT && point < 0) point = end
      else break
    }
    const wholeDigits = (point < 0 ? end : point) - wholeStart
    if (wholeDigits === 0 || point === end - 1) return undefined
    if (wholeDigits > 1 && text.charCodeAt(wholeStart) === ZERO) return undefined
    let exponent: number | undefined
    this.#at = EXPONENT.lastIndex = end
    if (end < text.length && (text.charCodeAt(end) | 0x20) === 0x65 && EXPONENT.test(text)) {
      this.#at = EXPONENT.lastIndex
      exponent = Number(text.slice(end + 1, this.#at))
    }
    if (this.#at - start > NUMBER_LENGTH_MAX) {
      throw new FormatError(`The JSON text has a number of more than ${NUMBER_LENGTH_MAX} characters`)
    }
    if (this.#onlyChecks) return null
    const isSmall = end - wholeStart <= SAFE_DIGITS
    const unscaled = BigInt(isSmall ? (start === wholeStart ? small : -small) : text.slice(start, end).replace('.', ''))
    if (point < 0 && exponent === undefined) return unscaled
    return new ExactDecimal(unscaled, (point < 0 ? 0 : end - point - 1) - (exponent ?? 0))
  }
}
