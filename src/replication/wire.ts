/** Helpers of the Produce and Fetch code, which reads and writes messages without the generic codec. */

import { ProtocolError } from '#protocol/errors.js'
import type { Reader } from '#protocol/reader.js'
import { writeInt16, writeInt32 } from '#protocol/records/batch.js'
import { writeUnsignedVarint } from '#protocol/writer.js'

/** For text of up to this length, and for ids, a loop is cheaper than a call of native code. */
const SHORT_TEXT_MAX = 64
const UUID_DIGITS = 22
const BASE64_URL = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
const DIGIT_VALUES = new Uint8Array(128).map((_, code) => Math.max(0, BASE64_URL.indexOf(String.fromCharCode(code))))

/** Skips tagged fields. Throws ProtocolError if they are malformed. */
export function skipTaggedFields(reader: Reader): void {
  if (!skipEmptyTags(reader)) readTaggedFields(reader, (_tag, size) => void reader.take(size))
}

/** Skips the tagged fields if there are none, as usual, and returns whether it did. */
export function skipEmptyTags(reader: Reader): boolean {
  if (reader.remaining <= 0 || reader.buffer[reader.position] !== 0) return false
  reader.position++
  return true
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
  const isPlain = isShortAscii(text)
  const bytes = isPlain ? text.length : Buffer.byteLength(text)
  if (flexible) at = writeUnsignedVarint(target, at, bytes + 1)
  else {
    writeInt16(target, at, bytes)
    at += 2
  }
  if (isPlain) for (let i = 0; i < bytes; i++) target[at + i] = text.charCodeAt(i)
  else target.utf8Write(text, at, bytes)
  return at + bytes
}

function isShortAscii(text: string): boolean {
  if (text.length > SHORT_TEXT_MAX) return false
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) return false
  return true
}

/** Writes the 16 bytes of a topic id, and returns the position after them. */
export function writeUuid(target: Buffer, at: number, id: string): number {
  for (let i = 0, word = 0, bits = 0; i < UUID_DIGITS; i++) {
    word = (word << 6) | DIGIT_VALUES[id.charCodeAt(i)]!
    bits += 6
    if (bits < 8) continue
    bits -= 8
    target[at++] = word >> bits
  }
  return at
}

export function readCount(reader: Reader, flexible: boolean): number {
  const count = flexible ? reader.unsignedVarint() - 1 : reader.int32()
  if (count < 0) throw new ProtocolError(`an array of ${count} elements`)
  return reader.count(count)
}
