/** Helpers of the Produce and Fetch code, which reads and writes messages without the generic codec. */

import { ProtocolError } from '#protocol/errors.js'
import type { Reader } from '#protocol/reader.js'
import { writeInt16, writeInt32 } from '#protocol/records/batch.js'
import { writeUnsignedVarint } from '#protocol/writer.js'

/** Skips tagged fields. Throws ProtocolError if they are malformed. */
export function skipTaggedFields(reader: Reader): void {
  readTaggedFields(reader, (_tag, size) => {
    reader.take(size)
  })
}

/** Calls `read` for each tagged field. The callback must consume exactly `size` bytes. Throws ProtocolError. */
export function readTaggedFields(reader: Reader, read: (tag: number, size: number) => void): void {
  let previous = -1
  for (let left = reader.count(reader.unsignedVarint()); left > 0; left--) {
    const tag = reader.unsignedVarint()
    const size = reader.unsignedVarint()
    if (tag <= previous) throw new ProtocolError(`tag ${tag} after tag ${previous}`)
    previous = tag
    const at = reader.position
    read(tag, size)
    if (reader.position !== at + size)
      throw new ProtocolError(`tag ${tag} does not have the ${size} bytes it announces`)
  }
}

export function writeCount(target: Buffer, at: number, count: number, flexible: boolean): number {
  if (flexible) return writeUnsignedVarint(target, at, count + 1)
  writeInt32(target, at, count)
  return at + 4
}

export function writeText(target: Buffer, at: number, text: string | null, flexible: boolean): number {
  if (text === null) {
    if (flexible) {
      target[at] = 0
      return at + 1
    }
    writeInt16(target, at, -1)
    return at + 2
  }
  const bytes = Buffer.byteLength(text)
  if (flexible) at = writeUnsignedVarint(target, at, bytes + 1)
  else {
    writeInt16(target, at, bytes)
    at += 2
  }
  target.utf8Write(text, at, bytes)
  return at + bytes
}

export function readCount(reader: Reader, flexible: boolean): number {
  const count = flexible ? reader.unsignedVarint() - 1 : reader.int32()
  if (count < 0) throw new ProtocolError(`an array of ${count} elements`)
  return reader.count(count)
}
