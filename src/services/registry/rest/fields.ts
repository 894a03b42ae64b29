/** Reads JSON bodies as leniently as Confluent's registry: unknown fields are no error, and scalars are converted. */

import { isObject } from '../../../base/objects.js'
import {
  type Fields,
  isEmptyList,
  isTooDeep,
  NESTING_MAX,
  unknownFieldsOf,
} from '../../../serde/registry/stored/unknown-fields.js'
import { errors } from '../operations/errors.js'

/** The most items in all lists and maps of one body together. */
const ITEMS_MAX = 20_000

export function parseInt32(text: string): number | undefined {
  const number = Number(text)
  return /^[+-]?\d+$/.test(text) && (number | 0) === number ? number | 0 : undefined
}

/** A value in a body. Each method throws a RegistryError that names the field if the value has another type. */
export class BodyField {
  readonly #value: unknown
  readonly #path: string
  readonly #items: { count: number }

  constructor(value: unknown, path = 'body', items = { count: 0 }) {
    this.#value = value
    this.#path = path
    this.#items = items
  }

  /** Whether the object has the field, even with the value null. */
  has(name: string): boolean {
    return Object.hasOwn(this.#object(), name)
  }

  /** Returns a field of the object, or undefined if it is missing or null. */
  get(name: string): BodyField | undefined {
    const value = this.has(name) ? this.#object()[name] : null
    return value === null ? undefined : this.#child(value, `.${name}`)
  }

  require(name: string): BodyField {
    return this.get(name) ?? this.#fail(`an object with the field ${name}`)
  }

  string(): string {
    return typeof this.#value === 'object' ? this.#fail('a string') : String(this.#value)
  }

  integer(): number {
    return (typeof this.#value === 'object' ? undefined : parseInt32(this.string())) ?? this.#fail('a 32-bit integer')
  }

  boolean(): boolean {
    return this.oneOf(['true', 'false']) === 'true'
  }

  oneOf<const T extends string>(choices: readonly T[]): T {
    const text = typeof this.#value === 'object' ? null : this.string()
    return choices.find(choice => choice === text) ?? this.#fail(`one of ${choices.join(', ')}`)
  }

  list(): BodyField[] {
    if (!Array.isArray(this.#value)) this.#fail('an array')
    return this.#counted(this.#value).map((item, index) => this.#child(item, `[${index}]`))
  }

  map<T>(read: (field: BodyField) => T): Record<string, T> {
    const object = this.#object()
    const names = this.#counted(Object.keys(object))
    return Object.fromEntries(names.map(name => [name, read(this.#child(object[name], `.${name}`))]))
  }

  /** Returns `known` plus the fields of this object that `known` does not list. Nulls and empty lists are omitted. */
  withUnknown<T extends object>(known: T): T {
    const sent = Object.entries(unknownFieldsOf(this.#object(), Object.keys(known)))
    const unknown: Fields = Object.fromEntries(this.#counted(sent).filter(([, value]) => !isEmptyList(value)))
    if (isTooDeep(unknown)) this.#fail(`at most ${NESTING_MAX} levels deep`)
    return { ...known, ...unknown }
  }

  #object(): Record<string, unknown> {
    return isObject(this.#value) ? this.#value : this.#fail('an object')
  }

  #counted<T>(items: T[]): T[] {
    this.#items.count += items.length
    if (this.#items.count > ITEMS_MAX) throw errors.tooLarge(`the body has more than ${ITEMS_MAX} entries`)
    return items
  }

  #child(value: unknown, step: string): BodyField {
    return new BodyField(value, this.#path + step, this.#items)
  }

  #fail(expected: string): never {
    throw errors.badRequest(`${this.#path} must be ${expected}`)
  }
}
