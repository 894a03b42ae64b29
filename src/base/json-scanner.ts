/**
 * A JSON tokenizer, for code that needs what `JSON.parse` hides: positions, exact digits, or duplicate names.
 * `JsonScanner` validates each token. The standalone functions below recognize only string boundaries; they are faster,
 * but the text must be validated elsewhere.
 */
const SPACE = 0x20
const QUOTE = 0x22
const COMMA = 0x2c
const MINUS = 0x2d
const POINT = 0x2e
const ZERO = 0x30
const COLON = 0x3a
const BACKSLASH = 0x5c
const SMALL_E = 0x65
const OPEN = 0x7b
const CLOSE = 0x7d
/** The ASCII case bit. Setting it maps `E` to `e`, and square brackets to braces. */
const CASE_BIT = 0x20

const LINE_COMMENT = /\/\/[^\r\n]*/y
const EXPONENT = /[eE][+-]?\d+/y
/** Characters of a string that need no escape: all but control characters, the quote and the backslash. */
const PLAIN = /[ !#-[\]-\uffff]*/y
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y
/** Up to this many plain characters, a loop is faster than a regular expression. */
const SHORT_STRING_LENGTH_MAX = 64
const PIECES_PER_JOIN = 4096

/** Reads JSON token by token. It never throws, because each parser that uses it has its own errors and limits. */
export class JsonScanner {
  /** The offset of the next character to read. */
  at = 0
  readonly text: string
  readonly #hasComments: boolean

  constructor(text: string, hasComments = false) {
    this.text = text
    this.#hasComments = hasComments
  }

  /** Skips white space and comments, and returns the next character. It stops at a comment that is not closed. */
  peek(): string | undefined {
    for (;;) {
      const next = this.text[this.at]
      if (next === ' ' || next === '\n' || next === '\r' || next === '\t') this.at++
      else if (next !== '/' || !this.#hasComments || !this.#skipComment()) return next
    }
  }

  /** Skips `character` if it comes next, and returns whether it did. */
  take(character: string): boolean {
    if (this.peek() !== character) return false
    this.at++
    return true
  }

  /** Reads `true`, `false` or `null` at the current offset. Returns undefined for any other text. */
  readConstant(): boolean | null | undefined {
    const { text, at } = this
    const value = text.startsWith('true', at) ? true : text.startsWith('false', at) ? false : null
    if (value === null && !text.startsWith('null', at)) return undefined
    this.at += value === false ? 5 : 4
    return value
  }

  /** Skips the number at the current offset, if any. Pass a stricter `exponent` pattern to limit its digits. */
  takeNumber(exponent = EXPONENT): boolean {
    const { text } = this
    const start = codeAt(text, this.at) === MINUS ? this.at + 1 : this.at
    let end = codeAt(text, start) === ZERO ? start + 1 : skipDigits(text, start)
    if (end === start) return false
    if (codeAt(text, end) === POINT && isDigit(codeAt(text, end + 1))) end = skipDigits(text, end + 2)
    this.at = end
    if ((codeAt(text, end) | CASE_BIT) === SMALL_E) this.#skip(exponent)
    return true
  }

  /** Skips the string at the current offset. For an invalid string, it stops at the error and returns false. */
  takeString(): boolean {
    return this.#takeShortString(this.at + 1) || this.#takeRestOfString()
  }

  /** Like `takeString`, but returns the content of the string, or undefined if the string is invalid. */
  readString(): string | undefined {
    const start = this.at
    if (this.#takeShortString(start + 1)) return this.text.slice(start + 1, this.at - 1)
    return this.#takeRestOfString() ? unquote(this.since(start)) : undefined
  }

  /** Returns the text from `start` to the current offset. */
  since(start: number): string {
    return this.text.slice(start, this.at)
  }

  /** Fast path for skipping a short string without escapes. For other strings, it stops midway and returns false. */
  #takeShortString(at: number): boolean {
    const { text } = this
    for (const limit = Math.min(text.length, at + SHORT_STRING_LENGTH_MAX); at < limit; at++) {
      const code = text.charCodeAt(at)
      if (code === QUOTE) {
        this.at = at + 1
        return true
      }
      if (code === BACKSLASH || code < SPACE) break
    }
    this.at = at
    return false
  }

  #takeRestOfString(): boolean {
    do {
      if (this.text[this.at] === '\\') {
        if (!this.#skip(ESCAPE)) return false
      } else if (codeAt(this.text, this.at) < SPACE) return false
      else this.#skip(PLAIN)
    } while (!this.#takeShortString(this.at))
    return true
  }

  #skipComment(): boolean {
    if (this.#skip(LINE_COMMENT)) return true
    const end = this.text[this.at + 1] === '*' ? this.text.indexOf('*/', this.at + 2) : -1
    if (end >= 0) this.at = end + 2
    return end >= 0
  }

  #skip(pattern: RegExp): boolean {
    pattern.lastIndex = this.at
    if (!pattern.test(this.text)) return false
    this.at = pattern.lastIndex
    return true
  }
}

/** Returns the code of a character, or -1 at the end. Calling `charCodeAt` beyond the end would deoptimize the code. */
function codeAt(text: string, at: number): number {
  return at < text.length ? text.charCodeAt(at) : -1
}

function isDigit(code: number): boolean {
  return code >= ZERO && code <= ZERO + 9
}

function skipDigits(text: string, at: number): number {
  while (isDigit(codeAt(text, at))) at++
  return at
}

/** The offset after the string that begins at `start`. It is beyond the text if the string is not closed. */
function stringEnd(json: string, start: number): number {
  for (let end = json.indexOf('"', start + 1); end >= 0; end = json.indexOf('"', end + 1)) {
    let before = end - 1
    while (json.charCodeAt(before) === BACKSLASH) before--
    if ((end - before) % 2 === 1) return end + 1
  }
  return json.length + 1
}

/** Removes the white space outside the strings of valid JSON. `respell` may replace each string. */
export function compact(json: string, respell?: (string: string) => string): string {
  let flat = ''
  let recent = ''
  let pieces = 0
  let copied = 0
  for (let at = 0, end = 0; at < json.length; at = end) {
    const code = json.charCodeAt(at)
    end = code === QUOTE ? stringEnd(json, at) : at + 1
    if (code === QUOTE ? respell === undefined : code > SPACE && code !== 0xfeff) continue
    const piece = json.slice(copied, at) + (code === QUOTE ? respell!(json.slice(at, end)) : '')
    copied = end
    if (piece === '' || ++pieces % PIECES_PER_JOIN !== 0) recent += piece
    else {
      // Flatten with `join`. `+=` alone keeps each piece as an object, and millions would exhaust the heap.
      flat += [recent, piece].join('')
      recent = ''
    }
  }
  return copied === 0 ? json : flat + recent + json.slice(copied)
}

/** Counts the unescaped characters outside strings that `matches` accepts. It stops once the count exceeds `limit`. */
export function countOutsideStrings(json: string, matches: (character: string) => boolean, limit = Infinity): number {
  let count = 0
  for (let at = 0; at < json.length && count <= limit; at++) {
    const character = json[at]!
    if (character === '"') at = stringEnd(json, at) - 1
    else if (character === '\\') at++
    else if (matches(character)) count++
  }
  return count
}

/** Splits a valid JSON list into the texts of its items. For an object, names and values alternate. */
export function splitItems(json: string): string[] {
  const items: string[] = []
  let depth = 0
  let start = 0
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at)
    if (code === QUOTE) at = stringEnd(json, at) - 1
    else if ((code | CASE_BIT) === OPEN) {
      if (++depth === 1) start = at + 1
    } else if ((code | CASE_BIT) === CLOSE ? --depth === 0 : depth === 1 && (code === COMMA || code === COLON)) {
      const item = json.slice(start, at).trim()
      if (item !== '') items.push(item)
      start = at + 1
    }
  }
  return items
}

/** Returns the content of a valid JSON string. */
export function unquote(json: string): string {
  return json.includes('\\') ? JSON.parse(json) : json.slice(1, -1)
}
