/** Extracts single fields from a record, for console and CSV columns. Field paths use the filter syntax. */

import { closestName } from '../config/closest-name.js'
import { dateOf } from '../runtime/node/real-time.js'
import { toCamelCase } from './formats/allowed-texts.js'
import { FormatError, unlessInvalid } from './formats/format.js'
import { type Json, JsonNumber, parseJson, printJson } from './formats/json-text.js'
import type { Value } from './formats/values.js'
import { isNumberFormat } from './numbers.js'
import { bufferOf, plainContent } from './plain.js'
import type { RecordCodec } from './record-codec.js'
import type { Content, PlacedRecord } from './types.js'

const ROOTS = ['key', 'value', 'headers', 'timestamp', 'offset', 'partition', 'topic'] as const
type Root = (typeof ROOTS)[number]

export interface FieldPath {
  /** The path as the user wrote it. */
  readonly text: string
  readonly root: Root
  /** The field names and list indexes that follow the root. */
  readonly steps: readonly (string | number)[]
}

const STEP = /\.([^\s.[\]"',]+)|\[\s*(?:(\d{1,9})|("(?:\\.|[^"\\])*")|'([^'\\]*)')\s*\]/y
const IDENTIFIER = /^(?!(in|null|true|false)$)[A-Za-z_]\w*$/
const PATHS_MAX = 200
const PATH_LENGTH_MAX = 250

/** Reads a path such as `value.items[0].price` or `headers["trace-id"]`. Throws FormatError. */
export function parseFieldPath(given: string): FieldPath {
  const text = given.trim()
  const name = /^[^.[]*/.exec(text)![0]
  const root = ROOTS.find(known => known === name)
  if (root === undefined) {
    const meant = closestName(name.slice(0, 64), ROOTS)
    const hint =
      name === '' ? '' : `. Did you mean ${meant ? `${meant}${text.slice(name.length)} or ` : ''}value.${text}?`
    throw new FormatError(`'${text}' must begin with one of ${ROOTS.join(', ')}${hint}`)
  }
  const steps: (string | number)[] = []
  for (let at = root.length; at < text.length; at = STEP.lastIndex) {
    STEP.lastIndex = at
    const [, field, index, doubleQuoted, singleQuoted] = STEP.exec(text) ?? []
    const step = index ? Number(index) : doubleQuoted ? (parseJson(doubleQuoted) as string) : (field ?? singleQuoted)
    if (step === undefined) {
      throw new FormatError(`'${text}' is no path at position ${at + 1}. Examples: value.items[0].price, value["a b"]`)
    }
    steps.push(step)
  }
  if (steps.length > 0 && ROOTS.indexOf(root) > ROOTS.indexOf('headers')) throw new FormatError(`${root} has no fields`)
  return { text, root, steps }
}

/** Looks up a field by name, or by its name in the .proto file: `customer_id` finds `customerId`. */
export function memberNamed<T>(members: ReadonlyMap<string, T>, name: string): T | undefined {
  const member = members.get(name)
  if (member !== undefined || !name.includes('_')) return member
  return members.get(toCamelCase(name))
}

/**
 * Returns a field as JSON, formatted as in `codec.content`, or null if the record lacks the field. Call `codec.load`
 * first. Consecutive calls for the same record decode it only once.
 */
export function fieldText(record: PlacedRecord, codec: RecordCodec, { root, steps }: FieldPath): string | null {
  const json = followSteps(decodeRoot(record, codec, root), steps)
  return json === undefined ? null : printJson(json)
}

/** Returns the field at `steps` inside JSON or a typed value, or undefined if there is none. */
export function followSteps<T extends Json | Value>(root: T, steps: FieldPath['steps']): T | undefined {
  let field: unknown = root
  for (const step of steps) {
    if (field instanceof Map) field = memberNamed(field, String(step))
    else field = Array.isArray(field) && typeof step === 'number' ? field[step] : undefined
  }
  return field as T | undefined
}

/** Lists the field paths in the key, value and headers. Lists are not expanded. Call `codec.load` first. */
export function listFieldPaths(record: PlacedRecord, codec: RecordCodec): string[] {
  const paths: string[] = []
  const visit = (path: string, json: Json): void => {
    if (paths.length === PATHS_MAX || path.length > PATH_LENGTH_MAX) return
    if (!(json instanceof Map)) return void paths.push(path)
    for (const [name, member] of json) {
      visit(IDENTIFIER.test(name) ? `${path}.${name}` : `${path}[${JSON.stringify(name)}]`, member)
    }
  }
  for (const root of ['key', 'value', 'headers'] as const) {
    const json = decodeRoot(record, codec, root)
    if (json instanceof Map) visit(root, json)
  }
  return paths
}

const lastRecords = new WeakMap<RecordCodec, { readonly record: PlacedRecord; readonly shown: Map<Root, Json> }>()

function decodeRoot(record: PlacedRecord, codec: RecordCodec, root: Root): Json {
  if (root === 'topic') return record.topic
  if (root === 'offset' || root === 'partition') return new JsonNumber(String(record[root]))
  if (root === 'timestamp') {
    return record.timestamp < 0
      ? null
      : (dateOf(record.timestamp).toJSON() ?? new JsonNumber(String(record.exactTimestamp ?? record.timestamp)))
  }
  let last = lastRecords.get(codec)
  if (last?.record !== record) {
    last = { record, shown: new Map() }
    lastRecords.set(codec, last)
  }
  if (!last.shown.has(root)) {
    last.shown.set(root, root === 'headers' ? headersToJson(record) : contentToJson(codec.content(record, root)))
  }
  return last.shown.get(root) as Json
}

/** Converts the headers to a JSON object. The values of a repeated header become a list. */
function headersToJson({ headers }: PlacedRecord): Json {
  const lists = new Map<string, Json[]>()
  for (const { key, value } of headers) {
    if (!lists.has(key)) lists.set(key, [])
    lists.get(key)!.push(contentToJson(value && plainContent(bufferOf(value), 'auto')))
  }
  return new Map([...lists].map(([name, values]) => [name, values.length === 1 ? (values[0] as Json) : values]))
}

function contentToJson(content: Content | null): Json {
  if (content === null) return null
  const { format, text } = content
  if (format === 'text' || format === 'uuid' || format === 'bytes' || format === 'base64') return text
  if (isNumberFormat(format)) return Number.isFinite(Number(text)) ? new JsonNumber(text) : text
  // Text that exceeds the limits of the parser is treated as a plain string.
  const json = unlessInvalid(() => parseJson(text))
  return json === undefined ? text : json
}
