/** Converts JSON to a message. A value that its field cannot store exactly causes an error with the field path. */
import { ScalarType } from '@bufbuild/protobuf'
import { labelledBytes } from '../exact-values.js'
import { FormatError } from '../format.js'
import { excerpt, type Json, type JsonMap, parseJson } from '../json-text.js'
import { formOf } from './forms.js'
import { checkNesting, LISTED_NAMES_MAX, PAYLOAD_NESTING_MAX, type Spend } from './limits.js'
import {
  type Element,
  type MessageData,
  type MessageField,
  type MessageType,
  messageWith,
  type Scalar,
  UNKNOWN_FIELDS,
} from './message-types.js'
import { readMessage } from './read-message.js'
import { enumNumber, Mismatch, scalarValue } from './scalar-input.js'

const FREE_VALUE = 'google.protobuf.Value'

export class MessageInput {
  readonly #spend: Spend
  readonly #path: (string | number)[] = []
  #depth = 0

  constructor(spend: Spend) {
    this.#spend = spend
  }

  message(type: MessageType, given: Json): MessageData {
    checkNesting(++this.#depth, PAYLOAD_NESTING_MAX)
    this.#spend(type.cost)
    const form = formOf(type)
    const json = form?.takesAnyText || this.#depth === 1 ? given : this.#unquoted(given)
    const message = form?.parse(json, type, this) ?? this.members(type, json)
    this.#depth--
    return message
  }

  /** Reads a message in its generic form, one JSON property per field, even if the type has a special JSON form. */
  members(type: MessageType, json: Json): MessageData {
    if (!(json instanceof Map)) this.fail(`expected an object with the fields of ${type.name}`)
    const message = messageWith(type)
    // The name under which each field was given, by its index, and the same for each oneof.
    const given = new Array<string | undefined>(type.fields.length)
    let oneofs: Map<string, string> | undefined
    for (const [name, member] of json) {
      this.#path.push(name)
      const field = type.byName.get(name)
      if (field !== undefined) {
        const isSet = member !== null || (field.kind === 'single' && holdsNull(field))
        if (given[field.index] !== undefined) this.fail(`the field is also given as "${given[field.index]}"`)
        given[field.index] = name
        if (isSet && field.oneof !== undefined) {
          oneofs ??= new Map()
          const other = oneofs.get(field.oneof)
          if (other !== undefined) this.fail(`only one field of the oneof ${field.oneof} may be set, and "${other}" is`)
          oneofs.set(field.oneof, name)
        }
        if (isSet) message.values[field.index] = this.field(field, type, member)
      } else if (name === UNKNOWN_FIELDS) message.unknown = this.#unknown(type, member)
      else this.fail(`the field ${excerpt(name)} is unknown; ${fieldsOf(type)}`)
      this.#path.pop()
    }
    for (const { isRequired, index, jsonName } of type.fields) {
      if (isRequired && message.values[index] === undefined) this.fail('the required field is missing', jsonName)
    }
    return message
  }

  field(field: MessageField, owner: MessageType, given: Json): MessageData['values'][number] {
    if (field.kind === 'single') return this.#item(field, owner, given)
    const json = this.#unquoted(given)
    if (field.kind === 'map') {
      return json instanceof Map ? this.#entries(field, owner, json) : this.fail('expected an object')
    }
    if (!Array.isArray(json)) this.fail('expected an array')
    return json.map((item, index) => this.at(index, () => this.#item(field, owner, item)))
  }

  at<T>(key: string | number, convert: () => T): T {
    this.#path.push(key)
    const result = convert()
    this.#path.pop()
    return result
  }

  fail(problem: string, ...inner: string[]): never {
    const path = [...this.#path, ...inner].join('/')
    throw new FormatError(`The value does not match the schema at /${path}: ${problem}`)
  }

  #entries(field: MessageField, owner: MessageType, json: JsonMap): Map<Scalar, Element> {
    const entries = new Map<Scalar, Element>()
    for (const [name, item] of json) {
      this.#path.push(name)
      const key = this.#checked(scalarValue(field.mapKey!, name))
      if (entries.has(key)) this.fail('the map has this key twice')
      entries.set(key, this.#item(field, owner, item))
      this.#path.pop()
    }
    return entries
  }

  #item(field: MessageField, owner: MessageType, json: Json): Element {
    if (field.kind !== 'single') this.#spend(1)
    if (json === null && !holdsNull(field)) this.fail('expected a value other than null')
    if (field.message !== undefined) return this.message(owner.all.of(field.message), json)
    if (field.enumType !== undefined) return this.#checked(enumNumber(field.enumType, json))
    const isRawText = field.scalar === ScalarType.STRING && !field.isUtf8 && json instanceof Map && json.has('hex')
    const scalar = isRawText ? ScalarType.BYTES : field.scalar!
    return this.#checked(scalarValue(scalar, scalar === ScalarType.BYTES ? this.#unquoted(json) : json))
  }

  #unknown(type: MessageType, json: Json): MessageData['unknown'] {
    const bytes = labelledBytes(this.#unquoted(json), false)
    if (typeof bytes !== 'object') this.fail(bytes ?? 'expected {"hex": "..."}')
    const bare = { ...type, fields: [], byNumber: new Map(), cost: 0 }
    const { unknown } = this.#within(() => readMessage(bare, bytes, this.#spend, this.#depth))
    const known = unknown?.find(({ number }) => type.byNumber.has(number))
    if (known !== undefined)
      this.fail(`the schema knows field ${known.number}: ${type.byNumber.get(known.number)!.name}`)
    return unknown
  }

  /** Parses a string that contains a JSON object or array, as CSV cells do. Other values stay unchanged. */
  #unquoted(json: Json): Json {
    if (typeof json !== 'string' || !/^\s*[[{]/.test(json)) return json
    this.#spend(json.length / 32)
    return this.#within(() => parseJson(json, { uniqueKeys: true }))
  }

  #within<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      if (error instanceof FormatError) this.fail(error.message)
      throw error
    }
  }

  #checked(value: Scalar | Mismatch): Scalar {
    return value instanceof Mismatch ? this.fail(value.text) : value
  }
}

/** Whether this field can store JSON null as a value. For most fields, null means "not set". */
function holdsNull(field: MessageField): boolean {
  return field.enumType?.isNull ?? field.message?.typeName === FREE_VALUE
}

function fieldsOf({ name, fields }: MessageType): string {
  const names = fields.slice(0, LISTED_NAMES_MAX).map(({ jsonName }) => jsonName)
  return `${name} has ${names.join(', ') || 'no fields'}${fields.length > names.length ? ', ...' : ''}`
}
