/**
 * Formats JSON token by token. JSON.parse would round large numbers, drop duplicate keys and reorder numeric keys.
 * Unlike the server's `JsonReader`, these functions also accept truncated and invalid JSON.
 */

const INDENT_MAX = 24
const LITERAL = /[^\s"{}[\],:]+|\s+|./y

/** Splits JSON into strings, literals, punctuation and white space. No character is lost, even in invalid JSON. */
export function* tokenize(text: string): Generator<string> {
  for (let start = 0, end = 0; start < text.length; start = end) {
    if (text[start] === '"') {
      for (end = start + 1; end < text.length && text[end] !== '"'; end++) if (text[end] === '\\') end++
      end++
    } else {
      LITERAL.lastIndex = start
      end = LITERAL.test(text) ? LITERAL.lastIndex : start + 1
    }
    yield text.slice(start, end)
  }
}

/** Indents JSON. A nested list or object stays on one line if it has at most `width` characters. */
export function indented(text: string, width = 0): string {
  const tokens = [...tokenize(text)].filter(token => token.trim() !== '')
  const parts: string[] = []
  let depth = 0
  const newLine = () => `\n${'  '.repeat(Math.max(0, Math.min(depth, INDENT_MAX)))}`
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at]!
    const step = stepOf(token)
    const end = step > 0 ? endWithin(tokens, at, depth === 0 ? 2 : Math.max(2, width)) : null
    if (end !== null) {
      parts.push(...tokens.slice(at, end + 1).map(spaced))
      at = end
      continue
    }
    depth += step
    parts.push(step < 0 ? newLine() + token : step > 0 || token === ',' ? token + newLine() : spaced(token))
  }
  return parts.join('')
}

/** The names and indexes that lead to a value. */
export type JsonPath = readonly (string | number)[]

export interface Line {
  readonly text: string
  /** The path of the value that begins in this line, if any. */
  readonly steps?: JsonPath
  /** The JSON text of a scalar value. Undefined for an object or a list. */
  readonly literal?: string | undefined
}

/** Finds the path and the value of each line. The lines must come from `indented` without a width. */
export function parseLines(lines: readonly string[]): Line[] {
  const open: { readonly steps: JsonPath; length: number }[] = []
  return lines.map(line => {
    const tokens = [...tokenize(line)].filter(token => token.trim() !== '')
    const [name, value = ''] = tokens[1] === ':' ? [tokens[0], tokens[2]] : [undefined, tokens[0]]
    if (stepOf(value) < 0) {
      open.pop()
      return { text: line }
    }
    const parent = open.at(-1)
    const steps = parent ? [...parent.steps, name === undefined ? parent.length++ : nameOf(name)] : []
    if (stepOf(tokens.at(-1) ?? '') > 0) open.push({ steps, length: 0 })
    return { text: line, steps, literal: stepOf(value) === 0 ? value : undefined }
  })
}

/** Unquotes a field name. The token may be invalid, because the server checks only the start of long JSON. */
function nameOf(token: string): string {
  try {
    return String(JSON.parse(token))
  } catch {
    return token
  }
}

function stepOf(token: string): number {
  return token === '{' || token === '[' ? 1 : token === '}' || token === ']' ? -1 : 0
}

function spaced(token: string): string {
  return token === ',' || token === ':' ? `${token} ` : token
}

/** Finds the bracket that closes `tokens[start]`. Null if the value exceeds `width` or has a nested object. */
function endWithin(tokens: readonly string[], start: number, width: number): number | null {
  for (let at = start, depth = 0; at < tokens.length; at++) {
    width -= tokens[at]!.length
    if (width < 0 || (at > start && tokens[at] === '{')) break
    depth += stepOf(tokens[at]!)
    if (depth === 0) return at
  }
  return null
}
