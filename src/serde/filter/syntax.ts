/** Parses a filter into a CEL syntax tree. Syntax errors include a position and a hint. */
import { type ASTNode, Environment, ParseError } from '@marcbachmann/cel-js'
import { FormatError } from '../formats/format.js'

const LENGTH_MAX = 16_384
const LIMITS = { maxAstNodes: 2000, maxDepth: 50, maxListElements: 2000 }
const EXCERPT_LENGTH_MAX = 80

const STRING = /[bB]?(?:"""(?:\\.|[^\\])*?"""|'{3}(?:\\.|[^\\])*?'{3}|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')/
/** Matches tokens other than strings: comments, dates, words with any leading dot, comparisons and spaces. */
const OTHER = /\/\/[^\n]*|\d{4}-\d\d-\d\d|(?:\.\s*)?\w+|[!<>=~]+|[^\S\r\n]/
const TOKEN = new RegExp(`${STRING.source}|${OTHER.source}`, 'gs')

/** Operators of SQL, Python and JavaScript, with their equivalents in CEL. */
const SPELLINGS = new Map([
  ['and', '&&'],
  ['or', '||'],
  ['=', '=='],
  ['===', '=='],
  ['!==', '!='],
  ['<>', '!='],
])

const FIELD_HINT = 'Write a name with other characters in brackets: value["unit-price"]'
const REGEX_HINT = 'For a regular expression, write value.name.matches("^a.*z$")'

/** Hints for syntax errors. The first pattern that matches the text at the error position is used. */
const HINTS: readonly (readonly [RegExp, string])[] = [
  [/^[“”„‘’`]/, 'Use straight quotes: "text"'],
  [/^\\/, 'Write a backslash twice, or use a raw text: r"\\d+"'],
  [/^(~|\/|i?like\b|regexp?\b|matches\b)/i, REGEX_HINT],
  [/^(contains|startsWith|endsWith)\b/i, 'Write value.name.contains("text")'],
  [/^is\b/i, 'Write == null or != null'],
  [/^between\b/i, 'Write two comparisons: offset >= 10 && offset <= 20'],
  [/^IN\b/, 'Write value.id in [1, 2]'],
  [/^,/, 'Numbers have a decimal point, and lists have square brackets: 100.50, [1, 2]'],
  [/^[&|]/, 'Join conditions with && or ||'],
  [/^[$.]/, 'A field begins with key, value or headers, and a number with a digit: value.amount > 0.5'],
  [/^([^\0-\x7f]|[@\d]|(in|null|true|false)\b)/, FIELD_HINT],
]

export class Syntax {
  readonly root: ASTNode
  readonly #source: string
  /** The source, translated to standard CEL. Positions in the syntax tree refer to this text. */
  readonly #cel: string
  /** For each position in `#cel`, the position in the source. */
  readonly #positions: number[] = []

  /** Parses a filter. Throws FormatError if its syntax is invalid. */
  constructor(source: string) {
    if (source.length > LENGTH_MAX) throw new FormatError(`the filter has more than ${LENGTH_MAX} characters`)
    if (source.trim() === '') throw new FormatError('the filter is empty. An example: value.status == "FAILED"')
    this.#source = source
    this.#cel = this.#respelled()
    this.root = this.#parse()
  }

  /** Returns a syntax node's source text as the user wrote it. */
  textOf({ start, end }: ASTNode): string {
    const text = balanced(this.#source.slice(this.#positions[start], this.#positions[end])).replace(/\s+/g, ' ')
    return text.length > EXCERPT_LENGTH_MAX ? `${text.slice(0, EXCERPT_LENGTH_MAX)}…` : text
  }

  /** Returns a literal's source text, which keeps all digits of a number. */
  tokenOf({ start, end }: ASTNode): string {
    return this.#cel.slice(start, end)
  }

  /** Whether `character` comes directly before the syntax node in the source. */
  follows({ start }: ASTNode, character: string): boolean {
    return this.#cel[start - 1] === character
  }

  mistake({ pos }: { readonly pos: number }, problem: string, hint?: string): FormatError {
    return mistakeAt(this.#positions[pos] ?? this.#source.length, problem, hint)
  }

  #respelled(): string {
    const source = this.#source
    const keep = (from: number, to: number) => {
      for (let at = from; at < to; at++) this.#positions.push(at)
    }
    let end = 0
    const cel = source.replace(TOKEN, (token: string, at: number) => {
      const spelling = spellingOf(token, at)
      if (spelling === token) return token
      keep(end, at)
      for (let left = spelling.length; left > 0; left--) this.#positions.push(at)
      end = at + token.length
      return spelling
    })
    keep(end, source.length + 1)
    return cel
  }

  #parse(): ASTNode {
    try {
      return new Environment({ limits: LIMITS }).parse(this.#cel).ast
    } catch (error) {
      // A long run of `!` or `-` bypasses the parser's nesting limit and overflows the stack.
      if (error instanceof RangeError) throw new FormatError('the filter is nested too deeply')
      if (!(error instanceof ParseError)) throw error
      const pos = error.range?.start ?? 0
      const rest = this.#cel.slice(pos)
      if (error.code === 'limit_exceeded') throw this.mistake({ pos }, 'the filter is too large or nested too deeply')
      const problem = !/^(unexpected|expected)_/.test(error.code)
        ? error.summary.replace(/^[A-Z]/, letter => letter.toLowerCase())
        : rest === ''
          ? 'the filter ends too early'
          : `unexpected '${/^(\w{1,40}|&&|\|\||[<>=!]=|.)/su.exec(rest)![0]}'`
      const hint = error.code === 'invalid_number' ? undefined : HINTS.find(([pattern]) => pattern.test(rest))?.[1]
      throw this.mistake({ pos }, problem, hint)
    }
  }
}

function spellingOf(token: string, at: number): string {
  // Refuse a date without quotes, because CEL would read 2025-01-31 as a subtraction.
  if (/^\d{4}-/.test(token)) throw mistakeAt(at, 'a day or time needs quotes', `Write "${token}"`)
  // Do not translate `not` to `!`, which binds more tightly: `not a == b` would become `(!a) == b`.
  if (/^not$/i.test(token)) throw mistakeAt(at, `unexpected '${token}'`, 'Write !(condition), or use !=')
  if (token.includes('~') && /^[!<>=~]/.test(token)) throw mistakeAt(at, `unexpected '${token}'`, REGEX_HINT)
  // Text that is copied from a web page may have no-break spaces.
  if (/^\s$/.test(token)) return ' '
  // Escape non-ASCII characters in a bytes literal as UTF-8. The parser would read each as a single byte.
  if (/^b["']/i.test(token)) return token.replace(/[^\0-\x7f]+/g, text => escapedBytes(Buffer.from(text)))
  return SPELLINGS.get(token.toLowerCase()) ?? token
}

function escapedBytes(bytes: Buffer): string {
  return bytes.toString('hex').replace(/../g, '\\x$&')
}

/** Balances the parentheses in a syntax node's source text: `a + b) * c` becomes `(a + b) * c`. */
function balanced(text: string): string {
  let depth = 0
  let lowest = 0
  for (const character of text.replace(TOKEN, '')) {
    depth += character === '(' ? 1 : character === ')' ? -1 : 0
    lowest = Math.min(lowest, depth)
  }
  return '('.repeat(-lowest) + text + ')'.repeat(depth - lowest)
}

function mistakeAt(position: number, problem: string, hint: string | undefined): FormatError {
  return new FormatError(`${problem} at position ${position + 1}${hint === undefined ? '' : `. ${hint}`}`)
}
