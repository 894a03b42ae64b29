/** The functions of a filter. `a.f(b)` and `f(a, b)` are the same call. */
import { isUtf8 } from 'node:buffer'
import { BILLION } from '../../config/amounts.js'
import { timeText } from '../formats/readable/times.js'
import { ExactDecimal, Instant } from '../formats/values.js'
import { bufferOf } from '../plain.js'
import { isNumeric, type Numeric, numericText, stepsOf, truncated } from './decimals.js'
import { Duration, described, type Operand, type Result, typeError, typeOf, Unknown, unwrapped } from './operands.js'
import { CHARACTERS_PER_STEP, type Scope } from './scope.js'
import { dateOfTime, timeOfMillis } from './times.js'

interface Builtin {
  /** The number of operands, including the receiver: `a.f(b)` has 2. */
  readonly arity: 1 | 2
  run(scope: Scope, first: Operand, second: Operand): Result
}

/** `timestamp(n)` reads numbers below this (the year 5138) as seconds, and larger ones as milliseconds. */
const SECONDS_MAX = 10n ** 11n
/** What CEL's `trim` removes. JavaScript's own would keep U+0085, and remove the byte order mark. */
const SPACE = /\p{White_Space}/u
const TRUE_SPELLINGS: readonly Operand[] = [true, 'true', 'True', 'TRUE', 't', 'T', '1']
const FALSE_SPELLINGS: readonly Operand[] = [false, 'false', 'False', 'FALSE', 'f', 'F', '0']

export const FUNCTIONS: ReadonlyMap<string, Builtin> = new Map<string, Builtin>([
  ['size', { arity: 1, run: size }],
  ['contains', ofTexts((text, part) => text.includes(part))],
  ['startsWith', ofTexts((text, part) => text.startsWith(part))],
  ['endsWith', ofTexts((text, part) => text.endsWith(part))],
  ['split', ofTexts((text, separator) => (separator === '' ? [...text] : text.split(separator)), 1)],
  ['lowerAscii', ofText(text => text.replace(/[A-Z]+/g, letters => letters.toLowerCase()))],
  ['upperAscii', ofText(text => text.replace(/[a-z]+/g, letters => letters.toUpperCase()))],
  ['trim', ofText(trim)],
  ['hex', ofBytes('hex')],
  ['base64', ofBytes('base64')],
  ['int', ofNumber(truncated)],
  ['uint', ofNumber(truncated)],
  ['double', ofNumber(number => number)],
  ['decimal', ofNumber(number => number)],
  ['string', { arity: 1, run: string }],
  ['bytes', { arity: 1, run: bytes }],
  ['bool', { arity: 1, run: bool }],
  ['timestamp', { arity: 1, run: timestamp }],
  ['duration', { arity: 1, run: duration }],
  ['dyn', { arity: 1, run: (_scope, operand) => operand }],
  ['type', { arity: 1, run: (_scope, operand) => typeOf(operand) }],
  ['getFullYear', ofTime(date => date.getUTCFullYear())],
  ['getMonth', ofTime(date => date.getUTCMonth())],
  ['getDate', ofTime(date => date.getUTCDate())],
  ['getDayOfWeek', ofTime(date => date.getUTCDay())],
  ['getHours', ofTime(date => date.getUTCHours(), 3600n)],
  ['getMinutes', ofTime(date => date.getUTCMinutes(), 60n)],
  ['getSeconds', ofTime(date => date.getUTCSeconds(), 1n)],
])

function expected(kind: string, operand: Operand, hint = ''): Unknown {
  return typeError(`expected ${kind}, not ${described(operand)}${hint}`, operand)
}

/** Converts a string, number or time to the text that the user sees. */
export function shownText(scope: Scope, given: Operand): string | Unknown {
  const operand = unwrapped(given)
  if (typeof operand === 'string') return operand
  scope.spend(isNumeric(operand) ? 5 * stepsOf(operand) : 50)
  if (isNumeric(operand)) return numericText(operand) ?? new Unknown('the number has too many digits')
  if (operand instanceof Instant)
    return timeText({ name: 'timestamp', digits: 9 }, operand.nanos) ?? new Unknown('the time is out of range')
  if (Array.isArray(operand)) return expected('text', operand, '; to search in a list, use "item" in list')
  if (operand instanceof Uint8Array) return expected('text', operand, '; convert them with string(), hex() or base64()')
  return expected('text', operand, operand instanceof Map ? '; name a field, or use string() to get its JSON' : '')
}

function ofText(work: (text: string) => Operand): Builtin {
  const run = (scope: Scope, operand: Operand) => {
    const text = shownText(scope, operand)
    if (text instanceof Unknown) return text
    scope.spend(5 + text.length)
    return work(text)
  }
  return { arity: 1, run }
}

function ofTexts(work: (text: string, other: string) => Operand, charactersPerStep = CHARACTERS_PER_STEP): Builtin {
  const run = (scope: Scope, first: Operand, second: Operand) => {
    const [text, other] = [shownText(scope, first), shownText(scope, second)]
    if (text instanceof Unknown) return text
    if (other instanceof Unknown) return other
    // Charge for the worst case, in which `other` is compared at every position of `text`.
    scope.spend((text.length / charactersPerStep) * Math.max(1, other.length / 64))
    return work(text, other)
  }
  return { arity: 2, run }
}

