/**
 * Most CSV rows have only cells that appear unchanged in their JSON. Copying the bytes of such a row between the names
 * is several times faster than making a string of each cell, joining the strings, and encoding the result.
 */
import { literalPattern } from '../formats/flat-objects.js'
import { type CellReader, PLAIN_TEXT } from './csv-cells.js'

const QUOTE = 0x22
const CLOSE = 0x7d
const SLAB_BYTES = 64 * 1024
/** The pattern of a wider table would take too long to compile. */
const COLUMNS_MAX = 200
/** The most that a cell grows: by its quotes, or from nothing to `null`. */
const GROWTH_BYTES_MAX = 4

/** Converts a row, given as its bytes and their text, to a JSON object. Returns undefined if the row is not plain. */
export type RowCopier = (bytes: Buffer, text: string) => Buffer | undefined

/** Takes the field name and the reader of every column. Returns undefined if no row of this table is plain. */
export function rowCopier(columns: readonly (readonly [string, CellReader])[], delimiter: string) {
  // The delimiter must not occur in numbers.
  const isSupported = /^[,;|\t]$/.test(delimiter) && columns.length <= COLUMNS_MAX
  if (!isSupported || columns.some(([, read]) => read.plain === undefined)) return undefined
  const [separator, separatorByte] = [literalPattern(delimiter), delimiter.charCodeAt(0)]
  const unescaped = `[^"\\\\\\0-\\x1f${separator}]*`
  const cells = columns.map(([, { plain }]) => (plain === PLAIN_TEXT ? unescaped : `(?:${plain})?`))
  const pattern = new RegExp(`^${cells.join(separator)}$`)
  const members = columns.map(([name, read], at) => ({
    prefix: Buffer.from(`${at === 0 ? '{' : ','}${JSON.stringify(name)}:`),
    read,
    isText: read.plain === PLAIN_TEXT,
  }))
  const addedBytesMax = members.reduce((bytes, { prefix }) => bytes + prefix.length + GROWTH_BYTES_MAX, 1)
  let slab = Buffer.alloc(0)
  let used = 0
  const copy: RowCopier = (bytes, text) => {
    // `refuseRounded` must see any cell with an exponent.
    if (!pattern.test(text) || text.includes('E+')) return undefined
    const { length } = bytes
    if (used + length + addedBytesMax > slab.length) {
      slab = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, length + addedBytesMax))
      used = 0
    }
    const json = slab
    const start = used
    let to = start
    let from = 0
    for (const { prefix, read, isText } of members) {
      for (let at = 0, end = prefix.length; at < end; at++) json[to++] = prefix[at]!
      if (from === length || bytes[from] === separatorByte) {
        const empty = read(null)!
        for (let at = 0; at < empty.length; at++) json[to++] = empty.charCodeAt(at)
      } else {
        if (isText) json[to++] = QUOTE
        while (from < length && bytes[from] !== separatorByte) json[to++] = bytes[from++]!
        if (isText) json[to++] = QUOTE
      }
      from++
    }
    json[to++] = CLOSE
    used = to
    return json.subarray(start, to)
  }
  return copy
}
