/** Reads JSON input. Each JSON value either becomes the value of a record, or describes a whole record. */
import { isUtf8 } from 'node:buffer'
import { JsonReader } from '../../base/json-reader.js'
import { compact } from '../../base/json-scanner.js'
import { DEPTH_MAX } from '../formats/budget.js'
import { FormatError, unlessInvalid } from '../formats/format.js'
import type { Part } from '../types.js'
import { type ColumnOptions, refuseColumnOptions } from './csv-columns.js'
import { utf8Text } from './encodings.js'
import {
  brokenEntry,
  type Chunks,
  ENTRY_BYTES_MAX,
  type Entries,
  type InputEntry,
  type Note,
  type Piece,
  PieceEntry,
  TOO_LARGE,
} from './entries.js'
import { columnSplitter, recordWithColumns } from './json-columns.js'
import { isJson, splitObject } from './json-parts.js'
import { isExportedRecord, parseRecord } from './json-record.js'
import { JsonSplitter, type OpensLists } from './json-splitter.js'
import { doubtAboutValue, isOfRpk } from './other-dumps.js'
import { NO_HEADERS, type RecordInput } from './record-input.js'

export interface JsonOptions extends ColumnOptions {
  readonly format: 'json' | 'jsonl' | 'records'
  /** Whether the user has chosen the format. Otherwise it comes from the file's extension. */
  readonly isChosen?: boolean
  /** The encoding, if the user has named one. */
  readonly encoding?: string | undefined
  readonly isVerbatim: (part: Part) => boolean
}

const LIST_OPEN = 0x5b
const READER_RULES = { depthMax: DEPTH_MAX }
const SPLIT_LIST = 'For a record of each item, use --format json'
const ONLY_A_LIST = `the file is one JSON list, not JSON Lines. ${SPLIT_LIST}. For one record, use --format jsonl`
/** rpk prints this escape for each byte that is not UTF-8. It prints a real U+FFFD without an escape. */
const LOST_BYTE = /(?<!\\)(?:\\\\)*\\ufffd/

export async function* jsonEntries(input: Chunks, options: JsonOptions): Entries {
  const splitter = new JsonSplitter(chooseLists(options))
  let hasRecords = options.format === 'records' ? true : undefined
  const noted = new Set<string>()
  const noteOnce: Note = message => {
    if (!noted.has(message)) options.note(message)
    noted.add(message)
  }
  const readWhole = (piece: Piece) => readRecord(piece, options.encoding, noteOnce)
  const readValue = valueReader(options)
  // A key that is a string may have a schema id, as in the output of kcat.
  const hasPlainKeys = options.keyColumn === undefined || options.schemaOf('key').schema === null
  const hasPlainValues = options.timestampColumn === undefined && hasPlainKeys
  const entryOf = (piece: Piece): InputEntry => {
    hasRecords ??= isExport(piece, options.note)
    if (hasRecords) refuseColumnOptions(options)
    return new PieceEntry(piece, hasRecords ? readWhole : readValue, hasRecords === false && hasPlainValues)
  }
  // A list is a valid line. But if it is all that a .jsonl file has, the user may have meant its items. So a first
  // value that is a list is held back until another value follows, unless the schema asks for lists.
  const { schema, message } = options.schemaOf('value')
  const expectsLists = schema?.fieldNames.length === 0 && schema.fieldType([], message)?.kind === 'structure'
  let held: Piece[] | null = options.format === 'jsonl' && !options.isChosen && !expectsLists ? [] : null
  const release = (pieces: Piece[]) => {
    if (held === null) return pieces.map(entryOf)
    const all = held.concat(pieces)
    held = all.length <= 1 && all.every(({ bytes, isInList }) => bytes[0] === LIST_OPEN && !isInList) ? all : null
    return held === null ? all.map(entryOf) : []
  }
  for await (const chunk of input) {
    yield release(splitter.push(chunk))
    if (splitter.pending.length <= ENTRY_BYTES_MAX) continue
    const advice = options.format === 'jsonl' ? '. If it is a list of records, use --format json' : ''
    return yield [...(held ?? []).map(entryOf), brokenEntry(splitter.firstLine, TOO_LARGE + advice)]
  }
  yield release(splitter.end())
  if (held?.[0]) yield [brokenEntry(held[0].line, ONLY_A_LIST)]
  if (splitter.isInList) {
    yield [brokenEntry(splitter.firstLine || splitter.line, 'the input ends before the ] of its list')]
  }
}

