/** Formats and parses dates, times of day, timestamps and durations in ISO 8601. */

/** A 64-bit integer. It is a plain number whenever that is exact, because bigints are slow. */
export type Long = number | bigint

export interface TimeType {
  readonly name: 'date' | 'time' | 'timestamp' | 'local-timestamp'
  /** The number of fractional digits of a second: 3 for milliseconds, and 0 for a date. */
  readonly digits: number
}

const DAY_SECONDS = 86_400
/** 0000-01-01 and 9999-12-31, in days since 1970. Dates outside of this range have no portable notation. */
const DAY_MIN = -719_528
const DAY_MAX = 2_932_896
const POWERS = [1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9]
const UNITS = ['seconds', 'milliseconds', 'microseconds', 'nanoseconds']
const DASH = 0x2d
const COLON = 0x3a
const DAYS_BEFORE_MONTH = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365]

const CLOCK = /(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?/.source
/** Matches a time zone, with the optional region that Java appends: `+01:00[Europe/Paris]`. */
const ZONE = /(Z|UTC|GMT|(?:UTC|GMT)?([+-])(\d\d)(?::?(\d\d))?)(?:\[[\w/+-]+\])?/.source
const TIME = new RegExp(`^${CLOCK}$`)
const TIMESTAMP = new RegExp(`^(\\d{4})-(\\d\\d)-(\\d\\d)(?:[T ]${CLOCK} ?(?:${ZONE})?)?$`, 'i')
/** Matches dates such as 20250131 or 20250131120000, which must not be read as days or milliseconds since 1970. */
const COMPACT_DATE = /^(19|20)\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])(\d{4}|\d{6})?$/
const DURATION =
  /^P(?!$)(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?!$)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:[.,](\d+))?S)?)?$/
/**
 * Matches an interval as PostgreSQL, DuckDB or pandas write it, such as `1 mon 2 days 03:00:00`. The capture groups are
 * the same as those of DURATION.
 */
const INTERVAL = new RegExp(
  `^(?!$)${['year', 'mon(?:th)?', 'week', 'day'].map(unit => `(?:(\\d+) ${unit}s? ?)?`).join('')}` +
    /(?:(\d+):([0-5]\d):([0-5]\d)(?:\.(\d+))?)?$/.source,
)

export const TIME_EXAMPLES: Readonly<Record<TimeType['name'], string>> = {
  date: '2025-01-31',
  time: '12:00:00',
  timestamp: '2025-01-31T12:00:00Z',
  'local-timestamp': '2025-01-31T12:00:00',
}

export function expectedTime({ name }: TimeType): string {
  return `expected a ${name === 'local-timestamp' ? 'local timestamp' : name} such as "${TIME_EXAMPLES[name]}"`
}

/** Formats a count of the type's units (such as days or ms) as ISO 8601. Returns undefined if out of range. */
export function timeText({ name, digits }: TimeType, count: Long): string | undefined {
  if (name === 'date') return dateText(Number(count))
  const unit = POWERS[digits]!
  const rest = typeof count === 'bigint' ? Number(count % BigInt(unit)) : count % unit
  const whole = typeof count === 'bigint' ? Number(count / BigInt(unit)) : (count - rest) / unit
  const seconds = rest < 0 ? whole - 1 : whole
  const days = Math.floor(seconds / DAY_SECONDS)
  const date = name === 'time' ? (days === 0 ? '' : undefined) : dateText(days)
  if (date === undefined) return undefined
  const clock = clockText(seconds - days * DAY_SECONDS) + fractionText(rest < 0 ? rest + unit : rest, digits)
  return name === 'time' ? clock : `${date}T${clock}${name === 'timestamp' ? 'Z' : ''}`
}

