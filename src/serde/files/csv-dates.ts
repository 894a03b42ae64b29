/** Reads CSV cells with dates and timestamps. The order of day and month, and the time zone, are never guessed. */
import { shown } from '../../base/place.js'
import { dateOf } from '../../runtime/node/real-time.js'
import { shellWord } from '../../runtime/text.js'
import { type FieldType, FormatError, unlessInvalid } from '../formats/format.js'
import { timeCount } from '../formats/readable/times.js'
import { compilePattern, type DatePattern, patternOf } from './date-patterns.js'

export interface DateOptions {
  readonly dateFormat?: readonly string[] | undefined
  readonly timeZone?: string | undefined
}

/** The type of a column with dates. 'record-time' is the record's own timestamp, which is in UTC by default. */
export type DateKind = NonNullable<FieldType['time']> | 'record-time'

export interface DateColumn {
  readonly kind: DateKind
  readonly sample: readonly string[]
}

const ISO_DATE = /^\d{4}-\d\d-\d\d/
const WITHOUT_ZONE = /^\d{4}-\d\d-\d\d(?:[T ]\d\d?:[\d:.,]+)?$/i
const SHORT_YEAR = /^\d\d?[./ -](\d\d?|[a-z]{3})[./ -]\d\d(?![\d./-])/i
const SPREADSHEET_DAY = /^[1-9]\d{4}([.,]\d+)?$/
const ADD_ZONE = '--time-zone with UTC or a name such as Europe/Berlin'
const SUGGESTED_PATTERNS_MAX = 4
const DAY_MS = 86_400_000

export class DateReader {
  readonly #formats: readonly string[]
  readonly #patterns: readonly DatePattern[]
  readonly #zone: Intl.DateTimeFormat | undefined
  readonly #columns: readonly DateColumn[]
  #advice: string | undefined

  /** The samples of the file's `columns` are used for advice. Throws FormatError if an option is invalid. */
  constructor({ dateFormat = [], timeZone }: DateOptions, columns: readonly DateColumn[] = []) {
    this.#formats = dateFormat
    this.#patterns = dateFormat.map(compilePattern)
    this.#zone = timeZone === undefined ? undefined : zoneNamed(timeZone)
    this.#columns = columns
  }

