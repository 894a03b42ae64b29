/** Converts strings and numbers in a filter to times and durations. */
import { BILLION, billionthsOf, isExact, parseTerms, TIME_UNITS, type Units } from '../../config/amounts.js'
import { dateOf } from '../../runtime/node/real-time.js'
import { timeCount } from '../formats/readable/times.js'
import { Instant } from '../formats/values.js'
import { type Numeric, truncated } from './decimals.js'
import { Duration } from './operands.js'

export const NANOS_PER_MS = 1_000_000n
const UNITS: Units = new Map([
  ['ns', 1],
  ['us', 1000],
  ...[...TIME_UNITS].map(([unit, ms]) => [unit, ms * 1e6] as const),
])
/** Longer text is not parsed as a duration. This bounds the work for strings from records. */
const DURATION_LENGTH_MAX = 256
/** The plausible range of times, 1973 to 5138. A number outside it is probably in seconds or microseconds, not ms. */
const PLAUSIBLE_NANOS = { min: 10n ** 17n, max: 10n ** 20n }

/** Whether the text is a date without a time of day. The text must be valid for `parseTime`. */
export function isDay(text: string): boolean {
  return text.length === 10
}

/** Parses an ISO 8601 time; a space may replace the T. The zone defaults to UTC, and the time of day to midnight. */
export function parseTime(text: string): Instant | undefined {
  if (text[4] !== '-') return undefined
  const zoned = timeCount({ name: 'timestamp', digits: 9 }, text)
  const nanos = typeof zoned === 'string' ? timeCount({ name: 'local-timestamp', digits: 9 }, text) : zoned
  return typeof nanos === 'string' ? undefined : new Instant(BigInt(nanos))
}

/** Converts milliseconds since 1970 to a time. Returns undefined if the number is probably in another unit. */
export function timeOfMillis(number: Numeric): Instant | undefined {
  const nanos = truncated(number, 6) ?? -1n
  const isPlausible = nanos === 0n || (nanos >= PLAUSIBLE_NANOS.min && nanos < PLAUSIBLE_NANOS.max)
  return isPlausible ? new Instant(nanos) : undefined
}

/** Parses a duration such as "1h30m" or "7d". A time of day counts as the duration since midnight. */
export function readDuration(text: string): Duration | undefined {
  const sinceMidnight = text[1] === ':' || text[2] === ':' ? timeCount({ name: 'time', digits: 9 }, text) : ''
  if (typeof sinceMidnight !== 'string') return new Duration(BigInt(sinceMidnight))
  const terms = text.length > DURATION_LENGTH_MAX ? null : parseTerms(text.replace(/^-/, ''), UNITS)
  if (!terms?.every(isExact)) return undefined
  const nanos = terms.reduce((sum, term) => sum + billionthsOf(term) / BILLION, 0n)
  return new Duration(text[0] === '-' ? -nanos : nanos)
}

/** Converts an instant to a Date, which is invalid if the instant is outside of JavaScript's range. */
export function dateOfTime({ nanos }: Instant): ReturnType<typeof dateOf> {
  return dateOf(Number((nanos < 0n ? nanos - NANOS_PER_MS + 1n : nanos) / NANOS_PER_MS))
}
