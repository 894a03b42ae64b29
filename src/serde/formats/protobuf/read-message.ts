/** Decodes a Protobuf message. A wire type mismatch is an error, because it means that the schema is wrong. */
import { isUtf8 } from 'node:buffer'
import { ScalarType } from '@bufbuild/protobuf'
import { WireType } from '@bufbuild/protobuf/wire'
import { FormatError } from '../format.js'
import { checkNesting, PAYLOAD_NESTING_MAX, type Spend } from './limits.js'
import {
  type Element,
  type MessageData,
  type MessageField,
  type MessageType,
  messageWith,
  type Scalar,
  zeroOf,
} from './message-types.js'
import { wireTypeOf } from './wire.js'

/** This many bytes in a `bytes` or unknown field count as one value toward the payload's value limit. */
const BYTES_PER_VALUE = 8

export function readMessage(type: MessageType, bytes: Buffer, spend: Spend, depth = 1): MessageData {
  return new MessageReader(bytes, spend).message(type, depth)
}

export class MessageReader {
  /** Whether a field was read, at any depth, that its message type lacks. */
  hasUnknownFields = false
  readonly #bytes: Buffer
  readonly #spend: Spend
  #at = 0
  /** The end offset of the innermost length-delimited value. */
  #end: number
  /** The upper half of the last varint. */
  #high = 0

  constructor(bytes: Buffer, spend: Spend) {
    this.#bytes = bytes
    this.#spend = spend
    this.#end = bytes.length
  }

  sint32(): number {
    const zigzag = this.#varint()
    return (zigzag >>> 1) ^ -(zigzag & 1)
  }

  message(type: MessageType, depth: number): MessageData {
    return this.#fields(this.#create(type), depth, 0)
  }