  /** Converts a cell to ISO 8601. Text that is no date is returned for the caller to judge. Throws FormatError. */
  read(cell: string, kind: DateKind): string {
    const text = this.#patterns.length === 0 && ISO_DATE.test(cell) ? cell : this.#converted(cell, kind)
    if (kind === 'date' || kind === 'local-timestamp' || !WITHOUT_ZONE.test(text)) return text
    if (this.#zone !== undefined) return withOffset(text, this.#zone)
    if (kind === 'record-time') return text
    throw new FormatError(`${shown(cell)} has no time zone; add ${ADD_ZONE}`)
  }

  #converted(cell: string, kind: DateKind): string {
    const [text, other] = new Set(this.#patterns.flatMap(pattern => pattern(cell) ?? []))
    if (other !== undefined) throw new FormatError(`${shown(cell)} fits two date formats, with different results`)
    if (text !== undefined) {
      const problem = findProblem(text, kind === 'date')
      if (problem !== undefined) throw new FormatError(`${shown(cell)}: ${problem}`)
      return kind === 'date' ? text.slice(0, 10) : text
    }
    if (ISO_DATE.test(cell)) return cell
    if (SHORT_YEAR.test(cell)) {
      throw new FormatError(`${shown(cell)} has a two-digit year; save the file with four-digit years`)
    }
    if (SPREADSHEET_DAY.test(cell)) {
      throw new FormatError(`${shown(cell)} seems to be a spreadsheet's number of a day; format the column as dates`)
    }
    if (this.#formats.length > 0) {
      // Another column may count milliseconds. But beside the format yyyyMMddHHmmss, digits are a damaged date.
      if (/^\d{10,}$/.test(cell) && !this.#formats.some(format => /^\w+$/.test(format))) return cell
      const formats = this.#formats.map(format => shown(shellWord(format))).join(' or ')
      throw new FormatError(`${shown(cell)} does not have the date format ${formats}; repeat --date-format for another`)
    }
    if (patternOf(cell, true) === undefined) return cell
    this.#advice ??= this.#advise([{ kind, sample: [cell] }, ...this.#columns])
    throw new FormatError(`${shown(cell)} is not written as yyyy-MM-dd; ${this.#advice}`)
  }

  /** Names the flags that fit the samples. If both orders of day and month fit, the user has to choose. */
  #advise(columns: readonly DateColumn[]): string {
    const cells = columns.flatMap(({ kind, sample }) => sample.map(cell => ({ kind, cell })))
    const dates = cells.filter(({ cell }) => patternOf(cell, true) !== undefined)
    const choices = [true, false].flatMap(isDayFirst => {
      const formats = [...new Set(dates.map(({ cell }) => patternOf(cell, isDayFirst)!))]
      const patterns = unlessInvalid(() => formats.slice(0, SUGGESTED_PATTERNS_MAX).map(compilePattern)) ?? []
      const texts = dates.map(({ cell }) => patterns.map(pattern => pattern(cell)).find(Boolean))
      if (!texts.every(text => text !== undefined && Number(text.slice(5, 7)) <= 12)) return []
      const needsZone = texts.some((text, at) => dates[at]!.kind === 'timestamp' && WITHOUT_ZONE.test(text!))
      return { flags: formats.map(format => `--date-format ${shellWord(format)}`).join(' '), needsZone }
    })
    const flags = [...new Set(choices.map(({ flags }) => flags))].join(' if the day comes first, or else ')
    const zone = this.#zone === undefined && choices[0]?.needsZone ? `, and ${ADD_ZONE}` : ''
    return flags === '' ? 'name its format with --date-format, such as dd.MM.yyyy' : `add ${flags}${zone}`
  }
}

function findProblem(text: string, isDate: boolean): string | undefined {
  const name = isDate ? 'date' : WITHOUT_ZONE.test(text) ? 'local-timestamp' : 'timestamp'
  const count = timeCount({ name, digits: 9 }, text)
  return typeof count === 'string' ? count : undefined
}

function zoneNamed(timeZone: string): Intl.DateTimeFormat {
  try {
    // Abbreviations are ambiguous: BST would be the time of Bangladesh.
    if (/^UTC$|\//i.test(timeZone)) return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' })
  } catch {}
  throw new FormatError(`the time zone ${shown(timeZone)} is unknown or ambiguous; use ${ADD_ZONE}`)
}

/** Converts a local time to RFC 3339. Throws FormatError for a time that the clocks skip or repeat. */
function withOffset(text: string, zone: Intl.DateTimeFormat): string {
  const [seconds, fraction] = (text.length === 10 ? `${text}T00:00` : text).split(/[.,](?=\d+$)/)
  const localMs = Number(timeCount({ name: 'timestamp', digits: 3 }, `${seconds}Z`))
  if (Number.isNaN(localMs)) return `${seconds}Z`

  const offsetAt = (ms: number) => zone.format(ms).split('GMT')[1] || '+00:00'
  const instantOf = (offset: string) => {
    const [hours = 0, minutes = 0, rest = 0] = offset.slice(1).split(':').map(Number)
    return localMs - (offset[0] === '-' ? -1000 : 1000) * (3600 * hours + 60 * minutes + rest)
  }
  const clockAt = (ms: number) => dateOf(ms).toISOString().slice(0, -5) + (fraction ? `.${fraction}` : '')
  // Before a place had a standard time, its offset had seconds, which RFC 3339 cannot express.
  const textOf = (offset: string) => (offset.length > 6 ? `${clockAt(instantOf(offset))}Z` : clockAt(localMs) + offset)

  const nearby = [...new Set([offsetAt(localMs - DAY_MS), offsetAt(localMs + DAY_MS)])]
  const offsets = nearby.length === 1 ? nearby : nearby.filter(offset => offsetAt(instantOf(offset)) === offset)
  if (offsets.length === 1) return textOf(offsets[0]!)
  const reason = offsets.length === 0 ? 'does not exist' : 'occurs twice'
  throw new FormatError(
    `${text} ${reason}, because the clocks change; write it with its offset, as in ${textOf(nearby[0]!)}`,
  )
}
