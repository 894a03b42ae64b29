import { DEPTH_MAX, DocumentError, type ParsedDocument } from './document.js'
import { compact, JsonScanner } from './json-scanner.js'
import type { Path } from './place.js'

/** Whether to keep the value at `path` as JSON text. `first` is the value's first character. Not called for null. */
export type IsVerbatim = (path: Path, first: string | undefined) => boolean

/** Called for each value during the syntax check, before parsing. It may throw to reject an oversized document. */
type OnValue = (isContainer: boolean) => void

/**
 * Parses JSON that a user wrote, and throws DocumentError for mistakes. JSON.parse alone is not enough: its errors have
 * no position and quote the text, which may contain passwords. It also ignores repeated names and rounds numbers.
 */
export function parseJsonDocument(text: string, isVerbatim: IsVerbatim, onValue?: OnValue): ParsedDocument {
  const checker = new DocumentChecker(text, [], isVerbatim, onValue)
  checker.scan()
  return {
    value: JSON.parse(checker.quotedText),
    offsetOf: path => new DocumentChecker(text, path, () => false).scan(),
  }
}

/**
 * Validates JSON syntax in one pass. Along the way, it finds the offset of the value at the path `wanted`. It also
 * quotes the values that `isVerbatim` selects, so that JSON.parse returns their original text as a string.
 */
class DocumentChecker {
  readonly #scanner: JsonScanner
  readonly #wanted: Path
  readonly #isVerbatim: IsVerbatim
  readonly #onValue: OnValue | undefined
  readonly #path: (string | number)[] = []
  #found = 0
  #isInVerbatim = false
  /** The part of `quotedText` that is built so far. It covers the input up to `#quotedUntil`. */
  #quoted = ''
  #quotedUntil = 0

  constructor(text: string, wanted: Path, isVerbatim: IsVerbatim, onValue?: OnValue) {
    this.#scanner = new JsonScanner(text)
    this.#wanted = wanted
    this.#isVerbatim = isVerbatim
    this.#onValue = onValue
  }

  /** The input, in which each value selected by `isVerbatim` is quoted as a string. Valid only after `scan`. */
  get quotedText(): string {
    return this.#quoted + this.#scanner.text.slice(this.#quotedUntil)
  }

  scan(): number {
    this.#value(0, true)
    if (this.#scanner.peek() !== undefined) throw this.#expected('the end of the file')
    return this.#found
  }

  #value(depth: number, isOnPath: boolean): void {
    if (depth > DEPTH_MAX)
      throw new DocumentError(this.#scanner.at, `more than ${DEPTH_MAX} levels of lists and objects`)
    const first = this.#scanner.peek()
    const start = this.#scanner.at
    const isInside = this.#isInVerbatim
    const isVerbatim = !isInside && first !== 'n' && this.#isVerbatim(this.#path, first)
    if (!isInside) this.#onValue?.(!isVerbatim && (first === '{' || first === '['))
    this.#isInVerbatim = isInside || isVerbatim
    if (this.#scanner.take('{')) this.#items('}', depth, isOnPath)
    else if (this.#scanner.take('[')) this.#items(']', depth, isOnPath)
    else if (!this.#string() && !this.#scanner.takeNumber() && this.#scanner.readConstant() === undefined)
      throw this.#expected('a value')
    this.#isInVerbatim = isInside
    if (!isVerbatim) return
    // The round trip through UTF-8 replaces unpaired surrogates by U+FFFD.
    const string = JSON.stringify(Buffer.from(compact(this.#scanner.since(start))).toString())
    this.#quoted += this.#scanner.text.slice(this.#quotedUntil, start) + string
    this.#quotedUntil = this.#scanner.at
  }

  #items(end: '}' | ']', depth: number, isOnPath: boolean): void {
    if (this.#scanner.take(end)) return
    const names = new Set<string>()
    for (let index = 0; index === 0 || this.#scanner.take(','); index++) {
      this.#scanner.peek()
      const start = this.#scanner.at
      const step = end === '}' ? this.#name(names) : index
      const isWanted = isOnPath && step === this.#wanted[depth]
      if (isWanted) this.#found = start
      this.#path.push(step)
      this.#value(depth + 1, isWanted)
      this.#path.pop()
    }
    if (!this.#scanner.take(end)) throw this.#expected(`, or ${end}`)
  }

  #name(names: Set<string>): string {
    const start = this.#scanner.at
    if (!this.#string()) throw this.#expected('a name in double quotes')
    const name: string = JSON.parse(this.#scanner.since(start))
    if (names.has(name)) throw new DocumentError(start, 'this name appears twice')
    names.add(name)
    if (!this.#scanner.take(':')) throw this.#expected(':')
    return name
  }

  #string(): boolean {
    if (this.#scanner.peek() !== '"') return false
    if (!this.#scanner.takeString()) throw this.#expected('a closing quote or an escape such as \\n')
    return true
  }

  #expected(what: string): DocumentError {
    return new DocumentError(this.#scanner.at, `invalid JSON: expected ${what}`)
  }
}
