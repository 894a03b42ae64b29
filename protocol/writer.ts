import { type Long, toInt64 } from './records/long.js'

const TWO_32 = 4_294_967_296

/** Byte fields of at least this size are referenced, not copied. */
export const REFERENCE_BYTES_MIN = 16 * 1024

/** The most bytes that a Writer buffers, to bound memory use. Large fields kept by reference do not count. */
const OWN_BYTES_MAX = 2 ** 29

/**
 * A growable output buffer. Large byte fields are referenced instead of copied, so the result is a list of chunks.
 * The referenced buffers must not change until the chunks are sent.
 *
 *   own bytes        reference      own bytes
 *   [size|header|..] [record data]  [..tail]
 */
export class Writer {
  #buffer: Buffer
  #position = 0
  /** The position in `#buffer` of the first byte that is not part of a chunk yet. */
  #chunkStart = 0
  #chunks: Uint8Array[] | null = null
  #chunkedBytes = 0

  /** Writes into `buffer` first, and into a larger one when it is full. */
  constructor(buffer: Buffer = Buffer.allocUnsafe(256)) {
    this.#buffer = buffer
  }

  /** The number of bytes written so far, including referenced buffers. */
  get length(): number {
    return this.#chunkedBytes + this.#position - this.#chunkStart
  }

  #need(length: number): number {
    const at = this.#position
    if (at + length > this.#buffer.length) {
      const own = at - this.#chunkStart
      if (own + length > OWN_BYTES_MAX) throw new RangeError(`a message of more than ${OWN_BYTES_MAX} bytes`)
      const grown = Buffer.allocUnsafe(Math.max(256, (own + length) * 2))
      this.#buffer.copy(grown, 0, this.#chunkStart, at)
      this.#buffer = grown
      this.#chunkStart = 0
      this.#position = own + length
      return own
    }
    this.#position = at + length
    return at
  }

  bool(value: boolean): void {
    const at = this.#need(1)
    this.#buffer[at] = value ? 1 : 0
  }

  int8(value: number): void {
    const at = this.#need(1)
    this.#buffer[at] = value
  }

  int16(value: number): void {
    const at = this.#need(2)
    this.#buffer[at] = value >> 8
    this.#buffer[at + 1] = value
  }

  uint16(value: number): void {
    this.int16(value)
  }

  int32(value: number): void {
    const at = this.#need(4)
    const b = this.#buffer
    b[at] = value >> 24
    b[at + 1] = value >> 16
    b[at + 2] = value >> 8
    b[at + 3] = value
  }

  uint32(value: number): void {
    this.int32(value | 0)
  }

  int64(value: number): void {
    if (!Number.isSafeInteger(value)) throw new RangeError(`not a safe integer: ${value}`)
    const high = Math.floor(value / TWO_32)
    this.int32(high)
    this.int32((value - high * TWO_32) | 0)
  }

  int64Exact(value: bigint): void {
    this.int32(Number(value >> 32n))
    this.int32(Number(BigInt.asIntN(32, value)))
  }

  int64Rounded(value: Long): void {
    if (typeof value === 'number' && Number.isSafeInteger(value)) this.int64(value)
    else this.int64Exact(toInt64(value))
  }

  int64Unbounded(value: number): void {
    if (value === Infinity) {
      this.int32(0x7fffffff)
      this.int32(-1)
    } else {
      this.int64(value)
    }
  }

  float64(value: number): void {
    const at = this.#need(8)
    this.#buffer.writeDoubleBE(value, at)
  }

  unsignedVarint(value: number): void {
    while (value > 0x7f) {
      this.int8((value & 0x7f) | 0x80)
      value >>>= 7
    }
    this.int8(value)
  }

  /** Writes text whose UTF-8 length is known. */
  utf8(value: string, byteLength: number): void {
    const at = this.#need(byteLength)
    this.#buffer.utf8Write(value, at, byteLength)
  }

  uuid(value: string): void {
    if (value.length !== 22) throw new RangeError(`not a uuid: '${value}'`)
    const at = this.#need(16)
    this.#buffer.base64urlWrite(value, at, 16)
  }

  /** Writes a byte field. A short value is copied; a long one is kept by reference, to avoid the copy. */
  bytes(value: Uint8Array): void {
    if (value.length < REFERENCE_BYTES_MIN) {
      const at = this.#need(value.length)
      this.#buffer.set(value, at)
      return
    }
    this.#closeChunk()
    this.#chunks!.push(value)
    this.#chunkedBytes += value.length
  }

  /** Calls `write` and puts the length of what it wrote in front, as an unsigned varint. */
  sized(write: () => void): void {
    // Reserve one byte for the length. Remember its position relative to the current chunk, because `write` may move
    // that chunk to a larger buffer.
    const sizeAt = this.#need(1) - this.#chunkStart
    const start = this.length
    const chunkCount = this.#chunks?.length ?? 0
    write()
    const size = this.length - start
    if (this.#chunks !== null && this.#chunks.length > chunkCount) this.#setSizeOfChunk(chunkCount, sizeAt, size)
    else this.#setSize(sizeAt, size)
  }

  #setSize(sizeAt: number, size: number): void {
    const extra = varintLength(size) - 1
    if (extra > 0) this.#need(extra)
    const buffer = this.#buffer
    const at = this.#chunkStart + sizeAt
    if (extra > 0) buffer.copyWithin(at + 1 + extra, at + 1, at + 1 + size)
    writeUnsignedVarint(buffer, at, size)
  }

  /** Fills in a length prefix whose one-byte placeholder is in an already finished chunk. */
  #setSizeOfChunk(index: number, sizeAt: number, size: number): void {
    const chunk = this.#chunks![index]!
    const varint = Buffer.allocUnsafe(varintLength(size))
    writeUnsignedVarint(varint, 0, size)
    this.#chunks![index] = Buffer.concat([chunk.subarray(0, sizeAt), varint, chunk.subarray(sizeAt + 1)])
    this.#chunkedBytes += varint.length - 1
  }

  #closeChunk(): void {
    this.#chunks ??= []
    if (this.#position > this.#chunkStart) {
      this.#chunks.push(this.#buffer.subarray(this.#chunkStart, this.#position))
      this.#chunkedBytes += this.#position - this.#chunkStart
      this.#chunkStart = this.#position
    }
  }

  /** Returns all chunks in order. The writer must not be used afterwards. */
  finish(): Uint8Array[] {
    if (this.#chunks === null) return [this.#buffer.subarray(0, this.#position)]
    this.#closeChunk()
    return this.#chunks
  }

  /** Returns the whole output as one buffer, concatenating the chunks if there are several. */
  toBuffer(): Buffer {
    const chunks = this.finish()
    return chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks)
  }
}

function varintLength(value: number): number {
  let length = 1
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) length++
  return length
}

/** Writes an unsigned varint of up to five bytes. Returns the position after it. */
export function writeUnsignedVarint(target: Uint8Array, at: number, value: number): number {
  while (value > 0x7f) {
    target[at++] = (value & 0x7f) | 0x80
    value >>>= 7
  }
  target[at++] = value
  return at
}
