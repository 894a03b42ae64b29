/** What the registry and the codec need from Avro, JSON Schema and Protobuf. A format is loaded on first use. */
import type { Value } from './values.js'

export const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF'] as const
export type SchemaType = (typeof SCHEMA_TYPES)[number]

/** A schema, a payload or a JSON value is invalid or exceeds a limit. Formats throw no other error for bad input. */
export class FormatError extends Error {
  override readonly name = 'FormatError'
}

export interface ResolvedReference {
  /** The name by which the schema refers to it: a type name, a URL or a file name. */
  readonly name: string
  readonly text: string
}

export interface ParseOptions {
  /** Direct and indirect references, each name once, each after the references that it uses itself. */
  readonly references?: readonly ResolvedReference[]
  /** Adds the checks that Confluent makes only for a new schema with `normalize`, such as that of Avro defaults. */
  readonly strict?: boolean
  /** For stored and imported schemas: a JSON schema only has to be JSON until it is compared or encodes a value. */
  readonly lenient?: boolean
}

export interface DecodedPayload {
  /** Compact JSON. Integers keep all their digits, so `JSON.parse` may round them. */
  readonly json: string
  /** Protobuf: the full name of the message that the payload's indexes select. */
  readonly message?: string
}

/** Tags to add to and remove from one record or field, as in `POST /subjects/S/versions/V/tags`. */
export interface TagChange {
  readonly entityType: 'sr_record' | 'sr_field'
  readonly entityPath: string
  readonly add: readonly string[]
  readonly remove: readonly string[]
}

/** The words for the two schemas in the reasons of an incompatibility. */
export interface Roles {
  readonly reader: 'new' | 'old'
  readonly writer: 'new' | 'old'
}

/** What a field takes, for input without types such as CSV. */
export interface FieldType {
  /** A symbol is text of a fixed form, such as a date or the name in an enum. A structure is a list or an object. */
  readonly kind: 'text' | 'symbol' | 'integer' | 'decimal' | 'float' | 'boolean' | 'structure'
  readonly isNullable: boolean
}

export interface ParsedSchema {
  readonly type: SchemaType
  /** The text that Confluent stores and returns. */
  readonly text: string
  /** For subject name strategies: the full name of the Avro record or first Protobuf message, or the JSON title. */
  readonly recordName: string | undefined
  /** Protobuf: the full names of the messages that `encode` accepts. Otherwise empty. */
  readonly messages: readonly string[]
  /** The names of the top-level fields, for the check of reserved fields. */
  readonly fieldNames: readonly string[]
  /** The text that Confluent stores with `normalize=true`. */
  normalized(): string
  /** Avro: a text that is equal for schemas that differ only in the order of properties or in the use of references. */
  identity?(): string
  /** The text for the `format` parameter (`resolved`, `serialized`, `ignore_extensions`). Others give `text`. */
  formatted(format: string): string
  /** The tags in the text, as the changes that would add them. */
  inlineTags(): TagChange[]
  /** The text with changed inline tags. */
  withTags(changes: readonly TagChange[]): string
  /** Confluent's messages on why this schema cannot read data of `writer`; empty if it can. */
  incompatibilities(writer: ParsedSchema, roles: Roles): string[]
  /** `payload` follows the magic byte and the schema id. In Protobuf it starts with the message indexes. */
  decode(payload: Uint8Array): DecodedPayload
  /** What `decode` prints, with its types. If it has all `fields` at its top, it may lack the others, to save time. */
  read(payload: Uint8Array, fields?: ReadonlySet<string>): Value
  /** The reverse of `decode`. `message` selects a Protobuf message; the default is the first one. */
  encode(json: string, message?: string): Uint8Array
  /** The type of the field with these names from the top down. Undefined if the schema does not give it one. */
  fieldType(path: readonly string[], message?: string): FieldType | undefined
  /** Protobuf: the indexes with which a payload of this message begins. */
  indexesOf?(message?: string): Uint8Array
  /** JSON that `encode` accepts, with an example value in each field, for people to fill in. */
  template(message?: string): string
}

export interface Format {
  parse(text: string, options?: ParseOptions): ParsedSchema
}

/** The only incompatibility between schemas of two formats. */
export const DIFFERENT_TYPE = 'Incompatible because of different schema type'

const LOADERS: Record<SchemaType, () => Promise<Format>> = {
  AVRO: async () => (await import('./avro/avro-format.js')).avroFormat,
  JSON: async () => (await import('./json/json-format.js')).jsonFormat,
  PROTOBUF: async () => (await import('./protobuf/format.js')).protobufFormat,
}

export function isSchemaType(name: string): name is SchemaType {
  return (SCHEMA_TYPES as readonly string[]).includes(name)
}

export async function loadFormat(type: SchemaType): Promise<Format> {
  if (!isSchemaType(type)) throw new FormatError(`Invalid schema type ${type}`)
  return LOADERS[type]()
}
