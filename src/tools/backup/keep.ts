/** The value of `--keep`. It deletes backups, so a spelling that probably means a much longer time deletes nothing. */
import { calendarAdvice, parseTerms, TIME_UNITS } from '../../config/amounts.js'
import { Failure, Status } from '../../kafka-client/failure.js'
import type { BackupName } from './format/keys.js'

const HOUR_MS = 3_600_000
/** A daily job finds a backup of this age, even if it has started some hours early. */
const YESTERDAY_MS = 20 * HOUR_MS
/** Nobody means ten times as many months as a year has. */
const MONTHS_MAX = 120

export interface Keep {
  readonly ms: number
  /** As the user has written it. */
  readonly text: string
}

/** Throws if `keep` is probably a mistake. `expired` are the backups that it would delete. */
export function expectMeant({ ms, text }: Keep, expired: readonly BackupName[], nowMs: number): void {
  if (/^-?\d+$/.test(text) && ms < HOUR_MS) {
    const advice =
      ms === 0 ? 'write 0ms to keep only the newest, or no --keep to keep all' : `write ${ms}d for days, or ${ms}ms`
    throw new Failure(`--keep ${text} means ${ms} milliseconds; ${advice}`, Status.USAGE)
  }
  const advice = monthsAdvice({ ms, text })
  if (advice !== null && expired.some(({ timeMs }) => nowMs - timeMs >= YESTERDAY_MS)) {
    throw new Failure(`--keep ${text} would delete backups of earlier days, but ${advice}`, Status.USAGE)
  }
}

/** Null unless the `m` in the text may be meant as months. Beside hours or seconds, it clearly means minutes. */
export function monthsAdvice({ ms, text }: Keep): string | null {
  const terms = parseTerms(text, TIME_UNITS) ?? []
  const doubtful = terms.find(({ unit }) => unit === 'm')
  if (doubtful === undefined || terms.some(term => term !== doubtful && term.unitSize <= HOUR_MS)) return null
  return Number(doubtful.amount) > MONTHS_MAX && ms >= YESTERDAY_MS ? null : calendarAdvice(`${doubtful.amount}m`)
}
