import { type InvalidRecordError, invalid } from './error.js'
import { decodeHeaderName } from './header-name.js'
import { fromZigzag, type Long } from './long.js'

/*
 * One record of a v2 batch. Varints are zigzag-encoded; a varlong has up to 64 bits:
 *
 *   length varint (bytes after it) | attributes i8 | timestampDelta varlong | offsetDelta varint
 *   | keyLength varint (-1 null) | key | valueLength varint (-1 null) | value | headersCount varint | headers
 *   header: keyLength varint | key (UTF-8) | valueLength varint (-1 null) | value
 *
 * `readRecord` checks one record and stores its positions in a cursor of the caller, without allocating anything.
 * Reading, validation, recompression and compaction use it.
 */

/** The position of a reader, and the parts of the record that it has just read. Positions are indexes of `buffer`. */
export interface RecordCursor {
  buffer: Uint8Array
  /** The start of the next record. */
  position: number
  /** The end of the records. */
  end: number
  /** The start of the current record (its length field), and the start of its body. */
  start: number
  bodyStart: number
  /** Milliseconds after the base timestamp of the batch; exact up to 2^53. */
  timestampDelta: Long
  offsetDelta: number
  /** The position of the key length field. The rest of the record can be copied to another batch unchanged. */
  contentStart: number
  keyStart: number
  /** The key's length in bytes; -1 for a null key. */
  keyLength: number
  valueStart: number
  /** The value's length in bytes; -1 for a null value. */
  valueLength: number
  /** The start of the headers, after their count. They end at the next record. */
  headersStart: number
  headersCount: number
}

/** Creates a cursor for the records in `buffer[start, end)`. */
export function recordCursor(buffer: Uint8Array, start: number, end: number): RecordCursor {
  return {
    buffer,
    position: start,
    end,
    start,
    bodyStart: start,
    timestampDelta: 0,
    offsetDelta: 0,
    contentStart: start,
    keyStart: start,
    keyLength: -1,
    valueStart: start,
    valueLength: -1,
    headersStart: start,
    headersCount: 0,
  }
}

/** Reuses a cursor for the records in `buffer[start, end)`. */
export function resetCursor(cursor: RecordCursor, buffer: Uint8Array, start: number, end: number): void {
  cursor.buffer = buffer
  cursor.position = start
  cursor.end = end
}

/** The position after the number that `readVarint` or `readVarlong` has just read. */
let after = 0

function prematureEnd(): InvalidRecordError {
  return invalid('Incorrect declared batch size, premature EOF reached')
}

function invalidStructure(): InvalidRecordError {
  return invalid('Found invalid record structure')
}

/** Reads a zigzag varint of up to five bytes. The caller checks whether it ended within the buffer. */
function readVarint(buffer: Uint8Array, start: number): number {
  let at = start
  let byte = buffer[at++]!
  let value = byte & 0x7f
  if (byte > 0x7f) {
    byte = buffer[at++]!
    value |= (byte & 0x7f) << 7
  }
  for (let shift = 14; byte > 0x7f; shift += 7) {
    if (shift > 28) throw invalidStructure()
    byte = buffer[at++]!
    value |= (byte & 0x7f) << shift
  }
  after = at
  return (value >>> 1) ^ -(value & 1)
}

/** Reads a zigzag varlong of up to ten bytes. */
function readVarlong(buffer: Uint8Array, start: number): Long {
  let at = start
  let byte = buffer[at++]!
  let low = byte & 0x7f
  for (let shift = 7; byte > 0x7f && shift < 28; shift += 7) {
    byte = buffer[at++]!
    low |= (byte & 0x7f) << shift
  }
  if (byte <= 0x7f) {
    after = at
    return (low >>> 1) ^ -(low & 1)
  }
  let raw = low
  let scale = 0x1000_0000
  for (let bytes = 4; byte > 0x7f; bytes++) {
    if (bytes === 10) throw invalidStructure()
    byte = buffer[at++]!
    raw += (byte & 0x7f) * scale
    scale *= 0x80
  }
  after = at
  if (raw <= Number.MAX_SAFE_INTEGER) return low & 1 ? -((raw + 1) / 2) : raw / 2
  let exact = 0n
  while (at > start) exact = (exact << 7n) | BigInt(buffer[--at]! & 0x7f)
  return fromZigzag(exact)
}

/**
 * Reads the record at `cursor.position` and moves to the next one. Throws INVALID_RECORD with Kafka's message if the
 * record is invalid or does not match its length.
 */
