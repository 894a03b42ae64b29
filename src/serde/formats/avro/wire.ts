/**
 * Avro's binary encoding of primitives. Ints and longs are zigzag varints. Strings and bytes are length-prefixed.
 * Floating-point numbers are little-endian.
 */

import { Buffer, isUtf8 } from 'node:buffer'
import { FormatError } from '../format.js'
import type { Long } from '../readable/times.js'

/** A payload up to this size is converted to text once, and its short ASCII strings are slices of that text. */
const SLICED_BYTES_MAX = 1024
/** Strings up to this length are handled by loops in JavaScript, and longer ones by Buffer's native code. */
const SHORT_STRING_BYTES_MAX = 64
const CAPACITY_BYTES = 8192
/** A writer gets a new buffer if it has less room than this for the next payload. */
const ROOM_BYTES_MIN = 512
const CONVERSION = new DataView(new ArrayBuffer(8))

export class WireReader {
  at = 0
  readonly bytes: Buffer
  /** The whole payload decoded as Latin-1, cached for slicing out ASCII strings. */
  #text: string | undefined

  constructor(bytes: Uint8Array) {
    this.bytes = bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  boolean(): boolean {
    const byte = this.#byte()
    return byte > 1 ? this.fail('a boolean is neither 0 nor 1') : byte === 1
  }

  int(): number {
    let byte = this.#byte()
    let bits = byte & 0x7f
    for (let shift = 7; byte > 0x7f; shift += 7) {
      byte = this.#byte()
      if (shift === 28 && byte > 0x0f) this.fail('a number is too large')
      bits |= (byte & 0x7f) << shift
    }
    return (bits >>> 1) ^ -(bits & 1)
  }

  long(): Long {
    let low = 0
    let high = 0
    for (let shift = 0, byte = 0x80; byte > 0x7f; shift += 7) {
      byte = this.#byte()
      if (shift === 63 && byte > 1) this.fail('a number is too large')
      if (shift < 32) low |= (byte & 0x7f) << shift
      if (shift >= 28) high |= shift === 28 ? (byte & 0x7f) >>> 4 : (byte & 0x7f) << (shift - 32)
    }
    const sign = -(low & 1)
    low = ((low >>> 1) | (high << 31)) ^ sign
    high = (high >>> 1) ^ sign
    if (high === low >> 31) return low
    if (high > -0x200000 && high < 0x200000) return high * 2 ** 32 + (low >>> 0)
    CONVERSION.setInt32(0, high)
    CONVERSION.setInt32(4, low)
    return CONVERSION.getBigInt64(0)
  }

  skipLong(): void {
    for (let shift = 0, byte = 0x80; byte > 0x7f; shift += 7) {
      byte = this.#byte()
      if (shift === 63 && byte > 1) this.fail('a number is too large')
    }
  }

  float(): number {
    return this.bytes.readFloatLE(this.skip(4))
  }

  double(): number {
    return this.bytes.readDoubleLE(this.skip(8))
  }

  /** Reads a string. Returns the raw bytes if they are not UTF-8. */
  string(): string | Buffer {
    const start = this.skip(this.int())
    const { bytes, at: end } = this
    if (bytes.length <= SLICED_BYTES_MAX && end - start <= SHORT_STRING_BYTES_MAX) {
      let bits = 0
      for (let at = start; at < end; at++) bits |= bytes[at]!
      if (bits < 0x80) {
        // Convert the payload once and slice it, which is faster than a native call for each string.
        this.#text ??= bytes.toString('latin1')
        return this.#text.slice(start, end)
      }
    }
    const text = bytes.toString('utf8', start, end)
    return text.includes('\ufffd') && !isUtf8(this.since(start)) ? this.since(start) : text
  }

  /** Skips `size` bytes, and returns the offset at which they start. */
  skip(size: number): number {
    if (size < 0) this.fail('a length is negative')
    if (size > this.bytes.length - this.at) this.fail('it ends inside a value')
    this.at += size
    return this.at - size
  }

  since(start: number): Buffer {
    return this.bytes.subarray(start, this.at)
  }

  fail(problem: string): never {
    throw new FormatError(`Invalid Avro payload at byte ${this.at}: ${problem}`)
  }

  #byte(): number {
    return this.at < this.bytes.length ? this.bytes[this.at++]! : this.fail('it ends inside a value')
  }
}

