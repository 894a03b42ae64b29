/** The fields of an encoded message, and the wire types of scalars. */
import { ScalarType } from '@bufbuild/protobuf'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'

export interface WireField {
  readonly number: number
  readonly wireType: WireType
  /** The value's bytes, excluding any length prefix or group end tag. */
  readonly data: Uint8Array
}

export function* wireFields(bytes: Uint8Array): Iterable<WireField> {
  const reader = new BinaryReader(bytes)
  while (reader.pos < reader.len) {
    const start = reader.pos
    const [number, wireType] = reader.tag()
    const tagLength = reader.pos - start
    const data = wireType === WireType.LengthDelimited ? reader.bytes() : reader.skip(wireType, number)
    yield { number, wireType, data: wireType === WireType.StartGroup ? data.subarray(0, -tagLength) : data }
  }
}

export function wireTypeOf(type: ScalarType): WireType {
  switch (type) {
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return WireType.LengthDelimited
    case ScalarType.DOUBLE:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return WireType.Bit64
    case ScalarType.FLOAT:
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return WireType.Bit32
    default:
      return WireType.Varint
  }
}
