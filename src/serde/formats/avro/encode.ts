/**
 * Encodes JSON as an Avro payload. It accepts the output of decode.ts and Avro's JSON encoding. It also accepts
 * unwrapped union values, and numbers and booleans given as strings (as in CSV).
 */

import { Budget } from '../budget.js'
import {
  floatProblem,
  holdsExactly,
  keepsDigits,
  labelledBytes,
  NON_FINITE,
  numberOf,
  unicodeProblem,
} from '../exact-values.js'
import { FormatError } from '../format.js'
import { excerpt, type Json, type JsonMap, JsonNumber, parseJson, textOf } from '../json-text.js'
import { decimalAsWritten, twosComplement } from '../readable/decimals.js'
import { expectedTime, findWrongUnit, type Long, type TimeType, timeCount } from '../readable/times.js'
import { UUID } from '../values.js'
import { EXPECTED_UUID, expectedBytes, readableBytes, strictBytes } from './binary-input.js'
import type { AvroLayout, AvroMember } from './layout.js'
import { type EnumType, isNamed, type RecordType } from './types.js'
import { WireWriter } from './wire.js'

/** Why a value does not suit a type. It is returned, not thrown, because a union tries its branches in turn. */
interface Mismatch {
  readonly path: string
  readonly problem: string
  /**
   * Whether the value has the right JSON type but invalid content, such as an unknown enum symbol. A union then reports
   * this specific problem instead of just listing its branches.
   */
  readonly isUnfit?: boolean
}

/**
 * A union tries its branches in up to three passes, each of which accepts more. A pass also applies to values inside
 * a branch, so it can tell two records apart by the types of their fields.
 *
 *   exact     text stays text, and no number is rounded
 *   strict    also the rest of Avro's JSON encoding (text for bytes, "NaN", rounded fractions), and text for decimals
 *   lenient   also conversions, such as from "5" to 5 and from "2025-01-31" to a date
 */
const PASSES = ['exact', 'strict', 'lenient'] as const
type Pass = (typeof PASSES)[number]

/** One attempt to encode a value as a certain branch of a union. */
interface Attempt {
  readonly index: number
  readonly content: Json
  readonly pass: Pass
  readonly wrapper?: string
}

const PLUS = 0x2b
const MINUS = 0x2d
const SYMBOLS_SHOWN_MAX = 20
const SCANNED_SYMBOLS_MAX = 8
const PROBLEM_LENGTH_MAX = 300
const NOT_NULL = expected('null')
const NOT_EXACT = expected('a value that the type holds unchanged')
/** The output buffer. All payloads can share it, because encoding is synchronous. */
const wire = new WireWriter()

/** Encodes JSON. `values` are those of a record's fields, if a `flatParser` has already found them in the JSON. */
export function encodeAvro(
  layout: AvroLayout,
  json: string,
  values?: readonly Json[],
  prefix?: Uint8Array,
): Uint8Array {
  try {
    if (prefix !== undefined) wire.fixed(prefix)
    const encoder = new AvroEncoder()
    const mismatch = values
      ? encoder.fields(layout, values)
      : encoder.payload(layout, parseJson(json, { uniqueKeys: true }))
    if (mismatch === undefined) return wire.finish()
    throw new FormatError(`The value does not match the schema at ${mismatch.path || '/'}: ${mismatch.problem}`)
  } finally {
    wire.clear()
  }
}

/** Encodes a field's default. Returns undefined if the default does not fit the type. */
export function encodeDefault(layout: AvroLayout, value: Json, budget: Budget): Uint8Array | undefined {
  try {
    return new AvroEncoder(budget, true).payload(layout, value) === undefined ? wire.finish() : undefined
  } finally {
    wire.clear()
  }
}

class AvroEncoder {
  readonly #budget: Budget
  /** Whether the value being encoded comes from a default in the schema. */
  #isInDefault: boolean
  #pass: Pass = 'lenient'

