/**
 * Comparison operators. Strings are converted to the number, time or bytes that they represent, because users copy
 * values from JSON. Comparing incompatible operands gives Unknown, whereas standard CEL's `==` hides the mistake.
 */
import { Instant, UUID } from '../formats/values.js'
import { readNumber } from '../numbers.js'
import { bufferOf } from '../plain.js'
import { compareNumbers, DIGITS_MAX, isNumeric, type Numeric, numericText, orderOf, stepsOf } from './decimals.js'
import { Duration, described, type Operand, typeError, Unknown, unwrapped, worse } from './operands.js'
import { CHARACTERS_PER_STEP, type Scope } from './scope.js'
import { isDay, timeOfMillis } from './times.js'

const UUID_LENGTH = 36
const ISO_START = /^\d{4}(-\d\d(-\d\dT\d\d)?)?$/
const TYPE_ERROR_STEPS = 30
const TOO_LONG = new Unknown(`a number has more than ${DIGITS_MAX} digits`)
const NOT_MILLIS = new Unknown(
  'a number that is compared with a time must be in milliseconds since 1970; timestamp(number) takes seconds',
)
const TIME_IS_NO_DAY = new Unknown('a time is compared with a whole day; use >= that day and < the next one')
const NUMBER_FORMATS = { 2: ['short'], 4: ['integer', 'float'], 8: ['long', 'double'] } as const

export function equal(left: Operand, right: Operand, scope: Scope): boolean | Unknown {
  if (typeof left === 'string' && typeof right === 'string') {
    if (left.length !== right.length) return false
    if (left.length < UUID_LENGTH) return left === right
    scope.spend(left.length / CHARACTERS_PER_STEP)
    return left === right || (UUID.test(right) && left.toLowerCase() === right.toLowerCase())
  }
  if (left === null || right === null || (typeof left === 'bigint' && typeof right === 'bigint')) return left === right
  if (left instanceof Map !== right instanceof Map) {
    const [one, other] = [unwrapped(left), unwrapped(right)]
    scope.spend(5)
    if (one !== left || other !== right) return equal(one, other, scope)
  }
  const special = equalSpecially(left, right, scope) ?? equalSpecially(right, left, scope)
  if (special !== undefined) return special
  const order = compare(left, right, scope)
  return order instanceof Unknown ? order : order === 0
}

/** Tests equality if `left` is NaN, a boolean, time, bytes, list or map. Returns undefined if no rule applies. */
function equalSpecially(left: Operand, right: Operand, scope: Scope): boolean | Unknown | undefined {
  // NaN equals no number, but it equals the text that shows it.
  if (right === 'NaN' && Number.isNaN(left)) return true
  if (typeof left === 'boolean') return right === 'true' || right === 'false' ? String(left) === right : undefined
  if (left instanceof Instant && typeof right === 'string') {
    return isDay(right) && scope.meaningOf(right) instanceof Instant ? TIME_IS_NO_DAY : undefined
  }
  if (left instanceof Uint8Array) return equalBytes(bufferOf(left), right, scope)
  if (Array.isArray(left)) {
    if (!Array.isArray(right)) return scope.isRepeatedHeader(left) ? isIn(right, left, scope) : undefined
    return left.length === right.length && equalMembers(left.entries(), index => right[index], scope)
  }
  if (!(left instanceof Map && right instanceof Map)) return undefined
  return left.size === right.size && equalMembers(left.entries(), name => right.get(name), scope)
}

function equalMembers<Key>(
  members: Iterable<[Key, Operand]>,
  counterpartOf: (key: Key) => Operand | undefined,
  scope: Scope,
): boolean | Unknown {
  let unknown: Unknown | undefined
  for (const [key, member] of members) {
    scope.spend(5)
    const counterpart = counterpartOf(key)
    const result = counterpart !== undefined && equal(member, counterpart, scope)
    if (result === false) return false
    if (result !== true) unknown = worse(unknown, result)
  }
  return unknown ?? true
}

/** Whether bytes equal a string (read as hex, Base64 or UTF-8) or a number (in Kafka's serialization). */
function equalBytes(bytes: Buffer, other: Operand, scope: Scope): boolean | undefined {
  scope.spend(20 + bytes.length / CHARACTERS_PER_STEP)
  if (typeof other === 'string') {
    scope.spend(other.length / CHARACTERS_PER_STEP)
    const hex = (UUID.test(other) ? other.replaceAll('-', '') : other).toLowerCase()
    if (bytes.toString('hex') === hex || bytes.toString('base64') === other || bytes.equals(Buffer.from(other))) {
      return true
    }
    const meaning = scope.meaningOf(other)
    return isNumeric(meaning) && equalBytes(bytes, meaning, scope) === true
  }
  if (!isNumeric(other)) return undefined
  const formats = NUMBER_FORMATS[bytes.length as keyof typeof NUMBER_FORMATS]
  return formats?.some(format => compareNumerics(readNumber(bytes, format), other, scope) === 0)
}

