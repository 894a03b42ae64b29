/** Strings, bytes and numbers in .proto text. */

const CONTROLS = '\x07\b\f\n\r\t\v'
const LETTERS = 'abfnrtv'

/** Resolves the escapes in a string. As in Confluent's registry, a numeric escape is one character. */
export function unescapeText(text: string): string {
  return text.replace(
    /\\(?:[xX]([\da-fA-F]{1,2})|([0-7]{1,3})|(.))/gs,
    (_, hex?: string, octal?: string, other = '') => {
      if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16))
      if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8))
      return CONTROLS[LETTERS.indexOf(other)] ?? other
    },
  )
}

const ESCAPED = new RegExp(`[${CONTROLS}'"\\\\]`, 'g')

export function escapeText(text: string): string {
  return text.replace(ESCAPED, found => `\\${LETTERS[CONTROLS.indexOf(found)] ?? found}`)
}

/** Converts a string literal to bytes: one byte for each character up to 255, and UTF-8 for higher ones. */
export function bytesOf(text: string): Buffer {
  return Buffer.from(
    text.replace(/[\u0100-\uffff]+/g, wide => Buffer.from(wide).toString('latin1')),
    'latin1',
  )
}

/** Escapes bytes as protoc does in the default of a bytes field. */
export function escapeBytes(text: string): string {
  return bytesOf(text)
    .toString('latin1')
    .replace(/[^ -~]|['"\\]/g, found =>
      '\n\r\t\'"\\'.includes(found) ? escapeText(found) : `\\${found.charCodeAt(0).toString(8).padStart(3, '0')}`,
    )
}

/** Parses a decimal, octal or hexadecimal integer. */
export function parseInteger(text: string): bigint | undefined {
  const match = /^(-?)(?:0([0-7]{1,64})|(0x[\da-f]{1,64}|\d{1,64}))$/i.exec(text)
  if (match === null) return undefined
  const magnitude = BigInt(match[3] ?? `0o${match[2]}`)
  return match[1] === '' ? magnitude : -magnitude
}

export function parseDouble(text: string): number | undefined {
  if (/^-?inf(inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity
  if (/^-?nan$/i.test(text)) return Number.NaN
  const value = Number(parseInteger(text) ?? text.replace(/(?<=\d)f$/i, ''))
  return Number.isNaN(value) ? undefined : value
}

/** Prints a number with decimal digits and without an exponent. */
export function floatText(value: number): string {
  if (!Number.isFinite(value)) return String(value).replace('Infinity', 'inf').toLowerCase()
  if (value < 0 || Object.is(value, -0)) return `-${floatText(-value)}`
  const [mantissa, exponent] = String(value).split('e') as [string, string?]
  if (exponent === undefined) return mantissa
  const digits = mantissa.replace('.', '')
  return value < 1 ? `0.${'0'.repeat(-Number(exponent) - 1)}${digits}` : digits.padEnd(Number(exponent) + 1, '0')
}
