import type * as schemas from '#protocol/internal/metadata-records.js'
import { METADATA_RECORDS } from '#protocol/internal/metadata-records.js'
import type { Fields, Message, ValueOf } from '#protocol/schema.js'

/** The decoded values of all metadata records, by type name. */
export type MetadataRecordValues = { [T in MetadataRecordType]: ValueOf<(typeof schemas)[T]> }

export type MetadataRecordType = Extract<keyof typeof schemas, `${string}Record`>

/** A decoded metadata record. The controller creates them, and images replay them. */
export type MetadataRecord = {
  [T in MetadataRecordType]: {
    /** The record's schema name in protocol/internal/metadata-records.ts. */
    readonly type: T
    /** The schema version with which the record is encoded in the log. */
    readonly version: number
    readonly value: MetadataRecordValues[T]
  }
}[MetadataRecordType]

const byKey = new Map<number, Message<Fields>>()
const byName = new Map<string, Message<Fields>>()
for (const schema of METADATA_RECORDS) {
  byKey.set(schema.key, schema as unknown as Message<Fields>)
  byName.set(schema.name, schema as unknown as Message<Fields>)
}

/** The schema for the api key in a frame; undefined if unknown. */
export function metadataRecordSchema(apiKey: number): Message<Fields> | undefined {
  return byKey.get(apiKey)
}

/** The schema for a type name. */
export function metadataRecordSchemaOf(type: MetadataRecordType): Message<Fields> {
  return byName.get(type)!
}
