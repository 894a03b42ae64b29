import { ProtocolError } from '#protocol/errors.js'

const VARINT = 0
const FIXED_64 = 1
const DELIMITED = 2
const FIXED_32 = 5
const VARINT_BYTES_MAX = 10

/** Walks through the fields of a protobuf message. All methods throw ProtocolError for invalid bytes. */
export class ProtobufReader {
  /** The number of the current field. */
  field = 0
  readonly #bytes: Buffer
  readonly #end: number
  #type = VARINT
  /** The start position of the current field's value, which ends at `#at`. */
  #valueAt = 0
  #at: number

  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.#bytes = bytes
    this.#at = start
    this.#end = end
  }

  /** Moves to the next field. Returns false at the end of the message. */
  next(): boolean {
    if (this.#at === this.#end) return false
    const tag = this.#varint()
    this.field = Math.floor(tag / 8)
    this.#type = tag % 8
    const length = this.#type === DELIMITED ? this.#varint() : 0
    this.#valueAt = this.#at
    if (this.#type === VARINT) this.#varint()
    else if (this.#type === DELIMITED) this.#at += length
    else if (this.#type === FIXED_64) this.#at += 8
    else if (this.#type === FIXED_32) this.#at += 4
    else throw new ProtocolError(`unknown wire type ${this.#type}`)
    if (this.field === 0 || this.#at > this.#end) throw new ProtocolError('a field has no number or is cut off')
    return true
  }

  /** Moves to the next field with this number. */
  find(field: number): boolean {
    while (this.next()) if (this.field === field) return true
    return false
  }

  message(): ProtobufReader {
    return new ProtobufReader(this.#bytes, this.#startOf(DELIMITED), this.#at)
  }

  string(): string {
    return this.#bytes.toString('utf8', this.#startOf(DELIMITED), this.#at)
  }

  double(): number {
    return this.#bytes.readDoubleLE(this.#startOf(FIXED_64))
  }

  fixed64(): bigint {
    return this.#bytes.readBigInt64LE(this.#startOf(FIXED_64))
  }

  integer(): bigint {
    const bytes = this.#bytes.subarray(this.#startOf(VARINT), this.#at)
    return BigInt.asIntN(
      64,
      bytes.reduceRight((value, byte) => (value << 7n) | BigInt(byte & 127), 0n),
    )
  }

  #startOf(type: number): number {
    if (this.#type !== type) throw new ProtocolError(`field ${this.field} has the wrong wire type`)
    return this.#valueAt
  }

  #varint(): number {
    let value = 0
    for (let index = 0; index < VARINT_BYTES_MAX && this.#at < this.#end; index++) {
      const byte = this.#bytes[this.#at++]!
      value += (byte & 127) * 128 ** index
      if (byte < 128) return value
    }
    throw new ProtocolError('a varint does not end')
  }
}
