import { ScalarType } from '@bufbuild/protobuf'
import type { FieldType } from '../format.js'
import { formOf } from './forms.js'
import type { MessageField, MessageType } from './message-types.js'

type Kind = FieldType['kind']

/** The kind of field for each scalar type. Types that are not listed are integers. */
const SCALAR_KINDS = new Map<ScalarType | undefined, Kind>([
  [ScalarType.STRING, 'text'],
  [ScalarType.BYTES, 'bytes'],
  [ScalarType.BOOL, 'boolean'],
  [ScalarType.FLOAT, 'float'],
  [ScalarType.DOUBLE, 'float'],
])

const TIMES = new Map<string, FieldType['time']>([
  ['google.type.Date', 'date'],
  ['google.protobuf.Timestamp', 'timestamp'],
])

/** Returns the type of the field at `path`. Optional fields with presence are nullable: null leaves them unset. */
export function protobufFieldType(root: MessageType, path: readonly string[]): FieldType | undefined {
  let message: MessageType | undefined = root
  let map: MessageField | undefined
  let result = withKind(messageKind(root), false)
  for (const name of path) {
    if (message?.name === 'google.type.Money' && name === 'amount') {
      result = withKind('decimal', false)
      message = undefined
      continue
    }
    const field: MessageField | undefined = map ?? message?.byName.get(name)
    if (field === undefined) return undefined
    const isItem: boolean = map !== undefined || field.kind === 'single'
    const itemMessage: MessageType | undefined = field.message ? root.all.of(field.message) : undefined
    const itemKind = itemMessage ? messageKind(itemMessage) : scalarKind(field)
    message = isItem ? itemMessage : undefined
    result = withKind(isItem ? itemKind : 'structure', !field.isImplicit && !field.isRequired)
    if (result !== undefined && field.kind === 'list') result = { ...result, items: withKind(itemKind, false) }
    map = !isItem && field.kind === 'map' ? field : undefined
  }
  if (result === undefined || message === undefined) return result
  return formOf(message) ? { ...result, time: TIMES.get(message.name) } : { ...result, fields: message.byName }
}

function withKind(kind: Kind | undefined, isNullable: boolean): FieldType | undefined {
  return kind && { kind, isNullable }
}

function messageKind(type: MessageType): Kind | undefined {
  const form = formOf(type)
  return form === undefined ? 'structure' : form.kind === 'wrapper' ? scalarKind(type.fields[0]!) : form.kind
}

function scalarKind({ scalar, enumType }: MessageField): Kind {
  return enumType === undefined ? (SCALAR_KINDS.get(scalar) ?? 'integer') : 'symbol'
}
