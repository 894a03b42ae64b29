import { type InvalidRecordError, invalid } from './error.js'
import { fromZigzag, type Long } from './long.js'

/** The states of the scanner: the fields of a record, in their order. */
const LENGTH = 0
const ATTRIBUTES = 1
const TIMESTAMP_DELTA = 2
const OFFSET_DELTA = 3
const KEY_LENGTH = 4
const VALUE_LENGTH = 5
const HEADERS_COUNT = 6
const HEADER_KEY_LENGTH = 7
const HEADER_VALUE_LENGTH = 8
const END = 9

/** A number holds the bits of this many bytes of a varint without rounding. */
const EXACT_BYTES_MAX = 7

/** A record that the scanner has read. A length of -1 means a null key or value. */
export interface ScannedRecord {
  /** The size of the record, not counting its length field. */
  bodyBytes: number
  timestampDelta: Long
  offsetDelta: number
  keyLength: number
  valueLength: number
}

/** The error for a record of a compressed batch that is longer than `max.decompressed.message.bytes`. */
export function recordTooLarge(bytes: number, bytesMax: number): InvalidRecordError {
  return invalid(`Invalid record size: ${bytes} exceeds the configured maximum record size of ${bytesMax}.`)
}

/**
 * Reads the records of a v2 batch from pieces that may end anywhere, even inside a number. Keys and values are skipped,
 * so a record may be larger than memory. It makes the same checks as `readRecord`, but is slower.
 */
export class RecordScanner {
  readonly #count: number
  readonly #recordBytesMax: number
  readonly #visit: (record: ScannedRecord, index: number) => void
  readonly #record: ScannedRecord = { bodyBytes: 0, timestampDelta: 0, offsetDelta: 0, keyLength: -1, valueLength: -1 }
  #index = 0
  #field = LENGTH
  /** Bytes of a key or value that are still to be skipped. */
  #skipped = 0
  #headersLeft = 0
  /** The number of bytes read from all records, and the position at which the body of the current record begins. */
  #position = 0
  #bodyStart = 0
  /** The varint that is being read: its value so far, the factor for its next seven bits, and its bytes so far. */
  #raw = 0
  /** The part of a timestamp delta that comes from the bytes after EXACT_BYTES_MAX. */
  #rawHigh = 0n
  #scale = 1
  #rawBytes = 0

  /** `count` is the record count from the batch header. `recordBytesMax` is the maximum size of one record. */
  constructor(count: number, recordBytesMax: number, visit: (record: ScannedRecord, index: number) => void) {
    this.#count = count
    this.#recordBytesMax = recordBytesMax
    this.#visit = visit
  }

  get bytesRead(): number {
    return this.#position
  }

  /** Reads the next piece. Throws INVALID_RECORD. */
  read(piece: Uint8Array): void {
    const end = piece.length
    for (let at = 0; ;) {
      if (this.#skipped > 0) {
        const bytes = Math.min(this.#skipped, end - at)
        at += bytes
        this.#skipped -= bytes
        this.#position += bytes
        if (this.#skipped > 0) return
      }
      if (this.#field === END) this.#endRecord()
      if (at === end) return
      if (this.#index === this.#count) {
        throw invalid('Incorrect declared batch size, records still remaining in file')
      }
      const byte = piece[at++]!
      this.#position++
      if (this.#field === ATTRIBUTES) this.#field = TIMESTAMP_DELTA
      else this.#readNumber(byte)
    }
  }

  /** Call this after the last piece. Throws INVALID_RECORD if there are fewer records than announced. */
  finish(): void {
    if (this.#index < this.#count) throw invalid('Incorrect declared batch size, premature EOF reached')
  }

  /** Consumes the next byte of a zigzag varint. A varint has at most five bytes, or ten for the timestamp. */
  #readNumber(byte: number): void {
    const bytesMax = this.#field === TIMESTAMP_DELTA ? 10 : 5
    if (++this.#rawBytes > bytesMax) throw invalid('Found invalid record structure')
    if (this.#rawBytes <= EXACT_BYTES_MAX) this.#raw += (byte & 0x7f) * this.#scale
    else this.#rawHigh += BigInt((byte & 0x7f) * this.#scale)
    this.#scale *= 0x80
    if (byte > 0x7f) return
    const raw = bytesMax === 5 ? this.#raw % 2 ** 32 : this.#raw
    const isLong = this.#rawBytes > EXACT_BYTES_MAX
    this.#raw = 0
    this.#scale = 1
    this.#rawBytes = 0
    this.#take(raw % 2 === 1 ? -(raw + 1) / 2 : raw / 2)
    if (!isLong) return
    this.#record.timestampDelta = fromZigzag(this.#rawHigh + BigInt(raw))
    this.#rawHigh = 0n
  }

  #take(value: number): void {
    const record = this.#record
    switch (this.#field++) {
      case LENGTH:
        if (value < 0) throw invalid(`Invalid record size: ${value} is negative.`)
        if (value > this.#recordBytesMax) throw recordTooLarge(value, this.#recordBytesMax)
        record.bodyBytes = value
        this.#bodyStart = this.#position
        return
      case TIMESTAMP_DELTA:
        record.timestampDelta = value
        return
      case OFFSET_DELTA:
        record.offsetDelta = value
        return
      case KEY_LENGTH:
        record.keyLength = value
        this.#skip(value)
        return
      case VALUE_LENGTH:
        record.valueLength = value
        this.#skip(value)
        return
      case HEADERS_COUNT:
        if (value < 0) throw invalid(`Found invalid number of record headers ${value}`)
        this.#headersLeft = value
        if (value === 0) this.#field = END
        return
      case HEADER_KEY_LENGTH:
        if (value < 0) throw invalid(`Invalid negative header key size ${value}`)
        this.#skip(value)
        return
      case HEADER_VALUE_LENGTH:
        this.#skip(value)
        this.#field = --this.#headersLeft === 0 ? END : HEADER_KEY_LENGTH
    }
  }

  #skip(bytes: number): void {
    if (bytes > 0) this.#skipped = bytes
  }

  #endRecord(): void {
    const record = this.#record
    const read = this.#position - this.#bodyStart
    if (read !== record.bodyBytes) {
      const expected = `Invalid record size: expected to read ${record.bodyBytes} bytes in record payload`
      throw invalid(`${expected}, but instead read ${read}`)
    }
    this.#visit(record, this.#index++)
    this.#field = LENGTH
  }
}
