import { messageCodec } from '#protocol/codec.js'
import { Reader } from '#protocol/reader.js'
import type { Encodable, Fields, Message } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'

/** Encodes a coordinator record's key or value after an int16 `prefix`: a key's type or a value's version. */
export function prefixedBytes<F extends Fields>(
  message: Message<F>,
  version: number,
  prefix: number,
  value: Encodable<F>,
): Buffer {
  const writer = new Writer()
  writer.int16(prefix)
  messageCodec(message, version).write(writer, value)
  return writer.toBuffer()
}

export function readerOf(bytes: Uint8Array): Reader {
  return new Reader(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
}

/**
 * Copies bytes that will be kept for a long time. `Buffer.from` would allocate the copy in a block of 8 KiB that
 * short-lived buffers share, and the copy would keep that whole block in memory.
 */
export function keptBytes(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
