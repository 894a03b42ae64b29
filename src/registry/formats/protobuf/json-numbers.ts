/** Adjusts the numbers in the JSON of a message to the types of their fields. */
import { type DescMessage, type JsonValue, type Registry, ScalarType } from '@bufbuild/protobuf'
import { hasCustomJsonRepresentation, isWrapperDesc } from '@bufbuild/protobuf/wkt'
import { FormatError } from '../format.js'
import { shortestFloat } from '../java-numbers.js'
import { type Json, JsonNumber } from '../json-text.js'
import { NAME_LENGTH_MAX, type Spend } from './limits.js'
import { ANY, layoutOf, typeOfUrl } from './runtime-types.js'

/** The type of a value, or of the items of a list or map. Empty in free-form JSON, such as a Struct. */
export interface Slot {
  readonly message?: DescMessage | undefined
  readonly scalar?: ScalarType | undefined
  readonly mapKey?: ScalarType | undefined
}

const LONGS = new Set<unknown>([
  ScalarType.INT64,
  ScalarType.UINT64,
  ScalarType.SINT64,
  ScalarType.FIXED64,
  ScalarType.SFIXED64,
])

/** The input of the library, which reads 64-bit integers exactly only from strings. */
export function libraryJson(json: Json, slot: Slot, registry: Registry, spend: Spend): JsonValue {
  spend(1)
  if (Array.isArray(json)) return json.map(item => libraryJson(item, slot, registry, spend))
  if (json instanceof Map) {
    const { type, slotOf } = membersOf(slot, json.get('@type'), registry)
    if (type !== undefined) spend(Math.max(0, layoutOf(type).cost - json.size))
    return Object.fromEntries(
      [...json].map(([key, item]) => {
        if (LONGS.has(slot.mapKey)) checkDigits(key)
        return [key, libraryJson(item, slotOf(key), registry, spend)]
      }),
    )
  }
  if (!(json instanceof JsonNumber))
    return typeof json === 'string' && LONGS.has(scalarOf(slot)) ? checkDigits(json) : json
  if (LONGS.has(scalarOf(slot)) && !Number.isSafeInteger(json.value)) return checkDigits(json.text)
  if (!Number.isFinite(json.value)) throw new FormatError('A number is too large for a double')
  const float = Math.fround(json.value)
  return scalarOf(slot) === ScalarType.FLOAT && Number.isFinite(float) ? float : json.value
}

/** The text of the library's output, with 0.1 instead of 0.10000000149011612 for floats, and with the sign of -0. */
export function jsonText(json: JsonValue, slot: Slot, registry: Registry): string {
  if (Object.is(json, -0)) return '-0.0'
  if (typeof json === 'number') return String(scalarOf(slot) === ScalarType.FLOAT ? shortestFloat(json) : json)
  if (typeof json !== 'object' || json === null) return JSON.stringify(json)
  if (Array.isArray(json)) return `[${withCommas(json.map(item => jsonText(item, slot, registry)))}]`
  const { slotOf } = membersOf(slot, json['@type'], registry)
  const members = Object.keys(json).map(key => `${JSON.stringify(key)}:${jsonText(json[key]!, slotOf(key), registry)}`)
  return `{${withCommas(members)}}`
}

/** Unlike `join`, this does not copy a long text again at each level of nesting. */
function withCommas(texts: readonly string[]): string {
  return texts.length === 0 ? '' : texts.reduce((all, text) => `${all},${text}`)
}

/** Parsing a long integer takes more than linear time. */
function checkDigits(text: string): string {
  if (text.length > NAME_LENGTH_MAX) throw new FormatError('A 64-bit integer has too many digits')
  return text
}

function scalarOf({ scalar, message }: Slot): ScalarType | undefined {
  return message !== undefined && isWrapperDesc(message) ? message.fields[0].scalar : scalar
}

function membersOf(slot: Slot, url: unknown, registry: Registry): { type?: DescMessage; slotOf(key: string): Slot } {
  const { message, scalar } = slot
  if (slot.mapKey !== undefined) return { slotOf: () => ({ message, scalar }) }
  const isAny = message?.typeName === ANY
  const type = isAny && typeof url === 'string' ? typeOfUrl(registry, url) : message
  if (type === undefined || hasCustomJsonRepresentation(type)) {
    return { slotOf: key => (isAny && key === 'value' ? { message: type } : {}) }
  }
  return { type, slotOf: key => layoutOf(type).fields.get(key) ?? registry.getExtension(key.slice(1, -1)) ?? {} }
}
