/** Cuts .proto text into words, strings and punctuation, with one token of lookahead. */
import { lineAndColumn } from '../../../base/document.js'
import { FormatError } from '../format.js'
import { NAME_LENGTH_MAX, type Spend } from './limits.js'
import { parseInteger, textOf, unescapeBytes } from './literals.js'

const SPACE = /[ \t\r\n\f\v\ufeff]*/y
/** Matches a dotted name or a number. */
const WORD = /[\w.-]+(?:(?<=[\d.][eE])\+\d+)?/y

export class Scanner {
  readonly #text: string
  readonly #spend: Spend
  #start = 0
  #end = 0
  #isWord = false
  /** The next token as it is written. Empty at the end of the text. */
  token = ''

  constructor(text: string, spend: Spend) {
    this.#text = text
    this.#spend = spend
    this.#advance()
  }

  get atString(): boolean {
    return this.token[0] === '"' || this.token[0] === "'"
  }

  accept(token: string): boolean {
    if (this.token !== token) return false
    this.#advance()
    return true
  }

  expect(token: string): void {
    if (!this.accept(token)) throw this.expected(`'${token}'`)
  }

  word(): string {
    if (!this.#isWord) throw this.expected('a word')
    if (this.token.length > NAME_LENGTH_MAX) throw this.error(`a word has more than ${NAME_LENGTH_MAX} characters`)
    // Drop the plus sign from an exponent, because Confluent's Java client cannot parse it.
    const word = this.token.replace('+', '')
    this.#advance()
    return word
  }

  /** Reads a type name, which may have white space around its dots. */
  typeName(): string {
    let name = this.word()
    while (name.endsWith('.') || this.token.startsWith('.')) {
      name += this.word()
      if (name.length > NAME_LENGTH_MAX) throw this.error(`a name has more than ${NAME_LENGTH_MAX} characters`)
    }
    return name
  }

  /** Reads the name in a declaration. */
  name(): string {
    if (/^\d/.test(this.token)) throw this.error('field and constant names cannot start with a digit')
    return this.word()
  }

  /** Reads a number or an identifier. A minus sign may stand apart from it. */
  signedWord(): string {
    return this.accept('-') ? `-${this.word()}` : this.word()
  }

  integer(): number {
    const value = Number(parseInteger((this.accept('-') ? '-' : '') + this.token))
    if (value !== (value | 0)) throw this.expected('an integer')
    this.#advance()
    return value
  }

  /** Reads a string literal, and joins any literals that follow it directly. */
  string(): string {
    if (!this.atString) throw this.expected('a string')
    const parts: Buffer[] = []
    do {
      parts.push(unescapeBytes(this.token.slice(1, -1)))
      this.#advance()
    } while (this.atString)
    return textOf(Buffer.concat(parts))
  }

  expected(what: string): FormatError {
    return this.error(this.token === '' ? 'unexpected end of file' : `expected ${what} but was '${this.token}'`)
  }

  error(problem: string): FormatError {
    const place = lineAndColumn(this.#text, this.#start).join(':')
    return new FormatError(`Could not parse Protobuf - Syntax error in :${place}: ${problem.slice(0, 200)}`)
  }

  #advance(): void {
    this.#spend(1)
    this.#skipSpaceAndComments()
    const first = this.#text[this.#start]
    WORD.lastIndex = this.#start
    this.#isWord = WORD.test(this.#text)
    if (this.#isWord) this.#end = WORD.lastIndex
    else if (first === '"' || first === "'") this.#end = this.#endOfString(first)
    else this.#end = Math.min(this.#start + 1, this.#text.length)
    this.token = this.#text.slice(this.#start, this.#end)
  }

  #skipSpaceAndComments(): void {
    const text = this.#text
    for (let position = this.#end; ;) {
      SPACE.lastIndex = position
      SPACE.test(text)
      this.#start = SPACE.lastIndex
      if (text.startsWith('//', this.#start)) {
        position = text.indexOf('\n', this.#start) + 1 || text.length
      } else if (text.startsWith('/*', this.#start)) {
        const close = text.indexOf('*/', this.#start + 2)
        if (close < 0) throw this.error('unterminated comment')
        position = close + 2
      } else return
    }
  }

  #endOfString(quote: string): number {
    for (let index = this.#start + 1; index < this.#text.length; index++) {
      const character = this.#text[index]!
      if (character === quote) return index + 1
      // Charge one token for each character that may need escaping, because escapes are slow to convert.
      if (character < ' ' || character > '~' || '\\\'"'.includes(character)) this.#spend(1)
      if (character === '\\') index++
    }
    throw this.error('unterminated string')
  }
}
