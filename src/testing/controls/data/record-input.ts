import type { RecordHeader } from '#protocol/records/record.js'
import { kindOf, type Place } from '../../../base/place.js'
import { copyOfBytes, EMPTIED, exactTextOf, type JsonPieces, jsonOfPieces, LEFT_OUT, piecesOf } from './json-input.js'

/** A checked record. Its bytes are copies, so the caller may reuse its own. */
export interface InputRecord {
  /** The position in the caller's list. */
  readonly index: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
  readonly partition: number | null
  readonly timestamp: number | null
  /** Set if the record is not complete until the codec has seen it: see schemas/encode-records.ts. */
  readonly pending?: PendingRecord | undefined
}

export interface PendingRecord {
  /** The fields that only the codec reads, such as `keyFormat` or a timestamp as text, each as JSON. */
  readonly fields: ReadonlyMap<string, string>
  /** Absent for null and for bytes, which are always written as they are. */
  readonly key: PendingContent | undefined
  readonly value: PendingContent | undefined
}

export interface PendingContent {
  readonly json: JsonPieces
  /** What is written if it turns out to have neither a format nor a schema, or why that is impossible. */
  readonly plain: Buffer | TypeError
}

export interface TopicRecords {
  readonly topic: string
  readonly records: readonly InputRecord[]
  /** The place of the list. */
  readonly place: Place
}

const RECORD_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp']
const NO_HEADERS: readonly RecordHeader[] = []

/** Checks and encodes a list of `RecordToProduce`. `mayHaveSchema`: leaves all keys and values to the codec. */
export function recordsOf(given: unknown, place: Place, mayHaveSchema = false): InputRecord[] {
  return place.list(given).map((record, index) => recordOf(record, index, place.at(index), mayHaveSchema))
}

function recordOf(given: unknown, index: number, place: Place, mayHaveSchema: boolean): InputRecord {
  const own = (typeof given === 'string' ? { value: given } : given) as Readonly<Record<string, unknown>>
  if (kindOf(own) !== 'Object') throw place.error(`expected an object with ${RECORD_FIELDS.join(', ')}`)
  const others = Object.keys(own).filter(name => !RECORD_FIELDS.includes(name) && own[name] !== undefined)
  if (own.value === undefined && others.length === 0) throw place.error('a record needs a value; null is a tombstone')
  if (typeof own.timestamp === 'string') others.push('timestamp')
  // These fields are merged with `headers`.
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
  const jsonOf = (name: string): JsonPieces => asJson(place.at(name), () => piecesOf(record[name]))
  const fields = new Map(others.map(name => [name, jsonOfPieces(jsonOf(name))]))
  const contentOf = (name: string): PendingContent | undefined => {
    const content = record[name]
    if (content === undefined) return undefined
    // The codec must know that the field is there, for example to refuse it beside `valueBase64`.
    fields.set(name, 'null')
    if (content === null || ArrayBuffer.isView(content) || kindOf(content).endsWith('ArrayBuffer')) return undefined
    const json = jsonOf(name)
    // A line of an export has an offset. Its JSON keeps its text, also if the line is in a YAML file.
    if (fields.has('offset') && typeof content !== 'string') return { json, plain: Buffer.from(jsonOfPieces(json)) }
    try {
      return { json, plain: bytesOf(content, place.at(name))! }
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
  return hasExactNumbers ? jsonOfPieces(piecesOf(content)) : json
}

function asJson<T>(place: Place, convert: () => T): T {
  try {
    return convert()
  } catch (error) {
    throw place.error(`cannot be written as JSON: ${String((error as Error).message).split('\n')[0]}`)
  }
}
