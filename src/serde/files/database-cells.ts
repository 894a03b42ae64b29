/**
 * Converts CSV cells to JSON if they hold arrays or bytes in a database's notation. Also detects bytes that are written
 * as `\x` escapes in JSON input.
 */
import { FormatError, type ParsedSchema, unlessInvalid } from '../formats/format.js'
import type { Note } from './entries.js'

const POSTGRESQL_BYTES = /^\\x[\da-f]*$/
const DUCKDB_BYTE = /\\x([\dA-F]{2})/g
/**
 * Matches a binary value that either PostgreSQL or DuckDB could have written. PostgreSQL begins every value with `\x`.
 * DuckDB does so only if the first byte is `"`, `'`, `\` or unprintable.
 */
const BYTES_OF_BOTH = /^\\x([0189]\d|22|27)[\da-f]*$/
const TEXT_WITH_ESCAPE = /\{\s*"text"\s*:\s*"[^"]*\\\\x/g
const PYTHON_BYTES = /^b('.*'|".*")$/

/**
 * Returns a function that converts the cells of a bytes column to JSON. That function throws FormatError for Python's
 * notation, and returns undefined for an unknown notation.
 *
 * Some cells are ambiguous: `\x00ff` is two bytes in PostgreSQL, but a zero byte and the letters ff in DuckDB. So we
 * detect the database from `sample`. If the sample fits both, we assume PostgreSQL, and call `note` for the first
 * ambiguous cell.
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
    // A cell with characters other than printable ASCII is not from DuckDB, which would have escaped them.
    if (!(isOfDuckDb || isEscaped(cell)) || /[^ -~]|^\{"/.test(cell)) return undefined
    const bytes = cell.replace(DUCKDB_BYTE, (_, digits) => String.fromCharCode(Number.parseInt(digits, 16)))
    return `{"hex":"${Buffer.from(bytes, 'latin1').toString('hex')}"}`
  }
}

/**
 * Returns whether `json` has a string with `\x` in an Avro field of type bytes. Avro does not treat `\x` as an escape,
 * and stores the characters literally.
 *
 * To find such a field at any depth, we encode the value and decode it again. The decoder turns the string in a bytes
 * field into `{"text": …}`. So we check whether the result has more `{"text": …}` objects with `\x` than the input.
 */
export function hasEscapedBytes(schema: ParsedSchema | null, json: string): boolean {
  if (schema?.type !== 'AVRO' || !json.includes('\\\\x')) return false
  const count = (text: string) => text.match(TEXT_WITH_ESCAPE)?.length ?? 0
  return count(unlessInvalid(() => schema.decode(schema.encode(json)).json) ?? '') > count(json)
}

/**
 * Converts a PostgreSQL array, such as `{1,NULL,"a b"}`, to JSON. Returns undefined for other text. `readItem` gets
 * each item without its quotes and escapes. In a multidimensional array, each item is itself an array.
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

/**
 * Returns whether the text is one item of a PostgreSQL array: quoted, unquoted or a nested array. A member of a JSON
 * object, such as `"a":1`, is not an item.
 */
function isItem(item: string): boolean {
  return /^("[^"]*"|[^"{}]+|\{.*\})$/s.test(item.replace(/\\./gs, '_'))
}
