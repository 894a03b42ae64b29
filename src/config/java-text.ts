/** Imitates how Java parses and formats values and orders hash tables, so that clients see options as in Kafka. */

/**
 * String.trim of Java: removes characters up to U+0020 from both ends. JavaScript's `trim` also removes no-break
 * spaces, which could make two user names equal.
 */
export function trimText(text: string): string {
  let start = 0
  let end = text.length
  while (start < end && text.charCodeAt(start) <= 0x20) start++
  while (end > start && text.charCodeAt(end - 1) <= 0x20) end--
  return text.slice(start, end)
}

/**
 * A double in Java's notation: at least one digit after the point, and an exponent outside of 10^-3 to 10^7.
 *
 * 0.5 -> '0.5', 1 -> '1.0', 1e7 -> '1.0E7', 1e-7 -> '1.0E-7'
 */
export function formatDouble(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? 'Infinity' : '-Infinity'
  const size = Math.abs(value)
  if (size === 0) return Object.is(value, -0) ? '-0.0' : '0.0'
  if (size >= 1e-3 && size < 1e7) return Number.isInteger(value) ? `${value}.0` : String(value)
  const [digits = '', exponent = ''] = value.toExponential().split('e')
  return `${digits.includes('.') ? digits : `${digits}.0`}E${exponent.replace('+', '')}`
}

const DOUBLE = /^[+-]?(?:NaN|Infinity|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?[fFdD]?)$/

const HEXADECIMAL_DOUBLE = /^([+-]?)0[xX](?=\.?[\da-fA-F])([\da-fA-F]*)\.?([\da-fA-F]*)[pP]([+-]?\d+)[fFdD]?$/

/** Parses a double like Java, or returns null. It accepts exponents, hex digits, a final f or d, NaN and Infinity. */
export function parseDouble(text: string): number | null {
  if (DOUBLE.test(text)) return Number(text.replace(/(?<=[\d.])[fFdD]$/, ''))
  const match = HEXADECIMAL_DOUBLE.exec(text)
  if (match === null) return null
  const [, sign, whole = '', fraction = '', exponent] = match
  const value = Number(`0x${whole}${fraction}`) * 2 ** (Number(exponent) - 4 * fraction.length)
  return sign === '-' ? -value : value
}

/** Whether Java parses a text as a 32-bit integer: digits with or without a sign. */
export function isInt(text: string): boolean {
  if (!/^[+-]?\d{1,10}$/.test(text)) return false
  const value = Number(text)
  return value >= -0x80000000 && value <= 0x7fffffff
}

/** The 32-bit hash that determines the bucket of a string in hash tables of Java and Scala. */
function bucketHash(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(31, hash) + text.charCodeAt(i)) | 0
  return hash ^ (hash >>> 16)
}

/** Sorts names into the iteration order of a Java HashMap. Names in the same bucket keep their given order. */
export function inHashOrder(names: readonly string[]): readonly string[] {
  let buckets = 16
  while (names.length > buckets * 0.75) buckets *= 2
  const mask = buckets - 1
  const keyed = names.map(name => ({ name, bucket: bucketHash(name) & mask }))
  return keyed.sort((a, b) => a.bucket - b.bucket).map(entry => entry.name)
}

/** Quotes a text as a string in JAAS syntax. */
export function jaasString(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r')}"`
}