  constructor(budget = new Budget('The value'), isDefault = false) {
    this.#budget = budget
    this.#isInDefault = isDefault
  }

  payload(layout: AvroLayout, value: Json): Mismatch | undefined {
    // Like Confluent's serializers, write a top-level "bytes" value without a length prefix.
    return layout.kind === 'bytes' ? this.#binary(layout, value, false) : this.#value(layout, value)
  }

  /** Encodes a record from the values of all its fields, in the schema's order. */
  fields({ members }: AvroLayout, values: readonly Json[]): Mismatch | undefined {
    this.#budget.spend(1 + values.length)
    for (let at = 0; at < values.length; at++) {
      const mismatch = this.#value(members[at]!.layout, values[at] as Json)
      if (mismatch !== undefined) return inside(members[at]!.name, mismatch)
    }
    return undefined
  }

  get #isStrict(): boolean {
    return this.#pass !== 'lenient'
  }

  /** Defaults are exempt from the exact pass, because Avro gives them to the first branch that can read them. */
  get #isExact(): boolean {
    return this.#pass === 'exact' && !this.#isInDefault
  }

  #value(layout: AvroLayout, value: Json): Mismatch | undefined {
    this.#budget.spend()
    if (typeof value === 'string') this.#budget.text(value)
    switch (layout.kind) {
      case 'string':
        return this.#string(layout, value)
      case 'int':
      case 'long':
        return this.#integer(layout, value)
      case 'union':
        return this.#union(layout, value)
      case 'null':
        return value === null ? undefined : NOT_NULL
      case 'boolean':
        if (typeof value === 'boolean') return wire.boolean(value)
        if (this.#isStrict || typeof value !== 'string' || !/^(true|false)$/i.test(value)) return expected('a boolean')
        return wire.boolean(value.toLowerCase() === 'true')
      case 'float':
      case 'double':
        return this.#float(layout.kind, value)
      case 'bytes':
      case 'fixed':
        return this.#binary(layout, value, layout.kind === 'bytes')
      case 'enum':
        return this.#symbol(layout.type as EnumType, value)
      default:
        return this.#container(layout, value)
    }
  }

  /** This is a method of its own, because a closure would make each call of `#value` allocate its variables. */
  #container(layout: AvroLayout, value: Json): Mismatch | undefined {
    switch (layout.kind) {
      case 'record':
        if (value instanceof Map) return this.#budget.nested(() => this.#record(layout, value))
        return layout.logical === undefined || this.#isStrict ? expected('an object') : this.#variableDecimal(value)
      case 'array':
        return Array.isArray(value) ? this.#budget.nested(() => this.#block(layout, value)) : expected('an array')
      default:
        return value instanceof Map ? this.#budget.nested(() => this.#block(layout, value)) : expected('an object')
    }
  }

  #record({ type, members }: AvroLayout, value: JsonMap): Mismatch | undefined {
    const { fields, fullName } = type as RecordType
    this.#budget.spend(value.size)
    for (const name of value.keys()) {
      if (!fields.has(name)) return { path: `/${name}`, problem: `${fullName} has no such field` }
    }
    for (const { name, layout } of members) {
      const member = value.get(name)
      const mismatch =
        member === undefined ? this.#default(layout, fields.get(name)!.default) : this.#value(layout, member)
      if (mismatch !== undefined) return inside(name, mismatch)
    }
    return undefined
  }

  #default(layout: AvroLayout, value: Json | undefined): Mismatch | undefined {
    if (value === undefined) return expected('a value, because the field has no default')
    const wasInDefault = this.#isInDefault
    this.#isInDefault = true
    const mismatch = this.#value(layout, value)
    this.#isInDefault = wasInDefault
    return mismatch
  }

  #block({ members }: AvroLayout, items: Json[] | JsonMap): Mismatch | undefined {
    const count = Array.isArray(items) ? items.length : items.size
    if (count > 0) wire.int(count)
    for (const [key, item] of items.entries()) {
      const badKey = typeof key === 'string' ? writeText(this.#budget.text(key)) : undefined
      const mismatch = badKey ?? this.#value(members[0]!.layout, item)
      if (mismatch !== undefined) return inside(key, mismatch)
    }
    return wire.int(0)
  }

  #union(layout: AvroLayout, value: Json): Mismatch | undefined {
    const { members } = layout
    this.#budget.spend(members.length / 4 + (numberLengthOf(value) * members.length) / 32)
    const start = wire.at
    const outerPass = this.#pass
    // Most unions are optional fields. Unless the value may be a wrapper, their branches are simply tried in order.
    const isInOrder = layout.isOptional && !(value instanceof Map)
    const attempts = isInOrder ? undefined : listAttempts(layout, value, outerPass, this.#isInDefault)
    let best: Mismatch | undefined
    for (let at = 0; at < (attempts ?? members).length; at++) {
      const { index, content, pass, wrapper } = attempts?.[at] ?? { index: at, content: value, pass: outerPass }
      wire.at = start
      wire.int(index)
      this.#pass = pass
      const found = this.#value(members[index]!.layout, content)
      this.#pass = outerPass
      if (found === undefined) return undefined
      // Keep only the errors of the last pass, which are the clearest.
      if (pass !== outerPass) continue
      best = betterMismatch(best, wrapper === undefined ? found : inside(wrapper, found))
    }
    return best ?? expected(this.#budget.text(`one of [${members.map(({ name }) => name).join(', ')}]`))
  }

  #integer({ kind, logical }: AvroLayout, value: Json): Mismatch | undefined {
    const time = logical as TimeType | undefined
    const text = typeof value === 'string' && !this.#isStrict ? value : undefined
    let count: Long | string | undefined
    if (value instanceof JsonNumber) count = parseInteger(value.text)
    else if (text !== undefined) count = time === undefined ? parseInteger(text) : timeCount(time, text)
    if (typeof count === 'string') return unfit(count)
    if (time !== undefined && count !== undefined && value instanceof JsonNumber && !this.#isInDefault) {
      const wrongUnit = findWrongUnit(time, count)
      if (wrongUnit !== undefined) return unfit(wrongUnit)
    }
    if (count !== undefined && fits(count, kind === 'int' ? 32 : 64)) return wire.long(count)
    const limit = kind === 'int' ? 2n ** 31n : 2n ** 63n
    const form = value instanceof JsonNumber && !value.isInteger ? ', without a point or an exponent' : ''
    const problem =
      time === undefined
        ? `expected ${kind === 'int' ? 'an int' : 'a long'}, a whole number from ${-limit} to ${limit - 1n}${form}`
        : count === undefined
          ? expectedTime(time)
          : 'the time is outside of the range of its type'
    return { path: '', problem, isUnfit: count !== undefined || text !== undefined || value instanceof JsonNumber }
  }

  #float(kind: 'float' | 'double', value: Json): Mismatch | undefined {
    if (typeof value === 'string' && NON_FINITE.includes(value) && !this.#isExact) return wire[kind](Number(value))
    const number = this.#isStrict && typeof value === 'string' ? undefined : numberOf(value)
    if (number === undefined) return expected('a number')
    this.#budget.spend(number.text.length / 32)
    if (this.#isExact && !holdsExactly(number, kind)) return NOT_EXACT
    // Skip the precision check for a field's default value, because all Avro readers round it in the same way.
    const problem = this.#isInDefault ? undefined : floatProblem(number, kind)
    return problem === undefined ? wire[kind](number.value) : unfit(problem)
  }

  #symbol({ indexes, symbols, fullName }: EnumType, value: Json): Mismatch | undefined {
    // Hashing a new string takes longer than comparing it with a few symbols.
    const isShort = symbols.length <= SCANNED_SYMBOLS_MAX
    const index = typeof value !== 'string' ? -1 : isShort ? symbols.indexOf(value) : (indexes.get(value) ?? -1)
    if (index >= 0) return wire.int(index)
    const shown = symbols.slice(0, SYMBOLS_SHOWN_MAX).join(', ') + (symbols.length > SYMBOLS_SHOWN_MAX ? ', ...' : '')
    const problem = this.#budget.text(`expected a symbol of ${fullName}: ${shown}`)
    return { path: '', problem, isUnfit: typeof value === 'string' }
  }

  #string({ logical }: AvroLayout, value: Json): Mismatch | undefined {
    if (typeof value === 'string') {
      if (logical === undefined || this.#isInDefault || UUID.test(value)) return writeText(value)
      return unfit(`${EXPECTED_UUID}, or {"text": ${excerpt(value)}} to write this text anyway`)
    }
    this.#spendOnLabelled(value)
    const bytes = this.#isStrict ? undefined : labelledBytes(value, true)
    if (bytes === undefined) return expected('a string')
    return typeof bytes === 'string' ? unfit(bytes) : wire.bytes(bytes)
  }

  #binary(layout: AvroLayout, value: Json, withLength: boolean): Mismatch | undefined {
    if (this.#isExact && typeof value === 'string') return NOT_EXACT
    this.#spendOnLabelled(value)
    if (layout.logical !== undefined) this.#budget.spend(numberLengthOf(value))
    let bytes = strictBytes(layout, value, this.#isInDefault)
    if (bytes === undefined && !this.#isStrict) {
      bytes = readableBytes(layout, value) ?? (layout.logical?.name === 'big-decimal' ? bigDecimal(value) : undefined)
    }
    const isUnfit = typeof value === 'string' || (value instanceof JsonNumber && layout.logical?.name === 'opaque')
    if (bytes === undefined) return { path: '', problem: expectedBytes(layout), isUnfit }
    if (typeof bytes === 'string') return unfit(bytes)
    if (layout.logical !== undefined) this.#budget.spend(Math.min(bytes.length / 8, 32))
    if (layout.size !== undefined && bytes.length !== layout.size) return unfit(`expected ${layout.size} bytes`)
    return withLength ? wire.bytes(bytes) : wire.fixed(bytes)
  }

  #variableDecimal(value: Json): Mismatch | undefined {
    this.#budget.spend(numberLengthOf(value))
    const number = numberOf(value)
    if (number === undefined) return expected('a number')
    const decimal = decimalAsWritten(number)
    if (typeof decimal === 'string') return unfit(decimal)
    wire.int(decimal.scale)
    return wire.bytes(twosComplement(decimal.unscaled))
  }

  #spendOnLabelled(value: Json): void {
    if (value instanceof Map) this.#budget.text(textOf(value, 'hex') ?? textOf(value, 'text') ?? '')
  }
}

