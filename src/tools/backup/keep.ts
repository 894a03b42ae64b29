/** Guards against mistakes in `--keep`, such as 6m (minutes) for six months, which would delete backups. */
import { calendarAdvice, parseTerms, TIME_UNITS } from '../../config/amounts.js'
import { Failure, Status } from '../../kafka-client/failure.js'
import type { BackupName } from './format/keys.js'

const HOUR_MS = 3_600_000
/** A shorter `--keep` deletes yesterday's backup. It is under 24 hours, because a daily job may start early. */
const YESTERDAY_MS = 20 * HOUR_MS
/** A `--keep` value in minutes up to this number, such as 6m, may have been meant as months. */
const MONTHS_MAX = 120

export interface Keep {
  readonly ms: number
  /** The value of `--keep` as the user has written it. */
  readonly text: string
}

/** Throws if `keep` is probably a mistake. `expired` are the backups that it would delete. */
export function expectMeant({ ms, text }: Keep, expired: readonly BackupName[]): void {
  if (/^\d+$/.test(text)) {
    const units = ms < HOUR_MS ? `${ms}d for days, or ${ms}ms` : `${ms}ms`
    const advice = ms === 0 ? 'write 0ms to keep only the newest, or no --keep to keep all' : `write ${units}`
    throw new Failure(`--keep ${text} needs a unit; ${advice}`, Status.USAGE)
  }
  const advice = monthsAdvice({ ms, text })
  if (advice !== null && expired.length > 0) {
    throw new Failure(`--keep ${text} would delete backups, but ${advice}`, Status.USAGE)
  }
}

/** Returns a hint if a value such as '6m' may be meant as months. Returns null otherwise, as for '1h30m'. */
export function monthsAdvice({ ms, text }: Keep): string | null {
  const terms = parseTerms(text, TIME_UNITS) ?? []
  const doubtful = terms.find(({ unit }) => unit === 'm')
  if (doubtful === undefined || terms.some(term => term !== doubtful && term.unitSize <= HOUR_MS)) return null
  return Number(doubtful.amount) > MONTHS_MAX && ms >= YESTERDAY_MS ? null : calendarAdvice(`${doubtful.amount}m`)
}
