/** JSON that keeps what `JSON.parse` loses: the digits of numbers and the order of keys that look like numbers. */
import { lineAndColumn } from '../../base/document.js'
import { JsonReader, type JsonRules, type JsonTree } from '../../base/json-reader.js'
import { Budget, DEPTH_MAX } from './budget.js'
import { FormatError } from './format.js'

export class JsonNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }

  get value(): number {
    return this.shortValue ?? Number(this.text)
  }

  /**
   * The value of a usual number, which has no exponent and at most 15 digits. A double keeps any such digits. They and
   * the power of ten are both exact, so one division rounds correctly.
   */
  get shortValue(): number | undefined {
    const { text } = this
    const start = text.startsWith('-') ? 1 : 0
    if (text.length > start + SHORT_LENGTH_MAX) return undefined
    let digits = 0
    let power = 0
    for (let at = start; at < text.length; at++) {
      const digit = text.charCodeAt(at) - 0x30
      if (digit >= 0 && digit <= 9) {
        digits = 10 * digits + digit
        power *= 10
      } else if (text[at] === '.') power = 1
      else return undefined
    }
    return (start === 0 ? digits : -digits) / (power || 1)
  }

  /** Whether the number's text has neither a fraction nor an exponent. */
  get isInteger(): boolean {
    return /^-?\d+$/.test(this.text)
  }

  /** Whether the number fits in a signed integer with this many bits. */
  fits(bits: 32 | 64): boolean {
    if (this.text.length > 20 || !this.isInteger) return false
    return this.text.length < 10 || BigInt.asIntN(bits, BigInt(this.text)) === BigInt(this.text)
  }
}

export type JsonMap = Map<string, Json>
export type Json = JsonTree<JsonNumber>

/** Options of the parser. Confluent accepts comments and trailing text in schemas. */
export type JsonSyntax = Pick<JsonRules<never>, 'comments' | 'trailingText' | 'uniqueKeys'>

const READABLE_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d{1,9})?$/
export const NUMBER_LENGTH_MAX = 1000
const SHORT_LENGTH_MAX = 15
const EXCERPT_LENGTH_MAX = 500

/** Whether the parser accepts the length and the exponent of this number. */
export function isReadableNumber(text: string): boolean {
  return text.length <= NUMBER_LENGTH_MAX && READABLE_NUMBER.test(text)
}

/** Parses JSON, or throws FormatError. */
export function parseJson(text: string, syntax: JsonSyntax = {}, budget = new Budget('The JSON text')): Json {
  const fail = (problem: string): never => {
    const [line, column] = lineAndColumn(text, reader.at)
    throw new FormatError(`Invalid JSON at line ${line}, column ${column}: ${problem}`)
  }
  const number = (_: string, start: number, end: number) => {
    const digits = text.slice(start, end)
    // A short number cannot exceed either limit.
    if (digits.length < 12 || isReadableNumber(digits)) return new JsonNumber(digits)
    return fail(`expected a number of at most ${NUMBER_LENGTH_MAX} characters, with at most 9 digits in its exponent`)
  }
  const { comments, trailingText, uniqueKeys } = syntax
  budget.text(text)
  const rules = { number, depthMax: DEPTH_MAX, valuesMax: budget.stepsLeft, comments, trailingText, uniqueKeys }
  const reader: JsonReader<JsonNumber> = new JsonReader(text, rules)
  const value = reader.read()
  budget.spend(reader.values)
  if (value !== undefined) return value
  return fail(
    reader.kind === 'repeated' ? `expected the key ${excerpt(reader.repeatedName)} only once` : reader.problem,
  )
}

/** Prints compact JSON, escaped like Jackson (Confluent's JSON library). `spell` formats each number. */
export function printJson(root: Json, spell = (number: JsonNumber) => number.text): string {
  const print = (value: Json): string => {
    if (typeof value === 'string') return quote(value)
    if (value instanceof JsonNumber) return spell(value)
    if (value === null || typeof value === 'boolean') return String(value)
    // Concatenate instead of using `join`, which would copy the text again at each nesting level.
    let members = ''
    for (const [key, member] of value.entries()) {
      members += `${members === '' ? '' : ','}${typeof key === 'string' ? `${quote(key)}:` : ''}${print(member)}`
    }
    return Array.isArray(value) ? `[${members}]` : `{${members}}`
  }
  return print(root)
}

function quote(text: string): string {
  const quoted = JSON.stringify(text)
  if (!quoted.includes('\\u')) return quoted
  return quoted.replace(/\\\\|\\u(\w{4})/g, (all, hex?: string) => (hex ? `\\u${hex.toUpperCase()}` : all))
}

/** A copy in which all objects have sorted keys. */
export function sortedKeys<T extends Json>(value: T): T {
  if (Array.isArray(value)) return value.map(sortedKeys) as T
  if (!(value instanceof Map)) return value
  return new Map([...value.keys()].sort().map(key => [key, sortedKeys(value.get(key) as Json)])) as T
}

/** Returns the property `key`, or undefined if it is missing or `value` is not an object. */
export function memberOf(value: Json | undefined, key: string): Json | undefined {
  return value instanceof Map ? value.get(key) : undefined
}

/** Returns the property `key` if it is a string, and otherwise undefined. */
export function textOf(value: Json | undefined, key: string): string | undefined {
  const member = memberOf(value, key)
  return typeof member === 'string' ? member : undefined
}

/** Returns the beginning of a value's JSON text, for error messages. */
export function excerpt(value: Json): string {
  const text = printJson(value)
  return text.length > EXCERPT_LENGTH_MAX ? `${text.slice(0, EXCERPT_LENGTH_MAX)}...` : text
}
