import { decodeText, isText } from './text-file.js'

/** The contents of a file in the format of `java.util.Properties`. */
export type PropertiesFile =
  | {
      readonly ok: true
      /** The values by name. If a name occurs twice, the last value wins. */
      readonly properties: ReadonlyMap<string, string>
      /** The number of the line, from 1, on which each property begins. */
      readonly lines: ReadonlyMap<string, number>
      /** Warnings about repeated names, values in quotes, and Windows paths whose backslashes were read as escapes. */
      readonly warnings: readonly string[]
    }
  | {
      readonly ok: false
      /** One message for each error: file, line and reason. */
      readonly problems: readonly string[]
    }

/** A line joined with its continuation lines, and the line number at which it starts. */
interface LogicalLine {
  readonly text: string
  readonly line: number
}

const BLANKS = ' \t\f'

function skipBlanks(text: string, from: number): number {
  let at = from
  while (at < text.length && BLANKS.includes(text[at] as string)) at++
  return at
}

function endsInContinuation(text: string): boolean {
  let backslashes = 0
  while (backslashes < text.length && text[text.length - 1 - backslashes] === '\\') backslashes++
  return backslashes % 2 === 1
}

function logicalLines(text: string): readonly LogicalLine[] {
  const result: LogicalLine[] = []
  let joined = ''
  let firstLine = 0
  for (const [index, natural] of text.split(/\r\n|\n|\r/).entries()) {
    const content = natural.slice(skipBlanks(natural, 0))
    const continues = joined !== ''
    if (!continues && (content === '' || content.startsWith('#') || content.startsWith('!'))) continue
    if (!continues) firstLine = index + 1
    joined += content
    if (endsInContinuation(content)) {
      joined = joined.slice(0, -1)
      continue
    }
    result.push({ text: joined, line: firstLine })
    joined = ''
    firstLine = 0
  }
  if (firstLine > 0 && joined !== '') result.push({ text: joined, line: firstLine })
  return result
}

/** Returns the index at which a property's name ends: the first unescaped blank, `=` or `:`. */
function endOfName(text: string): number {
  for (let at = 0; at < text.length; at++) {
    const character = text[at] as string
    if (character === '\\') at++
    else if (character === '=' || character === ':' || BLANKS.includes(character)) return at
  }
  return text.length
}

/** The index of the value, after blanks, at most one `=` or `:`, and more blanks. */
function startOfValue(text: string, endOfNameAt: number): number {
  const at = skipBlanks(text, endOfNameAt)
  return text[at] === '=' || text[at] === ':' ? skipBlanks(text, at + 1) : at
}

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' }

/** Replaces escape sequences. Returns null if `\u` is not followed by four hexadecimal digits. */
function unescapeText(text: string): string | null {
  let isValid = true
  const result = text.replace(/\\(?:u([0-9a-fA-F]{4})|(.?))/gs, (_, digits: string | undefined, escaped: string) => {
    if (digits !== undefined) return String.fromCharCode(Number.parseInt(digits, 16))
    if (escaped === 'u') isValid = false
    return ESCAPES[escaped] ?? escaped
  })
  return isValid ? result : null
}

/** Matches a Windows path whose backslashes would be read as escapes: `C:\data`, `.\data`, `\\server\share`. */
const UNESCAPED_WINDOWS_PATH = /(?:^|,)\s*(?:[A-Za-z]:|\.\.?|\\\\[\w.-]+)\\\w/
const PATH_ADVICE = 'write a path with / or with \\\\'

/**
 * Decodes a properties file as UTF-8, and drops its byte-order mark. Kafka reads ISO-8859-1, so a file that is not
 * UTF-8 may have any bytes in its comments. Its properties must be ASCII, which means the same in both encodings.
 */
export function decodeProperties(bytes: Uint8Array, refusal = (problem: string) => new Error(problem)): string {
  const text = new TextDecoder().decode(bytes)
  const unclear = isText(bytes) ? undefined : logicalLines(text).find(line => /[\0\x80-\uffff]/.test(line.text))
  if (unclear === undefined) return text
  const fix = /[\0\ufffd]/.test(unclear.text)
    ? `line ${unclear.line} could be misread, so save it as UTF-8, or write escapes such as \\u00e9`
    : `but line ${unclear.line} is, and Kafka would read an é in it as Ã©. ` +
      'Check which folder or password is really in use, and then save the file as UTF-8'
  // This throws, with the place of the first invalid byte.
  return decodeText(bytes, refusal, fix)
}

/** Parses a properties file. `fileName` is for messages. A repeated name is an error if `undoesProtection` says so. */
export function parseProperties(
  text: string,
  fileName: string,
  undoesProtection?: (name: string, earlier: string, later: string) => boolean,
): PropertiesFile {
  const properties = new Map<string, string>()
  const lines = new Map<string, number>()
  const problems: string[] = []
  const warnings: string[] = []
  for (const { text: content, line } of logicalLines(text)) {
    const nameEnd = endOfName(content)
    const name = unescapeText(content.slice(0, nameEnd))
    const written = content.slice(startOfValue(content, nameEnd))
    const value = unescapeText(written)
    const isWindowsPath = UNESCAPED_WINDOWS_PATH.test(written)
    if (name === null || value === null) {
      const advice = isWindowsPath ? `; ${PATH_ADVICE}` : ''
      problems.push(`${fileName}:${line}: ${shown(content)}: four hexadecimal digits must follow \\u${advice}`)
    } else if (name === '') {
      problems.push(
        `${fileName}:${line}: ${shown(content)}: the name before ${content[0]} is missing; write name=value`,
      )
    } else {
      const earlier = lines.get(name)
      if (earlier !== undefined) warnings.push(`${fileName}:${line}: ${name} overrides its value in line ${earlier}`)
      if (earlier !== undefined && undoesProtection?.(name, properties.get(name)!, value)) {
        problems.push(`${fileName}:${line}: ${name} takes back the protection of line ${earlier}; remove one of them`)
      }
      if (isWindowsPath) {
        warnings.push(`${fileName}:${line}: ${name} loses its backslashes, as in Kafka; ${PATH_ADVICE}`)
      }
      if (/^(["']).*\1\s*$/.test(written)) {
        warnings.push(`${fileName}:${line}: the quotes are part of the value of ${name}, as in Kafka`)
      }
      properties.set(name, value)
      lines.set(name, line)
    }
  }
  return problems.length === 0 ? { ok: true, properties, lines, warnings } : { ok: false, problems }
}

/** Shortens a line for an error message. */
function shown(content: string): string {
  return content.length <= 60 ? content : `${content.slice(0, 60)}...`
}

/** Writes properties in a form that `parseProperties` and Java can read. The comments come first. */
export function renderProperties(properties: Iterable<readonly [string, string]>, comments: readonly string[]): string {
  const lines = comments.map(comment => `#${comment}`)
  for (const [name, value] of properties) lines.push(`${escapeText(name, true)}=${escapeText(value, false)}`)
  return `${lines.join('\n')}\n`
}

const ESCAPED: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r', '\f': '\\f' }

function escapeText(text: string, isName: boolean): string {
  const codeOf = (character: string) => character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
  return text
    .replace(/[\\=:#!]/g, '\\$&')
    .replace(isName ? / /g : /^ /, '\\ ')
    .replace(/[^ -~]/g, character => ESCAPED[character] ?? `\\u${codeOf(character)}`)
}
