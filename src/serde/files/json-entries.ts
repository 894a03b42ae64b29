/** Reads JSON input. Each JSON value either becomes the value of a record, or describes a whole record. */
import { isUtf8 } from 'node:buffer'
import { DocumentError } from '../../base/document.js'
import { compact } from '../../base/json-scanner.js'
import { FormatError, unlessInvalid } from '../formats/format.js'
import { type ColumnOptions, refuseColumnOptions } from './csv-columns.js'
import { utf8Text } from './encodings.js'
import {
  brokenEntry,
  type Chunks,
  ENTRY_BYTES_MAX,
  type Entries,
  type InputEntry,
  type Note,
  TOO_LARGE,
} from './entries.js'
import { recordWithColumns } from './json-columns.js'
import { checkJson, isJson, splitObject } from './json-parts.js'
import { isExportedRecord, parseRecord } from './json-record.js'
import { type JsonPiece, JsonSplitter } from './json-splitter.js'
import { doubtAboutValue, isOfRpk } from './other-dumps.js'
import type { RecordInput } from './record-input.js'

export interface JsonOptions extends ColumnOptions {
  /** With 'jsonl', a top-level array is one record. Otherwise each item is a record. */
  readonly format: 'json' | 'jsonl' | 'records'
  /** The encoding, if the user has named one. */
  readonly encoding?: string | undefined
}

const NO_HEADERS: RecordInput['headers'] = []
/** rpk prints this escape for each byte that is not UTF-8. It prints a real U+FFFD without an escape. */
const LOST_BYTE = /(?<!\\)(?:\\\\)*\\ufffd/

export async function* jsonEntries(input: Chunks, options: JsonOptions): Entries {
  const splitter = new JsonSplitter(options.format !== 'jsonl')
  let hasRecords = options.format === 'records' ? true : undefined
  const noted = new Set<string>()
  const noteOnce: Note = message => {
    if (!noted.has(message)) options.note(message)
    noted.add(message)
  }
  const entryOf = (piece: JsonPiece): InputEntry => {
    hasRecords ??= isExport(piece, options.note)
    if (hasRecords) refuseColumnOptions(options)
    const read = hasRecords ? () => readRecord(piece, options.encoding, noteOnce) : () => valueIn(piece, options)
    return { line: piece.line, lastLine: piece.lastLine, read }
  }
  for await (const chunk of input) {
    yield splitter.push(chunk).map(entryOf)
    if (splitter.pending.length > ENTRY_BYTES_MAX) return yield [brokenEntry(splitter.firstLine, TOO_LARGE)]
  }
  yield splitter.end().map(entryOf)
  if (splitter.isInList) {
    yield [brokenEntry(splitter.firstLine || splitter.line, 'the input ends before the ] of its list')]
  }
}

/** Detects an export from the input's first value. Returns undefined for invalid JSON; then the next one is tried. */
function isExport({ bytes, isInList }: JsonPiece, note: Note): boolean | undefined {
  const text = bytes.toString()
  if (!isJson(text)) return undefined
  const members = text[0] === '{' ? unlessInvalid(() => splitObject(text)) : undefined
  if (!isInList && /^\[\s*\{/.test(text))
    note('a list is written as one value. For a record of each item, add --format json')
  if (members === undefined) return false
  if (isExportedRecord(members)) {
    note('the input is read as exported records, with their keys, headers and times')
    return true
  }
  const doubt = doubtAboutValue(members)
  if (doubt !== undefined) note(doubt)
  else if (members.has('key') && (members.has('value') || members.has('payload'))) {
    note('each JSON value is written as the value of a record. If it describes a whole record, add --format records')
  }
  return false
}

function valueIn(piece: JsonPiece, options: JsonOptions): RecordInput {
  const text = checked(utf8Text(piece.bytes), piece)
  // Keep a single-line, top-level value unchanged. Strip the white space from multi-line values and list items.
  const isLine = piece.line === piece.lastLine && !piece.isInList
  const value = isLine ? text : compact(text)
  if ((options.keyColumn ?? options.timestampColumn) !== undefined) return recordWithColumns(value, options)
  return { key: null, value: { kind: 'json', text: value }, headers: NO_HEADERS }
}

function readRecord(piece: JsonPiece, encoding: string | undefined, note: Note): RecordInput {
  const { bytes } = piece
  const isOfKcat = (text: string) => text[0] === '{' && splitObject(text).has('payload')
  if (!isUtf8(bytes)) {
    const text = bytes.toString('latin1')
    if (isJson(text) && isOfKcat(text)) return parseRecord(text, note, true)
  }
  const text = checked(utf8Text(bytes), piece)
  if (encoding !== undefined) return parseRecord(text, note)
  const seemsDamaged = text.includes('\ufffd') && text.includes('\\u000')
  if (seemsDamaged && isOfKcat(text)) {
    throw new FormatError(
      'a program such as jq seems to have replaced bytes of this binary record by U+FFFD. ' +
        'Use the unchanged output of kcat, or add --encoding utf-8 if the record is right',
    )
  }
  const hasLostBytes = seemsDamaged || (text.includes('\\ufffd') && LOST_BYTE.test(text))
  if (hasLostBytes && text[0] === '{' && isOfRpk(splitObject(text))) {
    throw new FormatError(
      'rpk has replaced bytes of this binary record by U+FFFD. ' +
        'Export the topic with `ottla consume --json`, or add --encoding utf-8 if the record is right',
    )
  }
  return parseRecord(text, note)
}

function checked(text: string, { line }: JsonPiece): string {
  try {
    checkJson(text)
    return text
  } catch (error) {
    if (!(error instanceof DocumentError)) throw error
    const lines = text.slice(0, Math.min(error.offset, text.trimEnd().length)).split(/\r\n?|\n/)
    const column = lines.at(-1)!.length + 1
    const place = lines.length === 1 ? `character ${column}` : `line ${line + lines.length - 1}, column ${column}`
    throw new FormatError(`${error.message.replace('the end of the file', 'the end of the value')} at ${place}`)
  }
}
