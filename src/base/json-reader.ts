/**
 * Ottla's JSON parser, for code that needs what `JSON.parse` hides: exact digits, positions, repeated names and the
 * order of names that look like numbers. Filters call it for every record, so it returns its problems without throwing.
 */
import { unquote } from './json-scanner.js'

const SPACE = 0x20
const QUOTE = 0x22
const COMMA = 0x2c
const MINUS = 0x2d
const POINT = 0x2e
const SLASH = 0x2f
const ZERO = 0x30
const COLON = 0x3a
const OPEN_LIST = 0x5b
const BACKSLASH = 0x5c
const CLOSE_LIST = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d

const COMMENT = /\/\/[^\r\n]*|\/\*.*?\*\//sy
const EXPONENT = /[eE][+-]?\d+/y
/** Characters and escapes of a string. The count is limited, because each repetition takes space on a stack. */
const STRING_PART = /(?:[ !#-[\]-\uffff]+|\\["\\/bfnrt]|\\u[\da-fA-F]{4}){1,1000}/y
/** Up to this many plain characters, a loop is faster than a regular expression. */
const SHORT_STRING_LENGTH_MAX = 64
/**
 * The names of recent texts, in the order of their appearance. Records mostly repeat the names of the previous one, and
 * a string that is used again need not be created and hashed. A name may keep its text alive, so that must be short.
 */
const recentNames = new Array<string>(64).fill('')
const RECENT_TEXT_LENGTH_MAX = 8192
/** What people and other languages write, as it begins at the place of a mistake. */
const HABITS = [
  [/\/[/*]|#/y, 'comments'],
  [/[\]}](?<=,\s*.)/y, 'comma after the last item'],
  [/NaN|-?Infinity/y, 'NaN or Infinity outside quotes'],
  [/'/y, 'single quotes'],
  [/```/y, 'Markdown fence'],
] as const

/** A value whose numbers have the type `N`. A repeated name keeps its first position and its last value. */
export type JsonTree<N> = null | boolean | string | N | JsonTree<N>[] | Map<string, JsonTree<N>>

/** An item of a list or an object. `start` is the offset of its name, if it has one. */
export type OnItem = (step: string | number, depth: number, start: number, valueStart: number) => OnEnd | undefined
type OnEnd = (end: number) => void

export interface JsonRules<N> {
  /** Converts the number between two offsets. Without it, the reader only checks the syntax, and returns null. */
  readonly number?: (text: string, start: number, end: number) => N
  readonly depthMax: number
  readonly valuesMax?: number
  /** The only members of a top-level object that are returned. The others are only checked. */
  readonly fields?: ReadonlySet<string> | undefined
  readonly comments?: boolean | undefined
  /** Ignores the text after the first value. */
  readonly trailingText?: boolean | undefined
  /** Refuses an object that has a name twice, because one of the values would be lost. */
  readonly uniqueKeys?: boolean | undefined
  /** Called before each item. The function that it returns is called after the item. */
  readonly onItem?: OnItem
}

/** Each method returns undefined after a problem, and null for a value that it only checks. */
export class JsonReader<N> {
  /** The offset of the next character, or of the problem. */
  at: number
  values = 0
  /** Why `read` has failed. It quotes nothing from the text, which may contain passwords. */
  problem = ''
  kind: 'syntax' | 'limit' | 'repeated' = 'syntax'
  repeatedName = ''
  readonly #text: string
  readonly #rules: JsonRules<N>
  readonly #valuesMax: number
  readonly #uniqueKeys: boolean
  readonly #onItem: OnItem | undefined
  #onlyChecks: boolean
  #names = 0

  constructor(text: string, rules: JsonRules<N>) {
    this.at = codeAt(text, 0) === 0xfeff ? 1 : 0
    this.#text = text
    this.#rules = rules
    this.#valuesMax = rules.valuesMax ?? text.length + 1
    this.#uniqueKeys = rules.uniqueKeys === true
    this.#onItem = rules.onItem
    this.#onlyChecks = rules.number === undefined
  }

  read(): JsonTree<N> | undefined {
    const value = this.#value(0)
    if (value === undefined || this.#peek() === -1 || this.#rules.trailingText) return value
    return this.#expected('the end of the text')
  }

  /** Checks an object, and returns the text of each member. A repeated name is a problem only in this object itself. */
  readMembers(): Map<string, string> | undefined {
    if (!this.#take(OPEN_OBJECT)) return this.#expected('an object')
    const members = new Map<string, string>()
    if (this.#peek() !== CLOSE_OBJECT) {
      do {
        const name = this.#peek() === QUOTE ? this.#name() : this.#expected('a name in double quotes')
        if (name === undefined) return undefined
        if (!this.#take(COLON)) return this.#expected('a colon')
        this.#peek()
        const { at: start } = this
        const { size } = members
        if (this.#value(1) === undefined) return undefined
        if (members.set(name, this.#text.slice(start, this.at)).size === size) return this.#repeated(name)
      } while (this.#take(COMMA))
    }
    if (!this.#take(CLOSE_OBJECT)) return this.#expected('a comma or }')
    return this.#peek() === -1 ? members : this.#expected('the end of the text')
  }

  #value(depth: number): JsonTree<N> | undefined {
    if (++this.values > this.#valuesMax) return this.#fail('limit', `more than ${this.#valuesMax} values`)
    const first = this.#peek()
    if (first === QUOTE) return this.#string(!this.#onlyChecks)
    if (first === OPEN_OBJECT || first === OPEN_LIST) {
      if (depth === this.#rules.depthMax) return this.#fail('limit', `nested deeper than ${depth} levels`)
      this.at++
      return first === OPEN_OBJECT ? this.#object(depth + 1) : this.#list(depth + 1)
    }
    if (first === 0x74) return this.#word('true', true)
    if (first === 0x66) return this.#word('false', false)
    return first === 0x6e ? this.#word('null', null) : this.#number()
  }

  #object(depth: number): JsonTree<N> | undefined {
    const members = this.#onlyChecks && !this.#uniqueKeys ? null : new Map<string, JsonTree<N>>()
    const fields = depth === 1 ? this.#rules.fields : undefined
    if (this.#take(CLOSE_OBJECT)) return members
    do {
      if (this.#peek() !== QUOTE) return this.#expected('a name in double quotes')
      const start = this.at
      const name = members !== null || this.#onItem !== undefined ? this.#name() : this.#string(false)
      if (name === undefined) return undefined
      if (this.#uniqueKeys && members!.has(name!)) {
        this.at = start
        return this.#repeated(name!)
      }
      if (!this.#take(COLON)) return this.#expected('a colon')
      const isSkipped = fields !== undefined && !isAmong(name!, fields)
      if (isSkipped) this.#onlyChecks = true
      const member = this.#onItem ? this.#visit(name!, depth, start) : this.#value(depth)
      if (member === undefined) return undefined
      if (isSkipped) this.#onlyChecks = false
      else members?.set(name!, this.#onlyChecks ? null : member)
    } while (this.#take(COMMA))
    return this.#take(CLOSE_OBJECT) ? members : this.#expected('a comma or }')
  }

  #list(depth: number): JsonTree<N> | undefined {
    const items: JsonTree<N>[] | null = this.#onlyChecks ? null : []
    if (this.#take(CLOSE_LIST)) return items
    let index = 0
    do {
      const item = this.#onItem ? this.#visit(index++, depth) : this.#value(depth)
      if (item === undefined) return undefined
      items?.push(item)
    } while (this.#take(COMMA))
    return this.#take(CLOSE_LIST) ? items : this.#expected('a comma or ]')
  }

  #visit(step: string | number, depth: number, start?: number): JsonTree<N> | undefined {
    this.#peek()
    const onEnd = this.#onItem!(step, depth, start ?? this.at, this.at)
    const value = this.#value(depth)
    if (value !== undefined) onEnd?.(this.at)
    return value
  }

  #word(word: string, value: boolean | null): boolean | null | undefined {
    if (!this.#text.startsWith(word, this.at)) return this.#expected('a value')
    this.at += word.length
    return value
  }

  #name(): string | undefined {
    const text = this.#text
    const start = this.at + 1
    const slot = this.#names++ % recentNames.length
    const recent = recentNames[slot]!
    const end = start + recent.length
    if (codeAt(text, end) === QUOTE && text.slice(start, end) === recent) {
      this.at = end + 1
      return recent
    }
    const name = this.#string(true) as string | undefined
    const hasNoEscapes = name?.length === this.at - start - 1
    if (hasNoEscapes && text.length <= RECENT_TEXT_LENGTH_MAX) recentNames[slot] = name
    return name
  }

  #string(isKept: boolean): string | null | undefined {
    const text = this.#text
    const start = this.at + 1
    let at = start
    for (const end = Math.min(text.length, start + SHORT_STRING_LENGTH_MAX); at < end; at++) {
      const code = text.charCodeAt(at)
      if (code === QUOTE) {
        this.at = at + 1
        return isKept ? text.slice(start, at) : null
      }
      if (code === BACKSLASH || code < SPACE) break
    }
    return this.#restOfString(at, isKept)
  }

  #restOfString(at: number, isKept: boolean): string | null | undefined {
    const text = this.#text
    const start = this.at
    for (this.at = at; codeAt(text, this.at) !== QUOTE; at = this.at) {
      this.at = skip(STRING_PART, text, at)
      if (this.at === at) return this.#expected('a closing quote or an escape such as \\n')
    }
    this.at++
    return isKept ? unquote(text.slice(start, this.at)) : null
  }

  #number(): N | null | undefined {
    const text = this.#text
    const start = this.at
    const whole = codeAt(text, start) === MINUS ? start + 1 : start
    let point = -1
    let end = whole
    let code = -1
    for (; end < text.length; end++) {
      code = text.charCodeAt(end)
      if (code === POINT && point < 0) point = end
      else if (code < ZERO || code > ZERO + 9) break
    }
    const wholeDigits = (point < 0 ? end : point) - whole
    if (wholeDigits === 0) return this.#expected('a value')
    if (point === end - 1) return this.#expected('a number with a digit after its point')
    if (wholeDigits > 1 && text.charCodeAt(whole) === ZERO) return this.#expected('a number without leading zeros')
    // Setting the case bit maps `E` to `e`.
    if ((code | 0x20) === 0x65) end = skip(EXPONENT, text, end)
    const number = this.#onlyChecks ? null : this.#rules.number!(text, start, end)
    this.at = end
    return number
  }

  /** Skips white space and comments, and returns the next character, or -1 at the end. */
  #peek(): number {
    const text = this.#text
    for (; this.at < text.length; this.at++) {
      const code = text.charCodeAt(this.at)
      if (code > SPACE) return code === SLASH && this.#rules.comments ? this.#peekAfterComments() : code
      if (code !== SPACE && code !== 0x0a && code !== 0x0d && code !== 0x09) return code
    }
    return -1
  }

  #peekAfterComments(): number {
    for (let before = -1; before !== this.at;) {
      before = this.at
      this.at = skip(/[ \n\r\t]*/y, this.#text, skip(COMMENT, this.#text, before))
    }
    return codeAt(this.#text, this.at)
  }

  #take(code: number): boolean {
    if (this.#peek() !== code) return false
    this.at++
    return true
  }

  #expected(what: string): undefined {
    const text = this.#text
    if (this.#rules.comments && text[this.at] === '/') return this.#fail('syntax', 'expected a closed comment')
    const habit = HABITS.find(([pattern]) => skip(pattern, text, this.at) > this.at)
    return this.#fail('syntax', habit ? `expected ${what} (JSON allows no ${habit[1]})` : `expected ${what}`)
  }

  #repeated(name: string): undefined {
    this.repeatedName = name
    return this.#fail('repeated', 'this name appears twice')
  }

  #fail(kind: typeof this.kind, problem: string): undefined {
    this.kind = kind
    this.problem = problem
  }
}

/** Returns the offset after the match of a sticky pattern, or `at` if it does not match. */
function skip(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at
  return pattern.test(text) ? pattern.lastIndex : at
}

/** Like `names.has`, but faster for a few names, because a new string would have to be hashed. */
function isAmong(name: string, names: ReadonlySet<string>): boolean {
  for (const other of names) if (other === name) return true
  return false
}

/** Returns the code of a character, or -1 at the end. Calling `charCodeAt` beyond the end would deoptimize the code. */
function codeAt(text: string, at: number): number {
  return at < text.length ? text.charCodeAt(at) : -1
}
