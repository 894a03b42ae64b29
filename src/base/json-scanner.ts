/** Fast operations on JSON text. They recognize only strings and brackets, so the text must be validated elsewhere. */
const SPACE = 0x20
const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
const OPEN = 0x7b
const CLOSE = 0x7d
/** The ASCII case bit. Setting it maps square brackets to braces. */
const CASE_BIT = 0x20
const SURROGATE_MIN = 0xd800
const SHORT_TEXT_LENGTH_MAX = 40
const PIECES_PER_JOIN = 4096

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

/** Like `JSON.stringify`, but faster for the short texts that most fields have. */
export function quote(text: string): string {
  if (text.length > SHORT_TEXT_LENGTH_MAX) return JSON.stringify(text)
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code < SPACE || code === QUOTE || code === BACKSLASH || code >= SURROGATE_MIN) return JSON.stringify(text)
  }
  return `"${text}"`
}

/** Returns the content of a valid JSON string. */
export function unquote(json: string): string {
  return json.includes('\\') ? JSON.parse(json) : json.slice(1, -1)
}