/** Parses a time to a number of the type's units, or returns an error message. The caller checks the range. */
export function timeCount(type: TimeType, given: string): Long | string {
  const text = given.trim()
  if (type.name === 'time') {
    const [, hours, minutes, seconds, fraction] = TIME.exec(text) ?? []
    if (hours === undefined) return countInText(type, text)
    return countOf(type, secondsOfDay(hours, minutes, seconds), fraction)
  }
  const match = TIMESTAMP.exec(text)
  if (match === null) return countInText(type, text)
  const [, year, month, day, hours, minutes, seconds, fraction, zone, sign, zoneHours, zoneMinutes] = match
  const days = daysOf(Number(year), Number(month), Number(day))
  if (days === undefined) return `the day ${year}-${month}-${day} does not exist`
  const time = secondsOfDay(hours, minutes, seconds)
  const offset = (sign === '-' ? -1 : 1) * secondsOfDay(zoneHours, zoneMinutes)
  if (type.name === 'date') {
    return time === 0 && offset === 0 && Number(fraction ?? 0) === 0 ? days : `${expectedTime(type)}, without a time`
  }
  if (type.name === 'timestamp' && zone === undefined) return `${expectedTime(type)}, with Z or a zone such as +01:00`
  if (type.name === 'local-timestamp' && zone !== undefined) return `${expectedTime(type)}, without a zone`
  if (!(Math.abs(offset) <= 18 * 3600)) return `the zone ${zone} does not exist`
  return countOf(type, days * DAY_SECONDS + time - offset, fraction)
}

/**
 * Parses a string of digits, such as a CSV cell, as a count of the type's units. Likely mistakes are rejected.
 *
 * For a date or time of day, 1230 may mean 12:30 and 45688 may be a spreadsheet date. So digits are accepted only for
 * out-of-range values, which ISO 8601 cannot express. A nonzero timestamp within a year of 1970 is rejected, because
 * its unit is probably wrong.
 */
function countInText(type: TimeType, text: string): Long | string {
  if (!/^-?\d{1,19}$/.test(text) || COMPACT_DATE.test(text)) return expectedTime(type)
  const count = BigInt(text)
  const isCount =
    type.name === 'date' || type.name === 'time'
      ? timeText(type, count) === undefined
      : count === 0n || Math.abs(Number(count)) > 365 * DAY_SECONDS * POWERS[type.digits]!
  return isCount ? count : expectedTime(type)
}

/** Returns an error message if a timestamp's number is in 1970, but would be between 2001 and 2096 in a larger unit. */
export function findWrongUnit({ name, digits }: TimeType, count: Long): string | undefined {
  if (name === 'date' || name === 'time') return undefined
  for (let given = 0; given < digits; given += 3) {
    const seconds = Number(count) / POWERS[given]!
    if (seconds < 1e9 || seconds >= 4e9) continue
    return `${count} seems to be in ${UNITS[given / 3]}, but the field counts ${UNITS[digits / 3]}. Write a time in 1970 as text`
  }
  return undefined
}

function countOf({ digits }: TimeType, seconds: number, fraction = ''): Long | string {
  if (Number.isNaN(seconds)) return 'expected a time from 00:00:00 to 23:59:59'
  const parts = partsOfSecond(fraction, digits)
  if (typeof parts === 'string') return parts
  const whole = seconds * POWERS[digits]!
  return Math.abs(whole) < 2 ** 52 ? whole + parts : BigInt(seconds) * BigInt(POWERS[digits]!) + BigInt(parts)
}

function partsOfSecond(fraction: string, digits: number): number | string {
  if (fraction.length <= digits) return Number(fraction) * POWERS[digits - fraction.length]!
  if (/[^0]/.test(fraction.slice(digits))) return `the type keeps only ${digits} digits of a second`
  return Number(fraction.slice(0, digits))
}

/** Returns the seconds since midnight, or NaN if the time is invalid. */
function secondsOfDay(hours = '0', minutes = '0', seconds = '0'): number {
  const isValid = Number(hours) < 24 && Number(minutes) < 60 && Number(seconds) < 60
  return isValid ? Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds) : Number.NaN
}

function daysOf(year: number, month: number, day: number): number | undefined {
  if (month < 1 || month > 12) return undefined
  const days = firstDayOf(year, month) + day - 1
  return day >= 1 && days < firstDayOf(year, month + 1) ? days : undefined
}

