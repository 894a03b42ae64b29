/** Encodes and decodes schemaless keys, values and headers. JSON is kept as text, so numbers keep their digits. */

import { Buffer, isUtf8 } from 'node:buffer'
import { unicodeProblem } from './formats/exact-values.js'
import { FormatError } from './formats/format.js'
import { parseJsonValue } from './formats/json-values.js'
import { UUID, type Value } from './formats/values.js'
import { isNumberFormat, NUMBER_BYTES, numberBytes, numberText, readNumber } from './numbers.js'
import type { Content, Decoding, PlainFormat } from './types.js'

/** Text that is longer than this, or truncated, is not parsed. It counts as JSON if it starts like JSON. */
const CHECKED_LENGTH_MAX = 256 * 1024
const SHORT_TEXT_LENGTH_MAX = 40
const JSON_START = /^\s*("|\{\s*"|\[\s*([[{"]|[\w.+-]+\s*,))/
const CONTAINER_START = /^\s*[[{]/
/** Control characters that indicate binary data. White space is excluded, and so is ESC (used in colored logs). */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const BINARY = /[\0-\x08\x0e-\x1a\x1c-\x1f]/

export function bufferOf(bytes: Uint8Array): Buffer {
  return bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** Whether the bytes are binary data rather than text. `text` is their UTF-8 decoding, or a prefix of it. */
export function isBinary(bytes: Buffer, text: string): boolean {
  return BINARY.test(text) || (text.includes('\ufffd') && !isUtf8(bytes))
}

/** Guesses from the size and the leading bytes whether the data is a serialized int or long. */
function guessNumberFormat(bytes: Uint8Array): 'integer' | 'long' | undefined {
  if (bytes.length === 4) return bytes[0] === 0 ? 'integer' : undefined
  return bytes.length === 8 && bytes[0] === bytes[1] && (bytes[0] === 0 || bytes[0] === 0xff) ? 'long' : undefined
}

/** Decodes bytes to at most `length` characters. Sets `problem` if the bytes are not in the chosen format. */
export function plainContent(bytes: Buffer, decoding: Decoding, length = Infinity): Content {
  const size = bytes.length
  if (decoding === 'bytes' || decoding === 'hex') return encodedContent(bytes, 'bytes', length)
  if (decoding === 'base64') return encodedContent(bytes, 'base64', length)
  if (isNumberFormat(decoding)) {
    // NaN has many bit patterns. Only the standard one survives as text, so other NaNs are shown as bytes.
    const shown = size === NUMBER_BYTES[decoding] ? numberText(readNumber(bytes, decoding)) : undefined
    if (shown === 'NaN' && !numberBytes(shown, decoding).equals(bytes)) {
      return { ...encodedContent(bytes, 'bytes', length), problem: 'It is an unusual NaN.' }
    }
    if (shown !== undefined) return { format: decoding, text: shown, size }
    const problem = `The format ${decoding} has ${NUMBER_BYTES[decoding]} bytes, not ${size}.`
    return { ...plainContent(bytes, 'auto', length), problem }
  }
  const number = decoding === 'auto' && guessNumberFormat(bytes)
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

/** Converts bytes to searchable text. Unlike `plainContent`, it reads binary data as UTF-8 and skips JSON checks. */
export function plainText(bytes: Buffer, decoding: Decoding): string {
  const isCoded = isNumberFormat(decoding) || decoding === 'base64' || (decoding === 'auto' && guessNumberFormat(bytes))
  if (isCoded) return plainContent(bytes, decoding).text
  return decoding === 'text' ? bytes.toString() : unescaped(bytes.toString())
}

function encodedContent(bytes: Buffer, format: 'bytes' | 'base64', length: number): Content {
  const size = bytes.length
  const shown = Math.min(size, format === 'bytes' ? Math.floor(length / 2) : 3 * Math.floor(length / 4))
  const text = bytes.toString(format === 'bytes' ? 'hex' : format, 0, shown)
  return { format, text, size, ...(size > shown && { isCut: true }) }
}

/** Decodes Unicode escapes in JSON, which Python writes by default. Invisible characters stay escaped. */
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
  // Copy the text, because a slice would keep the whole string in memory.
  const text = Buffer.from(content.text.slice(0, length).replace(/[\ud800-\udbff]$/, '')).toString()
  return { ...content, text, isCut: true }
}

/** The result of decoding bytes that are invalid in the chosen or detected format. */
export class Undecodable {
  readonly reason: string

  constructor(reason: string) {
    this.reason = reason
  }
}

/** Decodes bytes to a typed value for filters. An object that has all of `fields` may be reduced to those fields. */
export function plainValue(bytes: Buffer, decoding: Decoding, fields?: ReadonlySet<string>): Value | Undecodable {
  const first = bytes[0]
  // Fast path for JSON, the most common input for filters: parse it without the checks in `plainContent`.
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
    return parseJsonValue(text, fields)
  } catch (error) {
    if (error instanceof FormatError) return new Undecodable(error.message)
    throw error
  }
}

/** Encodes text in a format without a schema. Throws FormatError if the text does not fit the format. */
export function plainBytes(text: string, format: PlainFormat): Buffer {
  const ascii = format === 'text' ? shortAscii(text) : undefined
  if (ascii !== undefined) return ascii
  if (format !== 'text' && isNumberFormat(format)) return numberBytes(text, format)
  if (format === 'bytes' || format === 'hex' || format === 'base64') {
    return parseBinary(text.replace(/\s+/g, ''), format === 'base64' ? format : 'hex')
  }
  if (format === 'uuid') {
    if (!UUID.test(text.trim())) throw new FormatError('expected a UUID such as 123e4567-e89b-12d3-a456-426614174000')
    // Write lower case, as Java does. Upper case would be a different key, and could go to another partition.
    return Buffer.from(text.trim().toLowerCase())
  }
  const problem = format === 'json' ? jsonProblem(text) : null
  if (problem !== null) throw new FormatError(`invalid JSON: ${problem}`)
  const unicode = unicodeProblem(text)
  if (unicode !== undefined) throw new FormatError(unicode)
  return Buffer.from(format === 'json' ? text.replace(/^\ufeff/, '') : text)
}

/** The fast path for most keys. For such short texts, a loop is faster than the call of Buffer's native code. */
function shortAscii(text: string): Buffer | undefined {
  if (text.length > SHORT_TEXT_LENGTH_MAX) return undefined
  const bytes = Buffer.allocUnsafe(text.length)
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code > 0x7f) return undefined
    bytes[at] = code
  }
  return bytes
}

/** Returns the syntax error of a JSON text, or null if the text is valid. */
function jsonProblem(text: string): string | null {
  try {
    JSON.parse(text.replace(/^\ufeff/, ''))
    return null
  } catch (error) {
    return (error as Error).message
  }
}

/** Decodes hexadecimal or Base64 text. It validates the text, because Buffer.from ignores invalid characters. */
function parseBinary(text: string, format: 'hex' | 'base64'): Buffer {
  const bytes = Buffer.from(text, format)
  if (format === 'hex') {
    if (bytes.toString('hex') !== text.toLowerCase()) throw new FormatError('expected pairs of hexadecimal digits')
  } else {
    const digits = text.replace(/==?$/, '')
    if (/[^\w+/-]/.test(digits) || digits.length % 4 === 1) throw new FormatError('expected Base64')
  }
  return bytes
}
