/** Encoding with a schema, shared by export and import so that a round trip gives the same bytes. */

import { createHash } from 'node:crypto'
import { FormatError, type ParsedSchema, unlessInvalid } from '../formats/format.js'
import { framed, ID_HEADERS, prefixBytesOf, readSchemaId } from '../framing.js'
import { bufferOf } from '../plain.js'
import type { Part, RecordBytes } from '../types.js'
import { isSameJson } from './json-parts.js'

/** A record's schema, and how the record identifies it: by an id before the payload, by a header, or not at all. */
export interface StoredSchema {
  readonly schema: ParsedSchema
  readonly message: string | undefined
  readonly schemaId: number | undefined
  readonly header: Uint8Array | undefined
}

const HASH_LENGTH = 8
const NOTHING = new Uint8Array(0)
const hashes = new WeakMap<ParsedSchema, string>()

/** Returns a text that is the same for all ways of writing a schema. */
export function normalTextOf(schema: ParsedSchema): string {
  return unlessInvalid(() => schema.normalized()) ?? schema.text
}

/** Returns a short hash of a schema. An import uses it to check that an id still means the same schema. */
export function hashSchema(schema: ParsedSchema): string {
  let hash = hashes.get(schema)
  if (hash === undefined) {
    hash = createHash('sha256').update(normalTextOf(schema)).digest('hex').slice(0, HASH_LENGTH)
    hashes.set(schema, hash)
  }
  return hash
}

/** The header that names the schema of the key or value, if the record has one. */
export function idHeaderOf(headers: RecordBytes['headers'], part: Part): Uint8Array | undefined {
  const header = headers.findLast(({ key }) => key === ID_HEADERS[part])?.value
  return header && readSchemaId(header) !== null ? header : undefined
}

/** Encodes JSON to the bytes of a key or value, with the id prefix if there is one. Throws FormatError. */
export function storedBytes(stored: StoredSchema, json: string): Buffer {
  const payload = bufferOf(stored.schema.encode(json, stored.message))
  if (stored.schemaId !== undefined) return framed(stored.schemaId, payload)
  const indexes = omittedIndexes(stored)
  if (payload.subarray(0, indexes.length).equals(indexes)) return payload.subarray(indexes.length)
  throw new FormatError('the header with the schema id names another message')
}

/** Whether the bytes decode to this JSON. */
export function decodesTo(stored: StoredSchema, bytes: Uint8Array, json: string): boolean {
  const { schema, schemaId } = stored
  if (schemaId !== undefined && readSchemaId(bytes) !== schemaId) return false
  const payload =
    schemaId === undefined ? Buffer.concat([omittedIndexes(stored), bytes]) : bytes.subarray(prefixBytesOf(schemaId))
  const decoded = unlessInvalid(() => schema.decode(payload, stored.message))
  if (decoded === undefined || (decoded.message !== undefined && decoded.message !== stored.message)) return false
  return isSameJson(decoded.json, json)
}

/** Returns the Protobuf message indexes that an unprefixed payload lacks, from the header or else the schema. */
function omittedIndexes({ schema, message, header }: StoredSchema): Uint8Array {
  return header?.subarray(prefixBytesOf(readSchemaId(header)!)) ?? schema.indexesOf?.(message) ?? NOTHING
}
