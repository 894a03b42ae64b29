/** Encodes a message like Google's libraries: in field number order, omitting zeros in implicit-presence fields. */

import { ScalarType } from '@bufbuild/protobuf'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { type Element, type MessageData, type MessageField, type Scalar, zeroOf } from './message-types.js'
import { SCALARS } from './syntax-tree.js'
import { wireTypeOf } from './wire.js'

/** The bit patterns that are written for NaN. They are fixed here because JavaScript engines differ. */
const FLOAT_NAN = 0x7fc00000
const DOUBLE_NAN = 0x7ff8n << 48n
/** Maps each scalar type to the BinaryWriter method of the same name. */
const WRITE_METHODS = new Map([...SCALARS].map(([name, type]) => [type, BinaryWriter.prototype[name as 'int32']]))

const NO_BYTES = new Uint8Array(0)
const KEPT_BYTES_MAX = 4096
/** The writer of the last small message. Allocating a new one takes longer than writing such a message. */
let spareWriter: BinaryWriter | undefined

/** Returns `prefix`, followed by the message. */
export function writeMessage(message: MessageData, prefix: Uint8Array = NO_BYTES): Buffer {
  const writer = spareWriter ?? new BinaryWriter()
  spareWriter = undefined
  writeFields(writer, message)
  const bytes = writer.finish()
  if (bytes.length <= KEPT_BYTES_MAX) spareWriter = writer
  return Buffer.concat([prefix, bytes])
}

/** Writes all fields. Unknown fields are merged in by number, as a writer with the newer schema would do. */
function writeFields(writer: BinaryWriter, { type, values, unknown = [] }: MessageData): void {
  let next = 0
  for (const field of type.fields) {
    while (next < unknown.length && unknown[next]!.number < field.number) writer.raw(unknown[next++]!.bytes)
    const value = values[field.index]
    if (value === undefined) continue
    if (field.kind === 'map') writeEntries(writer, field, value as Map<Scalar, Element>)
    else if (field.kind === 'list') writeItems(writer, field, value as Element[])
    else if (!field.isImplicit || !isZero(field, value as Element))
      writeItem(writer, field, field.number, value as Element)
  }
  while (next < unknown.length) writer.raw(unknown[next++]!.bytes)
}

function isZero({ scalar }: MessageField, item: Element): boolean {
  return item instanceof Uint8Array ? item.length === 0 : scalar !== undefined && Object.is(item, zeroOf(scalar))
}

function writeEntries(writer: BinaryWriter, field: MessageField, entries: Map<Scalar, Element>): void {
  for (const [key, item] of entries) {
    writer.tag(field.number, WireType.LengthDelimited).fork()
    writeScalar(writer.tag(1, wireTypeOf(field.mapKey!)), field.mapKey!, key)
    writeItem(writer, field, 2, item)
    writer.join()
  }
}

function writeItems(writer: BinaryWriter, field: MessageField, items: readonly Element[]): void {
  if (!field.isPacked) for (const item of items) writeItem(writer, field, field.number, item)
  else if (items.length > 0) {
    writer.tag(field.number, WireType.LengthDelimited).fork()
    for (const item of items) writeScalar(writer, field.scalar!, item as Scalar)
    writer.join()
  }
}

function writeItem(writer: BinaryWriter, { scalar, wireType }: MessageField, number: number, item: Element): void {
  writer.tag(number, wireType)
  if (scalar !== undefined) writeScalar(writer, scalar, item as Scalar)
  else if (wireType === WireType.StartGroup) {
    writeFields(writer, item as MessageData)
    writer.tag(number, WireType.EndGroup)
  } else {
    writeFields(writer.fork(), item as MessageData)
    writer.join()
  }
}

function writeScalar(writer: BinaryWriter, scalar: ScalarType, value: Scalar): unknown {
  if (typeof value === 'string') return writer.string(value)
  if (typeof value === 'object') return writer.bytes(value)
  if (scalar === ScalarType.FLOAT && Number.isNaN(value)) return writer.fixed32(FLOAT_NAN)
  if (scalar === ScalarType.DOUBLE && Number.isNaN(value)) return writer.fixed64(DOUBLE_NAN)
  return WRITE_METHODS.get(scalar)!.call(writer, value as number)
}
