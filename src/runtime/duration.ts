import type { Millis } from './ports.js'
import { printable } from './printable.js'

const UNITS: Readonly<Record<string, Millis>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }
const PART = /(\d+(?:\.\d+)?) ?(ms|s|m|h|d) ?/gy
const SHOWN_LENGTH_MAX = 40

/**
 * Converts milliseconds, or text such as '8d' or '1h30m', to milliseconds. Throws TypeError or RangeError with a
 * message that starts with `name`.
 */
export function parseDuration(value: unknown, name = 'duration'): Millis {
  const ms = typeof value === 'string' ? parseText(value.trim()) : value
  if (typeof ms !== 'number' || Number.isNaN(ms)) {
    const allowed = "allowed are milliseconds, or text with the units ms, s, m, h and d, such as '30s'"
    throw new TypeError(`${name}: ${shown(value)} is not a duration; ${allowed}`)
  }
  if (ms < 0) throw new RangeError(`${name}: ${shown(value)} is negative; time cannot go backwards`)
  if (ms > Number.MAX_SAFE_INTEGER) throw new RangeError(`${name}: ${shown(value)} is too long`)
  return ms
}

/** NaN for invalid text. */
function parseText(text: string): Millis {
  if (/^-?\d+$/.test(text)) return Number(text)
  const unsigned = text.replace(/^-/, '')
  let ms = 0
  let length = 0
  for (const [part, amount, unit] of unsigned.matchAll(PART)) {
    ms += Number(amount) * UNITS[unit!]!
    length += part.length
  }
  if (length === 0 || length < unsigned.length) return Number.NaN
  return Math.round(unsigned === text ? ms : -ms)
}

function shown(value: unknown): string {
  if (typeof value === 'string') return `'${printable(value.slice(0, SHOWN_LENGTH_MAX))}'`
  return typeof value === 'number' || value === undefined || value === null ? String(value) : `this ${typeof value}`
}
