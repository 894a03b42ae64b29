import type { RecordHeader } from '#protocol/records/record.js'
import { kindOf, type Place } from '../../../base/place.js'
import {
  copyOfBytes,
  EMPTIED,
  exactTextOf,
  isSimpleJson,
  type JsonPieces,
  jsonOfPieces,
  LEFT_OUT,
  toJsonPieces,
} from './json-input.js'

/** A validated record. Its bytes are copies, so the caller may reuse its buffers. */
export interface InputRecord {
  /** The position in the caller's list. */
  readonly index: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
  readonly partition: number | null
  readonly timestamp: number | null
  /** The parts that still need encoding with a format or schema, if any. See schemas/encode-records.ts. */
  readonly pending?: PendingRecord | undefined
}

export interface PendingRecord {
  /** The JSON text of each record field that is left to the codec, such as `keyFormat` or a string timestamp. */
  readonly fields: ReadonlyMap<string, string>
  /** The key to encode. Undefined for null and for bytes, which are always written unchanged. */
  readonly key: PendingContent | undefined
  readonly value: PendingContent | undefined
}

export interface PendingContent {
  readonly json: JsonPieces
  /** The text to write if no format or schema applies. If the content cannot be written that way, the error. */
  readonly plain: string | TypeError
}

export interface TopicRecords {
  readonly topic: string
  readonly records: readonly InputRecord[]
  /** The location of the list in the user's input, for error messages. */
  readonly place: Place
}

const RECORD_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp']
const NO_HEADERS: readonly RecordHeader[] = []

/** Validates and encodes a list of `RecordToProduce`. With `mayHaveSchema`, keys and values are encoded later. */
export function parseRecords(given: unknown, place: Place, mayHaveSchema = false): InputRecord[] {
  return place.list(given).map((record, index) => parseRecord(record, index, place.at(index), mayHaveSchema))
}

function parseRecord(given: unknown, index: number, place: Place, mayHaveSchema: boolean): InputRecord {
  const own = (typeof given === 'string' ? { value: given } : given) as Readonly<Record<string, unknown>>
  if (kindOf(own) !== 'Object') throw place.error(`expected an object with ${RECORD_FIELDS.join(', ')}`)
  const others = Object.keys(own).filter(name => !RECORD_FIELDS.includes(name) && own[name] !== undefined)
  if (own.value === undefined && others.length === 0) throw place.error('a record needs a value; null is a tombstone')
  if (typeof own.timestamp === 'string') others.push('timestamp')
  // The codec parses the fields in `others`. It merges a field such as `headersBase64` with `headers`, so it needs
  // both.
  if (own.headers !== undefined && others.some(name => name.startsWith('header'))) others.push('headers')
  const { key = null, value = null, partition } = own
  const [headers, timestamp] = ['headers', 'timestamp'].map(name => (others.includes(name) ? undefined : own[name]))
  const pending = mayHaveSchema || others.length > 0 ? pendingOf(own, others, place) : undefined
  return {
    index,
    key: pending?.key ? null : bytesOf(key, place.at('key')),
    value: pending?.value ? null : bytesOf(value, place.at('value')),
    headers: headers === undefined ? NO_HEADERS : headersOf(headers, place.at('headers')),
    partition: place.at('partition').integer(partition, 0),
    timestamp: place.at('timestamp').integer(kindOf(timestamp) === 'Date' ? Number(timestamp) : timestamp, 0),
    pending,
  }
}

function pendingOf(record: Readonly<Record<string, unknown>>, others: readonly string[], place: Place): PendingRecord {
  const jsonOf = (name: string): JsonPieces => asJson(place.at(name), () => toJsonPieces(record[name]))
  const fields = new Map(others.map(name => [name, jsonOfPieces(jsonOf(name))]))
  const contentOf = (name: string): PendingContent | undefined => {
    const content = record[name]
    if (content === undefined) return undefined
    // Add a placeholder, so that the codec can refuse a conflict such as `value` together with `valueBase64`.
    fields.set(name, 'null')
    if (content === null) return undefined
    if (isSimpleJson(content)) {
      const text = JSON.stringify(content)
      return { json: [text], plain: typeof content === 'string' ? content : text }
    }
    if (ArrayBuffer.isView(content) || kindOf(content).endsWith('ArrayBuffer')) return undefined
    const json = jsonOf(name)
    // A record with an offset comes from an export. Keep the exact digits of its JSON, even in a YAML file.
    if (fields.has('offset')) return { json, plain: jsonOfPieces(json) }
    try {
      return { json, plain: asJson(place.at(name), () => plainJsonOf(content)) }
    } catch (error) {
      return { json, plain: error as TypeError }
    }
  }
  return { fields, key: contentOf('key'), value: contentOf('value') }
}

function headersOf(given: unknown, place: Place): RecordHeader[] {
  return place.entries(given, "{ source: 'test' }").flatMap(([key, values]) =>
    [values]
      .flat()
      .filter(value => value !== undefined)
      .map(value => ({ key, value: bytesOf(value, place.at(key)) })),
  )
}

function bytesOf(content: unknown, place: Place): Buffer | null {
  if (content === null) return null
  if (typeof content === 'string') return Buffer.from(content)
  return copyOfBytes(content) ?? Buffer.from(asJson(place, () => plainJsonOf(content)))
}

function plainJsonOf(content: unknown): string {
  if (isSimpleJson(content)) return JSON.stringify(content)
  const kind = kindOf(content)
  if (EMPTIED.test(kind) || LEFT_OUT.test(kind)) throw new TypeError(`it is of type ${kind}`)
  if (kind === 'Number' && !Number.isFinite(content)) throw new TypeError(`it is ${content}`)
  let hasExactNumbers = false
  const json = JSON.stringify(content, (_name, value: unknown) => {
    if (typeof value === 'object' && EMPTIED.test(kindOf(value))) throw new TypeError(`it contains a ${kindOf(value)}`)
    if (exactTextOf(value) === undefined) return value
    hasExactNumbers = true
    return null
  })
  return hasExactNumbers ? jsonOfPieces(toJsonPieces(content)) : json
}

function asJson<T>(place: Place, convert: () => T): T {
  try {
    return convert()
  } catch (error) {
    throw place.error(`cannot be written as JSON: ${String((error as Error).message).split('\n')[0]}`)
  }
}
