import { calendarAdvice, parseTerms, TIME_UNITS, TIME_UNITS_TEXT } from '../config/amounts.js'
import type { Millis } from './ports.js'
import { printable } from './text.js'

const SHOWN_LENGTH_MAX = 40

/**
 * Converts milliseconds, or text such as '8d' or '1h30m', to milliseconds. Throws TypeError or RangeError with a
 * message that starts with `name`.
 */
export function parseDuration(value: unknown, name = 'duration'): Millis {
  const ms = typeof value === 'string' ? parseText(value.trim()) : value
  if (typeof ms !== 'number' || Number.isNaN(ms)) {
    const advice = typeof value === 'string' ? calendarAdvice(value) : null
    const allowed = advice ?? `allowed are milliseconds, or text with the units ${TIME_UNITS_TEXT}`
    throw new TypeError(`${name}: ${shown(value)} is not a duration; ${allowed}`)
  }
  if (ms < 0) throw new RangeError(`${name}: ${shown(value)} is negative; time cannot go backwards`)
  if (ms > Number.MAX_SAFE_INTEGER) throw new RangeError(`${name}: ${shown(value)} is too long`)
  return ms
}

/** Parses a duration such as '1h30m'. Returns NaN for invalid text. */
function parseText(text: string): Millis {
  if (/^-?\d+$/.test(text)) return Number(text)
  const unsigned = text.replace(/^-/, '')
  const terms = parseTerms(unsigned, TIME_UNITS)
  if (terms === null) return Number.NaN
  const ms = terms.reduce((sum, { amount, unitSize }) => sum + Number(amount) * unitSize, 0)
  return Math.round(unsigned === text ? ms : -ms)
}

function shown(value: unknown): string {
  if (typeof value === 'string') return `'${printable(value.slice(0, SHOWN_LENGTH_MAX))}'`
  return typeof value === 'number' || value === undefined || value === null ? String(value) : `this ${typeof value}`
}
