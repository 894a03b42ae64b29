/**
 * Helpers for the fields that newer registries have added and that we do not know. We keep these fields, because a
 * client may depend on them, for example to encrypt records.
 *
 * An unknown field stays in its object, beside the known fields. Only `SchemaValue` keeps them apart, in
 * `unknownFields`.
 */

export type Fields = Readonly<Record<string, unknown>>

/** The deepest nesting of an unknown field. A much deeper value would overflow the stack of `JSON.stringify`. */
export const NESTING_MAX = 100

/** Returns the fields of `object` that are not in `known`, except those that are null. */
export function unknownFieldsOf(object: object, known: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(object).filter(([name, value]) => value != null && !known.includes(name)))
}

/** Returns whether a value is an empty list. Confluent's registry does not store one, so we treat it as absent. */
export function isEmptyList(value: unknown): boolean {
  return Array.isArray(value) && value.length === 0
}

export function isTooDeep(value: unknown, levels = NESTING_MAX): boolean {
  if (typeof value !== 'object' || value === null) return false
  return levels === 0 || Object.values(value).some(inner => isTooDeep(inner, levels - 1))
}
