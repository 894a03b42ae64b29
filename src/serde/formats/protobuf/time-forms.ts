/** The short JSON forms of the well-known messages for times, dates and durations. */

import type { Json } from '../json-text.js'
import { expectedTime, TIME_EXAMPLES, type TimeType, timeCount, timeText } from '../readable/times.js'
import type { JsonForm } from './forms.js'
import type { MessageInput } from './message-input.js'
import { messageWith } from './message-types.js'

const NANOS = 1_000_000_000
const SECOND = BigInt(NANOS)
const TIMESTAMP: TimeType = { name: 'timestamp', digits: 9 }
const DATE: TimeType = { name: 'date', digits: 0 }
const TIME: TimeType = { name: 'time', digits: 9 }
/** A timestamp is within the years 1 to 9999, and a duration has at most 10,000 years. */
const SECONDS_MIN = -62_135_596_800n
const SECONDS_MAX = 253_402_300_799n
const DURATION_SECONDS_MAX = 315_576_000_000n

const timestamp: JsonForm = {
  shape: 'int64 int32',
  kind: 'symbol',
  example: `"${TIME_EXAMPLES.timestamp}"`,
  show({ values, unknown }, { output }) {
    const [seconds = 0n, nanos = 0] = values as [bigint?, number?]
    if (unknown || seconds < SECONDS_MIN || seconds > SECONDS_MAX || nanos < 0 || nanos >= NANOS) return undefined
    return output.time(TIMESTAMP, seconds * SECOND + BigInt(nanos))
  },
  parse(json, type, input) {
    if (json instanceof Map) return undefined
    const count = BigInt(countOf(TIMESTAMP, json, input))
    const nanos = ((count % SECOND) + SECOND) % SECOND
    const seconds = (count - nanos) / SECOND
    if (seconds < SECONDS_MIN || seconds > SECONDS_MAX) input.fail('expected a time in the years 1 to 9999')
    return messageWith(type, [seconds, Number(nanos)])
  },
}

const duration: JsonForm = {
  shape: 'int64 int32',
  kind: 'symbol',
  example: '"1.500s"',
  show({ values, unknown }, { output }) {
    const [seconds = 0n, nanos = 0] = values as [bigint?, number?]
    const whole = seconds < 0n ? -seconds : seconds
    if (unknown || whole > DURATION_SECONDS_MAX || Math.abs(nanos) >= NANOS) return undefined
    if (Number(seconds) * nanos < 0) return undefined
    const fraction = `.${String(Math.abs(nanos)).padStart(9, '0')}`.replace(/(000)+$/, '').replace(/\.$/, '')
    return output.word(`${seconds < 0n || nanos < 0 ? '-' : ''}${whole}${fraction}s`)
  },
  parse(json, type, input) {
    if (json instanceof Map) return undefined
    const match = typeof json === 'string' ? /^(-?)0*(\d{1,12})(?:\.(\d{1,9}))?s$/.exec(json) : null
    const [, sign, whole = '', fraction = ''] = match ?? []
    if (match === null) input.fail('expected seconds with at most nine decimals, such as "1.5s"')
    if (BigInt(whole) > DURATION_SECONDS_MAX) input.fail(`expected at most ${DURATION_SECONDS_MAX} seconds`)
    return messageWith(type, [BigInt(sign + whole), Number(sign + fraction.padEnd(9, '0')) | 0])
  },
}

/** The JSON form of google.type.Date. A partial date, such as a birthday without a year, is shown as an object. */
const date: JsonForm = {
  shape: 'int32 int32 int32',
  kind: 'symbol',
  example: `"${TIME_EXAMPLES.date}"`,
  show({ values, unknown }, { output }) {
    const [year = 0, month = 0, day = 0] = values as (number | undefined)[]
    const text = [year, month, day].map((part, index) => String(part).padStart(index === 0 ? 4 : 2, '0')).join('-')
    return unknown || year < 1 || typeof timeCount(DATE, text) === 'string' ? undefined : output.word(text)
  },
  parse(json, type, input) {
    if (json instanceof Map) return undefined
    const parts = timeText(DATE, countOf(DATE, json, input))!
      .split('-')
      .map(Number)
    return parts[0] === 0 ? input.fail('expected a date in the years 1 to 9999') : messageWith(type, parts)
  },
}

const timeOfDay: JsonForm = {
  shape: 'int32 int32 int32 int32',
  kind: 'symbol',
  example: `"${TIME_EXAMPLES.time}"`,
  show({ values, unknown }, { output }) {
    const [hours = 0, minutes = 0, seconds = 0, nanos = 0] = values as (number | undefined)[]
    if (unknown || Math.min(hours, minutes, seconds, nanos) < 0) return undefined
    if (hours >= 24 || minutes >= 60 || seconds >= 60 || nanos >= NANOS) return undefined
    return output.time(TIME, (3600 * hours + 60 * minutes + seconds) * NANOS + nanos)
  },
  parse(json, type, input) {
    if (json instanceof Map) return undefined
    const count = Number(countOf(TIME, json, input))
    const seconds = Math.floor(count / NANOS)
    return messageWith(type, [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60, count % NANOS])
  },
}

export const TIME_FORMS = {
  'google.protobuf.Timestamp': timestamp,
  'google.protobuf.Duration': duration,
  'google.type.Date': date,
  'google.type.TimeOfDay': timeOfDay,
}

/** Parses a time to days or nanoseconds. A bare number is refused, because its unit would be unclear. */
function countOf(type: TimeType, json: Json, input: MessageInput): number | bigint {
  const count = typeof json === 'string' && !/^\s*-?\d+\s*$/.test(json) ? timeCount(type, json) : expectedTime(type)
  return typeof count === 'string' ? input.fail(count) : count
}
