/** Validators for the fields of a request. They throw TypeError, whose message never contains the value. */

import { HttpError } from '../../../base/http.js'
import { Place } from '../../../base/place.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { HttpRequest } from '../../http/route.js'

export type Check<T> = (value: unknown, place: Place) => T
type Shape = Readonly<Record<string, Check<unknown>>>
type Checked<S extends Shape> = { readonly [Name in keyof S]: ReturnType<S[Name]> }

/** The longest string of Kafka's protocol. */
const TEXT_BYTES_MAX = 32_767

export async function parseBody<S extends Shape>(request: HttpRequest, shape: S): Promise<Checked<S>> {
  return check(await request.json(), shape)
}

export function parseQuery<S extends Shape>(request: HttpRequest, shape: S): Checked<S> {
  return check(Object.fromEntries(request.query), shape)
}

function check<S extends Shape>(value: unknown, shape: S): Checked<S> {
  try {
    return object(shape)(value, new Place([]))
  } catch (error) {
    throw error instanceof TypeError ? new HttpError(400, error.message) : error
  }
}

export function object<S extends Shape>(shape: S): Check<Checked<S>> {
  return (value, place) => {
    const fields = place.fields(value, Object.keys(shape))
    const entries = Object.entries(shape).map(([key, field]) => [key, field(fields[key], place.at(key))])
    return Object.fromEntries(entries)
  }
}

export const text: Check<string> = (value, place) => {
  if (typeof value === 'string' && Buffer.byteLength(value) <= TEXT_BYTES_MAX) return value
  throw place.error(`expected text of at most ${TEXT_BYTES_MAX} bytes`)
}

export const nonEmpty: Check<string> = (value, place) => text(place.text(value), place)

export const flag: Check<boolean> = (value, place) => place.flag(value)

export function integer(min: number, max?: number): Check<number> {
  return (value, place) => place.integer(value ?? null, min, max)!
}

/** Validates a partition number or a broker id. */
export const index = integer(0, 2 ** 31 - 1)

export function oneOf<const Word extends string>(words: readonly Word[]): Check<Word> {
  return (value, place) => {
    if (words.includes(value as Word)) return value as Word
    throw place.error(`expected one of ${words.join(', ')}`)
  }
}

export function optional<T>(present: Check<T>): Check<T | undefined> {
  return (value, place) => (value === undefined ? undefined : present(value, place))
}

export function nullable<T>(present: Check<T>): Check<T | null> {
  return (value, place) => (value === null ? null : present(value, place))
}

/** Validates a list of 1 to `max` distinct items. */
export function setOf<T>(item: Check<T>, max: number, identify: (item: T) => unknown = one => one): Check<T[]> {
  return (value, place) => {
    const given = place.list(value)
    if (given.length === 0 || given.length > max) throw place.error(`expected 1 to ${max} items`)
    const items = given.map((one, at) => item(one, place.at(at)))
    if (new Set(items.map(identify)).size < items.length) throw place.error('expected each item only once')
    return items
  }
}

/** Validates a list of distinct partitions, each with the additional fields of `shape`. */
export function partitionsWith<S extends Shape>(shape: S, max: number): Check<(TopicPartition & Checked<S>)[]> {
  const item = object({ ...shape, topic: nonEmpty, partition: index }) as Check<TopicPartition & Checked<S>>
  return setOf(item, max, nameOf)
}

/** Validates text of any length, such as a record value or a schema. */
export const longText: Check<string> = (value, place) => (value === '' ? value : place.text(value))

export function listOf<T>(item: Check<T>, max: number): Check<T[]> {
  return (value, place) => {
    const given = place.list(value)
    if (given.length > max) throw place.error(`expected at most ${max} items`)
    return given.map((one, at) => item(one, place.at(at)))
  }
}

/** Parses a query parameter as a number or a boolean, and then validates it with `parsed`. */
export function literal<T>(parsed: Check<T>): Check<T> {
  return (value, place) =>
    parsed(/^(0|[1-9]\d*|true|false)$/.test(String(value)) ? JSON.parse(String(value)) : value, place)
}
