/** Converts the notations that databases use for arrays and bytes in a CSV cell to JSON. */
import { FormatError } from '../formats/format.js'

const POSTGRESQL_BYTES = /^\\x[\da-f]*$/
const DUCKDB_BYTE = /\\x([\dA-F]{2})/g
const PYTHON_BYTES = /^b('.*'|".*")$/

/**
 * Creates a converter for a column of bytes. It throws FormatError for Python's notation, and returns undefined for
 * unknown ones. `\x00ff` is two bytes in PostgreSQL, but a zero and the letters ff in DuckDB, so the sample decides.
 */
export function bytesReader(sample: readonly string[]): (cell: string) => string | undefined {
  const isEscaped = (cell: string) => cell[0] !== '{' && cell.search(DUCKDB_BYTE) >= 0
  const isOfDuckDb = sample.some(cell => isEscaped(cell) && !POSTGRESQL_BYTES.test(cell))
  return cell => {
    if (PYTHON_BYTES.test(cell)) {
      throw new FormatError("b'...' is Python's notation; write bytes in hexadecimal, as in \\x00ff")
    }
    if (!isOfDuckDb && POSTGRESQL_BYTES.test(cell)) return `{"hex":"${cell.slice(2)}"}`
    // DuckDB escapes every byte that is not printable ASCII.
    if (!(isOfDuckDb || isEscaped(cell)) || /[^ -~]|^\{"/.test(cell)) return undefined
    const bytes = cell.replace(DUCKDB_BYTE, (_, digits) => String.fromCharCode(Number.parseInt(digits, 16)))
    return `{"hex":"${Buffer.from(bytes, 'latin1').toString('hex')}"}`
  }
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
