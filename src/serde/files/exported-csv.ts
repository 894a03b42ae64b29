/** Reads the rows that csv-writer.ts wrote with its default columns. */
import { FormatError } from '../formats/format.js'
import { unescapeCell } from './cells.js'
import type { Cell } from './csv-splitter.js'
import { RECORD_COLUMNS } from './csv-writer.js'
import { isJson, splitObject } from './json-parts.js'
import { buildRecord } from './json-record.js'
import { inField, type PartInput, type RecordInput } from './record-input.js'

/** Detects an export by its lower-case column names, even if columns were moved, added or removed. */
export function isExportedCsv(names: readonly string[]): boolean {
  return (
    ['value', 'encoding'].every(name => names.includes(name)) &&
    (names.every(name => name === '' || RECORD_COLUMNS.includes(name)) ||
      ['partition', 'offset', 'key'].every(name => names.includes(name)))
  )
}

/** Parses one row of an export. Throws FormatError if it is invalid. */
export function parseExportedRow(names: readonly string[], cells: readonly Cell[]): RecordInput {
  const texts = RECORD_COLUMNS.map(name => inField(name, () => unescapeCell(cells[names.indexOf(name)] ?? '')))
  const textOf = (name: string) => texts[RECORD_COLUMNS.indexOf(name)] ?? null
  const object = (name: string) => {
    const json = textOf(name)
    if (json === null || (json[0] === '{' && isJson(json))) return json
    throw new FormatError(`${name}: expected a JSON object`)
  }
  const members = splitObject(object('encoding') ?? '')
  const headers = object('headers')
  if (headers === null) members.delete('headers')
  else members.set('headers', headers)
  for (const name of ['key', 'value']) members.set(name, JSON.stringify(textOf(name)))
  const [partition, timestamp] = [textOf('partition'), textOf('timestamp')]
  if (partition) members.set('partition', partition)
  if (timestamp) members.set('timestamp', JSON.stringify(timestamp))
  const record = buildRecord(members)
  return { ...record, key: asCell(record.key), value: asCell(record.value) }
}

function asCell(input: PartInput): PartInput {
  return input === null || input instanceof Uint8Array ? input : { ...input, kind: 'text' }
}
