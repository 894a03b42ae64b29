import { unique } from '../../../../base/lists.js'
import { bufferOf, isBinary, plainText } from '../../../../serde/plain.js'
import type { RecordCodec } from '../../../../serde/record-codec.js'
import type { BatchRecord } from './batch-records.js'
import type { Decoding, Part, SearchScope } from './types.js'

/** Finds text in records as the page shows them, ignoring case. */
export class Search {
  readonly #texts: readonly string[]
  /** The search text parsed as hexadecimal bytes, or null if it is not hexadecimal. */
  readonly #bytes: Buffer | null
  readonly #parts: readonly Part[]
  readonly #hasHeaders: boolean
  readonly #codec: RecordCodec

  constructor(text: string, scope: SearchScope, codec: RecordCodec) {
    const lower = text.toLowerCase()
    const digits = lower.replaceAll(' ', '')
    // Also search with JSON escapes decoded, and with and without a space after colons, so that pasted JSON matches.
    const spellings = [lower, plainText(Buffer.from(text), 'json').toLowerCase()]
    this.#texts = unique(spellings.flatMap(one => [one, one.replaceAll('": ', '":'), one.replace(/": ?/g, '": ')]))
    this.#bytes = /^([\da-f]{2})+$/.test(digits) ? Buffer.from(digits, 'hex') : null
    this.#parts = scope === 'all' ? ['key', 'value'] : scope === 'headers' ? [] : [scope]
    this.#hasHeaders = scope === 'all' || scope === 'headers'
    this.#codec = codec
  }

  /** Whether the record contains the search text. Call `codec.load(record)` first. */
  matches(record: BatchRecord): boolean {
    return (
      this.#parts.some(part => this.#isInPart(record, part)) ||
      (this.#hasHeaders && record.headers.some(({ key, value }) => this.#isInHeader(key, value ?? Buffer.alloc(0))))
    )
  }

  #isInPart(record: BatchRecord, part: Part): boolean {
    const text = this.#codec.text(record, part)
    if (text === null) return false
    return this.#isIn(text) || this.#isInBinary(record[part]!, text, this.#codec.decodingOf(part))
  }

  #isInHeader(name: string, value: Uint8Array): boolean {
    const text = plainText(bufferOf(value), 'auto')
    return this.#isIn(`${name}=${text}`) || this.#isInBinary(value, text, 'auto')
  }

  /** Matches a hex search text against the raw bytes. Applies only to content that the page shows as hex. */
  #isInBinary(content: Uint8Array, text: string, decoding: Decoding): boolean {
    if (this.#bytes === null || decoding === 'text') return false
    const bytes = bufferOf(content)
    return (decoding === 'bytes' || decoding === 'hex' || isBinary(bytes, text)) && bytes.includes(this.#bytes)
  }

  #isIn(text: string): boolean {
    const lower = text.toLowerCase()
    return this.#texts.some(wanted => lower.includes(wanted))
  }
}
