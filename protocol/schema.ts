/**
 * Messages as data. Each message is declared once with these functions. TypeScript infers its types from the
 * declaration, and codec.ts compiles its codecs from it, one per version, on first use.
 *
 * Every field has three type parameters: `Out` is the decoded type, `In` is the type for encoding (fields with a
 * default are optional), and `Optional` says whether the field itself may be omitted when encoding.
 */
import type { Long } from './records/long.js'

export type FieldKind =
  | 'bool'
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'uint32'
  | 'int64'
  | 'int64Unbounded'
  | 'int64Clamped'
  | 'int64Rounded'
  | 'int64Exact'
  | 'int64Long'
  | 'float64'
  | 'string'
  | 'bytes'
  | 'records'
  | 'uuid'
  | 'array'
  | 'struct'

/** An inclusive range of versions. In an empty range, `from` is greater than `to`. */
export interface VersionRange {
  readonly from: number
  readonly to: number
}

/** A field's definition, as the codec compiler reads it. All ranges refer to message versions. */
export interface FieldSpec {
  readonly kind: FieldKind
  readonly versions: VersionRange
  readonly nullableVersions: VersionRange
  /** The versions in which the field is a tagged field with the number `tag`. */
  readonly taggedVersions: VersionRange
  readonly tag: number
  /** The versions in which the field uses the compact encoding, provided that the message is flexible. */
  readonly compactVersions: VersionRange
  /** The field's default. `undefined` selects the type's zero value: 0, false, '', [] and so on. */
  readonly defaultValue: unknown
  readonly element: FieldSpec | null
  readonly fields: Fields | null
}

/** One field of a message. Immutable: every method returns a new field. */
export interface Field<Out, In = Out, Optional extends boolean = false> {
  readonly spec: FieldSpec
  /** The versions that have the field ('3+', '0-12', '4'). In other versions, decoding returns the default. */
  versions(range: string): Field<Out, In, true>
  /** Allows null in these versions; by default, in all versions of the field. */
  nullable(range?: string): Field<Out | null, In | null, Optional>
  /** Makes this a tagged field. A tagged field is not encoded if it has its default value. */
  tagged(tag: number, range?: string): Field<Out, In, true>
  default(value: Out): Field<Out, In, true>
  /** Disables the compact encoding, even in flexible versions. The request header's client id needs this. */
  neverCompact(): Field<Out, In, Optional>
  /** These properties only carry the type parameters. They have no values. */
  readonly _out?: Out
  readonly _in?: In
  readonly _optional?: Optional
}

// biome-ignore lint/suspicious/noExplicitAny: the shape of any field at all
export type AnyField = Field<any, any, boolean>
export type Fields = { readonly [name: string]: AnyField }

type OutOfField<F> = F extends Field<infer Out, infer _In, infer _Optional> ? Out : never
type InOfField<F> = F extends Field<infer _Out, infer In, infer _Optional> ? In : never
type RequiredKeys<F extends Fields> = {
  // biome-ignore lint/suspicious/noExplicitAny: matches any value type
  [K in keyof F]: F[K] extends Field<any, any, false> ? K : never
}[keyof F]

/** A tagged field that is not in the schema. It is kept, so that decoding and encoding do not lose it. */
export interface UnknownTaggedField {
  readonly tag: number
  readonly data: Uint8Array
}

/** A decoded message with the fields of all versions. Fields absent from its version get their defaults. */
export type DecodedFields<F extends Fields> = { -readonly [K in keyof F]: OutOfField<F[K]> } & {
  unknownTaggedFields?: UnknownTaggedField[]
}
/** A message for encoding. Fields with a default, a tag or a version range are optional. */
export type Encodable<F extends Fields> = { readonly [K in RequiredKeys<F>]: InOfField<F[K]> } & {
  readonly [K in Exclude<keyof F, RequiredKeys<F>>]?: InOfField<F[K]> | undefined
} & { readonly unknownTaggedFields?: UnknownTaggedField[] }

const ALL_VERSIONS: VersionRange = { from: 0, to: 32767 }
const NO_VERSIONS: VersionRange = { from: 1, to: 0 }

