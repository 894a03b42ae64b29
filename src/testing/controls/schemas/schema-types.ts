/** The public types for formats and schemas. See docs/reference/api.md. */

/** 'schema' is the topic's subject. The others are the formats of `ottla consume`. */
export type ContentFormat =
  | 'auto'
  | 'schema'
  | 'text'
  | 'json'
  | 'bytes'
  | 'hex'
  | 'base64'
  | 'short'
  | 'integer'
  | 'long'
  | 'float'
  | 'double'
  | 'uuid'

/** A schema with details. It has either `file` or `schema`. */
export interface SchemaDetails {
  /** A path, or a `file:` URL. */
  readonly file?: string | { readonly href: string }
  /** The text, or the object of an Avro schema or a JSON Schema. */
  readonly schema?: string | object
  /** By default the extension and the content decide. */
  readonly type?: 'AVRO' | 'PROTOBUF' | 'JSON'
  /** Further folders for imports and named types. */
  readonly importPaths?: readonly string[]
  /** Earlier subjects of `schemas`, instead of files. `version` counts their versions there; by default the last. */
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version?: number }[]
}

/** The path or URL of an .avsc, .proto or .json file, the text of a schema, or its object. */
export type SchemaInput = string | SchemaDetails | object

export interface SubjectDefinition extends SchemaDetails {
  /** Oldest first, instead of `file` or `schema`. */
  readonly versions?: readonly SchemaInput[]
  /** The compatibility level, such as 'FULL' or 'NONE'. */
  readonly compatibility?: string
}

/** Schemas by subject, for example `{ 'orders-value': 'order.avsc' }`. A list has several versions, oldest first. */
export type SchemaDefinitions = Readonly<Record<string, SchemaInput | SubjectDefinition | readonly SchemaInput[]>>

/** The options of `produce` and `records` that have the names of the flags of `ottla produce` and `ottla consume`. */
export interface EncodingOptions {
  readonly keyFormat?: ContentFormat
  readonly valueFormat?: ContentFormat
  /** A schema that needs no registry. Its records do not begin with a schema id. */
  readonly keySchema?: SchemaInput
  readonly valueSchema?: SchemaInput
  /** By default TOPIC-key and TOPIC-value. */
  readonly keySubject?: string
  readonly valueSubject?: string
  /** The Protobuf message; by default the first one of the schema. */
  readonly keyMessage?: string
  readonly valueMessage?: string
}

export interface WritingOptions extends EncodingOptions {
  /** The version of the subject; by default the latest. */
  readonly keyVersion?: number
  readonly valueVersion?: number
}

/** How one record is written, unless the options of the call say otherwise. */
export interface RecordEncoding {
  readonly keyFormat?: Exclude<ContentFormat, 'auto'> | undefined
  readonly valueFormat?: Exclude<ContentFormat, 'auto'> | undefined
  readonly keySubject?: string | undefined
  readonly valueSubject?: string | undefined
  readonly keySchemaId?: number | undefined
  readonly valueSchemaId?: number | undefined
  readonly keyMessage?: string | undefined
  readonly valueMessage?: string | undefined
}

/** The type of the keys and values that `records` returns: text, or anything if there is the argument `schemas`. */
export type ContentWith<Schemas> = [Schemas] extends [never] ? string : ReturnType<JSON['parse']>
