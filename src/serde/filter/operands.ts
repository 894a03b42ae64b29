/** The values to which the expressions of a filter evaluate. */
import { ExactDecimal, Instant, type Value } from '../formats/values.js'

export class Duration {
  readonly nanos: bigint

  constructor(nanos: bigint) {
    this.nanos = nanos
  }
}

export type Operand = Value | Duration | Operand[] | Map<string, Operand>

/**
 * CEL's error value: a condition that is neither true nor false. `false && unknown` is false, `true || unknown` is
 * true, and all other operators pass it on. It is returned and not thrown, because an exception takes longer than
 * decoding ten records.
 */
export class Unknown {
  /** The error message, or null if the cause is a null value such as a tombstone. That case is not reported. */
  readonly reason: string | null
  /** Computes advice to append to `reason`. It is lazy because it is too slow to run for each record. */
  readonly hint: (() => string) | undefined

  constructor(reason: string | null, hint?: () => string) {
    this.reason = reason
    this.hint = hint
  }
}

export type Result = Operand | Unknown

/** The result of `a.b` if `a` is null. `a.b == null` is true, but any other operation on it gives an Unknown. */
export const ABSENT = new Unknown(null)

/** Chooses which of two unknown results to report: the first one, unless it has no error message. */
export function worse(first: Unknown | undefined, second: Unknown): Unknown {
  return first === undefined || first.reason === null ? second : first
}

/** Returns the result of an operation on the wrong types: an error, or just ABSENT if an operand is null. */
export function typeError(problem: string, ...operands: readonly Operand[]): Unknown {
  return operands.includes(null) ? ABSENT : new Unknown(problem)
}

/** Returns the operand's CEL type name. Decimals are reported as 'double', because CEL has no decimal type. */
export function typeOf(operand: Operand): keyof typeof KINDS {
  if (operand === null) return 'null_type'
  if (typeof operand === 'string') return 'string'
  if (typeof operand === 'boolean') return 'bool'
  if (typeof operand === 'bigint') return 'int'
  if (typeof operand === 'number' || operand instanceof ExactDecimal) return 'double'
  if (operand instanceof Instant) return 'timestamp'
  if (operand instanceof Duration) return 'duration'
  if (operand instanceof Uint8Array) return 'bytes'
  return Array.isArray(operand) ? 'list' : 'map'
}

/** The name of each type, and how error messages describe it. */
export const KINDS = {
  null_type: 'null',
  string: 'text',
  bool: 'true or false',
  int: 'a number',
  double: 'a number',
  timestamp: 'a time',
  duration: 'a duration',
  bytes: 'bytes',
  list: 'a list',
  map: 'an object',
} as const

const EXCERPT_LENGTH_MAX = 40

/** Describes an operand for an error message. */
export function described(operand: Operand): string {
  return typeof operand === 'string' ? `the text ${quoted(operand)}` : KINDS[typeOf(operand)]
}

export function quoted(text: string): string {
  return JSON.stringify(text.length > EXCERPT_LENGTH_MAX ? `${text.slice(0, EXCERPT_LENGTH_MAX)}…` : text)
}

const WRAPPERS = ['string', 'int', 'long', 'float', 'double', 'boolean', 'bytes', 'hex', 'text']

/** Unwraps `{"string": "a"}` and `{"hex": "ff"}`, which is how Avro unions and bytes are shown. */
export function unwrapped(operand: Operand): Operand {
  if (!(operand instanceof Map) || operand.size !== 1) return operand
  const [name, content] = operand.entries().next().value as [string, Operand]
  return WRAPPERS.includes(name) ? content : operand
}