/** Returns the days from 1970 to the first of a month. Month 13 is the next January. `year` is not negative. */
function firstDayOf(year: number, month: number): number {
  const years = month > 2 ? year + 1 : year
  const leapDays = Math.ceil(years / 4) - Math.ceil(years / 100) + Math.ceil(years / 400)
  return DAY_MIN + 365 * year + leapDays + DAYS_BEFORE_MONTH[month - 1]!
}

/** The last result of `dateText`. Neighboring records mostly have the same day. */
const recentDate = { days: 0, text: '1970-01-01' }

function dateText(days: number): string | undefined {
  if (days === recentDate.days) return recentDate.text
  if (days < DAY_MIN || days > DAY_MAX) return undefined
  // Estimate the year and then the month. Each estimate is exact or too small by one.
  let year = Math.max(Math.floor((days - DAY_MIN - 2) / 365.2425), 0)
  if (firstDayOf(year + 1, 1) <= days) year++
  let month = 1 + Math.floor((days - firstDayOf(year, 1)) / 31)
  if (firstDayOf(year, month + 1) <= days) month++
  const day = days - firstDayOf(year, month) + 1
  const century = Math.floor(year / 100)
  const yearText = String.fromCharCode(tens(century), ones(century), tens(year), ones(year))
  recentDate.days = days
  recentDate.text = yearText + String.fromCharCode(DASH, tens(month), ones(month), DASH, tens(day), ones(day))
  return recentDate.text
}

function clockText(time: number): string {
  const hour = Math.floor(time / 3600)
  const minute = Math.floor(time / 60) % 60
  const second = time % 60
  return String.fromCharCode(
    tens(hour),
    ones(hour),
    COLON,
    tens(minute),
    ones(minute),
    COLON,
    tens(second),
    ones(second),
  )
}

/** Returns the character code of a number's last digit. Joining strings of digits would take twice as long. */
function ones(number: number): number {
  return 0x30 + ((number | 0) % 10)
}

function tens(number: number): number {
  return ones(number / 10)
}

/** Formats the fraction of a second with 0, 3, 6 or 9 digits, as Java and Protobuf's JSON do. */
function fractionText(parts: number, digits: number): string {
  if (parts === 0) return ''
  return parts % 1000 === 0 ? fractionText(parts / 1000, digits - 3) : `.${String(parts).padStart(digits, '0')}`
}

/** Formats an Avro duration, which is three unsigned 32-bit numbers: months, days and milliseconds. */
export function durationText(bytes: Buffer): string {
  const [months, days, millis] = [0, 4, 8].map(offset => bytes.readUInt32LE(offset)) as [number, number, number]
  const part = (count: number, unit: string) => (count < 1 ? '' : `${Math.floor(count)}${unit}`)
  const seconds = millis % 60_000 === 0 ? '' : `${(millis % 60_000) / 1000}S`
  const time = part(millis / 3_600_000, 'H') + part((millis % 3_600_000) / 60_000, 'M') + seconds
  const date = part(months / 12, 'Y') + part(months % 12, 'M') + part(days, 'D')
  return date === '' && time === '' ? 'PT0S' : `P${date}${time && `T${time}`}`
}

/**
 * Encodes an ISO 8601 duration or an SQL interval as an Avro duration. Returns an error message if Avro cannot
 * represent the value, and undefined if the text has neither format.
 */
export function durationBytes(text: string): Buffer | string | undefined {
  const match = DURATION.exec(text.trim()) ?? INTERVAL.exec(text.trim())
  if (match === null) return undefined
  const part = (index: number) => Number(match[index] ?? 0)
  const millis = partsOfSecond(match[8] ?? '', 3)
  if (typeof millis === 'string') return millis
  const seconds = 3600 * part(5) + 60 * part(6) + part(7)
  const counts = [12 * part(1) + part(2), 7 * part(3) + part(4), 1000 * seconds + millis]
  if (counts.some(count => count >= 2 ** 32)) return 'a duration has at most 4294967295 months, days and milliseconds'
  const bytes = Buffer.alloc(12)
  for (const [index, count] of counts.entries()) bytes.writeUInt32LE(count, 4 * index)
  return bytes
}
