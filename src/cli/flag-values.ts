/** Parsers for the values of flags. They throw InvalidArgumentError, and commander adds the flag's name. */

import { InvalidArgumentError } from 'commander'
import { calendarAdvice } from '../config/amounts.js'
import type { LogPosition } from '../kafka-client/offsets.js'
import { parseDuration } from '../runtime/duration.js'
import { dateOf, wallTime } from '../runtime/node/real-time.js'
import type { Keep } from '../tools/backup/keep.js'

export type Pair = readonly [key: string, value: string]

const INT32_MAX = 2 ** 31 - 1
const DAY_MS = 86_400_000
const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?)(Z|[+-]\d\d:\d\d)?)?$/

export function integer(min: number, max = INT32_MAX): (text: string) => number {
  return text => {
    if (/^[+-]?\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text)
    throw new InvalidArgumentError(`Allowed are whole numbers from ${min} to ${max}.`)
  }
}

/** Refuses an empty value, which usually comes from an unset shell variable and must not mean "all". */
export function nonEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('It must not be empty.')
  return text
}

/** Like commander's `choices`, but also works inside `listed`. `hint` follows the list in the error message. */
export function oneOf(choices: readonly string[], hint = ''): (text: string) => string {
  return text => {
    if (choices.includes(text)) return text
    throw new InvalidArgumentError(`Allowed are ${choices.join(', ')}. ${hint}`.trim())
  }
}

/** Refuses a second use of an option that may seem repeatable. Commander would silently keep only the last value. */
export function once<T>(parse: (text: string) => T): (text: string, previous?: T) => T {
  return (text, previous) => {
    if (previous !== undefined) throw new InvalidArgumentError('This flag may be given only once.')
    return parse(text)
  }
}

export function repeated<T>(parse: (text: string) => T): (text: string, previous?: T[]) => T[] {
  return (text, previous = []) => [...previous, parse(text)]
}

/** Like `repeated`, but each occurrence of the flag may also hold several comma-separated values. */
export function listed<T>(parse: (text: string) => T): (text: string, previous?: T[]) => T[] {
  return (text, previous = []) => [...previous, ...text.split(',').map(part => parse(part.trim()))]
}

export function pair(text: string): Pair {
  const at = text.indexOf('=')
  if (at <= 0) throw new InvalidArgumentError('Allowed is key=value.')
  return [text.slice(0, at), text.slice(at + 1)]
}

export function timeout(text: string): number {
  const ms = durationOf(text)
  if (ms >= 1 && ms <= DAY_MS) return ms
  throw new InvalidArgumentError('Allowed is a duration from 1ms to 1d, such as 30s.')
}

export function duration(text: string): number {
  const ms = durationOf(text)
  if (Number.isNaN(ms)) throw refusal(text, 'Allowed is a duration, such as 90s, 5min, 2h or 30d.')
  return ms
}

export function position(text: string): LogPosition {
  if (text === 'earliest') return { offset: 0 }
  if (text === 'latest') return { beforeEnd: 0 }
  if (/^\d{1,15}$/.test(text)) return { offset: Number(text) }
  if (/^-\d{1,15}$/.test(text)) return { beforeEnd: Number(text.slice(1)) }
  const timeMs = /[a-z]$/.test(text) ? wallTime() - durationOf(text) : timeOf(text)
  // Clamp the time to 0, because negative timestamps have special meanings in ListOffsets.
  if (!Number.isNaN(timeMs)) return { timeMs: Math.max(timeMs, 0) }
  throw refusal(
    text,
    'Allowed are earliest, latest, an offset, -10 (before the end), 2h (ago), or a time such as 2025-01-31T12:00Z.',
  )
}

/** Like `position`, for a flag that deletes or overwrites. It refuses 6m, with which a user may mean six months. */
export function clearPosition(text: string): LogPosition {
  const advice = calendarAdvice(text)
  if (advice !== null) throw new InvalidArgumentError(`Nothing was changed, because ${advice}.`)
  return position(text)
}

/** Creates the error for an invalid duration or time. For months or years, it adds advice to use days. */
export function refusal(text: string, allowed: string): InvalidArgumentError {
  const advice = calendarAdvice(text)
  return new InvalidArgumentError(advice === null ? allowed : `${allowed} Note that ${advice}.`)
}

/** Parses a duration to milliseconds. Returns NaN for invalid text. Throws if a number other than 0 has no unit. */
function durationOf(text: string): number {
  const number = text.trim()
  if (/^[\d.]+$/.test(number) && Number(number) > 0) {
    throw new InvalidArgumentError(`A duration needs a unit, as in ${number}s or ${number}ms.`)
  }
  try {
    return parseDuration(text)
  } catch {
    return Number.NaN
  }
}

/** Parses an ISO date or time to ms since 1970. Returns NaN for invalid text. */
function timeOf(text: string): number {
  const [, day = '', time = '00:00', zone = 'Z'] = TIME.exec(text) ?? []
  // Check that the day exists, because Date.parse turns February 30 into a day in March.
  const isDay = dateOf(day).getUTCDate() === Number(day.slice(-2))
  return isDay ? dateOf(`${day}T${time}${zone}`).getTime() : Number.NaN
}

/** A number without a unit is refused later, by `expectMeant`, so that a scheduled job still makes its backup. */
export function parseKeep(text: string): Keep {
  return { ms: /^\s*\d{1,15}\s*$/.test(text) ? Number(text) : duration(text), text: text.trim() }
}