function writeText(text: string): Mismatch | undefined {
  if (wire.ascii(text)) return undefined
  const problem = unicodeProblem(text)
  return problem === undefined ? wire.string(text) : unfit(problem)
}

function bigDecimal(value: Json): Buffer | string | undefined {
  const number = numberOf(value)
  const decimal = number && decimalAsWritten(number)
  if (typeof decimal !== 'object') return decimal
  const start = wire.at
  wire.bytes(twosComplement(decimal.unscaled))
  wire.int(decimal.scale)
  return wire.take(start)
}

/** Parses an integer, accepting only plain digits: 1.23457E+18 may be a rounded id, and 1.000 may mean 1000. */
function parseInteger(text: string): Long | undefined {
  const sign = text === '' ? 0 : text.charCodeAt(0)
  const start = sign === MINUS || sign === PLUS ? 1 : 0
  if (text.length === start || text.length > start + 30) return undefined
  let magnitude = 0
  for (let at = start; at < text.length; at++) {
    const digit = text.charCodeAt(at) - 0x30
    if (digit < 0 || digit > 9) return undefined
    magnitude = 10 * magnitude + digit
  }
  return text.length >= 16 ? BigInt(text) : sign === MINUS ? -magnitude : magnitude
}

function fits(count: Long, bits: 32 | 64): boolean {
  return typeof count === 'bigint' ? BigInt.asIntN(bits, count) === count : bits === 64 || count === (count | 0)
}

