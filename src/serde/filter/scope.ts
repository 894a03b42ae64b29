import { FormatError } from '../formats/format.js'
import { Instant, type Value } from '../formats/values.js'
import { bufferOf, plainValue, Undecodable } from '../plain.js'
import type { RecordCodec } from '../record-codec.js'
import type { Part, PlacedRecord } from '../types.js'
import { type Numeric, parseDecimal } from './decimals.js'
import { type Duration, type Operand, type Result, Unknown } from './operands.js'
import { NANOS_PER_MS, parseTime, readDuration } from './times.js'

/** The step limit per record, equal to tens of milliseconds. One operator costs about one step. */
const STEPS_MAX = 1_000_000
export const CHARACTERS_PER_STEP = 8
const MEANING_STEPS = 40

export type Meaning = Numeric | Instant | Duration | undefined

/** The state of a filter while it is evaluated for one record. */
export class Scope {
  /** The values of the macro variables in scope, such as `x` in `list.all(x, …)`, outermost first. */
  readonly locals: Operand[] = []
  /** The top-level value fields that the filter uses, or undefined if the filter needs the whole value. */
  valueFields: Set<string> | undefined = new Set()
  record!: PlacedRecord
  codec!: RecordCodec
  #stepsLeft = STEPS_MAX
  #key: Result | undefined
  #value: Result | undefined
  #headers: Map<string, Operand> | undefined
  readonly #repeatedHeaders = new WeakSet<Operand[]>()
  /** Caches the number, time or duration that each string literal of the filter represents. */
  readonly #literals = new Map<string, { readonly meaning: Meaning }>()

  begin(record: PlacedRecord, codec: RecordCodec): void {
    this.record = record
    this.codec = codec
    this.#stepsLeft = STEPS_MAX
    this.#key = this.#value = this.#headers = undefined
  }

  /** Charges `steps` to this record's budget. Throws FormatError when the budget is exhausted. */
  spend(steps: number): void {
    this.#stepsLeft -= steps
    if (this.#stepsLeft < 0) throw new FormatError(`the filter takes more than ${STEPS_MAX} steps`)
  }

  key(): Result {
    if (this.#key === undefined) this.#key = this.#decoded('key')
    return this.#key
  }

  value(): Result {
    if (this.#value === undefined) this.#value = this.#decoded('value')
    return this.#value
  }

  timestamp(): Instant | null {
    const { timestamp } = this.record
    return timestamp < 0 ? null : new Instant(BigInt(timestamp) * NANOS_PER_MS)
  }

  /** Returns the decoded headers by name. The values of a repeated header become a list. */
  headers(): Map<string, Operand> {
    if (this.#headers !== undefined) return this.#headers
    const headers = new Map<string, Operand>()
    for (const { key, value: bytes } of this.record.headers) {
      this.spend(10)
      const value = headerValue(bytes)
      const earlier = headers.get(key)
      if (earlier === undefined) headers.set(key, value)
      else if (this.isRepeatedHeader(earlier)) (earlier as Operand[]).push(value)
      else {
        const values = [earlier, value]
        this.#repeatedHeaders.add(values)
        headers.set(key, values)
      }
    }
    this.#headers = headers
    return headers
  }

  isRepeatedHeader(operand: Operand): boolean {
    return Array.isArray(operand) && this.#repeatedHeaders.has(operand)
  }

  addLiteral(text: string): void {
    this.#literals.set(text, { meaning: meaningOf(text) })
  }

  /** Parses a string as a number, time or duration. Returns undefined if it is none of them. */
  meaningOf(text: string): Meaning {
    this.spend(MEANING_STEPS + text.length)
    const literal = this.#literals.get(text)
    return literal === undefined ? meaningOf(text) : literal.meaning
  }

  #decoded(part: Part): Result {
    const value = this.codec.value(this.record, part, part === 'value' ? this.valueFields : undefined)
    return value instanceof Undecodable ? new Unknown(`the ${part} cannot be decoded: ${value.reason}`) : value
  }
}

function meaningOf(text: string): Meaning {
  // Fast path: numbers, times and durations begin with a digit, a sign or a point.
  if (!(text.charCodeAt(0) <= 0x39)) return undefined
  return parseDecimal(text) ?? parseTime(text) ?? readDuration(text)
}

function headerValue(bytes: Uint8Array | null): Value {
  if (bytes === null) return null
  const value = plainValue(bufferOf(bytes), 'auto')
  return value instanceof Undecodable ? bytes : value
}
