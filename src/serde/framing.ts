/**
 * Confluent's serializers identify the schema with these bytes, placed before the payload or in a record header:
 *
 *   magic byte 0, then a 4-byte schema id, or
 *   magic byte 1, then a 16-byte schema GUID
 *
 * For Protobuf, message indexes usually follow. They select one of the schema's message types.
 */
import { formatUuid } from './formats/values.js'
import { bufferOf } from './plain.js'
import type { Part, RecordBytes } from './types.js'

const ID_PREFIX_BYTES = 5
const GUID_PREFIX_BYTES = 17
/** Registries count from 1, from 100,001, or in a mirror's target from a multiple of a million. */
const USUAL_ID_MAX = 2 ** 24
const DAY_MS = 86_400_000
export const ID_HEADERS: Readonly<Record<Part, string>> = { key: '__key_schema_id', value: '__value_schema_id' }

/** Identifies a schema in a registry, by number or by GUID. */
export type SchemaId = number | string

export function readSchemaId(bytes: Uint8Array): SchemaId | null {
  if (bytes[0] === 0 && bytes.length >= ID_PREFIX_BYTES && bytes[1]! < 0x80) {
    return (bytes[1]! << 24) | (bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!
  }
  if (bytes[0] !== 1 || bytes.length < GUID_PREFIX_BYTES) return null
  return formatUuid(bufferOf(bytes).toString('hex', 1, GUID_PREFIX_BYTES))
}

/**
 * Returns the schema id that a key or value seems to have, for callers without a registry to ask. It leaves out the
 * common kinds of binary data that begin with a zero byte: numbers, lengths and times.
 */
export function guessSchemaId(record: RecordBytes & { readonly timestamp: number }, part: Part): SchemaId | null {
  const header = headerOf(record, part)
  if (header) return readSchemaId(header)
  const bytes = record[part]
  const id = bytes?.[0] === 0 && !mayBeLong(bytes) ? readSchemaId(bytes) : null
  if (typeof id !== 'number' || id === 0 || id > USUAL_ID_MAX) return null
  const isLength = id >> 8 > 0 && [bytes!.length, bytes!.length - 4].includes(id >> 8)
  const isTime = Math.abs(id * 2 ** 24 - record.timestamp) < DAY_MS && record.timestamp > DAY_MS
  return isLength || isTime ? null : id
}

export function headerOf({ headers }: RecordBytes, part: Part): Uint8Array | undefined {
  if (headers.length === 0) return undefined
  return headers.findLast(({ key }) => key === ID_HEADERS[part])?.value ?? undefined
}

/** Whether the bytes have the size of a long or double, which is easily mistaken for a payload with a schema id. */
export function mayBeLong(bytes: Uint8Array): boolean {
  return bytes.length === 8
}

export function prefixBytesOf(id: SchemaId): number {
  return typeof id === 'number' ? ID_PREFIX_BYTES : GUID_PREFIX_BYTES
}

export function framed(id: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(ID_PREFIX_BYTES + payload.length)
  bytes[0] = 0
  bytes.writeInt32BE(id, 1)
  bytes.set(payload, ID_PREFIX_BYTES)
  return bytes
}
