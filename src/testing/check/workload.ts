/** Generates the records that a check writes. The supply is endless, because a fast consumer needs many records. */
import { isUtf8 } from 'node:buffer'
import { randomBytes } from 'node:crypto'
import { murmur2 } from '../../base/hashes.js'
import { kindOf, Place } from '../../base/place.js'
import type { RecordContent, RecordToProduce } from '../controls/data/data-types.js'
import type { CheckPlan } from './check-plan.js'

export interface WorkRecord {
  readonly key: string
  readonly record: RecordToProduce
  /** True if the record is a copy of one in the user's `records` list, with a new key. */
  readonly isCopy: boolean
}

const NUMBER = /^[1-9]\d*$|^0$/
/** The usual names of a field by which consumers deduplicate. */
const EVENT_ID = /^(event|message|msg|request|idempotency)[_-]?(id|key)$/i
const GENERATED = /^[\da-f]{6}-\d+$/
/** No check reuses its input this often. The number fits into 32 bits, and all numbers up to 16 divide it. */
const UNUSED_ROUND = 720_720_000
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i

/**
 * Returns a function that generates the record with a given index. The consumer reports each key as one line of text,
 * so a key that cannot be written that way causes a TypeError.
 */
export function workloadOf({ records, keys = Infinity }: CheckPlan): (index: number) => WorkRecord {
  // Use new keys in each check, because a consumer that deduplicates records may remember the keys of earlier checks.
  const prefix = randomBytes(3).toString('hex')
  const keyed = (given: RecordToProduce, index: number): WorkRecord => {
    const place = new Place(['check', 'records', index])
    if (kindOf(given) !== 'Object') throw place.error('expected an object with key and value')
    // The record gets the current time, because retention could delete a record with an old timestamp.
    const record = { ...given, key: given.key ?? `${prefix}-${index}`, timestamp: undefined }
    const key = textOf(record.key)
    if (key === null || !/^\S(.*\S)?$/.test(key)) {
      throw place.at('key').error('expected a number, or one line of text without spaces at its ends')
    }
    return { key, record, isCopy: false }
  }
  if (typeof records === 'function') return index => keyed(records(index), index)
  if (records === undefined) {
    return index => {
      const key = `${prefix}-${index % keys}`
      return keyed({ key, value: JSON.stringify({ id: key, index }) }, index)
    }
  }
  const originals = records.map(keyed)
  const step = originals.reduce((max, { key }) => (NUMBER.test(key) && BigInt(key) > max ? BigInt(key) : max), 0n) + 1n
  return index => {
    const original = originals[index % originals.length]!
    const round = Math.floor(index / originals.length)
    return round === 0 ? original : copyOf(original, newKey(original.key, round, step))
  }
}

/** Copies a record with a key that no other record has. The end of the key stays, in case a filter looks at it. */
export function withNewKey(work: WorkRecord): WorkRecord {
  const { key } = work
  if (GENERATED.test(key)) return copyOf(work, (key.startsWith('0') ? '1' : '0') + key.slice(1))
  return copyOf(work, newKey(key, UNUSED_ROUND, 1n))
}

/**
 * Derives a new key of the same form as `key` (number, UUID or other text), because the consumer may parse its keys.
 */
function newKey(key: string, round: number, step: bigint): string {
  if (NUMBER.test(key)) return String(BigInt(key) + BigInt(round) * step)
  if (!UUID.test(key)) return `${key}~${round}`
  const start = (murmur2(Buffer.from(key)) + round) >>> 0
  return start.toString(16).padStart(8, '0') + key.slice(8)
}

/**
 * Copies a record with a new key. Fields of the value that equal the old key get the new key too, because they usually
 * hold the record's id. An event id changes too, or the consumer would skip the copy as a duplicate.
 */
function copyOf({ key: old, record }: WorkRecord, key: string): WorkRecord {
  const renew = <T>(name: string, id: T): T | string =>
    EVENT_ID.test(name) && typeof id === 'string' && id !== key ? newKey(id, murmur2(Buffer.from(key)) >>> 2, 1n) : id
  const replace = (content: unknown): unknown => {
    if (typeof content === 'string') return content === old ? key : content
    if (typeof content === 'number') return String(content) === old ? Number(key) : content
    if (typeof content === 'bigint') return String(content) === old ? BigInt(key) : content
    if (kindOf(content) !== 'Object') return content
    return Object.fromEntries(
      Object.entries(content as object).map(([name, field]) => [name, renew(name, replace(field))]),
    )
  }
  // Edit JSON without parsing it, because JSON.parse would round large numbers.
  const replaceInJson = (json: string): string =>
    json
      .replace(/("(?:[^"\\]|\\.)*"|[\d.eE+-]+)(\s*:)?/g, (token, content: string, colon?: string) => {
        if (colon !== undefined) return token
        return content === old && NUMBER.test(old) ? key : content === JSON.stringify(old) ? JSON.stringify(key) : token
      })
      .replace(/"([\w-]+)"(\s*:\s*)"([^"\\]+)"/g, (_, name, colon, id) => `"${name}"${colon}"${renew(name, id)}"`)
  const text = typeof record.value === 'number' ? null : textOf(record.value)
  const value = (
    text?.trimStart().startsWith('{') ? replaceInJson(text) : replace(text ?? record.value)
  ) as RecordContent
  return { key, record: { ...record, key: typeof record.key === 'number' ? Number(key) : key, value }, isCopy: true }
}

function textOf(content: RecordContent): string | null {
  if (!ArrayBuffer.isView(content)) return typeof content === 'object' ? null : String(content)
  const bytes = Buffer.from(content as Uint8Array)
  return isUtf8(bytes) ? bytes.toString() : null
}
