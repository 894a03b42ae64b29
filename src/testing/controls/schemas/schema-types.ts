/** The public types for formats and schemas. See docs/reference/api.md. */

/** The encoding of a key or value, as in `ottla consume --value-format`. 'schema' uses the topic's subject. */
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

/** The long form of a schema. Set either `file` or `schema`. */
export interface SchemaDetails {
  /** The path or `file:` URL of the schema file. */
  readonly file?: string | { readonly href: string }
  /** The schema itself: as text, or as an object for Avro and JSON Schema. */
  readonly schema?: string | object
  /** The schema's type. By default it is detected from the file extension and the content. */
  readonly type?: 'AVRO' | 'PROTOBUF' | 'JSON'
  /** Additional folders in which imports and named types are searched. */
  readonly importPaths?: readonly string[]
  /** Maps each import `name` to a subject defined earlier in `schemas`. `version` defaults to the latest. */
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version?: number }[]
  /** Registers this version even if it is incompatible with the earlier ones. */
  readonly force?: boolean
}

/** A schema: the path or URL of an .avsc, .proto or .json file, or the schema itself as text or as an object. */
export type SchemaInput = string | SchemaDetails | object

/** A subject in `schemas`, with its versions and its compatibility level. */
export interface SubjectDefinition extends SchemaDetails {
  /** Several versions of the subject, oldest first. Use it instead of `file` or `schema`. */
  readonly versions?: readonly SchemaInput[]
  /** The compatibility level, such as 'FULL' or 'NONE'. */
  readonly compatibility?: string
}

/** Schemas by subject, for example `{ 'orders-value': 'order.avsc' }`. A list has several versions, oldest first. */
export type SchemaDefinitions = Readonly<Record<string, SchemaInput | SubjectDefinition | readonly SchemaInput[]>>

/** How `produce` encodes and `records` decodes keys and values. The names match the flags of `ottla produce`. */
export interface EncodingOptions {
  readonly keyFormat?: ContentFormat
  readonly valueFormat?: ContentFormat
  /** A schema for keys that is used without a registry. The bytes then do not begin with a schema id. */
  readonly keySchema?: SchemaInput
  /** A schema for values that is used without a registry. The bytes then do not begin with a schema id. */
  readonly valueSchema?: SchemaInput
  /** The registry subject for keys. Default: TOPIC-key. */
  readonly keySubject?: string
  /** The registry subject for values. Default: TOPIC-value. */
  readonly valueSubject?: string
  /** The name of the Protobuf message for keys. Default: the first message of the schema. */
  readonly keyMessage?: string
  /** The name of the Protobuf message for values. Default: the first message of the schema. */
  readonly valueMessage?: string
}

export interface WritingOptions extends EncodingOptions {
  /** The version of the key subject to write with. Default: the latest. */
  readonly keyVersion?: number
  /** The version of the value subject to write with. Default: the latest. */
  readonly valueVersion?: number
}

/** Encoding settings for a single record. The options passed to `produce` take precedence over them. */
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

/** The type of the keys and values that `records` returns: `any` with `schemas` or `seed`, otherwise `string`. */
export type ContentWith<Schemas> = [Schemas] extends [never] ? string : ReturnType<JSON['parse']>