/** Parses '3+', '0-12', '4' or 'none'. */
function versionRange(text: string): VersionRange {
  if (text === 'none') return NO_VERSIONS
  const match = /^(\d+)(?:(\+)|-(\d+))?$/.exec(text)
  if (match === null) throw new Error(`not a version range: '${text}'; allowed: 'none', '4', '3+', '0-12'`)
  const from = Number(match[1])
  if (match[2] !== undefined) return { from, to: ALL_VERSIONS.to }
  return { from, to: match[3] === undefined ? from : Number(match[3]) }
}

export function inRange(range: VersionRange, version: number): boolean {
  return version >= range.from && version <= range.to
}

/** Implements `Field` as a class, because creating closures for thousands of fields would slow down startup. */
class DeclaredField<Out, In, Optional extends boolean> implements Field<Out, In, Optional> {
  readonly spec: FieldSpec

  constructor(spec: FieldSpec) {
    this.spec = spec
  }

  versions(range: string): Field<Out, In, true> {
    return field({ ...this.spec, versions: versionRange(range) })
  }

  nullable(range?: string): Field<Out | null, In | null, Optional> {
    return field({ ...this.spec, nullableVersions: range === undefined ? ALL_VERSIONS : versionRange(range) })
  }

  tagged(tag: number, range?: string): Field<Out, In, true> {
    return field({ ...this.spec, tag, taggedVersions: range === undefined ? ALL_VERSIONS : versionRange(range) })
  }

  default(value: Out): Field<Out, In, true> {
    return field({ ...this.spec, defaultValue: value })
  }

  neverCompact(): Field<Out, In, Optional> {
    return field({ ...this.spec, compactVersions: NO_VERSIONS })
  }
}

function field<Out, In, Optional extends boolean>(spec: FieldSpec): Field<Out, In, Optional> {
  return new DeclaredField(spec)
}

function plain(kind: FieldKind, element: FieldSpec | null, fields: Fields | null): FieldSpec {
  return {
    kind,
    versions: ALL_VERSIONS,
    nullableVersions: NO_VERSIONS,
    taggedVersions: NO_VERSIONS,
    tag: -1,
    compactVersions: ALL_VERSIONS,
    defaultValue: undefined,
    element,
    fields,
  }
}

export const bool: Field<boolean> = field(plain('bool', null, null))
export const int8: Field<number> = field(plain('int8', null, null))
export const int16: Field<number> = field(plain('int16', null, null))
export const uint16: Field<number> = field(plain('uint16', null, null))
export const int32: Field<number> = field(plain('int32', null, null))
export const uint32: Field<number> = field(plain('uint32', null, null))
/** A 64-bit integer as a number. Decoding rejects unsafe integers, so use it only for values that brokers choose. */
export const int64: Field<number> = field(plain('int64', null, null))
/** A 64-bit integer for which INT64_MAX is a valid value, represented as Infinity. */
export const int64Unbounded: Field<number> = field(plain('int64Unbounded', null, null))
/** A 64-bit integer that may hold any value. Beyond 2^53 it is decoded as the nearest safe integer. */
export const int64Clamped: Field<number> = field(plain('int64Clamped', null, null))
/** A record's timestamp or producer id, which may hold any value. Beyond 2^53 it is decoded as the nearest number. */
export const int64Rounded: Field<number> = field(plain('int64Rounded', null, null))
/** A 64-bit integer as a bigint, for values such as hashes that must not be rounded. */
export const int64Exact: Field<bigint> = field(plain('int64Exact', null, null))
/** A 64-bit integer that a client chooses and must get back unchanged. Beyond 2^53 it is a bigint. */
export const int64Long: Field<Long> = field(plain('int64Long', null, null))
export const float64: Field<number> = field(plain('float64', null, null))
export const string: Field<string> = field(plain('string', null, null))
/** A byte field, decoded as a view into the frame. Copy the bytes if they must outlive the frame. */
export const bytes: Field<Uint8Array> = field(plain('bytes', null, null))
/** Record batches, decoded as a view into the frame. Copy them if they must outlive the frame. */
export const records: Field<Uint8Array> = field(plain('records', null, null))
/** 16 bytes, represented like Kafka prints them: URL-safe base64 without padding, 22 characters. */
export const uuid: Field<string> = field(plain('uuid', null, null))

export const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA'

/** A list of elements of one type. */
export function array<Out, In>(element: Field<Out, In, boolean>): Field<Out[], readonly In[]> {
  return field(plain('array', element.spec, null))
}

