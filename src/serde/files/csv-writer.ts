/** Writes records as CSV rows. The default columns contain everything that an import needs to recreate them. */

import { dateOf } from '../../runtime/node/real-time.js'
import { printable } from '../../runtime/text.js'
import { type FieldPath, parseFieldPath } from '../fields.js'
import type { RecordCodec } from '../record-codec.js'
import type { PlacedRecord } from '../types.js'
import { escapeCell } from './cells.js'
import { exportedPart, type JsonMember } from './exported-part.js'
import { formatFields } from './field-cells.js'
import { joinObject } from './json-parts.js'
import { clusterMembers, headerMembers } from './json-writer.js'

/** The default columns. `encoding` holds further fields as JSON, such as valueSchemaId. */
export const RECORD_COLUMNS = ['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers', 'encoding']
/** The first millisecond of the year 10000. From then on, ISO 8601 years need a sign. */
const ISO_MS_END = 253_402_300_800_000

/** Formats records as CSV rows, without line endings. */
export class CsvWriter {
  /** The header row. In a file, prefix it with U+FEFF, or Excel will not read the file as UTF-8. */
  readonly header: string
  readonly #paths: readonly FieldPath[] | null

  /** Writes the field paths in `columns`, or else the default columns. Throws FormatError for an invalid path. */
  constructor(columns: readonly string[] = []) {
    this.#paths = columns.length === 0 ? null : columns.map(column => parseFieldPath(column))
    this.header = formatRow(columns.length === 0 ? RECORD_COLUMNS : columns.map(escapeCell))
  }

  /** Formats one record. First call `codec.loadSubjects` once, and `codec.load` for this record. */
  row(record: PlacedRecord, codec: RecordCodec, cluster?: string): string {
    const paths = this.#paths
    return formatRow(
      paths === null ? recordTexts(record, codec, cluster).map(escapeCell) : formatFields(record, codec, paths),
    )
  }
}

function recordTexts(record: PlacedRecord, codec: RecordCodec, cluster?: string): (string | null)[] {
  const encoding: JsonMember[] = []
  const contents = (['key', 'value'] as const).map(part => {
    const exported = exportedPart(record, codec, part)
    if (exported === null) return null
    if (exported.kind === 'base64') encoding.push([`${part}Format`, '"base64"'])
    encoding.push(...exported.marks)
    return exported.text
  })
  encoding.push(...clusterMembers(record, encoding, cluster))
  let headers: string | null = null
  for (const member of headerMembers(record.headers)) {
    if (member[0] === 'headers') headers = printable(member[1])
    else encoding.push(member)
  }
  const { topic, partition, offset, timestamp } = record
  const time =
    timestamp < 0
      ? null
      : timestamp < ISO_MS_END
        ? dateOf(timestamp).toISOString()
        : `${record.exactTimestamp ?? timestamp}`
  const marks = encoding.length === 0 ? null : printable(joinObject(encoding))
  return [topic, `${partition}`, `${offset}`, time, ...contents, headers, marks]
}

function formatRow(escaped: readonly string[]): string {
  const cells = escaped.map(cell => (/[",;|]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell))
  // Write an empty row as "", because readers skip blank lines.
  return cells.join(',') || '""'
}
