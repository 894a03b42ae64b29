/** Works on valid JSON as text, because JSON.parse would round numbers and reorder names. */
import { DocumentError } from '../../base/document.js'
import { parseJsonDocument } from '../../base/json-document.js'
import { shown } from '../../base/place.js'
import { FormatError } from '../formats/format.js'

const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
const SPACE = 0x20
/** Setting this bit turns [ and ] into { and }. */
const CURLY = 0x20
const OPEN = 0x7b
const CLOSE = 0x7d

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** Throws DocumentError, which has the position of the mistake and quotes nothing. */
export function checkJson(text: string): void {
  if (isJson(text)) return
  parseJsonDocument(text, () => false)
  throw new DocumentError(0, 'invalid JSON')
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

/** The content of a JSON string. */
export function stringOf(json: string): string {
  return json.includes('\\') ? JSON.parse(json) : json.slice(1, -1)
}

/** Removes the white space outside strings. `respell` may replace each string. */
export function compact(json: string, respell?: (string: string) => string): string {
  let result = ''
  let copied = 0
  for (let at = 0; at < json.length; ) {
    const code = json.charCodeAt(at)
    if (code === QUOTE) {
      const end = stringEnd(json, at)
      if (respell !== undefined) {
        result += json.slice(copied, at) + respell(json.slice(at, end))
        copied = end
      }
      at = end
    } else if (code <= SPACE || code === 0xfeff) {
      result += json.slice(copied, at)
      copied = ++at
    } else at++
  }
  return copied === 0 ? json : result + json.slice(copied)
}

/** Whether two texts differ at most in white space and escapes. */
export function isSameJson(left: string, right: string): boolean {
  const respell = (string: string) => (string.includes('\\') ? JSON.stringify(JSON.parse(string)) : string)
  return left === right || compact(left, respell) === compact(right, respell)
}

/** The texts of the items of a list. For an object, names and values alternate. */
export function itemsOf(json: string): string[] {
  const items: string[] = []
  let depth = 0
  let start = 0
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at)
    if (code === QUOTE) at = stringEnd(json, at) - 1
    else if ((code | CURLY) === OPEN) {
      if (++depth === 1) start = at + 1
    } else if ((code | CURLY) === CLOSE ? --depth === 0 : depth === 1 && (code === COMMA || code === COLON)) {
      const item = json.slice(start, at).trim()
      if (item !== '') items.push(item)
      start = at + 1
    }
  }
  return items
}

/** The members of an object, each as JSON text. Throws FormatError for a repeated name. */
export function membersOf(json: string): Map<string, string> {
  const items = itemsOf(json)
  const members = new Map<string, string>()
  for (let at = 0; at < items.length; at += 2) {
    const name = stringOf(items[at]!)
    if (members.has(name)) throw new FormatError(`${shown(name)}: this name appears twice`)
    members.set(name, items[at + 1]!)
  }
  return members
}

/** The reverse of `membersOf`. */
export function objectOf(members: Iterable<readonly [name: string, json: string]>): string {
  let text = ''
  for (const [name, json] of members) text += `${text && ','}${JSON.stringify(name)}:${json}`
  return `{${text}}`
}