/** A group of fields. If it is nullable, an int8 precedes it: -1 for null, 1 otherwise. */
export function struct<const F extends Fields>(fields: F): Field<DecodedFields<F>, Encodable<F>> {
  return field(plain('struct', null, fields))
}

/** A stand-alone message: a header, a record in a log, or a structure of the consumer protocol. */
export interface Message<F extends Fields = Fields> {
  readonly name: string
  /** The API key or record type of the message; -1 if it has none. */
  readonly key: number
  readonly versions: VersionRange
  readonly flexible: VersionRange
  readonly fields: F
}

export type ListenerKind = 'broker' | 'controller'

/** The definition of a Kafka API: its key, its versions, and its request and response schemas. */
export interface Api<Q extends Fields = Fields, R extends Fields = Fields> {
  readonly key: number
  readonly name: string
  readonly versions: VersionRange
  readonly flexible: VersionRange
  /** The kinds of listener that serve this API. */
  readonly listeners: readonly ListenerKind[]
  /** Whether the highest version is unstable, and so is offered only if unstable versions are enabled. */
  readonly latestVersionUnstable: boolean
  readonly request: Message<Q>
  readonly response: Message<R>
}

/** The decoded request of an API. */
export type RequestOf<A> = A extends Api<infer Q, infer _R> ? DecodedFields<Q> : never
/** The response that a handler returns. */
export type ResponseOf<A> = A extends Api<infer _Q, infer R> ? Encodable<R> : never
/** The request that a client passes for encoding. */
export type RequestInputOf<A> = A extends Api<infer Q, infer _R> ? Encodable<Q> : never
/** The decoded response that a client receives. */
export type ResponseOutputOf<A> = A extends Api<infer _Q, infer R> ? DecodedFields<R> : never
/** A decoded stand-alone message. */
export type ValueOf<M> = M extends Message<infer F> ? DecodedFields<F> : never
/** A stand-alone message for encoding. */
export type InputOf<M> = M extends Message<infer F> ? Encodable<F> : never

export interface ApiDefinition<Q extends Fields, R extends Fields> {
  readonly key: number
  readonly name: string
  readonly versions: string
  readonly flexible: string
  readonly listeners: readonly ListenerKind[]
  readonly latestVersionUnstable?: boolean
  readonly request: () => Q
  readonly response: () => R
}

/** A request or response. Its fields are created on first use, because a start needs only a few APIs. */
class ApiMessage<F extends Fields> implements Message<F> {
  readonly name: string
  readonly key: number
  readonly versions: VersionRange
  readonly flexible: VersionRange
  readonly #declare: () => F
  #fields: F | null = null

  constructor({ name, key, versions, flexible }: Omit<Message, 'fields'>, declare: () => F) {
    this.name = name
    this.key = key
    this.versions = versions
    this.flexible = flexible
    this.#declare = declare
  }

  get fields(): F {
    return (this.#fields ??= this.#declare())
  }
}

/** Declares an API: key, versions, request and response. */
export function api<const Q extends Fields, const R extends Fields>(definition: ApiDefinition<Q, R>): Api<Q, R> {
  const { key, name, request, response } = definition
  const versions = versionRange(definition.versions)
  const flexible = versionRange(definition.flexible)
  return {
    key,
    name,
    versions,
    flexible,
    listeners: definition.listeners,
    latestVersionUnstable: definition.latestVersionUnstable ?? false,
    request: new ApiMessage({ name: `${name}Request`, key, versions, flexible }, request),
    response: new ApiMessage({ name: `${name}Response`, key, versions, flexible }, response),
  }
}

export interface MessageDefinition<F extends Fields> {
  readonly name: string
  readonly key?: number
  readonly versions: string
  readonly flexible: string
  readonly fields: F
}

/** Declares a stand-alone message. */
export function message<const F extends Fields>(definition: MessageDefinition<F>): Message<F> {
  return {
    name: definition.name,
    key: definition.key ?? -1,
    versions: versionRange(definition.versions),
    flexible: versionRange(definition.flexible),
    fields: definition.fields,
  }
}

/** Declares the key of a coordinator record. It takes its name and record type from the record's value. */
export function recordKey<const F extends Fields>(value: Message, fields: F): Message<F> {
  const name = value.name.replace(/Value$/, 'Key')
  return message({ name, key: value.key, versions: '0', flexible: 'none', fields })
}
