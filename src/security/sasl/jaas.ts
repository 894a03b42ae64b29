/**
 * The syntax of Java's login configuration:
 *
 *   file    = { name "{" { entry } "}" ";" }
 *   entry   = module flag { key "=" value } ";"
 *
 * As in Java, any slash outside of quotes begins a comment, and the end of a line also ends a quoted string.
 *
 * Errors give a position and never quote the text: after a missing quote, any word may be part of a password.
 */
import { SaslConfigError } from './mechanism.js'

export interface JaasEntry {
  /** The class of the login module. */
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

/** Replaces the system properties in a value. Returns null if one of them is not set. */
export type Expand = (value: string) => string | null

const FLAGS = ['required', 'requisite', 'sufficient', 'optional']
const BLANK = /[\0- ]+|\/\*[\s\S]*?(?:\*\/|$)|\/[^\r\n]*/y
const WORD = /[\w$.*\u00a0-\uffff-]+/y
const ESCAPE = /\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/gs
const CONTROLS = new Map(Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }))

/** Parses the value of sasl.jaas.config. `source` names it in errors. Throws SaslConfigError. */
export function parseJaasEntry(text: string, source: string): JaasEntry {
  const scanner = new Scanner(text, source)
  const entry = readEntry(scanner, value => value)
  if (!scanner.isAtEnd()) throw scanner.error('the end, because this config takes one login module')
  return entry
}

/**
 * Parses a JAAS file, and returns the login modules of the first non-empty section in `names`. Other sections are not
 * validated, because one file often serves several programs. Throws SaslConfigError.
 */
export function parseJaasSection(
  text: string,
  source: string,
  names: readonly string[],
  expand: Expand,
): readonly JaasEntry[] {
  const scanner = new Scanner(text, source)
  const starts = new Map<string, number>()
  while (!scanner.isAtEnd()) {
    const name = scanner.text('the name of a section, or a comment that begins with //')
    if (starts.has(name) && names.includes(name)) throw scanner.error('each section only once')
    scanner.expect('{')
    starts.set(name, scanner.position)
    scanner.skipSection()
    scanner.expect(';')
  }
  for (const name of names.filter(name => starts.has(name))) {
    const section = new Scanner(text, source, starts.get(name))
    const entries: JaasEntry[] = []
    while (!section.take('}')) entries.push(readEntry(section, expand))
    if (entries.length > 0) return entries
  }
  return []
}

function readEntry(scanner: Scanner, expand: Expand): JaasEntry {
  const module = scanner.text('the class of a login module')
  const flags = `one of ${FLAGS.join(', ')}`
  if (!FLAGS.includes(scanner.text(flags).toLowerCase())) throw scanner.error(flags)
  const options = new Map<string, string>()
  while (!scanner.take(';')) {
    const key = scanner.text("an option or ';'")
    scanner.expect('=')
    const written = scanner.text('a value in quotes')
    const value = expand(written)
    if (value === null) throw scanner.error('that the system property in this value is set with -D')
    if (value === '' && written !== '') throw scanner.error('that the system property in this value is not empty')
    options.set(key, value)
  }
  return { module, options }
}

class Scanner {
  readonly #text: string
  readonly #source: string
  #at: number
  /** Where the current token begins. */
  #start: number
  /** Where the first string without a closing quote begins. Such a string is the likely cause of a later error. */
  #unclosedAt: number | null = null

  constructor(text: string, source: string, position = 0) {
    this.#text = text
    this.#source = source
    this.#at = position
    this.#start = position
  }

  get position(): number {
    return this.#at
  }

  isAtEnd(): boolean {
    return this.#peek() === undefined
  }

  take(sign: string): boolean {
    if (this.#peek() !== sign) return false
    this.#at++
    return true
  }

  expect(sign: string): void {
    if (!this.take(sign)) throw this.error(`'${sign}'`)
  }

  /** Reads a word or a quoted string. */
  text(expected: string): string {
    const first = this.#peek()
    const text = first === '"' || first === "'" ? this.#quoted(first) : this.#match(WORD)
    if (text === null) throw this.error(expected)
    if (/\p{Surrogate}/u.test(text) || this.#text[this.#at] === '\0') throw this.error('UTF-8 text; save it as UTF-8')
    return text
  }

  /** Skips past the closing brace of the current section. Throws if an opening brace or the end comes first. */
  skipSection(): void {
    while (!this.take('}')) {
      const first = this.#peek()
      if (first === undefined || first === '{') throw this.error(`'}', or quotes around a value`)
      if (first === '"' || first === "'") this.#quoted(first)
      else if (this.#match(WORD) === null) this.#at++
    }
    this.#unclosedAt = null
  }

  error(expected: string): SaslConfigError {
    const lines = this.#text.slice(0, this.#unclosedAt ?? this.#start).split(/\r\n?|\n/)
    const place = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`
    const what = this.#unclosedAt === null ? expected : 'a closing quote in the same line'
    return new SaslConfigError(`${this.#source}: invalid JAAS configuration at ${place}: expected ${what}`)
  }

  #quoted(quote: string): string {
    const text = this.#text
    let end = this.#at + 1
    while (end < text.length && !`${quote}\r\n`.includes(text[end]!)) end += text[end] === '\\' ? 2 : 1
    if (text[end] !== quote) this.#unclosedAt ??= this.#at
    const inner = text.slice(this.#at + 1, end)
    this.#at = Math.min(end + 1, text.length)
    return inner.replace(ESCAPE, (_, octal: string | undefined, other: string) =>
      octal === undefined ? (CONTROLS.get(other) ?? other) : String.fromCharCode(Number.parseInt(octal, 8)),
    )
  }

  #peek(): string | undefined {
    do this.#start = this.#at
    while (this.#match(BLANK) !== null)
    return this.#text[this.#at]
  }

  #match(pattern: RegExp): string | null {
    pattern.lastIndex = this.#at
    const found = pattern.exec(this.#text)?.[0] ?? null
    this.#at += found?.length ?? 0
    return found
  }
}
