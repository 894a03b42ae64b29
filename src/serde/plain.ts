/** Keys, values and headers without a schema. JSON stays text all the way, so numbers keep their digits. */
import { isUtf8 } from 'node:buffer'
import { unicodeProblem } from './formats/exact-values.js'
import { FormatError } from './formats/format.js'
import { valueOfJsonText } from './formats/json-values.js'
import type { Value } from './formats/values.js'
import { isNumberFormat, NUMBER_BYTES, numberBytes, numberText, readNumber } from './numbers.js'
import type { Content, Decoding, PlainFormat } from './types.js'

/** If only a part of a text is shown, or the text is longer than this, its beginning decides whether it is JSON. */
const CHECKED_LENGTH_MAX = 256 * 1024
const JSON_START = /^\s*("|\{\s*"|\[\s*([[{"]|[\w.+-]+\s*,))/
const CONTAINER_START = /^\s*[[{]/
export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i
/** Control characters other than white space, and the escape of colored logs. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const BINARY = /[\0-\x08\x0e-\x1a\x1c-\x1f]/

export function bufferOf(bytes: Uint8Array): Buffer {
  return bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** `text` is the bytes, or their beginning, as UTF-8. */
export function isBinary(bytes: Buffer, text: string): boolean {
  return BINARY.test(text) || (text.includes('\ufffd') && !isUtf8(bytes))
}

/** The format of bytes that look like a whole number of ordinary size. Text, random bytes and doubles rarely do. */
function guessedNumber(bytes: Uint8Array): 'integer' | 'long' | undefined {
  if (bytes.length === 4) return bytes[0] === 0 ? 'integer' : undefined
  return bytes.length === 8 && bytes[0] === bytes[1] && (bytes[0] === 0 || bytes[0] === 0xff) ? 'long' : undefined
}

/** The content in at most `length` characters. Bytes that do not have the chosen format come with a problem. */
export function plainContent(bytes: Buffer, decoding: Decoding, length = Infinity): Content {
  const size = bytes.length
  if (decoding === 'bytes' || decoding === 'hex') return encodedContent(bytes, 'bytes', length)
  if (decoding === 'base64') return encodedContent(bytes, 'base64', length)
  if (isNumberFormat(decoding)) {
    // A NaN has many forms, and text keeps only the usual one.
    const shown = size === NUMBER_BYTES[decoding] ? numberText(readNumber(bytes, decoding)) : undefined
    if (shown === 'NaN' && !numberBytes(shown, decoding).equals(bytes)) {
      return { ...encodedContent(bytes, 'bytes', length), problem: 'It is an unusual NaN.' }
    }
    if (shown !== undefined) return { format: decoding, text: shown, size }
    const problem = `The format ${decoding} has ${NUMBER_BYTES[decoding]} bytes, not ${size}.`
    return { ...plainContent(bytes, 'auto', length), problem }
  }
  const number = decoding === 'auto' && guessedNumber(bytes)
  if (number) return plainContent(bytes, number)
  const text = bytes.toString('utf8', 0, Math.min(size, 4 * length))
  if (decoding === 'text') {
    const notText = text.includes('\ufffd') && !isUtf8(bytes) && { problem: 'It is not UTF-8.' }
    return cut({ format: 'text', text, size, ...notText }, length)
  }
  if (decoding === 'uuid') {
    if (UUID.test(text) && text === text.toLowerCase()) return { format: 'uuid', text, size }
    return { ...plainContent(bytes, 'auto', length), problem: 'It is not a UUID in small letters.' }
  }
  const notJson = decoding === 'json' && { problem: 'It is not JSON.' }
  if (isBinary(bytes, text)) return { ...encodedContent(bytes, 'bytes', length), ...notJson }
  const isSampled = length < Infinity && text.length > Math.min(length, CHECKED_LENGTH_MAX)
  const isJson =
    (decoding === 'json' || CONTAINER_START.test(text)) &&
    (isSampled ? JSON_START.test(text) : jsonProblem(text) === null)
  return cut(
    isJson ? { format: 'json', text: unescaped(text), size } : { format: 'text', text, size, ...notJson },
    length,
  )
}

/** The text in which a search looks. It is that of `plainContent`, but binary data stays UTF-8 and is not parsed. */
export function plainText(bytes: Buffer, decoding: Decoding): string {
  const isCoded = isNumberFormat(decoding) || decoding === 'base64' || (decoding === 'auto' && guessedNumber(bytes))
  if (isCoded) return plainContent(bytes, decoding).text
  return decoding === 'text' ? bytes.toString() : unescaped(bytes.toString())
}

function encodedContent(bytes: Buffer, format: 'bytes' | 'base64', length: number): Content {
  const size = bytes.length
  const shown = Math.min(size, format === 'bytes' ? Math.floor(length / 2) : 3 * Math.floor(length / 4))
  const text = bytes.toString(format === 'bytes' ? 'hex' : format, 0, shown)
  return { format, text, size, ...(size > shown && { isCut: true }) }
}

/**
 * JSON text with characters in place of their escapes: Python and others escape all that is not ASCII. Invisible
 * characters keep their escapes.
 */
function unescaped(json: string): string {
  if (!json.includes('\\u')) return json
  return json.replace(/\\\\|\\u(d[89ab][\da-f]{2})\\u(d[c-f][\da-f]{2})|\\u([\da-f]{4})/gi, (all, high, low, code) => {
    if (all === '\\\\') return all
    const character = String.fromCharCode(...(code ? [code] : [high, low]).map(hex => Number.parseInt(hex, 16)))
    return /["\\\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/u.test(character) ? all : character
  })
}

export function cut(content: Content, length: number): Content {
  if (content.text.length <= length) return content
  // A copy, because a slice would keep the whole text in memory.
  const text = Buffer.from(content.text.slice(0, length).replace(/[\ud800-\udbff]$/, '')).toString()
  return { ...content, text, isCut: true }
}

/** Stands for bytes that do not have the format that was chosen or that they seem to have. */
export class Undecodable {
  readonly reason: string

  constructor(reason: string) {
    this.reason = reason
  }
}

/** What `plainContent` shows, as a value. An object that has all `fields` may lack its others. */
export function plainValue(bytes: Buffer, decoding: Decoding, fields?: ReadonlySet<string>): Value | Undecodable {
  const first = bytes[0]
  // Filters read mostly JSON, so it is parsed at once, without the checks of `plainContent`.
  if (decoding === 'json' || (decoding === 'auto' && (first === 0x7b || first === 0x5b))) {
    const text = bytes.toString()
    const value = text.includes('\ufffd') && !isUtf8(bytes) ? undefined : jsonValue(text, fields)
    if (value !== undefined) return value
  }
  const { format, text, problem } = plainContent(bytes, decoding)
  if (problem !== undefined) return new Undecodable(problem)
  if (format === 'json') return jsonValue(text) as Value | Undecodable
  if (isNumberFormat(format)) return readNumber(bytes, format)
  return format === 'bytes' || format === 'base64' ? bytes : text
}

function jsonValue(text: string, fields?: ReadonlySet<string>): Value | Undecodable | undefined {
  try {
    return valueOfJsonText(text, fields)
  } catch (error) {
    if (error instanceof FormatError) return new Undecodable(error.message)
    throw error
  }
}

/** Throws FormatError. */
export function plainBytes(text: string, format: PlainFormat): Buffer {
  if (isNumberFormat(format)) return numberBytes(text, format)
  if (format === 'bytes' || format === 'hex' || format === 'base64') {
    return binaryOf(text.replace(/\s+/g, ''), format === 'base64' ? format : 'hex')
  }
  if (format === 'uuid') {
    if (!UUID.test(text.trim())) throw new FormatError('expected a UUID such as 123e4567-e89b-12d3-a456-426614174000')
    // Java writes small letters. Capitals would make another key, in another partition.
    return Buffer.from(text.trim().toLowerCase())
  }
  const problem = format === 'json' ? jsonProblem(text) : null
  if (problem !== null) throw new FormatError(`invalid JSON: ${problem}`)
  const unicode = unicodeProblem(text)
  if (unicode !== undefined) throw new FormatError(unicode)
  return Buffer.from(format === 'json' ? text.replace(/^\ufeff/, '') : text)
}

/** Null for valid JSON. */
function jsonProblem(text: string): string | null {
  try {
    JSON.parse(text.replace(/^\ufeff/, ''))
    return null
  } catch (error) {
    return (error as Error).message
  }
}

/** Buffer.from skips what it cannot read, so the text is checked too. */
function binaryOf(text: string, format: 'hex' | 'base64'): Buffer {
  const bytes = Buffer.from(text, format)
  if (format === 'hex') {
    if (bytes.toString('hex') !== text.toLowerCase()) throw new FormatError('expected pairs of hexadecimal digits')
  } else {
    const digits = text.replace(/==?$/, '')
    if (/[^\w+/-]/.test(digits) || digits.length % 4 === 1) throw new FormatError('expected Base64')
  }
  return bytes
}
