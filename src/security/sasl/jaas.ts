/**
 * The syntax of Java's login configuration:
 *
 *   file    = { name "{" { entry } "}" ";" }
 *   entry   = module flag { key "=" value } ";"
 *
 * Errors give a position and never quote the text: after a missing quote, any word may be part of a password.
 */
import { SaslConfigError } from './config-error.js'

export interface JaasEntry {
  /** The class of the login module. */
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

const FLAGS = ['required', 'requisite', 'sufficient', 'optional']
const BLANK = /[\0- ]+|\/\/[^\r\n]*|\/\*[\s\S]*?\*\//y
const WORD = /[\w$.*\u00a0-\uffff-]+/y
const ESCAPE = /\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/gs
const CONTROLS = new Map(Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }))

/** Parses the value of sasl.jaas.config. `source` names it in errors. Throws SaslConfigError. */
export function parseJaasEntry(text: string, source: string): JaasEntry {
  const scanner = new Scanner(text, source)
  const entry = readEntry(scanner, value => value)
  if (!scanner.isAtEnd()) throw scanner.error('the end, because this option takes one login module')
  return entry
}

/** Parses a JAAS file into its sections, and puts `properties` in place of `${name}`. Throws SaslConfigError. */
export function parseJaasFile(
  text: string,
  source: string,
  properties: ReadonlyMap<string, string>,
): ReadonlyMap<string, readonly JaasEntry[]> {
  const scanner = new Scanner(text, source)
  const expand = (value: string): string =>
    value.replace(/\$\{([^{}]*)\}/g, (_, name: string) => {
      const found = name === '/' ? '/' : properties.get(name)
      if (found === undefined) throw scanner.error('that the system property in this value is set with -D')
      return found
    })
  const sections = new Map<string, JaasEntry[]>()
  while (!scanner.isAtEnd()) {
    const name = scanner.text('the name of a section')
    if (sections.has(name)) throw scanner.error('each section only once')
    scanner.expect('{')
    const entries: JaasEntry[] = []
    while (!scanner.take('}')) entries.push(readEntry(scanner, expand))
    scanner.expect(';')
    sections.set(name, entries)
  }
  return sections
}

function readEntry(scanner: Scanner, expand: (value: string) => string): JaasEntry {
  const module = scanner.text('the class of a login module')
  const flags = `one of ${FLAGS.join(', ')}`
  if (!FLAGS.includes(scanner.text(flags).toLowerCase())) throw scanner.error(flags)
  const options = new Map<string, string>()
  while (!scanner.take(';')) {
    const key = scanner.text("an option or ';'")
    scanner.expect('=')
    options.set(key, expand(scanner.text('a value in quotes')))
  }
  return { module, options }
}

class Scanner {
  readonly #text: string
  readonly #source: string
  #at = 0
  /** Where the current token begins. */
  #start = 0

  constructor(text: string, source: string) {
    this.#text = text
    this.#source = source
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
    return text
  }

  error(expected: string): SaslConfigError {
    const lines = this.#text.slice(0, this.#start).split(/\r\n?|\n/)
    const place = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`
    return new SaslConfigError(`${this.#source}: invalid JAAS configuration at ${place}: expected ${expected}`)
  }

  #quoted(quote: string): string {
    let end = this.#at + 1
    for (let next = this.#text[end]; next !== quote; next = this.#text[end]) {
      if (next === undefined || next === '\n' || next === '\r') throw this.error('a closing quote in the same line')
      end += next === '\\' ? 2 : 1
    }
    const inner = this.#text.slice(this.#at + 1, end)
    this.#at = end + 1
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