function ofBytes(encoding: 'hex' | 'base64'): Builtin {
  const run = (scope: Scope, operand: Operand) => {
    const given = bytes(scope, operand)
    return given instanceof Unknown ? given : bufferOf(given).toString(encoding)
  }
  return { arity: 1, run }
}

function ofNumber(convert: (number: Numeric) => Numeric | undefined): Builtin {
  const run = (scope: Scope, operand: Operand) => {
    const meaning = typeof operand === 'string' ? scope.meaningOf(operand) : operand
    // As in CEL, a time or duration converts to seconds.
    const number = operand instanceof Instant || operand instanceof Duration ? secondsOf(operand) : meaning
    if (!isNumeric(number)) return expected('a number', operand)
    scope.spend(stepsOf(number))
    return convert(number) ?? new Unknown('the number is not finite or has too many digits')
  }
  return { arity: 1, run }
}

function secondsOf({ nanos }: Instant | Duration): ExactDecimal {
  return new ExactDecimal(nanos, 9)
}

/** With `unitSeconds`, the function also takes a duration, and returns its whole length in that unit. */
function ofTime(read: (date: ReturnType<typeof dateOfTime>) => number, unitSeconds?: bigint): Builtin {
  const run = (scope: Scope, operand: Operand) => {
    scope.spend(20)
    if (operand instanceof Duration && unitSeconds !== undefined) return operand.nanos / (unitSeconds * BILLION)
    const time = timestamp(scope, operand)
    if (time instanceof Unknown) return time
    const number = read(dateOfTime(time))
    return Number.isNaN(number) ? new Unknown('the time is out of range') : BigInt(number)
  }
  return { arity: 1, run }
}

function trim(text: string): string {
  let [start, end] = [0, text.length]
  while (start < end && SPACE.test(text[start]!)) start++
  while (start < end && SPACE.test(text[end - 1]!)) end--
  return text.slice(start, end)
}

function size(scope: Scope, operand: Operand): Result {
  if (operand instanceof Map) return BigInt(operand.size)
  if (Array.isArray(operand) || operand instanceof Uint8Array) return BigInt(operand.length)
  if (typeof operand !== 'string') return expected('text, bytes, a list or an object', operand)
  scope.spend(operand.length / CHARACTERS_PER_STEP)
  let characters = 0
  for (let at = 0; at < operand.length; at += operand.codePointAt(at)! > 0xffff ? 2 : 1) characters++
  return BigInt(characters)
}

function string(scope: Scope, operand: Operand): string | Unknown {
  if (typeof operand === 'boolean') return String(operand)
  if (operand instanceof Duration) return `${numericText(secondsOf(operand))?.replace(/\.?0+$/, '')}s`
  if (operand instanceof Map || Array.isArray(operand)) return toJson(scope, operand)
  if (!(operand instanceof Uint8Array)) return shownText(scope, operand)
  scope.spend(10 + operand.length / CHARACTERS_PER_STEP)
  return isUtf8(operand) ? bufferOf(operand).toString() : new Unknown('the bytes are not UTF-8')
}

function toJson(scope: Scope, operand: Operand): string {
  scope.spend(5)
  if (operand === null || typeof operand === 'boolean') return String(operand)
  let members = ''
  if (operand instanceof Map) {
    for (const [name, member] of operand) members += `${members && ','}${toJson(scope, name)}:${toJson(scope, member)}`
    return `{${members}}`
  }
  if (Array.isArray(operand)) {
    for (const member of operand) members += `${members && ','}${toJson(scope, member)}`
    return `[${members}]`
  }
  const text = operand instanceof Uint8Array ? bufferOf(operand).toString('hex') : string(scope, operand)
  if (text instanceof Unknown) return 'null'
  scope.spend(text.length / CHARACTERS_PER_STEP)
  return isNumeric(operand) ? text : JSON.stringify(text)
}

function bytes(scope: Scope, operand: Operand): Uint8Array | Unknown {
  if (typeof operand !== 'string' && !(operand instanceof Uint8Array)) return expected('text or bytes', operand)
  scope.spend(10 + operand.length / CHARACTERS_PER_STEP)
  return typeof operand === 'string' ? Buffer.from(operand) : operand
}

function bool(_scope: Scope, operand: Operand): Result {
  if (TRUE_SPELLINGS.includes(operand)) return true
  return FALSE_SPELLINGS.includes(operand) ? false : expected('true or false', operand)
}

function timestamp(scope: Scope, operand: Operand): Instant | Unknown {
  const meaning = typeof operand === 'string' ? scope.meaningOf(operand) : operand
  if (meaning instanceof Instant) return meaning
  if (isNumeric(meaning)) {
    scope.spend(3 * stepsOf(meaning))
    const seconds = truncated(meaning) ?? SECONDS_MAX
    const isSeconds = seconds < SECONDS_MAX && seconds > -SECONDS_MAX
    const time = isSeconds ? new Instant(truncated(meaning, 9)!) : timeOfMillis(meaning)
    if (time !== undefined) return time
  }
  return expected('a time such as "2025-01-31T12:00:00Z", or seconds or milliseconds since 1970', operand)
}

function duration(scope: Scope, operand: Operand): Result {
  const meaning = typeof operand === 'string' ? scope.meaningOf(operand) : operand
  return meaning instanceof Duration ? meaning : expected('a duration such as "90s", "1h30m" or "7d"', operand)
}
