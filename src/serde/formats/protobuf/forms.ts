/**
 * A form is the short JSON notation of a well-known message, such as ISO 8601 text for a Timestamp. Input may also be
 * an object with the message's fields. Output falls back to that object if the form would not encode to the same bytes.
 * Struct, Value and ListValue always use their form.
 */
import { ScalarType } from '@bufbuild/protobuf'
import type { FieldType } from '../format.js'
import type { Json } from '../json-text.js'
import { CONTAINER_FORMS } from './container-forms.js'
import { DECIMAL_FORMS } from './decimal-forms.js'
import type { MessageInput } from './message-input.js'
import type { MessageData, MessageField, MessageType } from './message-types.js'
import type { Display } from './show-message.js'
import { TIME_FORMS } from './time-forms.js'

export interface JsonForm {
  /** The expected field types, in order. A message with the same name but other fields does not get this form. */
  readonly shape: string
  /** The kind of JSON that the form accepts. Undefined means any; 'wrapper' means the wrapped field's kind. */
  readonly kind: FieldType['kind'] | 'wrapper' | undefined
  /** An example value as JSON, used in templates. */
  readonly example: string
  /** Whether strings are taken literally, even if they look like a JSON object or array. */
  readonly takesAnyText?: boolean
  /** Converts a message to its short JSON form. Returns undefined to fall back to an object with all fields. */
  show<T>(message: MessageData, display: Display<T>): T | undefined
  /** Parses the short form. Returns undefined if `json` should be read as an object of fields instead. */
  parse(json: Json, type: MessageType, input: MessageInput): MessageData | undefined
}

const FORMS = new Map(Object.entries({ ...CONTAINER_FORMS, ...DECIMAL_FORMS, ...TIME_FORMS }))
const checked = new WeakMap<MessageType, JsonForm | undefined>()

export function formOf(type: MessageType): JsonForm | undefined {
  const form = FORMS.get(type.name)
  if (form === undefined) return undefined
  if (!checked.has(type)) checked.set(type, type.fields.map(shapeOf).join(' ') === form.shape ? form : undefined)
  return checked.get(type)
}

function shapeOf({ index, number, kind, scalar, message, isImplicit, oneof }: MessageField): string {
  if (number !== index + 1 || !(isImplicit || oneof !== undefined)) return '?'
  const name = message?.name ?? ScalarType[scalar!].toLowerCase()
  return `${name}${oneof === undefined ? { single: '', list: '[]', map: '{}' }[kind] : '|'}`
}