/** Evaluates `item in container`. */
export function isIn(item: Operand, container: Operand, scope: Scope): boolean | Unknown {
  if (container instanceof Map && isMapKey(item)) {
    return container.has(toMapKey(item, scope))
  }
  if (!Array.isArray(container)) {
    const hint = typeof container === 'string' ? '; to search in a text, use text.contains("part")' : ''
    return typeError(`cannot look for ${described(item)} in ${described(container)}${hint}`, item, container)
  }
  let unknown: Unknown | undefined
  let isComparable = false
  for (const member of container) {
    scope.spend(1)
    const result = equal(item, member, scope)
    if (result === true) return true
    if (result !== false) unknown = worse(unknown, result)
    else if (member !== null) isComparable = true
  }
  return isComparable ? false : (unknown ?? false)
}

export function isMapKey(operand: Operand): operand is string | boolean | Numeric {
  return typeof operand === 'string' || typeof operand === 'boolean' || isNumeric(operand)
}

/** Converts an operand to a map key. All keys are strings, as in JSON, and 3.0 is the same key as 3. */
export function toMapKey(key: string | boolean | Numeric, scope: Scope): string {
  if (typeof key === 'boolean') return String(key)
  scope.spend(typeof key === 'string' ? key.length / CHARACTERS_PER_STEP : stepsOf(key))
  if (typeof key === 'number' || typeof key === 'object') return numericText(key)?.replace(/\.0+$/, '') ?? ''
  return typeof key === 'string' || BigInt.asIntN(65, key) === key ? String(key) : ''
}

/** Orders two operands: negative if the left is smaller, 0 if they are equal, and NaN if either is NaN. */
export function compare(leftGiven: Operand, rightGiven: Operand, scope: Scope): number | Unknown {
  const left = unwrapped(leftGiven)
  const right = unwrapped(rightGiven)
  const one = typeof left === 'string' ? scope.meaningOf(left) : left
  const other = typeof right === 'string' ? scope.meaningOf(right) : right
  if (isNumeric(one) && isNumeric(other)) return compareNumerics(one, other, scope)
  if (one instanceof Instant && other instanceof Instant) return orderOf(one.nanos, other.nanos)
  if (one instanceof Duration && other instanceof Duration) return orderOf(one.nanos, other.nanos)
  if (typeof left === 'string' && typeof right === 'string') {
    // Compare as strings, but refuse to compare a timestamp with a non-ISO date such as "31.01.2025".
    const beside = one instanceof Instant ? right : other instanceof Instant ? left : ''
    if (!/^\d/.test(beside) || ISO_START.test(beside)) return orderOf(left, right)
  }
  if ((one instanceof Instant && isNumeric(other)) || (isNumeric(one) && other instanceof Instant)) {
    const [first, second] = [one, other].map(side => (side instanceof Instant ? side : millisOf(side, scope)))
    return first && second ? orderOf(first.nanos, second.nanos) : NOT_MILLIS
  }
  if (typeof left === 'boolean' && typeof right === 'boolean') return Number(left) - Number(right)
  if (left instanceof Uint8Array && right instanceof Uint8Array) {
    scope.spend(5 + left.length / CHARACTERS_PER_STEP)
    return Buffer.compare(left, right)
  }
  // JSON shows NaN and the infinities as strings, so accept those strings as numbers.
  if (isNumeric(left) && isNotFinite(right)) return compareNumerics(left, Number(right), scope)
  if (isNotFinite(left) && isNumeric(right)) return compareNumerics(Number(left), right, scope)
  scope.spend(TYPE_ERROR_STEPS)
  return typeError(`cannot compare ${described(left)} with ${described(right)}`, left, right)
}

function isNotFinite(operand: Operand): boolean {
  return operand === 'NaN' || operand === 'Infinity' || operand === '-Infinity'
}

function millisOf(number: Numeric, scope: Scope): Instant | undefined {
  scope.spend(stepsOf(number))
  return timeOfMillis(number)
}

function compareNumerics(left: Numeric, right: Numeric, scope: Scope): number | Unknown {
  scope.spend(stepsOf(left) + stepsOf(right))
  return compareNumbers(left, right) ?? TOO_LONG
}
