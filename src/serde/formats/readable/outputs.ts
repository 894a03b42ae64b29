/** The two results of decoding: JSON text for people, and typed values for filters. */
import { isUtf8 } from 'node:buffer'
import { quote } from '../../../base/json-scanner.js'
import { type ExactDecimal, Instant, type Value } from '../values.js'
import { decimalText } from './decimals.js'
import { type Long, type TimeType, timeText } from './times.js'

interface Member {
  readonly name: string
  /** The JSON-quoted name, followed by a colon. */
  readonly key: string
  /** The same after a comma. */
  readonly laterKey: string
}

export interface ValueOutput<T> {
  constant(value: boolean | null): T
  integer(value: Long): T
  float(value: number): T
  string(text: string): T
  /** Outputs a string that is known to need no JSON escaping. */
  word(text: string): T
  /** Outputs a string that has the logical type `uuid` but is not a valid UUID. */
  invalidUuid(text: string): T
  bytes(bytes: Buffer, mayBeText: boolean): T
  decimal(value: ExactDecimal): T
  time(type: TimeType, count: Long): T
  array(items: T[]): T
  map(entries: Map<string, T>): T
  /** Builds a record from its fields, or a union wrapper from its selected branch. */
  record(members: readonly Member[], values: readonly T[]): T
}

/** Smaller integers repeat often enough to gain from a cache. */
const CACHED_INTEGER_END = 1000
const NANOS_PER_UNIT: Readonly<Record<number, bigint>> = { 3: 1_000_000n, 6: 1000n, 9: 1n }

export const JSON_OUTPUT: ValueOutput<string> = {
  constant: value => `${value}`,
  // A template would put each number into V8's cache of number strings, from where it reaches the old generation.
  integer: value => (typeof value === 'bigint' || value < CACHED_INTEGER_END ? `${value}` : JSON.stringify(value)),
  float: value => (Object.is(value, -0) ? '-0' : Number.isFinite(value) ? JSON.stringify(value) : `"${value}"`),
  string: quote,
  word: text => `"${text}"`,
  invalidUuid: text => `{"text":${JSON.stringify(text)}}`,
  bytes(bytes, mayBeText) {
    const text = mayBeText && isUtf8(bytes) ? bytes.toString() : ''
    const isText = text !== '' && !/[^\P{Cc}\t\n\r]/u.test(text) && /\S/.test(text)
    return isText ? `{"text":${JSON.stringify(text)}}` : `{"hex":"${bytes.toString('hex')}"}`
  },
  decimal: decimalText,
  time(type, count) {
    const text = timeText(type, count)
    return text === undefined ? `${count}` : `"${text}"`
  },
  // Concatenate instead of using `join`, which would copy the text again at each nesting level.
  array(items) {
    let text = ''
    for (const item of items) text += text === '' ? item : `,${item}`
    return `[${text}]`
  },
  map(entries) {
    let text = ''
    for (const [key, value] of entries) text += `${text === '' ? '' : ','}${JSON.stringify(key)}:${value}`
    return `{${text}}`
  },
  record(members, values) {
    let text = '{'
    for (let index = 0; index < members.length; index++) {
      text += index === 0 ? members[0]!.key : members[index]!.laterKey
      text += values[index]
    }
    return `${text}}`
  },
}

export const VALUE_OUTPUT: ValueOutput<Value> = {
  constant: value => value,
  integer: value => BigInt(value),
  float: value => value,
  string: text => text,
  word: text => text,
  invalidUuid: text => text,
  bytes: bytes => bytes,
  decimal: value => value,
  time(type, count) {
    if (type.name === 'date' || type.name === 'time') return timeText(type, count) ?? BigInt(count)
    return new Instant(BigInt(count) * NANOS_PER_UNIT[type.digits]!)
  },
  array: items => items,
  map: entries => entries,
  record(members, values) {
    const fields = new Map<string, Value>()
    for (let index = 0; index < members.length; index++) fields.set(members[index]!.name, values[index]!)
    return fields
  },
}
