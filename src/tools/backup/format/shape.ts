/** Checks that parsed JSON has a type. Unknown fields are allowed, so that a format version can gain optional ones. */

export type Shape<T> = (value: unknown) => value is T

export const text: Shape<string> = value => typeof value === 'string'
export const flag: Shape<boolean> = value => typeof value === 'boolean'
export const number: Shape<number> = value => typeof value === 'number'
export const integer: Shape<number> = (value): value is number => Number.isSafeInteger(value)
export const count: Shape<number> = (value): value is number => integer(value) && value >= 0

export function nullable<T>(shape: Shape<T>): Shape<T | null> {
  return value => value === null || shape(value)
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return value => value === undefined || shape(value)
}

export function listOf<T>(shape: Shape<T>): Shape<T[]> {
  return (value): value is T[] => Array.isArray(value) && value.every(shape)
}

export function mapOf<T>(shape: Shape<T>): Shape<Record<string, T>> {
  return (value): value is Record<string, T> => isObject(value) && Object.values(value).every(shape)
}

export function recordOf<T>(fields: { readonly [K in keyof T]-?: Shape<T[K]> }): Shape<T> {
  const entries = Object.entries<Shape<unknown>>(fields)
  return (value): value is T => isObject(value) && entries.every(([name, shape]) => shape(value[name]))
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
