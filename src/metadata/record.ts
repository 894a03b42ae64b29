import type * as schemas from '#protocol/internal/metadata-records.js'
import type { ValueOf } from '#protocol/schema.js'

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
