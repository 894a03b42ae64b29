/** Generates the records that a check writes. The supply is endless, because a fast consumer needs many records. */

import { randomBytes } from 'node:crypto'
import { murmur2 } from '../../base/hashes.js'
import { entryOf } from '../../base/lists.js'
import { kindOf, Place } from '../../base/place.js'
import { UUID } from '../../serde/formats/values.js'
import type { RecordToProduce } from '../controls/data/data-types.js'
import type { CheckPlan } from './check-plan.js'
import { mapFields, textOf } from './record-fields.js'

export interface WorkRecord {
  readonly key: string
  readonly record: RecordToProduce
  /** True if the record is a copy of one in the user's `records` list, with a new key. */
  readonly isCopy: boolean
  /** True if a number in a field such as `eventId` does not identify the record, so that a copy keeps it. */
  readonly keepsNumericIds?: boolean
}

const NUMBER = /^[1-9]\d*$|^0$/
/** The usual names of a field or header by which consumers deduplicate, without separators. */
const EVENT_ID = /^x?(event|message|msg|request|idempotency|dedup(e|lication)?|ce)(id|key|uuid|guid)$/i
/** A key that ends with a number, such as `ORD-000001`. */
const NUMBERED = /^(.*?)(\d+)$/
const GENERATED = /^[\da-f]{6}-\d+$/
/** No check reuses its input this often. The number fits into 32 bits, and all numbers up to 16 divide it. */
const UNUSED_ROUND = 720_720_000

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
  const numbers = originals.map(({ key }) => BigInt((UUID.test(key) ? null : NUMBERED.exec(key))?.[2] ?? 0))
  const step = numbers.reduce((max, number) => (number > max ? number : max), 0n) + 1n
  const ids = numericEventIds(originals)
  return index => {
    const original = { ...originals[index % originals.length]!, keepsNumericIds: ids.areShared }
    const round = Math.floor(index / originals.length)
    if (round === 0) return original
    return copyOf(original, nextKey(original.key, round, step), id => newKey(id, round, ids.step))
  }
}

/** Copies a record with a key that no other record has. The end of the key stays, in case a filter looks at it. */
export function withNewKey(work: WorkRecord): WorkRecord {
  const { key } = work
  const unused = (id: string) => newKey(id, UNUSED_ROUND, 1n)
  return copyOf(work, GENERATED.test(key) ? (key.startsWith('0') ? '1' : '0') + key.slice(1) : unused(key), unused)
}

/** Like `newKey`, but counts on in a number at the end of the key, so that the key still fits into its column. */
function nextKey(key: string, round: number, step: bigint): string {
  const [, start, digits] = (UUID.test(key) ? null : NUMBERED.exec(key)) ?? []
  return digits === undefined
    ? newKey(key, round, step)
    : start + newKey(String(BigInt(digits)), round, step).padStart(digits.length, '0')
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
 * Copies a record with a new key. Fields of the value and headers that equal the old key get the new key too, because
 * they usually hold the record's id. An event id changes too, or the consumer would skip the copy as a duplicate.
 */
function copyOf(work: WorkRecord, key: string, newEventId: (id: string) => string): WorkRecord {
  const { key: old, record, keepsNumericIds } = work
  const renewId = (text: string, path: readonly string[]) =>
    isEventId(text, path) && !(keepsNumericIds && NUMBER.test(text)) ? newEventId(text) : text
  const renew: typeof renewId = (text, path) => (text === old ? key : renewId(text, path))
  // A header that equals a numeric key is more likely a version than an id.
  const copy = mapFields(record, renew, NUMBER.test(old) ? renewId : renew)
  return { ...work, key, record: { ...copy, key: typeof record.key === 'number' ? Number(key) : key }, isCopy: true }
}

/** Case and separators do not matter: `eventId`, `Event Id` and the field `id` of the object `event` are the same. */
function isEventId(text: string, path: readonly string[]): boolean {
  const name = path.slice(/^id$/i.test(path.at(-1) ?? '') ? -2 : -1).join('')
  return text !== '' && EVENT_ID.test(name.replace(/[^\p{L}\d]/gu, ''))
}

/**
 * Finds the `step` at which copies of numeric event ids meet neither the originals nor each other. Such ids are
 * `shared` if records with different keys have the same. Then they refer to something else, such as a concert.
 */
function numericEventIds(originals: readonly WorkRecord[]): { step: bigint; areShared: boolean } {
  const keysById = new Map<bigint, Set<string>>()
  for (const { key, record } of originals) {
    mapFields(record, (text, path) => {
      if (NUMBER.test(text) && isEventId(text, path)) entryOf(keysById, BigInt(text), () => new Set()).add(key)
      return text
    })
  }
  const ids = [...keysById.keys()].sort((one, other) => Number(one - other))
  return {
    step: (ids.at(-1) ?? 0n) - (ids[0] ?? 0n) + 1n,
    areShared: [...keysById.values()].some(keys => keys.size > 1),
  }
}
