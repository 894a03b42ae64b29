/** Converts the notations that databases use for arrays and bytes in a CSV cell to JSON, and detects them in JSON. */
import { FormatError, type ParsedSchema, unlessInvalid } from '../formats/format.js'
import type { Note } from './entries.js'

const POSTGRESQL_BYTES = /^\\x[\da-f]*$/
const DUCKDB_BYTE = /\\x([\dA-F]{2})/g
/** Matches the cells that both databases can write. DuckDB escapes only `"`, `'`, `\` and unprintable bytes. */
const BYTES_OF_BOTH = /^\\x([0189]\d|22|27)[\da-f]*$/
const TEXT_WITH_ESCAPE = /\{\s*"text"\s*:\s*"[^"]*\\\\x/g
const PYTHON_BYTES = /^b('.*'|".*")$/

/**
 * Creates a converter for a column of bytes. It throws FormatError for Python's notation, and returns undefined for
 * unknown ones. `\x00ff` is two bytes in PostgreSQL, but a zero and the letters ff in DuckDB, so the sample decides.
 * If the sample fits both, PostgreSQL's notation applies, and the first cell for which that matters gets a note.
 */
export function bytesReader(sample: readonly string[], note?: Note): (cell: string) => string | undefined {
  const isEscaped = (cell: string) => cell[0] !== '{' && cell.search(DUCKDB_BYTE) >= 0
  const isOfDuckDb = sample.some(cell => isEscaped(cell) && !POSTGRESQL_BYTES.test(cell))
  let isInDoubt = !isOfDuckDb && !sample.some(cell => POSTGRESQL_BYTES.test(cell) && !BYTES_OF_BOTH.test(cell))
  return cell => {
    if (PYTHON_BYTES.test(cell)) {
      throw new FormatError("b'...' is Python's notation; write bytes in hexadecimal, as in \\x00ff")
    }
    if (isInDoubt && cell.length > 4 && BYTES_OF_BOTH.test(cell)) {
      isInDoubt = false
      note?.("is read as PostgreSQL's hexadecimal bytes. If it is a blob of DuckDB, export '\\x' || lower(hex(COLUMN))")
    }
    if (!isOfDuckDb && POSTGRESQL_BYTES.test(cell)) return `{"hex":"${cell.slice(2)}"}`
    // DuckDB escapes every byte that is not printable ASCII.
    if (!(isOfDuckDb || isEscaped(cell)) || /[^ -~]|^\{"/.test(cell)) return undefined
    const bytes = cell.replace(DUCKDB_BYTE, (_, digits) => String.fromCharCode(Number.parseInt(digits, 16)))
    return `{"hex":"${Buffer.from(bytes, 'latin1').toString('hex')}"}`
  }
}

/**
 * Whether JSON gives an Avro field of bytes a string with `\x`, whose characters Avro takes literally. Decoding
 * shows such a field as `{"text": …}` at any depth, so we look for more of these objects than the input has.
 */
export function hasEscapedBytes(schema: ParsedSchema | null, json: string): boolean {
  if (schema?.type !== 'AVRO' || !json.includes('\\\\x')) return false
  const count = (text: string) => text.match(TEXT_WITH_ESCAPE)?.length ?? 0
  return count(unlessInvalid(() => schema.decode(schema.encode(json)).json) ?? '') > count(json)
}

/**
 * Converts an array of PostgreSQL, such as `{1,NULL,"a b"}`, or returns undefined for other text. `readItem` gets each
 * item without its quotes and escapes. An item of an array with several dimensions is again an array.
 */
export function arrayJson(cell: string, readItem: (item: string) => string | undefined): string | undefined {
  if (cell[0] !== '{' || cell.at(-1) !== '}') return undefined
  if (cell === '{}') return '[]'
  const items: string[] = []
  let [start, depth, isQuoted] = [1, 0, false]
  for (let at = 1; at < cell.length - 1; at++) {
    const character = cell[at]
    if (character === '"') isQuoted = !isQuoted
    else if (isQuoted) at += Number(character === '\\')
    else if (character === '{') depth++
    else if (character === '}' && --depth < 0) return undefined
    else if (character === ',' && depth === 0) {
      items.push(cell.slice(start, at).trim())
      start = at + 1
    }
  }
  items.push(cell.slice(start, -1).trim())
  if (isQuoted || depth > 0 || !items.every(isItem)) return undefined

  const textOf = (item: string) => (item[0] === '"' ? item.slice(1, -1).replace(/\\(.)/gs, '$1') : item)
  return `[${items.map(item => (/^null$/i.test(item) ? 'null' : (readItem(textOf(item)) ?? 'null')))}]`
}

/** Whether text is one quoted, plain or nested item. The members of a JSON object are none of these. */
function isItem(item: string): boolean {
  return /^("[^"]*"|[^"{}]+|\{.*\})$/s.test(item.replace(/\\./gs, '_'))
}
