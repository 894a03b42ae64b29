/**
 * Describes messages for our own encoder and decoder. The converters of the Protobuf library cannot be used for
 * payloads: they round numbers, sort the numeric keys of maps, and drop unknown fields.
 */

import {
  type DescEnum,
  type DescExtension,
  type DescField,
  type DescMessage,
  type Registry,
  ScalarType,
} from '@bufbuild/protobuf'
import { protoCamelCase } from '@bufbuild/protobuf/reflect'
import { WireType } from '@bufbuild/protobuf/wire'
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt'
import { groupBy } from '../../../base/lists.js'
import { FormatError } from '../format.js'
import { NAME_LENGTH_MAX } from './limits.js'
import { wireTypeOf } from './wire.js'

/** Long names enlarge the JSON output, so each run of this many characters counts toward PAYLOAD_VALUES_MAX. */
const CHARACTERS_PER_VALUE = 32
/** The JSON property that holds the raw bytes of unknown fields. */
export const UNKNOWN_FIELDS = '@unknown'
const NO_BYTES = Buffer.alloc(0)

/** A scalar value. 64-bit integers are bigints, enums are numbers, and a non-UTF-8 proto2 string is a Buffer. */
export type Scalar = boolean | number | bigint | string | Buffer
export type Element = Scalar | MessageData

/** A message in memory: the intermediate form between bytes and JSON. */
export interface MessageData {
  readonly type: MessageType
  /** The values by field index. A field that is not set has undefined. */
  readonly values: (Element | Element[] | Map<Scalar, Element> | undefined)[]
  /** The unknown fields, as raw bytes that include the tag. */
  unknown: { readonly number: number; readonly bytes: Uint8Array }[] | undefined
}

export interface MessageType {
  readonly name: string
  /** All fields and extensions, ordered by number. */
  readonly fields: readonly MessageField[]
  readonly byNumber: ReadonlyMap<number, MessageField>
  /** The fields by their .proto names and by their JSON names. */
  readonly byName: ReadonlyMap<string, MessageField>
  /** The cost of an empty message, counted against the limit on values in a payload. */
  readonly cost: number
  readonly all: MessageTypes
}

export interface MessageField {
  readonly index: number
  readonly number: number
  readonly name: string
  readonly jsonName: string
  readonly kind: 'single' | 'list' | 'map'
  /** The scalar type of the value or of each list item. It is INT32 for enums, and undefined for messages. */
  readonly scalar: ScalarType | undefined
  readonly enumType: ProtoEnum | undefined
  readonly message: DescMessage | undefined
  readonly mapKey: ScalarType | undefined
  /** The wire type of a single, unpacked item. */
  readonly wireType: WireType
  readonly oneof: string | undefined
  /** Whether the field has implicit presence. If so, its zero value is displayed but not encoded. */
  readonly isImplicit: boolean
  readonly isRequired: boolean
  readonly isPacked: boolean
  readonly isUtf8: boolean
  /** How much one item counts toward the payload's value limit. Enums with long names count as more than 1. */
  readonly cost: number
}

export interface ProtoEnum {
  readonly name: string
  /** The name of each number. If a number has aliases, the first name is used. */
  readonly names: ReadonlyMap<number, string>
  readonly numbers: ReadonlyMap<string, number>
  /** Whether this is `google.protobuf.NullValue`, which is null in JSON. */
  readonly isNull: boolean
  readonly cost: number
}

/** The types of one schema. Each is prepared when it is first used. */
export class MessageTypes {
  readonly #registry: Registry
  readonly #messages = new Map<DescMessage, MessageType>()
  readonly #enums = new Map<DescEnum, ProtoEnum>()
  readonly #extensions: ReadonlyMap<DescMessage, DescExtension[]>

  constructor(registry: Registry) {
    this.#registry = registry
    const extensions = [...registry].filter(type => type.kind === 'extension')
    this.#extensions = groupBy(extensions, ({ extendee }) => extendee)
  }

  named(name: string): MessageType | undefined {
    const message = this.#registry.getMessage(name)
    return message && this.of(message)
  }

