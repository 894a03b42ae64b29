/**
 * Handles user-supplied offsets that lie beyond a partition's end. Like Kafka's tools, we warn and use the end offset.
 * The exception is a large number that no partition has reached, such as 1798232400000 or 20261225: it is probably a
 * timestamp or a date.
 */
import { dateOf, wallTime } from '../../runtime/node/real-time.js'
import { Failure } from '../failure.js'
import type { LogPosition, LogRange } from '../offsets.js'
import { nameOf } from '../partitions.js'

/** The smallest offset that could be an eight-digit date such as 20261225. */
const LARGE_OFFSET_MIN = 10_000_000
/** The smallest number that is interpreted as a timestamp in milliseconds (September 2001). */
const TIME_MS_MIN = 10 ** 12
/** How far in the future a plausible timestamp may be, since producers' clocks may run ahead. */
const FUTURE_MS_MAX = 86_400_000

type Warn = (message: string) => void

/**
 * Reinterprets an offset as a timestamp if it lies beyond every partition's end and looks like Unix milliseconds.
 * `consume --json` prints timestamps in that form.
 */
export function offsetOrTime(ranges: readonly LogRange[], position: LogPosition, warn: Warn): LogPosition {
  if (!('offset' in position) || !isBeyondAll(ranges, position.offset) || !isTimeMs(position.offset)) return position
  warn(`no partition has the offset ${position.offset}, so it is taken as the time ${isoText(position.offset)}`)
  return { timeMs: position.offset }
}

/**
 * Validates a start position. An offset beyond the log end is an error if it looks like a time, and otherwise a
 * warning.
 */
export function checkStart(ranges: readonly LogRange[], position: LogPosition, warn: Warn): void {
  if (!('offset' in position)) return
  const { offset } = position
  if (offset >= LARGE_OFFSET_MIN && isBeyondAll(ranges, offset)) {
    const end = ranges.reduce((highest, range) => Math.max(highest, range.end), 0)
    throw new Failure(`no partition has the offset ${offset}: the highest end is ${end}${timeHint(offset)}`)
  }
  warnBeyondEnd(ranges, () => offset, warn)
}

export function warnBeyondEnd(ranges: readonly LogRange[], offsetOf: (range: LogRange) => number, warn: Warn): void {
  const [first, ...others] = ranges.filter(range => offsetOf(range) > range.end)
  if (first === undefined) return
  const more = others.length === 0 ? '' : `, and likewise in ${others.length} more of the partitions`
  warn(`${nameOf(first)} ends before the offset ${offsetOf(first)}, so its end ${first.end} is used${more}`)
}

/** A hint to append to an error about an unknown offset. It is empty unless the number looks like a time. */
export function timeHint(number: number): string {
  if (number < LARGE_OFFSET_MIN) return ''
  const timeMs = [number, number * 1000].find(isTimeMs)
  const day = /^(20\d\d)(0[1-9]|1[0-2])([0-3]\d)$/.exec(String(number))?.slice(1).join('-')
  const time = timeMs === undefined ? day : isoText(timeMs)
  return time === undefined ? '. Write a time like 2025-01-31T12:00Z' : `. If you mean a time, write ${time}`
}

function isBeyondAll(ranges: readonly LogRange[], offset: number): boolean {
  return ranges.length > 0 && ranges.every(({ end }) => offset > end)
}

function isTimeMs(number: number): boolean {
  return number >= TIME_MS_MIN && number <= wallTime() + FUTURE_MS_MAX
}

function isoText(timeMs: number): string {
  return dateOf(timeMs).toISOString()
}
