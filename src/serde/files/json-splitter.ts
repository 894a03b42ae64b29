import { Pending } from './entries.js'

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

/** Whether each item of a top-level list is a separate value. With 'if-first', the input must begin with a list. */
export type OpensLists = 'always' | 'if-first' | 'never'

/** The text of one value. It may be invalid. */
export interface JsonPiece {
  readonly bytes: Buffer
  readonly line: number
  readonly lastLine: number
  readonly isInList: boolean
}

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

  push(chunk: Buffer): JsonPiece[] {
    const pieces: JsonPiece[] = []
    let start = 0
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!
      if (this.#isInString && byte > QUOTE && byte !== BACKSLASH && !this.#isEscaped) continue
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
  end(): JsonPiece[] {
    return this.firstLine === 0 || this.isInList ? [] : [this.#piece(Buffer.alloc(0))]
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

  #piece(last: Buffer): JsonPiece {
    const line = this.firstLine
    this.firstLine = 0
    this.#depth = 0
    this.#isInString = false
    this.#isEscaped = false
    return { bytes: this.pending.take(last), line, lastLine: Math.max(line, this.#lastLine), isInList: this.isInList }
  }
}