  of(message: DescMessage): MessageType {
    let type = this.#messages.get(message)
    if (type === undefined) {
      type = this.#message(message)
      this.#messages.set(message, type)
    }
    return type
  }

  #message(message: DescMessage): MessageType {
    const names = new Map<DescField | DescExtension, string>()
    const taken = new Set(message.fields.map(({ name }) => name))
    for (const field of message.fields) {
      const jsonName = field.jsonName || protoCamelCase(field.name)
      if (jsonName.length > NAME_LENGTH_MAX) throw new FormatError(`The JSON name of ${field.name} is too long`)
      names.set(field, taken.has(jsonName) ? field.name : jsonName)
      taken.add(jsonName)
    }
    const numbers = new Set(message.fields.map(({ number }) => number))
    for (const extension of this.#extensions.get(message) ?? []) {
      if (!numbers.has(extension.number)) names.set(extension, `[${extension.typeName}]`)
      numbers.add(extension.number)
    }
    const fields = [...names]
      .sort(([a], [b]) => a.number - b.number)
      .map(([field, jsonName], index) => this.#field(field, jsonName, index))
    return {
      name: message.typeName,
      fields,
      byNumber: new Map(fields.map(field => [field.number, field])),
      byName: new Map(fields.flatMap(field => [field.name, field.jsonName].map(name => [name, field]))),
      cost: fields.reduce(
        (sum, field) => sum + field.cost + Math.floor(field.jsonName.length / CHARACTERS_PER_VALUE),
        1,
      ),
      all: this,
    }
  }

  #field(field: DescField | DescExtension, jsonName: string, index: number): MessageField {
    const enumType = field.enum && this.#enum(field.enum)
    const scalar = enumType ? ScalarType.INT32 : field.scalar
    const kind = field.fieldKind === 'list' || field.fieldKind === 'map' ? field.fieldKind : 'single'
    const isGroup = 'delimitedEncoding' in field && field.delimitedEncoding
    const wireType = isGroup ? WireType.StartGroup : wireTypeOf(scalar ?? ScalarType.BYTES)
    const isField = field.kind === 'field'
    return {
      index,
      number: field.number,
      name: isField ? field.name : jsonName,
      jsonName,
      kind,
      scalar,
      enumType,
      message: field.message,
      mapKey: field.fieldKind === 'map' ? field.mapKey : undefined,
      wireType,
      oneof: field.oneof?.name,
      isImplicit: isField && (kind !== 'single' || field.presence === FeatureSet_FieldPresence.IMPLICIT),
      isRequired: field.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED,
      isPacked: field.fieldKind === 'list' && field.packed && !isGroup && wireType !== WireType.LengthDelimited,
      isUtf8: field.utf8Validation,
      cost: enumType?.cost ?? 1,
    }
  }

  #enum(type: DescEnum): ProtoEnum {
    if (!this.#enums.has(type)) {
      const { typeName, values } = type
      const longest = values.reduce((length, { name }) => Math.max(length, name.length), 1)
      this.#enums.set(type, {
        name: typeName,
        names: new Map(values.toReversed().map(({ number, name }) => [number, name])),
        numbers: new Map(values.map(({ number, name }) => [name, number])),
        isNull: typeName === 'google.protobuf.NullValue',
        cost: Math.ceil(longest / CHARACTERS_PER_VALUE),
      })
    }
    return this.#enums.get(type)!
  }
}

export function messageWith(type: MessageType, values: MessageData['values'] = []): MessageData {
  return { type, values, unknown: undefined }
}

/** Returns a scalar type's default value, which applies if the field is absent from the payload. */
export function zeroOf(scalar: ScalarType): Scalar {
  switch (scalar) {
    case ScalarType.STRING:
      return ''
    case ScalarType.BYTES:
      return NO_BYTES
    case ScalarType.BOOL:
      return false
    case ScalarType.INT64:
    case ScalarType.UINT64:
    case ScalarType.SINT64:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return 0n
    default:
      return 0
  }
}
