/** Times and sizes with units, as in retention.ms=7d. Tools convert them, because brokers take only numbers. */
import {
  BILLION,
  billionthsOf,
  calendarAdvice,
  isExact,
  parseTerms,
  TIME_UNITS,
  TIME_UNITS_TEXT,
  type Units,
} from './amounts.js'
import type { RefusedValue } from './values.js'

interface Quantity {
  readonly units: Units
  readonly allowed: string
}

const TIME: Quantity = { units: TIME_UNITS, allowed: TIME_UNITS_TEXT }
const SIZE: Quantity = {
  units: new Map(Object.entries({ B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 })),
  allowed: 'B, KiB, MiB, GiB and TiB',
}

/** Patterns that give an option's unit by its name. They also work for Kafka options that Ottla does not know. */
const MEASURES: readonly (readonly [name: RegExp, quantity: Quantity, unit: string, word: string])[] = [
  [/\.(ms|millis|time\.before\.relogin)$/, TIME, 'ms', 'milliseconds'],
  [/\.(seconds|secs)$/, TIME, 's', 'seconds'],
  [/\.minutes$/, TIME, 'min', 'minutes'],
  [/\.hours$/, TIME, 'h', 'hours'],
  [/\.bytes\b|(_byte_rate|\.throttled\.rate|\.(buffer|receive)\.size)$/, SIZE, 'B', 'bytes'],
]
const RATE = /(rate|\.per\.second)$/
const NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i

/** Converts a value such as 7d to a number in the option's own unit. Values without a unit are returned unchanged. */
export function withoutUnit(name: string, given: string): { readonly ok: true; readonly text: string } | RefusedValue {
  const measure = MEASURES.find(([pattern]) => pattern.test(name))
  const text = RATE.test(name) ? given.trim().replace(/B\/s$/, 'B') : given.trim()
  if (measure === undefined || NUMBER.test(text) || !/^[+-]?[\d.]/.test(text)) return { ok: true, text: given }
  const [, { units, allowed }, ownUnit, word] = measure
  const refuse = (why: string): RefusedValue => ({ ok: false, message: `${name}=${given}: ${why}` })
  const doubt = ambiguityOf(name, text, units === SIZE.units)
  if (doubt !== null) return refuse(doubt)
  const terms = parseTerms(text, units)
  // Each unit must be smaller than the one before, so that a typo such as 7d7d is refused.
  if (!terms?.every((term, at) => isExact(term) && term.unitSize < (terms[at - 1]?.unitSize ?? Infinity))) {
    return refuse(`allowed is a number of ${word}, or one with the units ${allowed}`)
  }
  const total = terms.reduce((sum, term) => sum + billionthsOf(term), 0n)
  const one = BigInt(units.get(ownUnit)!) * BILLION
  return total % one === 0n ? { ok: true, text: String(total / one) } : refuse(`that is no whole number of ${word}`)
}

/** The reverse of `withoutUnit`: writes a number with the largest unit that keeps it whole, as in 7d for 604800000. */
export function withUnit(name: string, text: string): string {
  const measure = MEASURES.find(([pattern]) => pattern.test(name))
  if (measure === undefined || !/^[1-9]\d{0,19}$/.test(text)) return text
  const [, { units }, ownUnit] = measure
  const total = BigInt(text) * BigInt(units.get(ownUnit)!)
  const [unit, size] = [...units].findLast(([unit, size]) => unit !== 'w' && total % BigInt(size) === 0n)!
  return unit === ownUnit ? text : `${total / BigInt(size)}${unit}`
}

function ambiguityOf(name: string, text: string, isSize: boolean): string | null {
  const [, amount, unit = ''] = /^([\d.]+) ?([a-z]+)$/i.exec(text) ?? []
  if (isSize && /^[kmgt]b?$/i.test(unit)) {
    return `${unit} may count in steps of 1000 or of 1024; write ${amount}${unit[0]!.toUpperCase()}iB, or the bytes`
  }
  // Refuse 6m for a retention: a user who means six months would lose all records older than six minutes.
  return isSize || (unit === 'm' && !name.includes('retention')) ? null : calendarAdvice(text)
}
