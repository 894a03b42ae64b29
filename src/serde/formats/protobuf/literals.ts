/**
 * Strings, bytes and numbers in .proto text, as protoc reads them.
 *
 * A string literal is a sequence of bytes, which need not be UTF-8. The syntax tree holds it as text, in which each
 * byte that is not part of a UTF-8 character is a lone surrogate from U+DC80 to U+DCFF.
 */
import { isUtf8 } from 'node:buffer'
import { configureTextEncoding, getTextEncoding } from '@bufbuild/protobuf/wire'

const CONTROLS = '\x07\b\f\n\r\t\v'
const LETTERS = 'abfnrtv'
const RAW_BYTE_BASE = 0xdc00
const RAW_BYTES = /([\udc80-\udcff]+)/u
const CODE_POINT_MAX = 0x10ffff
const anyOf = (...patterns: RegExp[]) => new RegExp(patterns.map(({ source }) => source).join('|'), 'gs')

/** Matches, in Latin-1, the UTF-8 of a character with two to four bytes, or else one byte beyond ASCII. */
const WIDE_CHARACTER_OR_BYTE = anyOf(
  /[\xc2-\xdf][\x80-\xbf]/,
  /(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]/,
  /(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{2}/,
  /[\x80-\xff]/,
)
/** Matches a surrogate pair, a code point, a hexadecimal byte, an octal byte, or any other escape. */
const ESCAPE = anyOf(
  /\\(?:u|U0000)([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})/,
  /\\(u[\da-fA-F]{4}|U00[01][\da-fA-F]{5})/,
  /\\[xX]([\da-fA-F]{1,2})/,
  /\\([0-7]{1,3})/,
  /\\(.)/,
)

/** Resolves the escapes in a string. protoc refuses an unknown escape, but Confluent only drops its backslash. */
export function unescapeBytes(text: string): Buffer {
  const resolve = (_: string, ...[high, low, point, hex, octal, other = '']: (string | undefined)[]) => {
    if (high !== undefined) return utf8Of(String.fromCharCode(Number.parseInt(high, 16), Number.parseInt(low!, 16)))
    if (point !== undefined) return encodeCodePoint(Number.parseInt(point.slice(1), 16))
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16))
    if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8) & 0xff)
    return CONTROLS[LETTERS.indexOf(other)] ?? other
  }
  return Buffer.from(utf8Of(text).replace(ESCAPE, resolve), 'latin1')
}

/** Returns one character for each byte. */
function utf8Of(text: string): string {
  return Buffer.from(text).toString('latin1')
}

/** As protoc does, this encodes a lone surrogate like a character, and keeps the escape of a number beyond Unicode. */
function encodeCodePoint(point: number): string {
  if (point > CODE_POINT_MAX) return `\\U${point.toString(16).padStart(8, '0')}`
  if (point < 0xd800 || point > 0xdfff) return utf8Of(String.fromCodePoint(point))
  return String.fromCharCode(0xed, 0x80 | ((point >> 6) & 0x3f), 0x80 | (point & 0x3f))
}

export function textOf(data: Uint8Array): string {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)
  if (isUtf8(bytes)) return bytes.toString()
  return bytes
    .toString('latin1')
    .replace(WIDE_CHARACTER_OR_BYTE, found =>
      found.length > 1
        ? Buffer.from(found, 'latin1').toString()
        : String.fromCharCode(RAW_BYTE_BASE + found.charCodeAt(0)),
    )
}

export function bytesOf(text: string): Buffer {
  // Latin-1 keeps the low byte of each surrogate.
  return Buffer.concat(
    text.split(RAW_BYTES).map((part, index) => Buffer.from(part, index % 2 === 0 ? 'utf8' : 'latin1')),
  )
}

/** Makes the Protobuf library keep bytes that are not UTF-8 while `action` reads or writes a descriptor. */
export function withRawBytes<T>(action: () => T): T {
  const usual = getTextEncoding()
  configureTextEncoding({
    checkUtf8: () => true,
    encodeUtf8: text => new Uint8Array(bytesOf(text)),
    decodeUtf8: textOf,
  })
  try {
    return action()
  } finally {
    configureTextEncoding(usual)
  }
}

const ESCAPED = new RegExp(`[${CONTROLS}'"\\\\\0\udc80-\udcff]`, 'gu')

/** Escapes what Confluent does, and what protoc could not read otherwise: the zero byte, and bytes outside UTF-8. */
export function escapeText(text: string): string {
  return text.replace(ESCAPED, found =>
    found === '\0' || found > '~' ? escapeOctal(found) : `\\${LETTERS[CONTROLS.indexOf(found)] ?? found}`,
  )
}

function escapeOctal(byte: string): string {
  return `\\${(byte.charCodeAt(0) & 0xff).toString(8).padStart(3, '0')}`
}

/** Escapes bytes as protoc does in the default of a bytes field. */
export function escapeBytes(text: string): string {
  return bytesOf(text)
    .toString('latin1')
    .replace(/[^ -~]|['"\\]/g, found => ('\n\r\t\'"\\'.includes(found) ? escapeText(found) : escapeOctal(found)))
}

/** Parses a decimal, octal or hexadecimal integer. */
export function parseInteger(text: string): bigint | undefined {
  const match = /^(-?)(?:0([0-7]{1,512})|(0x[\da-f]{1,512}|\d{1,512}))$/i.exec(text)
  if (match === null) return undefined
  const magnitude = BigInt(match[3] ?? `0o${match[2]}`)
  return match[1] === '' ? magnitude : -magnitude
}

export function parseDouble(text: string): number | undefined {
  if (/^-?inf(inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity
  if (/^-?nan$/i.test(text)) return Number.NaN
  if (parseInteger(text) === 0n) return text.startsWith('-') ? -0 : 0
  const value = Number(parseInteger(text) ?? text.replace(/(?<=\d)f$/i, ''))
  return Number.isNaN(value) ? undefined : value
}

/** Prints a number with decimal digits and without an exponent. */
export function floatText(value: number): string {
  if (!Number.isFinite(value)) return String(value).replace('Infinity', 'inf').toLowerCase()
  // protoc reads the option value -0 as an integer, which has no sign.
  if (Object.is(value, -0)) return '-0.0'
  if (value < 0) return `-${floatText(-value)}`
  const [mantissa, exponent] = String(value).split('e') as [string, string?]
  if (exponent === undefined) return mantissa
  const digits = mantissa.replace('.', '')
  return value < 1 ? `0.${'0'.repeat(-Number(exponent) - 1)}${digits}` : digits.padEnd(Number(exponent) + 1, '0')
}
