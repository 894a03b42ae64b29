import { dateOf } from '../../runtime/node/real-time.js'
import { FormatError } from '../formats/format.js'

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/i

/** Parses milliseconds since 1970, or an ISO 8601 time. A time without a zone is in UTC. */
export function timestampOf(text: string): number {
  const ms = /^\d+$/.test(text) ? Number(text) : isoMs(text)
  if (Number.isSafeInteger(ms) && ms >= 0) return ms
  throw new FormatError('expected milliseconds since 1970, or a time such as 2025-01-31T12:00:00Z')
}

function isoMs(text: string): number {
  const [, day, minute = '00:00', second = '00', fraction = '', zone = 'Z'] = TIME.exec(text) ?? []
  // Refuse days that do not exist. JavaScript would turn February 30 into a day in March.
  if (day === undefined || dateOf(day).getUTCDate() !== Number(day.slice(-2))) return Number.NaN
  const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : '00'}` : 'Z'
  return dateOf(`${day}T${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}${offset}`).getTime()
}
