/** The parser of amounts with units, such as 1h30min or 1.5GiB. Options, flags, test controls and filters use it. */

/** Maps the name of each unit to its size, as a multiple of the smallest unit. */
export type Units = ReadonlyMap<string, number>

/** One number with its unit: 1h30min has two terms. */
export interface Term {
  /** Decimal digits, with or without a fraction. */
  readonly amount: string
  readonly unit: string
  readonly unitSize: number
}

export const TIME_UNITS: Units = new Map(
  Object.entries({ ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 }),
)
export const TIME_UNITS_TEXT = 'ms, s, min, h, d and w, as in 7d or 1h30min'
export const BILLION = 10n ** 9n

const TERM = /(\d+(?:\.\d+)?) ?([a-z]+) ?/giy
const CALENDAR_DAYS: Units = new Map([
  ...['M', 'mo', 'mon', 'month', 'months'].map(unit => [unit, 30] as const),
  ...['y', 'Y', 'yr', 'year', 'years'].map(unit => [unit, 365] as const),
])

/** Splits a text such as 1h30min into terms. Returns null unless the whole text consists of terms with these units. */
export function parseTerms(text: string, units: Units): Term[] | null {
  const terms: Term[] = []
  let length = 0
  for (const [whole, amount = '', unit = ''] of text.matchAll(TERM)) {
    const unitSize = units.get(unit)
    if (unitSize === undefined) return null
    terms.push({ amount, unit, unitSize })
    length += whole.length
  }
  return length > 0 && length === text.length ? terms : null
}

/** Whether `billionthsOf` can convert this amount: at most 20 digits before the decimal point and 9 after it. */
export function isExact({ amount }: Term): boolean {
  return /^\d{1,20}(\.\d{1,9})?$/.test(amount)
}

/** Converts an amount with a unit, such as 1.5h, to an exact integer: billionths of the smallest unit. */
export function billionthsOf({ amount, unitSize }: Term): bigint {
  const [whole, fraction = ''] = amount.split('.')
  return BigInt(whole + fraction.padEnd(9, '0')) * BigInt(unitSize)
}

/** For a duration that may mean months or years, such as 6mo or 6m, returns advice to use days. Otherwise null. */
export function calendarAdvice(text: string): string | null {
  const terms = parseTerms(text.trim().replace(/(?<=[\d ])m$/, 'M'), CALENDAR_DAYS)
  if (terms === null || !terms.every(isExact)) return null
  const days = Math.ceil(terms.reduce((sum, { amount, unitSize }) => sum + Number(amount) * unitSize, 0))
  return terms.length === 1 && terms[0]!.unit === 'M'
    ? `${text.trim().at(-1)} may mean minutes or months; write ${terms[0]!.amount}min, or days such as ${days}d`
    : `months and years differ in length; write days, such as ${days}d`
}