  #create(type: MessageType): MessageData {
    this.#spend(type.cost)
    return messageWith(type, new Array(type.fields.length))
  }

  /** Reads fields into `message` up to `#end`. For a proto2 group, pass its field number to stop at its end tag. */
  #fields(message: MessageData, depth: number, group: number): MessageData {
    checkNesting(depth, PAYLOAD_NESTING_MAX)
    while (group !== 0 || this.#at < this.#end) {
      const start = this.#at
      const tag = this.#tag()
      const number = tag >>> 3
      if (number === group && (tag & 7) === WireType.EndGroup) break
      const field = message.type.byNumber.get(number)
      if (field !== undefined) {
        this.#field(message, field, tag & 7, depth)
        continue
      }
      this.#skip(tag, depth)
      this.#spend(1 + (this.#at - start) / BYTES_PER_VALUE)
      this.hasUnknownFields = true
      message.unknown ??= []
      message.unknown.push({ number, bytes: this.#bytes.subarray(start, this.#at) })
    }
    return message
  }

  #field({ type, values }: MessageData, field: MessageField, wireType: WireType, depth: number): void {
    const { index, kind, scalar, oneof } = field
    if (kind === 'single') {
      expectWireType(type, field, wireType, field.wireType)
      if (values[index] !== undefined) this.#spend(1)
      // Setting a member of a oneof clears its other members.
      else if (oneof !== undefined) {
        this.#spend(type.fields.length / 64)
        for (const other of type.fields) if (other.oneof === oneof) values[other.index] = undefined
      }
      values[index] = this.#item(type, field, values[index] as Element | undefined, depth)
    } else if (kind === 'map') {
      expectWireType(type, field, wireType, WireType.LengthDelimited)
      values[index] ??= new Map()
      this.#entry(type, field, values[index] as Map<Scalar, Element>, depth)
    } else {
      values[index] ??= []
      const items = values[index] as Element[]
      if (wireType === WireType.LengthDelimited && wireType !== field.wireType && scalar !== undefined) {
        const outer = this.#enter()
        while (this.#at < this.#end) {
          this.#spend(field.cost)
          items.push(this.#scalar(scalar))
        }
        this.#end = outer
        return
      }
      expectWireType(type, field, wireType, field.wireType)
      this.#spend(field.cost)
      items.push(this.#item(type, field, undefined, depth))
    }
  }

  #entry(type: MessageType, field: MessageField, entries: Map<Scalar, Element>, depth: number): void {
    const outer = this.#enter()
    let key = zeroOf(field.mapKey!)
    let item: Element | undefined
    this.#spend(field.cost)
    while (this.#at < this.#end) {
      this.#spend(1)
      const tag = this.#tag()
      if (tag >>> 3 > 2) throw new FormatError(`An entry of the map ${type.name}.${field.name} has a third field`)
      expectWireType(type, field, tag & 7, tag >>> 3 === 1 ? wireTypeOf(field.mapKey!) : field.wireType)
      if (tag >>> 3 === 2) item = this.#item(type, field, item, depth)
      else key = field.mapKey === ScalarType.STRING ? this.#text(type, field, true) : this.#scalar(field.mapKey!)
    }
    this.#end = outer
    entries.set(key, item ?? (field.message ? this.#create(type.all.of(field.message)) : zeroOf(field.scalar!)))
  }

  /** Reads one value of a field. If a message field occurs twice, it is merged into the `earlier` value. */
  #item(type: MessageType, field: MessageField, earlier: Element | undefined, depth: number): Element {
    if (field.scalar === ScalarType.STRING) return this.#text(type, field, field.isUtf8)
    if (field.scalar !== undefined) return this.#scalar(field.scalar)
    const message = (earlier as MessageData | undefined) ?? this.#create(type.all.of(field.message!))
    if (field.wireType === WireType.StartGroup) return this.#fields(message, depth + 1, field.number)
    const outer = this.#enter()
    this.#fields(message, depth + 1, 0)
    this.#end = outer
    return message
  }

  #text(type: MessageType, field: MessageField, mustBeUtf8: boolean): string | Buffer {
    const start = this.#take(this.#length())
    const text = this.#bytes.toString('utf8', start, this.#at)
    if (!text.includes('\ufffd') || isUtf8(this.#bytes.subarray(start, this.#at))) return text
    if (mustBeUtf8) throw new FormatError(`The field ${type.name}.${field.name} is not UTF-8`)
    return this.#bytes.subarray(start, this.#at)
  }

  #scalar(scalar: ScalarType): Scalar {
    switch (scalar) {
      case ScalarType.INT32:
        return this.#varint()
      case ScalarType.UINT32:
        return this.#varint() >>> 0
      case ScalarType.SINT32:
        return this.sint32()
      case ScalarType.BOOL:
        return (this.#varint() | this.#high) !== 0
      case ScalarType.INT64:
        return BigInt.asIntN(64, this.#uint64())
      case ScalarType.UINT64:
        return this.#uint64()
      case ScalarType.SINT64: {
        const zigzag = this.#uint64()
        return (zigzag >> 1n) ^ -(zigzag & 1n)
      }
      case ScalarType.FIXED32:
        return this.#bytes.readUInt32LE(this.#take(4))
      case ScalarType.SFIXED32:
        return this.#bytes.readInt32LE(this.#take(4))
      case ScalarType.FIXED64:
        return this.#bytes.readBigUInt64LE(this.#take(8))
      case ScalarType.SFIXED64:
        return this.#bytes.readBigInt64LE(this.#take(8))
      case ScalarType.FLOAT:
        return this.#bytes.readFloatLE(this.#take(4))
      case ScalarType.DOUBLE:
        return this.#bytes.readDoubleLE(this.#take(8))
      default: {
        const start = this.#take(this.#length())
        this.#spend(Math.floor((this.#at - start) / BYTES_PER_VALUE))
        return this.#bytes.subarray(start, this.#at)
      }
    }
  }

  #skip(tag: number, depth: number): void {
    const wireType = tag & 7
    if (wireType === WireType.Varint) this.#varint()
    else if (wireType === WireType.Bit32 || wireType === WireType.Bit64) this.#take(wireType === WireType.Bit32 ? 4 : 8)
    else if (wireType === WireType.LengthDelimited) this.#take(this.#length())
    else if (wireType === WireType.StartGroup) {
      checkNesting(depth + 1, PAYLOAD_NESTING_MAX)
      for (let inner = this.#tag(); inner !== tag + 1; inner = this.#tag()) this.#skip(inner, depth + 1)
    } else throw invalid(`field ${tag >>> 3} has wire type ${wireType}`)
  }

  #tag(): number {
    const tag = this.#varint() >>> 0
    if (tag < 8 || this.#high !== 0) throw invalid('a field has no valid number')
    return tag
  }

  /** Reads a length prefix and limits further reads to that many bytes. Returns the previous limit. */
  #enter(): number {
    const outer = this.#end
    const length = this.#length()
    this.#end = this.#at + length
    return outer
  }

  #length(): number {
    const length = this.#varint() >>> 0
    if (this.#high !== 0 || length > this.#end - this.#at) throw incomplete()
    return length
  }

  /** Skips bytes, and returns where they start. */
  #take(count: number): number {
    if (count > this.#end - this.#at) throw incomplete()
    this.#at += count
    return this.#at - count
  }

  #uint64(): bigint {
    const low = this.#varint() >>> 0
    const high = this.#high >>> 0
    return high < 2 ** 21 ? BigInt(high * 2 ** 32 + low) : (BigInt(high) << 32n) | BigInt(low)
  }

  /** Reads a varint. Returns its lower 32 bits as a signed number, and stores the upper bits in `#high`. */
  #varint(): number {
    let low = 0
    this.#high = 0
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.#at >= this.#end) throw incomplete()
      const byte = this.#bytes[this.#at++]!
      if (shift < 32) low |= (byte & 0x7f) << shift
      if (shift === 28) this.#high = (byte & 0x7f) >> 4
      else if (shift > 28) this.#high |= (byte & 0x7f) << (shift - 32)
      if (byte < 0x80) return low
    }
    throw invalid('a number has more than ten bytes')
  }
}

function invalid(problem: string): FormatError {
  return new FormatError(`Invalid Protobuf payload: ${problem}`)
}

function incomplete(): FormatError {
  return invalid('a value is incomplete (EOF)')
}

function expectWireType(type: MessageType, field: MessageField, wireType: WireType, expected: WireType): void {
  if (wireType === expected) return
  throw new FormatError(`The field ${type.name}.${field.name} has wire type ${wireType} instead of ${expected}`)
}
