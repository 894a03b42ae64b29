/** Converts dates such as 31.01.2024 to ISO 8601, with a pattern in Java's notation, such as dd.MM.yyyy. */
import { shown } from '../../base/place.js'
import { FormatError } from '../formats/format.js'

/** Converts a cell, or returns undefined if it has another form. The result may be a day that does not exist. */
export type DatePattern = (cell: string) => string | undefined

const MONTHS = 'january february march april may june july august september october november december'.split(' ')
/** Each row has the letters of a pattern, the part of a date that they stand for, and the text of that part. */
const PARTS: readonly (readonly [letters: RegExp, name: string, text: string])[] = [
  [/^yyyy$/, 'year', String.raw`[1-9]\d{3}`],
  [/^MM?$/, 'month', String.raw`\d\d?`],
  [/^MMMM?$/, 'month', MONTHS.flatMap(name => [name, name.slice(0, 3)]).join('|')],
  [/^dd?$/, 'day', String.raw`\d\d?`],
  [/^(HH?|hh?)$/, 'hour', String.raw`\d\d?`],
  [/^mm$/, 'minute', String.raw`\d\d`],
  [/^ss$/, 'second', String.raw`\d\d`],
  [/^S+$/, 'fraction', String.raw`\d{1,9}`],
  [/^a$/, 'half', '[ap]m'],
  [/^X+$/, 'zone', String.raw`Z|UTC|[+-]\d\d(?::?\d\d)?`],
]
/** Matches the sorted parts of a pattern that has a whole date, and no part twice. */
const COMPLETE = /^day,(fraction,)?(half,)?(hour,)?(minute,)?month,(second,)?year(,zone)?$/

/** Throws FormatError if the pattern is invalid. */
export function compilePattern(pattern: string): DatePattern {
  const refuse = (reason: string) => new FormatError(`--date-format ${shown(pattern)}: ${reason}`)
  const names: string[] = []
  // Without separators, as in yyyyMMdd, 2024111 could be in January or in November.
  const isCompact = /([yMdHhms])(?!\1)[yMdHhms]/.test(pattern)
  // Java's patterns often quote the Z. It still means UTC, whatever --time-zone says.
  const zoned = pattern.replace(/'( ?)(?:Z|UTC)'$/, '$1X')
  const source = zoned.replace(/'([^']+)'|([a-zA-Z])\2*|./gs, (token, quoted?: string, letter?: string) => {
    if (letter === undefined) return (quoted ?? token).replace(/[^\w ]/g, '\\$&').replaceAll(' ', '\\s')
    const [, name, text] = PARTS.find(([letters]) => letters.test(token)) ?? []
    if (token === 'yy') throw refuse('a two-digit year has no century; save the file with four-digit years')
    if (name === undefined) throw refuse(`${token} is unknown; use yyyy, MM, MMM, dd, HH, hh, a, mm, ss, SSS and XXX`)
    names.push(name)
    return `(?<${name}>${isCompact ? text!.replace(/^\\d\\d\?$/, '\\d\\d') : text})`
  })
  const has = (name: string) => names.includes(name)
  const clock = ['hour', 'minute', 'second', 'fraction']
  const hasGap = clock.some((name, at) => at > 0 && has(name) && !has(clock[at - 1]!))
  if (!COMPLETE.test(`${names.toSorted()}`) || hasGap || `${names}`.includes('year,day,month')) {
    throw refuse("expected a pattern such as dd.MM.yyyy or 'MM/dd/yyyy HH:mm:ss'. MM is the month, and mm the minute")
  }
  if (has('half') !== /h/.test(pattern.replace(/'[^']+'/g, '')))
    throw refuse('use HH for 24 hours, or hh with a for AM/PM')
  const form = new RegExp(`^${source}$`, 'i')
  return cell => {
    const parts = form.exec(cell)?.groups
    return parts && isoText(parts)
  }
}

function isoText(parts: Partial<Record<string, string>>): string | undefined {
  const { year, month = '', day, hour = '0', minute = '00', second = '00', fraction, half, zone = '' } = parts
  if (half !== undefined && (Number(hour) < 1 || Number(hour) > 12)) return undefined
  const hours = half === undefined ? hour : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0)
  const months = /\d/.test(month) ? month : 1 + MONTHS.findIndex(name => name.startsWith(month.toLowerCase()))
  const [MM, dd, HH] = [months, day, hours].map(number => `${number}`.padStart(2, '0'))
  return `${year}-${MM}-${dd}T${HH}:${minute}:${second}${fraction ? `.${fraction}` : ''}${zone}`
}

/** The forms of dates for which we suggest a pattern. `<` and `>` stand for day and month, in either order. */
const DATE_FORMS = [
  [/^\d\d?([./-] ?)\d\d?\1\d{4}/, '<$1>$1yyyy'],
  [/^\d{4}([./])\d\d?\1\d\d?/, 'yyyy$1MM$1dd'],
  [/^\d\d?(\.? |-)[a-z]{3,9}([ -])\d{4}/i, 'dd$1MMM$2yyyy'],
  [/^[a-z]{3,9} \d\d?(,? )\d{4}/i, 'MMM dd$1yyyy'],
  [/^(19|20)\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])$/, 'yyyyMMdd'],
] as const
const CLOCK = /^(?:(,? |T)\d\d?:\d\d(:\d\d)?(?:([.,])\d+)?(?:(\s?)[ap]m)?(?:( ?)(?:Z|UTC|[+-][\d:]+))?)?$/i

/** Returns the pattern that a cell seems to have, or undefined if it is no date in a common form. */
export function patternOf(cell: string, isDayFirst: boolean): string | undefined {
  const [form, pattern] = DATE_FORMS.find(([form]) => form.test(cell)) ?? []
  const date = form?.exec(cell)?.[0]
  const clock = date === undefined ? null : CLOCK.exec(cell.slice(date.length))
  if (clock === null) return undefined
  const [, gap, seconds, point, beforeHalf, beforeZone] = clock
  const time = [
    `${gap?.replace(/T/i, "'T'")}${beforeHalf === undefined ? 'HH' : 'hh'}:mm`,
    seconds && ':ss',
    point && `${point}SSS`,
    beforeHalf === undefined ? '' : `${beforeHalf && ' '}a`,
    beforeZone === undefined ? '' : `${beforeZone}XXX`,
  ]
  const [first, second] = isDayFirst ? ['dd', 'MM'] : ['MM', 'dd']
  return date!.replace(form!, pattern!).replace('<', first!).replace('>', second!) + (gap ? time.join('') : '')
}
