/** The common interface of Avro, JSON Schema and Protobuf. Each format is loaded on first use. */
import type { AllowedTexts, PathStep } from './allowed-texts.js'
import type { Value } from './values.js'

export const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF'] as const
export type SchemaType = (typeof SCHEMA_TYPES)[number]

/** Thrown for a schema, payload or JSON value that is invalid or exceeds a limit. Bad input causes no other error. */
export class FormatError extends Error {
  override readonly name = 'FormatError'
}

export interface ResolvedReference {
  /** The name of the reference in the schema: a type name, a URL or a file name. */
  readonly name: string
  readonly text: string
}

export interface ParseOptions {
  /** All direct and indirect references, in dependency order and without duplicates. */
  readonly references?: readonly ResolvedReference[]
  /** Enables extra checks, such as of Avro defaults. Confluent makes them only when it normalizes a new schema. */
  readonly strict?: boolean
  /** Relaxes the checks, for stored and imported schemas. A JSON schema is then validated only when it is used. */
  readonly lenient?: boolean
}

export interface DecodedPayload {
  /** The payload as compact JSON. It may contain large integers that `JSON.parse` would round. */
  readonly json: string
  /** Protobuf: the full name of the payload's message type. */
  readonly message?: string
}

/** Tags to add to and remove from one record or field, as in `POST /subjects/S/versions/V/tags`. */
export interface TagChange {
  readonly entityType: 'sr_record' | 'sr_field'
  readonly entityPath: string
  readonly add: readonly string[]
  readonly remove: readonly string[]
}

/** Which schema is called 'new' and which 'old' in incompatibility messages. */
export interface SchemaRoles {
  readonly reader: 'new' | 'old'
  readonly writer: 'new' | 'old'
  /** For Avro: write sentences that name the fields, also inside unions, instead of Confluent's messages. */
  readonly namesFields?: boolean
}

/** The kind of value that a field accepts. It guides the conversion of untyped input such as CSV. */
export interface FieldType {
  /**
   * 'symbol' is text with a fixed form, such as a date or an enum name. 'structure' is a list or an object.
   * 'text-union' is a union of text and other types.
   */
  readonly kind: 'text' | 'symbol' | 'integer' | 'decimal' | 'float' | 'boolean' | 'bytes' | 'structure' | 'text-union'
  readonly isNullable: boolean
  /** For a list, the type of its items, if the schema specifies it. */
  readonly items?: FieldType | undefined
  /** For an object that accepts no other fields, its fields by name. */
  readonly fields?: ReadonlyMap<string, unknown> | undefined
  /** Set for a 'symbol' that contains a date. */
  readonly time?: 'date' | 'timestamp' | 'local-timestamp' | undefined
}

export interface ParsedSchema {
  readonly type: SchemaType
  /** The text that Confluent stores and returns. */
  readonly text: string
  /** For subject name strategies: the full name of the Avro record or first Protobuf message, or the JSON title. */
  readonly recordName: string | undefined
  /** Protobuf: the full names of the messages that `encode` accepts. Otherwise empty. */
  readonly messages: readonly string[]
  /** The top-level field names, used to detect conflicts with reserved fields. */
  readonly fieldNames: readonly string[]
  /** The text that Confluent stores with `normalize=true`. */
  normalized(): string
  /** Avro: returns a canonical text that ignores property order and whether references are inlined. */
  identity?(): string
  /** Implements the REST parameter `format`, such as `resolved`. Returns `text` if the value is not supported. */
  formatted(format: string): string
  /** Describes the parts of a valid schema that have no effect, although their author surely meant them to. */
  warnings?(): string[]
  /** Lists the schema's inline tags, each as a TagChange that adds them. */
  inlineTags(): TagChange[]
  /** Returns the schema text with the tag changes applied. */
  withTags(changes: readonly TagChange[]): string
  /** Lists why this schema cannot read `writer`'s data, in Confluent's wording. Empty if they are compatible. */
  incompatibilities(writer: ParsedSchema, roles: SchemaRoles): string[]
  /** Decodes the bytes after the schema id to JSON. `message` is for Protobuf without message indexes. */
  decode(payload: Uint8Array, message?: string): DecodedPayload
  /** Decodes a payload to a typed value. If the payload has all the top-level `fields`, the rest may be skipped. */
  read(payload: Uint8Array, fields?: ReadonlySet<string>, message?: string): Value
  /**
   * Converts a payload that was written with `writer`, a schema of the same type, to one of this schema. Throws
   * FormatError if this schema cannot read it. A format whose payloads name their own fields needs no conversion.
   */
  resolve?(writer: ParsedSchema, payload: Uint8Array, message?: string): Uint8Array
  /** The reverse of `decode`. `message` selects a Protobuf message; the default is the first one. */
  encode(json: string, message?: string, prefix?: Uint8Array): Uint8Array
  /** Whether `encode` writes its `prefix` before the payload, which saves a copy. Other formats ignore the prefix. */
  readonly writesPrefix?: boolean
  /** Returns the type of the field at a path of names, or undefined if the schema does not specify it. */
  fieldType(path: readonly string[], message?: string): FieldType | undefined
  /** Lists the texts that `read` can return at a path, such as the symbols of an enum. */
  allowedTexts(path: readonly PathStep[]): AllowedTexts
  /** Protobuf: returns the message index bytes that precede a payload of this message. */
  indexesOf?(message?: string): Uint8Array
  /** JSON that `encode` accepts, with an example value in each field, for people to fill in. */
  template(message?: string): string
}

export interface Format {
  parse(text: string, options?: ParseOptions): ParsedSchema
}

/** The reason that is reported if two schemas have different formats. */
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

/** Returns the result of `work`, or undefined if it throws FormatError. */
export function unlessInvalid<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (error instanceof FormatError) return undefined
    throw error
  }
}
