import type { Millis } from '../ports.js'
import { type DerElement, encode, TAG } from './der.js'

/** Certificate validity dates. This module does its own date arithmetic, because test libraries fake the date class. */

export const DAY_MS: Millis = 86_400_000

/** Returns the start of a month (1 to 12) in ms since 1970. */
function monthStart(year: number, month: number): Millis {
  // Count years from March, so that the leap day is the last day of a year.
  const years = month > 2 ? year : year - 1
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400)
  const daysBefore1970 = 719_468
  return (years * 365 + leapDays + Math.floor((153 * ((month + 9) % 12) + 2) / 5) - daysBefore1970) * DAY_MS
}

export function encodeTime(time: Millis): Buffer {
  let year = 1968 + Math.floor(time / DAY_MS / 366)
  while (monthStart(year + 1, 1) <= time) year++
  let month = 12
  while (monthStart(year, month) > time) month--
  const seconds = (time - monthStart(year, month)) / 1000
  const fields = [month, seconds / 86_400 + 1, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60]
  const text = `${year}${fields.map(field => String(Math.floor(field)).padStart(2, '0')).join('')}Z`
  return year < 2050 ? encode(TAG.utcTime, Buffer.from(text.slice(2))) : encode(TAG.generalizedTime, Buffer.from(text))
}

export function decodeTime({ tag, content }: DerElement): Millis {
  const text = content.toString('latin1')
  const century = tag !== TAG.utcTime ? '' : text < '50' ? '20' : '19'
  const match = /^(\d{4})(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])([01]\d|2[0-3])([0-5]\d)([0-5]\d)Z$/.exec(century + text)
  if (match === null) throw new Error('a certificate has an invalid time')
  const [year, month, day, hour, minute, second] = match.slice(1).map(Number)
  return monthStart(year!, month!) + (day! - 1) * DAY_MS + ((hour! * 60 + minute!) * 60 + second!) * 1000
}
