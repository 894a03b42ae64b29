import type { Path } from '../data/place.js'
import { DEPTH_MAX, DocumentError, type ParsedDocument } from './document.js'

const SPACE = /[ \t\r\n]*/y
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
/** Characters of a string that need no escape: all but control characters, the quote and the backslash. */
const PLAIN = /[ !#-[\]-\uffff]*/y
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y

/** Throws DocumentError. JSON.parse alone tells no positions, quotes the text and ignores repeated names. */
export function parseJson(text: string): ParsedDocument {
  new JsonScanner(text, []).scan()
  return { value: JSON.parse(text), offsetOf: path => new JsonScanner(text, path).scan() }
}

/** Checks the syntax and finds the offset of one path. */
class JsonScanner {
  readonly #text: string
  readonly #wanted: Path
  #at = 0
  #found = 0

  constructor(text: string, wanted: Path) {
    this.#text = text
    this.#wanted = wanted
  }

  scan(): number {
    this.#value(0, true)
    this.#match(SPACE)
    if (this.#at < this.#text.length) throw this.#expected('the end of the file')
    return this.#found
  }

  #value(depth: number, isOnPath: boolean): void {
    if (depth > DEPTH_MAX) throw new DocumentError(this.#at, `more than ${DEPTH_MAX} levels of lists and objects`)
    if (this.#take('{')) this.#items('}', depth, isOnPath)
    else if (this.#take('[')) this.#items(']', depth, isOnPath)
    else if (!this.#string() && !this.#match(LITERAL)) throw this.#expected('a value')
  }

  #items(end: '}' | ']', depth: number, isOnPath: boolean): void {
    if (this.#take(end)) return
    const names = new Set<string>()
    for (let index = 0; index === 0 || this.#take(','); index++) {
      this.#match(SPACE)
      const start = this.#at
      const step = end === '}' ? this.#name(names) : index
      const isWanted = isOnPath && step === this.#wanted[depth]
      if (isWanted) this.#found = start
      this.#value(depth + 1, isWanted)
    }
    if (!this.#take(end)) throw this.#expected(`, or ${end}`)
  }

  #name(names: Set<string>): string {
    const start = this.#at
    if (!this.#string()) throw this.#expected('a name in double quotes')
    const name: string = JSON.parse(this.#text.slice(start, this.#at))
    if (names.has(name)) throw new DocumentError(start, 'this name appears twice')
    names.add(name)
    if (!this.#take(':')) throw this.#expected(':')
    return name
  }

  #string(): boolean {
    if (!this.#take('"')) return false
    do this.#match(PLAIN)
    while (this.#match(ESCAPE))
    if (this.#text[this.#at] !== '"') throw this.#expected('a closing quote or an escape such as \\n')
    this.#at++
    return true
  }

  #take(character: string): boolean {
    if (this.#text.charCodeAt(this.#at) <= 0x20) this.#match(SPACE)
    if (this.#text[this.#at] !== character) return false
    this.#at++
    return true
  }

  #match(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at
    if (!pattern.test(this.#text)) return false
    this.#at = pattern.lastIndex
    return true
  }

  #expected(what: string): DocumentError {
    return new DocumentError(this.#at, `invalid JSON: expected ${what}`)
  }
}
