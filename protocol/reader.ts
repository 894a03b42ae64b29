import { ProtocolError } from './errors.js'
import { clampLong, type Long } from './records/long.js'

/** The maximum number of array elements per message, so that a small frame cannot decode to a huge object. */
export const ELEMENTS_MAX = 2_000_000

/** The longest string in a message, in bytes of UTF-8. */
const STRING_BYTES_MAX = 32_767

const TWO_32 = 4_294_967_296

/**
 * Whether a string in a buffer can be encoded again. Each byte that is not valid UTF-8 becomes U+FFFD, which takes
 * three bytes, so the text may become too long for a response or a record.
 */
export function isSoundText(buffer: Buffer, start: number, end: number): boolean {
  if (3 * (end - start) <= STRING_BYTES_MAX) return true
  return Buffer.byteLength(buffer.utf8Slice(start, end)) <= STRING_BYTES_MAX
}

/** Decodes a string. Throws ProtocolError if invalid UTF-8 would make it too long to encode again. */
export function textAt(buffer: Buffer, start: number, end: number): string {
  if (!isSoundText(buffer, start, end)) throw new ProtocolError(`a string of ${end - start} bytes is not UTF-8`)
  return buffer.utf8Slice(start, end)
}

/**
 * A cursor over a message. It checks every size and count against the remaining bytes and throws only ProtocolError.
 * Byte fields are views of the buffer.
 */
export class Reader {
  readonly buffer: Buffer
  position: number
  readonly end: number
  #elementsLeft: number

  /** Reads `buffer` from `start` (inclusive) to `end` (exclusive). */
  constructor(buffer: Buffer, start = 0, end = buffer.length, elementsMax = ELEMENTS_MAX) {
    this.buffer = buffer
    this.position = start
    this.end = end
    this.#elementsLeft = elementsMax
  }

  get remaining(): number {
    return this.end - this.position
  }

  /** Skips `length` bytes and returns the position of the first one. */
  take(length: number): number {
    const at = this.position
    if (length < 0 || length > this.end - at) {
      throw new ProtocolError(`expected ${length} bytes at ${at}, found ${this.end - at}`)
    }
    this.position = at + length
    return at
  }

  bool(): boolean {
    return this.buffer[this.take(1)] !== 0
  }

  int8(): number {
    return (this.buffer[this.take(1)]! << 24) >> 24
  }

  int16(): number {
    const at = this.take(2)
    return ((this.buffer[at]! << 24) | (this.buffer[at + 1]! << 16)) >> 16
  }

  uint16(): number {
    const at = this.take(2)
    return (this.buffer[at]! << 8) | this.buffer[at + 1]!
  }

  int32(): number {
    const at = this.take(4)
    const b = this.buffer
    return (b[at]! << 24) | (b[at + 1]! << 16) | (b[at + 2]! << 8) | b[at + 3]!
  }

  uint32(): number {
    return this.int32() >>> 0
  }

  int64(): number {
    const value = this.int64Rounded()
    if (!Number.isSafeInteger(value)) throw new ProtocolError(`int64 out of range at ${this.position - 8}`)
    return value
  }

  int64Exact(): bigint {
    return (BigInt(this.int32()) << 32n) | BigInt(this.uint32())
  }

  /** An int64 whose values beyond 2^53 become a bigint. */
  int64Long(): Long {
    const value = this.int64Rounded()
    return Number.isSafeInteger(value) ? value : this.buffer.readBigInt64BE(this.position - 8)
  }

  /** An int64 whose values beyond 2^53 become the nearest number. */
  int64Rounded(): number {
    const high = this.int32()
    return high * TWO_32 + (this.int32() >>> 0)
  }

  /** An int64 where INT64_MAX means unbounded. Any value above 2^53 becomes Infinity. */
  int64Unbounded(): number {
    const value = this.int64Rounded()
    return value > Number.MAX_SAFE_INTEGER ? Infinity : Math.max(Number.MIN_SAFE_INTEGER, value)
  }

  /** An int64 whose values beyond 2^53 become the nearest safe integer. */
  int64Clamped(): number {
    return clampLong(this.int64Rounded())
  }

  float64(): number {
    return this.buffer.readDoubleBE(this.take(8))
  }

  unsignedVarint(): number {
    let value = 0
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.buffer[this.take(1)]!
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
    const last = this.buffer[this.take(1)]!
    if (last > 0x0f) throw new ProtocolError(`unsigned varint longer than 32 bits at ${this.position - 5}`)
    return (value | (last << 28)) >>> 0
  }

  string(length: number): string {
    if (length === 0) return ''
    const at = this.take(length)
    return textAt(this.buffer, at, at + length)
  }

  bytes(length: number): Buffer {
    const at = this.take(length)
    return this.buffer.subarray(at, at + length)
  }

  uuid(): string {
    const at = this.take(16)
    return this.buffer.base64urlSlice(at, at + 16)
  }

  /** Checks an array's length against the remaining bytes, because each element takes at least one byte. */
  count(elements: number): number {
    if (elements > this.end - this.position) {
      throw new ProtocolError(`${elements} elements announced at ${this.position}, ${this.remaining} bytes left`)
    }
    this.#elementsLeft -= elements
    if (this.#elementsLeft < 0) throw new ProtocolError('too many array elements in one message')
    return elements
  }

  /** Expects the end of the message. Remaining bytes are an error. */
  finish(): void {
    if (this.position !== this.end) throw new ProtocolError(`${this.remaining} bytes after the end of the message`)
  }
}
