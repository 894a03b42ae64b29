/**
 * The format of a metadata record, which is the value of a log record with a null key:
 *
 *   frame version (uvarint, always 1) | record type (uvarint) | version of the record (uvarint) | body
 */

import { messageCodec } from '#protocol/codec.js'
import { ProtocolError } from '#protocol/errors.js'
import { METADATA_RECORDS } from '#protocol/internal/metadata-records.js'
import { Reader } from '#protocol/reader.js'
import { type Fields, inRange, type Message } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import type { MetadataRecord } from './record.js'

const FRAME_VERSION = 1
/** The initial size of the encoding buffer. It is small because thousands of records can be in memory at once. */
const INITIAL_BYTES = 128

const SCHEMAS = METADATA_RECORDS as unknown as readonly Message<Fields>[]
const BY_KEY = new Map(SCHEMAS.map(schema => [schema.key, schema]))
const BY_NAME = new Map(SCHEMAS.map(schema => [schema.name, schema]))

/** Encodes a record. Throws RangeError if the version does not exist. */
export function encodeFrame(record: MetadataRecord): Buffer {
  const schema = BY_NAME.get(record.type)!
  const writer = new Writer(Buffer.allocUnsafe(INITIAL_BYTES))
  writer.unsignedVarint(FRAME_VERSION)
  writer.unsignedVarint(schema.key)
  writer.unsignedVarint(record.version)
  messageCodec(schema, record.version).write(writer, record.value)
  return writer.toBuffer()
}

/**
 * Decodes a record; its bytes are views of `buffer`. Throws ProtocolError for an unknown frame version, record type or
 * record version, and for extra bytes. A node must not skip a record that it cannot read.
 */
export function decodeFrame(buffer: Buffer): MetadataRecord {
  const reader = new Reader(buffer, 0, buffer.length)
  const frame = reader.unsignedVarint()
  if (frame !== FRAME_VERSION) {
    throw new ProtocolError(`metadata record with unsupported frame version ${frame}; expected ${FRAME_VERSION}`)
  }
  const key = reader.unsignedVarint()
  const schema = BY_KEY.get(key)
  if (schema === undefined) throw new ProtocolError(`metadata record of unknown type ${key}`)
  const version = reader.unsignedVarint()
  if (!inRange(schema.versions, version)) {
    const { from, to } = schema.versions
    throw new ProtocolError(`${schema.name} with unsupported version ${version}; supported are ${from} to ${to}`)
  }
  const value = messageCodec(schema, version).read(reader)
  reader.finish()
  return { type: schema.name, version, value } as unknown as MetadataRecord
}