/** Returns the length of a number's text, as an estimate of its conversion cost. */
function numberLengthOf(value: Json): number {
  return value instanceof JsonNumber ? value.text.length : 0
}

/**
 * Lists the union branches to try for a value, in order. An object such as `{"string": "a"}` is ambiguous: its key may
 * name a branch (a wrapper), or be ordinary data. The reading that matches our decoder's output comes first, so that a
 * round trip keeps the branch. Schema defaults never have a wrapper.
 */
function listAttempts({ members, isOptional }: AvroLayout, value: Json, pass: Pass, isDefault: boolean): Attempt[] {
  // A wrapper names its branch, so the content need not be exact: {"bytes": "a"} means bytes in every pass.
  const wrapped = wrappedAttempt(members, value, pass === 'exact' ? 'strict' : pass)
  const plain: Attempt[] = members.map((_, index) => ({ index, content: value, pass }))
  if (isOptional) return wrapped === undefined ? plain : [...plain, wrapped]
  const number = isDefault ? undefined : numberOf(value)
  if (number !== undefined) {
    // Prefer branches that hold the number exactly. Among the lossy ones, prefer double to float.
    const losses = members.map(({ layout: { kind } }) => {
      if ((kind !== 'float' && kind !== 'double') || keepsDigits(number, kind)) return 0
      return kind === 'double' ? 1 : 2
    })
    plain.sort((a, b) => losses[a.index]! - losses[b.index]!)
  }
  // Try string branches last for an object. They accept {"hex": …}, but it usually means bytes.
  const isString = ({ index }: Attempt) => Number(members[index]!.layout.kind === 'string')
  if (value instanceof Map) plain.sort((a, b) => isString(a) - isString(b))
  const unwrapped: Attempt[] = []
  for (const next of PASSES.slice(0, PASSES.indexOf(pass) + 1)) {
    for (const { index } of plain) unwrapped.push({ index, content: value, pass: next })
  }
  if (wrapped === undefined) return unwrapped
  return isDefault ? [...unwrapped, wrapped] : [wrapped, ...unwrapped]
}