export class WireWriter {
  /** The offset of the next byte. Set it back to discard bytes. */
  at = 0
  #bytes = Buffer.allocUnsafeSlow(CAPACITY_BYTES)
  /** The start of the current payload. The bytes before it belong to the callers of `finish`. */
  #start = 0

  int(value: number): undefined {
    this.#varint((value << 1) ^ (value >> 31), 0)
  }

  long(value: Long): undefined {
    if (typeof value === 'bigint') CONVERSION.setBigInt64(0, value)
    const high = typeof value === 'bigint' ? CONVERSION.getInt32(0) : Math.floor(value / 2 ** 32)
    const low = typeof value === 'bigint' ? CONVERSION.getInt32(4) : value | 0
    const sign = high >> 31
    this.#varint((low << 1) ^ sign, ((high << 1) | (low >>> 31)) ^ sign)
  }

  /** Writes a float. NaN gets Java's bit pattern, because JavaScript's depends on the processor. */
  float(value: number): undefined {
    this.#reserve(4)
    const bytes = this.#bytes
    this.at = Number.isNaN(value) ? bytes.writeInt32LE(0x7fc00000, this.at) : bytes.writeFloatLE(value, this.at)
  }

  double(value: number): undefined {
    this.#reserve(8)
    const bytes = this.#bytes
    if (Number.isNaN(value)) this.at = bytes.writeBigInt64LE(0x7ff8n << 48n, this.at)
    else this.at = bytes.writeDoubleLE(value, this.at)
  }

  boolean(value: boolean): undefined {
    this.#varint(value ? 1 : 0, 0)
  }

  /** Fast path for writing a short ASCII string. For other strings, it writes nothing and returns false. */
  ascii(text: string): boolean {
    const { length } = text
    if (length > SHORT_STRING_BYTES_MAX) return false
    const start = this.at
    this.int(length)
    this.#reserve(length)
    const bytes = this.#bytes
    const offset = this.at
    let bits = 0
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index)
      bytes[offset + index] = code
      bits |= code
    }
    this.at = bits < 0x80 ? offset + length : start
    return bits < 0x80
  }

  string(text: string): undefined {
    const size = Buffer.byteLength(text)
    this.int(size)
    this.#reserve(size)
    this.at += this.#bytes.write(text, this.at, size)
  }

  bytes(bytes: Uint8Array): undefined {
    this.int(bytes.length)
    this.fixed(bytes)
  }

  fixed(bytes: Uint8Array): undefined {
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.at)
    this.at += bytes.length
  }

  /** Removes and returns the bytes from `start` on. */
  take(start: number): Buffer {
    const taken = Buffer.allocUnsafe(this.at - start)
    this.#bytes.copy(taken, 0, start, this.at)
    this.at = start
    return taken
  }

  /** Returns the payload. Small payloads are not copied, but share a buffer, as those of `Buffer.allocUnsafe` do. */
  finish(): Buffer {
    if (this.#bytes.length > CAPACITY_BYTES) return this.take(this.#start)
    const payload = this.#bytes.subarray(this.#start, this.at)
    this.#start = this.at
    return payload
  }

  /** Prepares for the next payload, and releases the memory that a large one needed. */
  clear(): void {
    if (this.#bytes.length > CAPACITY_BYTES || this.#start > CAPACITY_BYTES - ROOM_BYTES_MIN) {
      this.#bytes = Buffer.allocUnsafeSlow(CAPACITY_BYTES)
      this.#start = 0
    }
    this.at = this.#start
  }

  #varint(low: number, high: number): void {
    this.#reserve(10)
    const bytes = this.#bytes
    let { at } = this
    while (high !== 0 || low >>> 7 !== 0) {
      bytes[at++] = low | 0x80
      low = (low >>> 7) | (high << 25)
      high >>>= 7
    }
    bytes[at] = low
    this.at = at + 1
  }

  #reserve(size: number): void {
    if (this.at + size > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.at + size)
  }
}
