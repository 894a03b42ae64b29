/** Checks for requests that carry records and schemas. */
import type { Check } from '../fields.js'

/** A text whose length is limited only by the size of the request. */
export const longText: Check<string> = (value, place) => (value === '' ? value : place.text(value))

export function listOf<T>(item: Check<T>, max: number): Check<T[]> {
  return (value, place) => {
    const given = place.list(value)
    if (given.length > max) throw place.error(`expected at most ${max} items`)
    return given.map((one, at) => item(one, place.at(at)))
  }
}

/** A number or a flag in a query, where everything is text. */
export function literal<T>(parsed: Check<T>): Check<T> {
  return (value, place) =>
    parsed(/^(0|[1-9]\d*|true|false)$/.test(String(value)) ? JSON.parse(String(value)) : value, place)
}
