/** The operators + - * / % for numbers, times, durations, texts, bytes and lists. */
import { Instant } from '../formats/values.js'
import { type Arithmetic, calculate, isNumeric, negated, stepsOf } from './decimals.js'
import { Duration, described, type Operand, type Result, typeError, Unknown } from './operands.js'
import { CHARACTERS_PER_STEP, type Scope } from './scope.js'

export function operate(operator: Arithmetic, left: Operand, right: Operand, scope: Scope): Result {
  const joined = operator === '+' ? join(left, right, scope) : undefined
  if (joined !== undefined) return joined
  const one = typeof left === 'string' ? scope.meaningOf(left) : left
  const other = typeof right === 'string' ? scope.meaningOf(right) : right
  if (isNumeric(one) && isNumeric(other)) {
    scope.spend((operator === '/' ? 10 : 2) * (stepsOf(one) + stepsOf(other)))
    const result = calculate(operator, one, other)
    return typeof result === 'string' ? new Unknown(result) : result
  }
  scope.spend(10)
  if (isTemporal(one) && isTemporal(other) && (operator === '+' || operator === '-')) {
    const nanos = operator === '+' ? one.nanos + other.nanos : one.nanos - other.nanos
    // Time minus time is a duration, time plus duration is a time, and time plus time is an error.
    const times = Number(one instanceof Instant) + (operator === '+' ? 1 : -1) * Number(other instanceof Instant)
    if (times === 0) return new Duration(nanos)
    if (times === 1) return new Instant(nanos)
  }
  return typeError(`cannot use ${operator} with ${described(left)} and ${described(right)}`, left, right)
}

export function negate(operand: Operand, scope: Scope): Result {
  const meaning = typeof operand === 'string' ? scope.meaningOf(operand) : operand
  if (meaning instanceof Duration) return new Duration(-meaning.nanos)
  if (!isNumeric(meaning)) return typeError(`cannot use - with ${described(operand)}`, operand)
  scope.spend(stepsOf(meaning))
  return negated(meaning)
}

function isTemporal(operand: Operand | undefined): operand is Instant | Duration {
  return operand instanceof Instant || operand instanceof Duration
}

/** Concatenates strings, bytes or lists. It charges the budget first, which bounds the size of the result. */
function join(left: Operand, right: Operand, scope: Scope): Operand | undefined {
  if (typeof left === 'string' && typeof right === 'string') {
    scope.spend((left.length + right.length) / CHARACTERS_PER_STEP)
    return left + right
  }
  if (left instanceof Uint8Array && right instanceof Uint8Array) {
    scope.spend(10 + (left.length + right.length) / CHARACTERS_PER_STEP)
    return Buffer.concat([left, right])
  }
  if (!Array.isArray(left) || !Array.isArray(right)) return undefined
  scope.spend(left.length + right.length)
  return [...left, ...right]
}
