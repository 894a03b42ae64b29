import { Pending, Piece } from './entries.js'

const LF = 0x0a
const CR = 0x0d
const SPACE = 0x20
const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const LIST_OPEN = 0x5b
const BACKSLASH = 0x5c
const LIST_CLOSE = 0x5d
const OPEN = 0x7b
const CLOSE = 0x7d
/** Bytes ignored between values: white space, byte-order marks (from concatenated files), and DOS's final Ctrl-Z. */
const BETWEEN_VALUES = new Set([SPACE, 0x09, LF, CR, 0xef, 0xbb, 0xbf, 0x1a])

/** For `#skipInside`: 1 for a quote, 2 for a byte that needs a closer look, and 0 for all others. */
const STOPS = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte === QUOTE ? 1 : [LF, CR, BACKSLASH, OPEN, CLOSE, LIST_OPEN, LIST_CLOSE].includes(byte) ? 2 : 0,
)

/** Whether each item of a top-level list is a separate value. With 'if-first', the input must begin with a list. */
export type OpensLists = 'always' | 'if-first' | 'never'

/**
 * Splits a stream into JSON values: JSON Lines, multi-line values, and the items of arbitrarily large lists. It tracks
 * only strings and brackets. If it detects a missing quote or bracket, it ends the value at the line break, so that one
 * bad line does not swallow the following lines.
 *
 * It cannot use `JsonReader`, which needs the whole decoded text and stops at the first error. The splitter works on
 * bytes that may not be UTF-8, and can resume at any chunk boundary.
 */
export class JsonSplitter {
  /** The line of the next byte. */
  line = 1
  /** Whether the splitter is inside a list that it is splitting into items. */
  isInList = false
  readonly pending = new Pending()
  #opensLists: OpensLists
  /** The first line of the current value, or 0 between values. */
  firstLine = 0
  #lastLine = 0
  #depth = 0
  #isInString = false
  #isEscaped = false
  #previous = 0
  /** The last byte of the current value that is not white space or inside a string. */
  #token = 0

  constructor(opensLists: OpensLists) {
    this.#opensLists = opensLists
  }

  push(chunk: Buffer): Piece[] {
    const pieces: Piece[] = []
    let start = 0
    for (let at = 0; at < chunk.length; at++) {
      if ((this.#depth > 0 || this.#isInString) && !this.#isEscaped) at = this.#skipInside(chunk, at)
      if (at === chunk.length) break
      const byte = chunk[at]!
      const previous = at === 0 ? this.#previous : chunk[at - 1]!
      if (this.firstLine !== 0 && this.#endsBefore(byte, previous)) pieces.push(this.#piece(chunk.subarray(start, at)))
      if (byte === CR || (byte === LF && previous !== CR)) this.line++
      if (this.firstLine === 0) {
        if (!this.#begins(byte)) continue
        start = at
      }
      if (this.#endsWith(byte)) pieces.push(this.#piece(chunk.subarray(start, at + 1)))
    }
    if (this.firstLine !== 0) this.pending.add(chunk.subarray(start))
    this.#previous = chunk[chunk.length - 1] ?? this.#previous
    return pieces
  }

  /** Ends the input and returns the last value. An unclosed list's last value is dropped, as it may be truncated. */
  end(): Piece[] {
    return this.firstLine === 0 || this.isInList ? [] : [this.#piece(Buffer.alloc(0))]
  }

  /** Skips the bytes that cannot end the value or change its depth, and returns the offset of the next one. */
  #skipInside(chunk: Buffer, start: number): number {
    // Outside of brackets, a comma after a string may end the value. So stop at the quote there.
    const stopMin = this.#depth > 0 ? 2 : 1
    const { length } = chunk
    let quotes = this.#isInString ? 1 : 0
    let at = start
    for (; at < length; at++) {
      const stop = STOPS[chunk[at]!]!
      if (stop >= stopMin) break
      quotes ^= stop
    }

    let last = at - 1
    while (last >= start && chunk[last]! <= SPACE) last--
    if (last < start) return at
    this.#isInString = quotes === 1
    this.#token = quotes === 1 ? QUOTE : chunk[last]!
    this.#lastLine = this.line
    return at
  }

  #begins(byte: number): boolean {
    if (BETWEEN_VALUES.has(byte)) return false
    // Skip commas between list items. Also skip one after a top-level object, which may be pasted from a list.
    if (byte === COMMA && (this.isInList || this.#token === CLOSE)) return false
    if (this.isInList ? byte === LIST_CLOSE : byte === LIST_OPEN && this.#opensLists !== 'never') {
      this.isInList = !this.isInList
      return false
    }
    if (this.#opensLists === 'if-first' && !this.isInList) this.#opensLists = 'never'
    this.firstLine = this.line
    return true
  }

  #endsBefore(byte: number, previous: number): boolean {
    if (byte === LF || byte === CR) return this.#isInString || this.#depth === 0
    if (this.#isInString) return false
    if (this.#depth === 0) return this.isInList && (byte === COMMA || byte === LIST_CLOSE)
    const token = this.#token
    return (
      byte === OPEN && (previous === LF || previous === CR) && token !== COMMA && token !== COLON && token !== LIST_OPEN
    )
  }

  #endsWith(byte: number): boolean {
    if (this.#isInString) {
      if (byte === QUOTE && !this.#isEscaped) this.#isInString = false
      this.#isEscaped = byte === BACKSLASH && !this.#isEscaped
      return false
    }
    if (byte <= SPACE) return false
    this.#token = byte
    this.#lastLine = this.line
    if (byte === QUOTE) this.#isInString = true
    else if (byte === OPEN || byte === LIST_OPEN) this.#depth++
    else if ((byte === CLOSE || byte === LIST_CLOSE) && this.#depth > 0) return --this.#depth === 0
    return false
  }

  #piece(last: Buffer): Piece {
    const line = this.firstLine
    this.firstLine = 0
    this.#depth = 0
    this.#isInString = false
    this.#isEscaped = false
    return new Piece(this.pending.take(last), line, Math.max(line, this.#lastLine), this.isInList)
  }
}
