/** A record read from a file, before its key and value are encoded. */
import { dateOf } from '../../runtime/node/real-time.js'
import { FormatError } from '../formats/format.js'
import type { ContentInput, RecordBytes } from '../types.js'

/** The optional fields of an input record that say how to encode its key or value. */
export interface Marks {
  readonly format?: ContentInput['format'] | undefined
  readonly subject?: string | undefined
  readonly schemaId?: number | undefined
  readonly schemaHash?: string | undefined
  readonly message?: string | undefined
  /** The key's or value's bytes at the time of export. An import reuses them unless the user has edited the text. */
  readonly original?: Uint8Array | undefined
}

export interface TextInput extends Marks {
  /** What `text` holds. 'json': JSON. 'string': an unquoted JSON string. 'text': a raw line or cell, possibly JSON. */
  readonly kind: 'json' | 'string' | 'text'
  readonly text: string
}

/** A key or value from a file: text to encode, bytes to write unchanged, or null. */
export type PartInput = TextInput | Uint8Array | null

export interface RecordInput {
  readonly key: PartInput
  readonly value: PartInput
  readonly headers: RecordBytes['headers']
  readonly partition?: number | undefined
  readonly timestamp?: number | undefined
  /** The cluster from which the record was exported, if it has a schema id that was not decoded. */
  readonly schemaCluster?: string | undefined
}

export const NO_HEADERS: RecordInput['headers'] = []

/** Runs `work`, and prefixes the message of any FormatError with the field or column name. */
export function inField<T>(name: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    throw errorIn(name, error)
  }
}

export function errorIn(name: string, error: unknown): unknown {
  return error instanceof FormatError ? new FormatError(`${name}: ${error.message}`) : error
}

/** The smallest accepted timestamp (March 1973). Smaller numbers are probably seconds or spreadsheet days. */
const TIMESTAMP_MIN = 1e11
const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/i

/** Parses milliseconds since 1970, or an ISO 8601 time. A time without a zone is in UTC. */
export function parseTime(text: string): number {
  const ms = /^\d+$/.test(text) ? Number(text) : isoMs(text)
  if (Number.isSafeInteger(ms) && ms >= 0) return ms
  throw new FormatError('expected milliseconds since 1970, or a time such as 2025-01-31T12:00:00Z')
}

/**
 * Parses a time like `parseTime`, but throws FormatError for a number that is too small for milliseconds since 1970.
 * Another program wrote the column or field, and may have used another unit.
 */
export function parseColumnTime(text: string): number {
  const ms = parseTime(text)
  if (ms >= TIMESTAMP_MIN || !/^\d+$/.test(text)) return ms
  throw new FormatError(`${text} is too small for milliseconds since 1970; write a time such as 2025-01-31T12:00:00Z`)
}

function isoMs(text: string): number {
  const [, day, minute = '00:00', second = '00', fraction = '', zone = 'Z'] = TIME.exec(text) ?? []
  // Refuse days that do not exist. JavaScript would turn February 30 into a day in March.
  if (day === undefined || dateOf(day).getUTCDate() !== Number(day.slice(-2))) return Number.NaN
  const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : '00'}` : 'Z'
  return dateOf(`${day}T${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}${offset}`).getTime()
}
