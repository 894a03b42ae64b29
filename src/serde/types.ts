/** Types for record keys and values, shared by the CLI, the console and the test controls. */

export type Part = 'key' | 'value'

/** The formats of Kafka's serializers for numbers, such as LongSerializer. */
export type NumberFormat = (typeof NUMBERS)[number]

/** The formats without a schema. 'hex' is an alias of 'bytes', and 'uuid' matches Kafka's UUIDSerializer. */
export type PlainFormat = (typeof PLAIN_FORMATS)[number]

const NUMBERS = ['short', 'integer', 'long', 'float', 'double'] as const
export const PLAIN_FORMATS = ['text', 'json', 'bytes', 'hex', 'base64', ...NUMBERS, 'uuid'] as const

/** How to read bytes. 'auto' tries a schema, a whole number, JSON, text and bytes in this order. */
export type Decoding = 'auto' | 'schema' | PlainFormat

/** A decoded key or value, for display. `toInput` converts it to the input for encoding. */
export interface Content {
  readonly format: Exclude<PlainFormat, 'hex'> | 'AVRO' | 'JSON' | 'PROTOBUF'
  /** The decoded text: hexadecimal for the format 'bytes', and JSON for content with a schema. */
  readonly text: string
  /** The size of the stored bytes. */
  readonly size: number
  /** Whether `text` was truncated. */
  readonly isCut?: boolean | undefined
  /** The schema id with which the bytes begin. Absent if they have no such prefix. */
  readonly schemaId?: number | undefined
  /** The name of the Protobuf message. */
  readonly message?: string | undefined
  /** The reason why decoding in the chosen or detected format failed. */
  readonly problem?: string | undefined
}

/** A key or value to encode. Without `schemaId`, it uses the latest schema of `subject` or of the topic's subject. */
export interface ContentInput {
  readonly format: 'schema' | PlainFormat
  readonly text: string
  readonly subject?: string | undefined
  readonly schemaId?: number | undefined
  readonly message?: string | undefined
}

/** The parts of a record that the codec reads. Headers are included because one may hold the schema id. */
export interface RecordBytes {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[]
}

/** A record with its position in a topic. The timestamp is negative if the record has none. */
export interface PlacedRecord extends RecordBytes {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  /** Set if `timestamp` is rounded. */
  readonly exactTimestamp?: bigint | undefined
}

/** Like `pair[part]`, which takes V8 several times as long once it has seen both names at the same place. */
export function partIn<T>(pair: Readonly<Record<Part, T>>, part: Part): T {
  return part === 'key' ? pair.key : pair.value
}