/** In JSON Lines, a list is one record. But a .jsonl file may be a list of records if no record can be a list. */
function chooseLists(options: JsonOptions): OpensLists {
  if (options.format !== 'jsonl') return 'always'
  if (options.isChosen) return 'never'
  const { schema, message } = options.schemaOf('value')
  const hasFields =
    schema !== null && schema.fieldNames.length > 0 && !unlessInvalid(() => schema.encode('[]', message))
  return hasFields || (options.keyColumn ?? options.timestampColumn) !== undefined ? 'if-first' : 'never'
}

/** Detects an export from the input's first value. Returns undefined for invalid JSON; then the next one is tried. */
function isExport({ bytes, isInList }: Piece, note: Note): boolean | undefined {
  const text = bytes.toString()
  if (!isJson(text)) return undefined
  const members = text[0] === '{' ? unlessInvalid(() => splitObject(text)) : undefined
  if (!isInList && /^\[\s*\{/.test(text)) note(`a list is read as one value. ${SPLIT_LIST}`)
  if (members === undefined) return false
  if (isExportedRecord(members)) {
    note('the input is read as exported records, with their keys, headers and times', 'fact')
    return true
  }
  const doubt = doubtAboutValue(members)
  if (doubt !== undefined) note(doubt)
  else if (members.has('key') && (members.has('value') || members.has('payload'))) {
    note('each JSON value is written as the value of a record. If it describes a whole record, add --format records')
  }
  return false
}

function valueReader(options: JsonOptions): (piece: Piece) => RecordInput {
  const hasColumns = (options.keyColumn ?? options.timestampColumn) !== undefined
  const hasSchema = options.schemaOf('value').schema !== null
  const isVerbatim = options.isVerbatim('value')
  const splitColumns = columnSplitter(options, membersOf)
  return piece => {
    // Keep a single-line, top-level value unchanged. Strip the white space from multi-line values and list items.
    const isLine = piece.line === piece.lastLine && !piece.isInList
    const text = utf8Text(piece.bytes)
    const members = hasColumns && isLine ? splitColumns(text) : undefined
    // A schema parses the value to encode it, so a line with a whole object need not be parsed here too.
    const isParsedLater = isLine && !hasColumns && hasSchema && text.endsWith('}')
    if (!isParsedLater && members === undefined) checked(text, piece)
    const json = isLine ? text : compact(text)
    const value = isLine && isVerbatim ? piece.bytes : ({ kind: 'json', text: json } as const)
    return hasColumns ? recordWithColumns(json, value, options, members) : { key: null, value, headers: NO_HEADERS }
  }
}

/** Checks and splits an object in one pass. For any problem, it returns undefined and leaves the message to others. */
function membersOf(text: string): Map<string, string> | undefined {
  return new JsonReader(text, READER_RULES).readMembers()
}

function readRecord(piece: Piece, encoding: string | undefined, note: Note): RecordInput {
  const { bytes } = piece
  const isOfKcat = (text: string) => text[0] === '{' && splitObject(text).has('payload')
  if (!isUtf8(bytes)) {
    const text = bytes.toString('latin1')
    if (isJson(text) && isOfKcat(text)) return parseRecord(text, note, true)
  }
  const text = utf8Text(bytes)
  const members = membersOf(text)
  if (members === undefined) checked(text, piece)
  if (encoding !== undefined) return parseRecord(text, note, false, members)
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
  return parseRecord(text, note, false, members)
}

/** Returns valid JSON, or throws FormatError with the place of the mistake. JSON.parse would quote the text instead. */
function checked(text: string, { line }: Piece): string {
  if (isJson(text)) return text
  const reader = new JsonReader(text, READER_RULES)
  reader.read()
  const lines = text.slice(0, Math.min(reader.at, text.trimEnd().length)).split(/\r\n?|\n/)
  const column = lines.at(-1)!.length + 1
  const place = lines.length === 1 ? `character ${column}` : `line ${line + lines.length - 1}, column ${column}`
  throw new FormatError(`invalid JSON: ${reader.problem} at ${place}`)
}
