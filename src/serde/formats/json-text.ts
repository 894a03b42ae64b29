/** JSON that keeps what `JSON.parse` loses: the digits of numbers and the order of keys that look like numbers. */
import { lineAndColumn } from '../../base/document.js'
import { JsonScanner } from '../../base/json-scanner.js'
import { Budget } from './budget.js'
import { FormatError } from './format.js'

export class JsonNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }

  get value(): number {
    return Number(this.text)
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
export type Json = null | boolean | string | JsonNumber | Json[] | JsonMap

/** Options of the parser. Confluent accepts comments and trailing text in schemas. */
export interface JsonSyntax {
  readonly comments?: boolean
  /** Ignores the text after the first value. */
  readonly trailingText?: boolean
  /** Refuses an object that has a key twice, because one of the values would be lost. */
  readonly uniqueKeys?: boolean
}

const SHORT_EXPONENT = /[eE][+-]?\d{1,9}/y
const NUMBER_LENGTH_MAX = 1000
const EXCERPT_LENGTH_MAX = 500

/** Whether the parser accepts the length and the exponent of this number. */
export function isReadableNumber(text: string): boolean {
  const scanner = new JsonScanner(text)
  return text.length <= NUMBER_LENGTH_MAX && scanner.takeNumber(SHORT_EXPONENT) && scanner.at === text.length
}

/** Parses JSON, or throws FormatError. A repeated key keeps its first position and its last value. */
export function parseJson(text: string, syntax: JsonSyntax = {}, budget = new Budget('The JSON text')): Json {
  return new Parser(text, syntax, budget).document()
}

class Parser {
  readonly #scanner: JsonScanner
  readonly #syntax: JsonSyntax
  readonly #budget: Budget

  constructor(text: string, syntax: JsonSyntax, budget: Budget) {
    this.#scanner = new JsonScanner(budget.text(text), syntax.comments)
    this.#syntax = syntax
    this.#budget = budget
    this.#scanner.at = text.startsWith('\ufeff') ? 1 : 0
  }

  document(): Json {
    const value = this.#value()
    if (!this.#syntax.trailingText && this.#scanner.peek() !== undefined) this.#fail('the end of the text')
    return value
  }

  #value(): Json {
    this.#budget.spend()
    const first = this.#scanner.peek()
    if (first === '"') return this.#string()
    if (first === '{') return this.#budget.nested(() => this.#object())
    if (first === '[') return this.#budget.nested(() => this.#array())
    const start = this.#scanner.at
    if (!this.#scanner.takeNumber(SHORT_EXPONENT)) {
      const constant = this.#scanner.readConstant()
      return constant === undefined ? this.#fail('a value') : constant
    }
    const number = this.#scanner.since(start)
    if (number.length > NUMBER_LENGTH_MAX) this.#fail(`a number of at most ${NUMBER_LENGTH_MAX} characters`)
    return new JsonNumber(number)
  }

  #object(): JsonMap {
    const object: JsonMap = new Map()
    this.#scanner.at++
    if (this.#scanner.take('}')) return object
    do {
      if (this.#scanner.peek() !== '"') this.#fail('a key in double quotes')
      const key = this.#string()
      if (this.#syntax.uniqueKeys && object.has(key)) this.#fail(`the key ${excerpt(key)} only once`)
      if (!this.#scanner.take(':')) this.#fail('a colon')
      object.set(key, this.#value())
    } while (this.#scanner.take(','))
    return this.#scanner.take('}') ? object : this.#fail('a comma or }')
  }

  #array(): Json[] {
    const array: Json[] = []
    this.#scanner.at++
    if (this.#scanner.take(']')) return array
    do array.push(this.#value())
    while (this.#scanner.take(','))
    return this.#scanner.take(']') ? array : this.#fail('a comma or ]')
  }

  #string(): string {
    const start = this.#scanner.at
    const string = this.#scanner.readString()
    if (string !== undefined) return string
    this.#scanner.at = start
    return this.#fail('a closed string with valid escapes and no control characters')
  }

  #fail(expected: string): never {
    if (this.#syntax.comments && this.#scanner.text[this.#scanner.at] === '/') expected = 'a closed comment'
    const [line, column] = lineAndColumn(this.#scanner.text, this.#scanner.at)
    throw new FormatError(`Invalid JSON at line ${line}, column ${column}: expected ${expected}`)
  }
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