function wrappedAttempt(members: readonly AvroMember[], value: Json, pass: Pass): Attempt | undefined {
  if (!(value instanceof Map) || value.size !== 1) return undefined
  const [wrapper, content] = value.entries().next().value!
  let index = members.findIndex(({ name }) => name === wrapper)
  if (index < 0) index = members.findIndex(({ layout: { type } }) => isNamed(type) && type.name === wrapper)
  return index < 0 ? undefined : { index, content, pass, wrapper }
}

/** Picks which of two union branch errors to report, preferring the deeper path. Equally likely errors are joined. */
function betterMismatch(best: Mismatch | undefined, next: Mismatch): Mismatch | undefined {
  if (next.path.length > (best?.path.length ?? 0)) return next
  if (!next.isUnfit) return best
  if (best === undefined) return next
  const isAlternative = best.isUnfit && best.problem.length < PROBLEM_LENGTH_MAX && !best.problem.includes(next.problem)
  return isAlternative ? unfit(`${best.problem}; or ${next.problem}`) : best
}

function expected(what: string): Mismatch {
  return { path: '', problem: `expected ${what}` }
}

function unfit(problem: string): Mismatch {
  return { path: '', problem, isUnfit: true }
}

function inside(key: string | number, { path, problem }: Mismatch): Mismatch {
  return { path: `/${key}${path}`, problem }
}