export function readRecord(cursor: RecordCursor): void {
  const buffer = cursor.buffer
  const end = cursor.end
  let at = cursor.position
  if (at >= end) throw prematureEnd()
  cursor.start = at

  const length = readVarint(buffer, at)
  at = after
  if (length > end - at) throw tooLong(length, end - at)
  const bodyStart = at
  cursor.bodyStart = at

  at++ // attributes: no bit is defined
  let byte = buffer[at]!
  if (byte > 0x7f) {
    cursor.timestampDelta = readVarlong(buffer, at)
    at = after
  } else {
    cursor.timestampDelta = (byte >>> 1) ^ -(byte & 1)
    at++
  }

  byte = buffer[at]!
  if (byte > 0x7f) {
    cursor.offsetDelta = readVarint(buffer, at)
    at = after
  } else {
    cursor.offsetDelta = (byte >>> 1) ^ -(byte & 1)
    at++
  }

  cursor.contentStart = at
  byte = buffer[at]!
  let size = 0
  if (byte > 0x7f) {
    size = readVarint(buffer, at)
    at = after
  } else {
    size = (byte >>> 1) ^ -(byte & 1)
    at++
  }
  cursor.keyStart = at
  cursor.keyLength = size
  if (size > 0) at += size
  if (at >= end) throw invalidStructure()

  byte = buffer[at]!
  if (byte > 0x7f) {
    size = readVarint(buffer, at)
    at = after
  } else {
    size = (byte >>> 1) ^ -(byte & 1)
    at++
  }
  cursor.valueStart = at
  cursor.valueLength = size
  if (size > 0) at += size
  if (at >= end) throw invalidStructure()

  byte = buffer[at]!
  if (byte === 0) {
    at++
    cursor.headersStart = at
    cursor.headersCount = 0
  } else {
    at = skipHeaders(cursor, at)
  }

  cursor.position = at
  if (at - bodyStart !== length || at > end) throw wrongLength(length, at - bodyStart)
}

/**
 * Reads only the length field of the record at `at`. `size` includes that field. It is 0 if the field does not end
 * before `end`.
 */
export function recordSizeAt(buffer: Uint8Array, at: number, end: number): { size: number; bodyBytes: number } {
  let last = at
  while (last < end && last < at + 5 && buffer[last]! > 0x7f) last++
  if (last === end) return { size: 0, bodyBytes: 0 }
  const bodyBytes = readVarint(buffer, at)
  if (bodyBytes < 0) throw invalid(`Invalid record size: ${bodyBytes} is negative.`)
  return { size: after - at + bodyBytes, bodyBytes }
}

function tooLong(length: number, left: number): InvalidRecordError {
  const expected = `Invalid record size: expected ${length} bytes in record payload`
  return invalid(`${expected}, but instead the buffer has only ${left} remaining bytes.`)
}

function wrongLength(length: number, read: number): InvalidRecordError {
  return invalid(`Invalid record size: expected to read ${length} bytes in record payload, but instead read ${read}`)
}

/** Checks the headers, whose count is at `start`, and returns the position after them. */
function skipHeaders(cursor: RecordCursor, start: number): number {
  const { buffer, end } = cursor
  const count = readVarint(buffer, start)
  let at = after
  if (count < 0) throw invalid(`Found invalid number of record headers ${count}`)
  if (count > end - at) {
    throw invalid(`Found invalid number of record headers. ${count} is larger than the remaining size of the buffer`)
  }
  cursor.headersStart = at
  cursor.headersCount = count
  for (let index = 0; index < count; index++) {
    const keyLength = readVarint(buffer, at)
    if (keyLength < 0) throw invalid(`Invalid negative header key size ${keyLength}`)
    at = after + keyLength
    if (at >= end) throw invalidStructure()
    const valueLength = readVarint(buffer, at)
    at = valueLength > 0 ? after + valueLength : after
    if (at > end) throw invalidStructure()
  }
  return at
}

export interface RecordHeader {
  readonly key: string
  readonly value: Uint8Array | null
}

/** The headers of the current record. Values are views of the buffer. */
export function recordHeaders(cursor: RecordCursor): RecordHeader[] {
  const { buffer, headersCount } = cursor
  const headers: RecordHeader[] = []
  let at = cursor.headersStart
  for (let index = 0; index < headersCount; index++) {
    const keyLength = readVarint(buffer, at)
    const keyStart = after
    at = keyStart + keyLength
    const key = decodeHeaderName(Buffer.from(buffer.buffer, buffer.byteOffset + keyStart, keyLength))
    const valueLength = readVarint(buffer, at)
    headers.push({ key, value: valueLength < 0 ? null : buffer.subarray(after, after + valueLength) })
    at = valueLength > 0 ? after + valueLength : after
  }
  return headers
}

/** The key of the current record, as a view of the buffer. */
export function recordKey(cursor: RecordCursor): Uint8Array | null {
  const { keyStart, keyLength } = cursor
  return keyLength < 0 ? null : cursor.buffer.subarray(keyStart, keyStart + keyLength)
}

/** The value of the current record, as a view of the buffer. */
export function recordValue(cursor: RecordCursor): Uint8Array | null {
  const { valueStart, valueLength } = cursor
  return valueLength < 0 ? null : cursor.buffer.subarray(valueStart, valueStart + valueLength)
}
