/** Builds messages with magic 0 and 1. */
import * as batch from '#protocol/records/batch.js'
import { crc32 } from '#protocol/records/checksum/crc32.js'
import { type CompressionType, compress, compressionCodeOf } from '#protocol/records/compression/compression.js'

interface Message {
  readonly offset: number
  readonly magic: 0 | 1
  readonly attributes?: number
  readonly timestamp?: number
  readonly key?: Buffer | null
  readonly value?: Buffer | null
}

function field(bytes: Buffer | null): Buffer {
  const length = Buffer.alloc(4)
  length.writeInt32BE(bytes === null ? -1 : bytes.length)
  return Buffer.concat([length, bytes ?? Buffer.alloc(0)])
}

export function message({
  offset,
  magic,
  attributes = 0,
  timestamp = 1000,
  key = null,
  value = null,
}: Message): Buffer {
  const time = Buffer.alloc(magic === 0 ? 0 : 8)
  if (magic === 1) batch.writeInt64(time, 0, timestamp)
  const body = Buffer.concat([Buffer.from([magic, attributes]), time, field(key), field(value)])
  const head = Buffer.alloc(16)
  batch.writeInt64(head, 0, offset)
  head.writeInt32BE(body.length + 4, 8)
  head.writeUInt32BE(crc32(body, 0, body.length), 12)
  return Buffer.concat([head, body])
}

export function wrapper(inner: Buffer, type: CompressionType, options: Omit<Message, 'value'>): Buffer {
  const attributes = compressionCodeOf(type) | (options.attributes ?? 0)
  return message({ ...options, attributes, value: compress(type, inner) })
}
