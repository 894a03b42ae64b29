/** The short JSON forms of messages that only hold other values: wrappers, Struct, Any and FieldMask. */
import { protoCamelCase, protoSnakeCase } from '@bufbuild/protobuf/reflect'
import { FormatError } from '../format.js'
import { type Json, JsonNumber } from '../json-text.js'
import type { JsonForm } from './forms.js'
import { type MessageData, type MessageType, messageWith } from './message-types.js'
import { readMessage } from './read-message.js'
import { writeMessage } from './write-message.js'

const TYPE_URL = '@type'
/** The types whose JSON goes into a "value" member inside an Any. Other types have their fields inlined. */
const HAS_OWN_JSON =
  /^google\.protobuf\.(Any|Timestamp|Duration|FieldMask|Struct|(List|Double|Float|U?Int\d\d|Bool|String|Bytes)?Value)$/

function wrapper(shape: string, example: string): JsonForm {
  return {
    shape,
    kind: 'wrapper',
    example,
    takesAnyText: shape === 'string',
    show: ({ type, values, unknown }, display) => (unknown ? undefined : display.field(type.fields[0]!, values[0])),
    parse(json, type, input) {
      const isBytes = shape === 'bytes' && json instanceof Map && (json.has('hex') || json.has('text'))
      if (json instanceof Map && !isBytes) return undefined
      return messageWith(type, json === null ? [] : [input.field(type.fields[0]!, type, json)])
    },
  }
}

function collection(shape: string, example: string): JsonForm {
  return {
    shape,
    kind: 'structure',
    example,
    show: (message, display) => display.field(message.type.fields[0]!, known(message).values[0]),
    parse: (json, type, input) => messageWith(type, [input.field(type.fields[0]!, type, json)]),
  }
}

const value: JsonForm = {
  shape: 'int32| double| string| bool| Struct| ListValue|',
  kind: undefined,
  example: '""',
  takesAnyText: true,
  show(message, display) {
    const index = known(message).values.findIndex(one => one !== undefined)
    const item = message.values[index]
    if (index < 0 || (typeof item === 'number' && (index === 0 ? item !== 0 : !Number.isFinite(item)))) {
      throw new FormatError(`A google.protobuf.Value must be JSON, but is ${item ?? 'not set'}`)
    }
    return display.field(message.type.fields[index]!, item)
  },
  parse(json, type, input) {
    const kinds = [json === null, json instanceof JsonNumber, typeof json === 'string', typeof json === 'boolean']
    const index = [...kinds, json instanceof Map, true].indexOf(true)
    const message = messageWith(type)
    message.values[index] = input.field(type.fields[index]!, type, json)
    return message
  },
}

/** The JSON form of Any. If its content cannot be decoded, the raw `typeUrl` and `value` are shown. */
const any: JsonForm = {
  shape: 'string bytes',
  kind: 'structure',
  example: '{}',
  show({ type, values, unknown }, display) {
    const [url = '', bytes = Buffer.alloc(0)] = values as [string?, Buffer?]
    if (unknown) return undefined
    if (url === '' && bytes.length === 0) return display.output.map(new Map())
    const innerType = url.includes('/') ? typeAt(url, type) : undefined
    if (innerType === undefined) return undefined
    const { depth } = display
    try {
      const inner = readMessage(innerType, bytes, display.spend, depth + 1)
      const members = new Map([[TYPE_URL, display.output.string(url)]])
      if (HAS_OWN_JSON.test(innerType.name)) return display.output.map(members.set('value', display.message(inner)))
      display.depth++
      return display.output.map(display.members(inner, members))
    } catch (error) {
      if (!(error instanceof FormatError)) throw error
      // Fall back to Any's raw fields, unless the error came from the work limit. Then `spend(0)` throws it again.
      display.spend(0)
      return undefined
    } finally {
      display.depth = depth
    }
  },
  parse(json, type, input) {
    if (!(json instanceof Map) || !json.has(TYPE_URL)) return undefined
    const url = json.get(TYPE_URL)
    const innerType = typeof url === 'string' ? typeAt(url, type) : undefined
    if (innerType === undefined) return input.fail('expected the URL of a message type of the schema', TYPE_URL)
    const rest = new Map([...json].filter(([name]) => name !== TYPE_URL))
    const isBoxed = HAS_OWN_JSON.test(innerType.name) && rest.has('value')
    if (isBoxed && rest.size > 1) input.fail(`expected only "${TYPE_URL}" and "value"`)
    const inner = isBoxed
      ? input.at('value', () => input.message(innerType, rest.get('value') as Json))
      : input.message(innerType, rest)
    const fullUrl = (url as string).includes('/') ? (url as string) : `type.googleapis.com/${url}`
    return messageWith(type, [input.field(type.fields[0]!, type, fullUrl), writeMessage(inner)])
  },
}

const fieldMask: JsonForm = {
  shape: 'string[]',
  kind: 'symbol',
  takesAnyText: true,
  example: '""',
  show({ values, unknown }, display) {
    const paths = (values[0] ?? []) as string[]
    // Charge the budget by length, because the library converts names character by character.
    for (const path of paths) display.spend(path.length / 8)
    const names = paths.map(protoCamelCase)
    const isReversible = names.every((name, index) => /^[\w.]+$/.test(name) && protoSnakeCase(name) === paths[index])
    return unknown || !isReversible ? undefined : display.output.word(names.join())
  },
  parse(json, type, input) {
    if (json instanceof Map) return undefined
    if (typeof json !== 'string' || json.includes('_')) return input.fail('expected paths such as "id,user.firstName"')
    return messageWith(type, [input.field(type.fields[0]!, type, json === '' ? [] : protoSnakeCase(json).split(','))])
  },
}

export const CONTAINER_FORMS = {
  'google.protobuf.DoubleValue': wrapper('double', '0.0'),
  'google.protobuf.FloatValue': wrapper('float', '0.0'),
  'google.protobuf.Int64Value': wrapper('int64', '"0"'),
  'google.protobuf.UInt64Value': wrapper('uint64', '"0"'),
  'google.protobuf.Int32Value': wrapper('int32', '0'),
  'google.protobuf.UInt32Value': wrapper('uint32', '0'),
  'google.protobuf.BoolValue': wrapper('bool', 'false'),
  'google.protobuf.StringValue': wrapper('string', '""'),
  'google.protobuf.BytesValue': wrapper('bytes', '{"hex":""}'),
  'google.protobuf.Struct': collection('Value{}', '{}'),
  'google.protobuf.ListValue': collection('Value[]', '[]'),
  'google.protobuf.Value': value,
  'google.protobuf.Any': any,
  'google.protobuf.FieldMask': fieldMask,
}

function typeAt(url: string, { all }: MessageType): MessageType | undefined {
  return all.named(url.slice(url.lastIndexOf('/') + 1))
}

/** Throws if a Struct, Value or ListValue has unknown fields, which its JSON cannot represent. */
function known(message: MessageData): MessageData {
  if (message.unknown !== undefined) throw new FormatError(`A ${message.type.name} has unknown fields`)
  return message
}
