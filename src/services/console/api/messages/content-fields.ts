/** Checks for requests that carry records and schemas. */
import type { Check } from '../fields.js'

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
