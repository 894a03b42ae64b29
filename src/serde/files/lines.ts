/** Reads line-based input, where each line is a value or a key and a value. Lines may be binary. */
import { isUtf8 } from 'node:buffer'
import { FormatError, unlessInvalid } from '../formats/format.js'
import type { Part } from '../types.js'
import { NAME_THE_ENCODING, utf8Text } from './encodings.js'
import { brokenEntry, type Chunks, ENTRY_BYTES_MAX, type Entries, type Note, Pending, TOO_LARGE } from './entries.js'
import { isJson, splitObject } from './json-parts.js'
import { isExportedRecord } from './json-record.js'
import { doubtAboutValue } from './other-dumps.js'
import { NO_HEADERS, type PartInput, type RecordInput } from './record-input.js'

const LF = 0x0a
const CR = 0x0d
/** The size of the sample for detecting CR-only line endings. The sample must contain a CR but no LF. */
const CR_ONLY_BYTES = 1024 * 1024
const CSV_HEADER = /^"?\p{L}[\p{L}\d_.-]*"?(?:([,;\t])"?\p{L}[\p{L}\d_. -]*"?)+$/u
const CONSOLE_CONSUMER = /^((CreateTime|LogAppendTime|Partition|Offset):\d+|NO_TIMESTAMP|NO_HEADERS)\t/
const HEADER_LENGTH_MAX = 4096

export interface LineOptions {
  readonly keySeparator?: string | undefined
  /** Whether the user has chosen the format. If so, no other format is suggested. */
  readonly isChosen?: boolean
  readonly note: Note
  /** Whether keys or values are written as raw bytes. If not, they must be valid text. */
  readonly isVerbatim: (part: Part) => boolean
}

/** Returns the bytes unchanged if `isVerbatim`, or else as text. Throws FormatError if text is not UTF-8. */
export function inputOfBytes(bytes: Buffer, isVerbatim: boolean): PartInput {
  return isVerbatim ? bytes : { kind: 'text', text: utf8Text(bytes) }
}

export async function* lineEntries(input: Chunks, { keySeparator, note, isVerbatim, isChosen }: LineOptions): Entries {
  const [hasPlainKeys, hasPlainValues] = [isVerbatim('key'), isVerbatim('value')]
  const separator = keySeparator === undefined ? null : Buffer.from(keySeparator)
  const recordOf = (line: Buffer): RecordInput => {
    if (separator === null) return { key: null, value: inputOfBytes(line, hasPlainValues), headers: NO_HEADERS }
    const at = line.indexOf(separator)
    if (at < 0) throw new FormatError(`there is no '${keySeparator}' between key and value`)
    const key = inputOfBytes(line.subarray(0, at), hasPlainKeys)
    return { key, value: inputOfBytes(line.subarray(at + separator.length), hasPlainValues), headers: NO_HEADERS }
  }
  let number = 0
  let checksText = hasPlainValues
  for await (const lines of readLines(input, ENTRY_BYTES_MAX)) {
    const entries = []
    for (const bytes of lines) {
      const line = ++number
      if (line === 1 && separator === null && !isChosen) noteOtherFormat(bytes, lines[1], note)
      if (line === 1 && !isChosen && CONSOLE_CONSUMER.test(bytes.toString('latin1', 0, 64))) {
        note('the fields that kafka-console-consumer has added become content. For a copy, use `ottla consume --json`')
      }
      if (checksText && (!isUtf8(bytes) || (line === 1 && bytes.includes(0)))) {
        checksText = false
        note(`line ${line} is not UTF-8 text, and is written as it is. If the input is text, ${NAME_THE_ENCODING}`)
      }
      if (bytes.length > ENTRY_BYTES_MAX) entries.push(brokenEntry(line, TOO_LARGE))
      // Skip blank lines, unless lines are written as plain values.
      else if (hasPlainValues ? separator === null || bytes.length > 0 : !isBlank(bytes, separator))
        entries.push({ line, lastLine: line, read: () => recordOf(bytes) })
    }
    yield entries
  }
}

/** Whether a line is blank. A line that contains the key separator is never blank, even if that is a tab or space. */
function isBlank(line: Buffer, separator: Buffer | null): boolean {
  return line.every(byte => byte === 0x20 || byte === 0x09) && !(separator !== null && line.includes(separator))
}

function noteOtherFormat(line: Buffer, next: Buffer | undefined, note: Note): void {
  const text = line.toString('utf8', 0, CR_ONLY_BYTES)
  if (text.trim() === '[' || text.trim() === '{')
    note('each line is a value. For JSON that spans lines, add --format json')
  if (/^\s*\[\s*\{/.test(text)) note('each line is a value. For a record of each item of a list, add --format json')
  const delimiter = text.length < HEADER_LENGTH_MAX ? CSV_HEADER.exec(text)?.[1] : undefined
  if (
    delimiter !== undefined &&
    next?.includes(delimiter) &&
    /\d/.test(next.toString('latin1', 0, HEADER_LENGTH_MAX))
  ) {
    note('each line is a value, also the first. For CSV with a header, add --format csv')
  }
  const members = text[0] === '{' && isJson(text) ? unlessInvalid(() => splitObject(text)) : undefined
  if (members === undefined) return
  const doubt = isExportedRecord(members)
    ? 'each line is a value. To write the records that the lines describe, add --json'
    : doubtAboutValue(members)
  if (doubt !== undefined) note(doubt)
}

/** Yields each chunk's complete lines, without line endings. Stops after a line that exceeds `bytesMax`. */
async function* readLines(input: Chunks, bytesMax: number): AsyncGenerator<Buffer[]> {
  const pending = new Pending()
  for await (const chunk of withLineFeeds(input)) {
    const lines: Buffer[] = []
    let start = 0
    for (let end = chunk.indexOf(LF); end >= 0; start = end + 1, end = chunk.indexOf(LF, start)) {
      const line = pending.take(chunk.subarray(start, end))
      lines.push(line[line.length - 1] === CR ? line.subarray(0, -1) : line)
    }
    pending.add(chunk.subarray(start))
    yield lines
    if (pending.length > bytesMax + 1) break
  }
  if (pending.length > 0) yield [pending.take()]
}

/** Converts CR line endings to LF, if the input uses CR-only line endings. */
async function* withLineFeeds(input: Chunks): AsyncGenerator<Buffer> {
  let head: Pending | null = new Pending()
  let isCrOnly = false
  let isAfterCr = false
  const converted = (chunk: Buffer) => {
    if (!isCrOnly || chunk.length === 0) return chunk
    const text = chunk.toString('latin1', isAfterCr && chunk[0] === LF ? 1 : 0)
    isAfterCr = chunk[chunk.length - 1] === CR
    return Buffer.from(text.replace(/\r\n?/g, '\n'), 'latin1')
  }
  const first = (bytes: Buffer) => {
    // Ignore a CR in the last byte of the sample, because it may be the first half of CRLF.
    const start = bytes.subarray(0, CR_ONLY_BYTES)
    isCrOnly = !start.includes(LF) && start.subarray(0, CR_ONLY_BYTES - 1).includes(CR)
    return converted(bytes)
  }
  for await (const chunk of input) {
    if (head === null) yield converted(chunk)
    else if (!chunk.includes(LF) && head.length + chunk.length < CR_ONLY_BYTES) head.add(chunk)
    else {
      yield first(head.take(chunk))
      head = null
    }
  }
  if (head !== null) yield first(head.take())
}
