/**
 * Well-known messages have a shorter form than an object with their fields, such as the text of a timestamp. The
 * object is always accepted too, and is shown if the form would not give the same bytes again. Only the free-form JSON
 * of a Struct has no such object.
 */
import { ScalarType } from '@bufbuild/protobuf'
import type { FieldType } from '../format.js'
import type { Json } from '../json-text.js'
import { CONTAINER_FORMS } from './container-forms.js'
import { DECIMAL_FORMS } from './decimal-forms.js'
import type { MessageInput } from './message-input.js'
import type { Message, MessageField, MessageType } from './message-types.js'
import type { Display } from './show-message.js'
import { TIME_FORMS } from './time-forms.js'

export interface Form {
  /** The types of the fields 1, 2 and so on. A schema may declare another message under a well-known name. */
  readonly shape: string
  /** Undefined for any JSON. A wrapper takes what its field takes. */
  readonly kind: FieldType['kind'] | 'wrapper' | undefined
  /** The JSON for a template. */
  readonly example: string
  /** A text that looks like JSON is still only a text. */
  readonly takesAnyText?: boolean
  /** Undefined if the message must be shown with its fields. */
  show<T>(message: Message, display: Display<T>): T | undefined
  /** Undefined if `json` is not in this form, but may have the fields of the message. */
  parse(json: Json, type: MessageType, input: MessageInput): Message | undefined
}

const FORMS = new Map(Object.entries({ ...CONTAINER_FORMS, ...DECIMAL_FORMS, ...TIME_FORMS }))
const checked = new WeakMap<MessageType, Form | undefined>()

export function formOf(type: MessageType): Form | undefined {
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
