/** Checks that parsed JSON has a type. Unknown fields are allowed, so that a format version can gain optional ones. */

export type TypeGuard<T> = (value: unknown) => value is T

export const text: TypeGuard<string> = value => typeof value === 'string'
export const flag: TypeGuard<boolean> = value => typeof value === 'boolean'
export const number: TypeGuard<number> = value => typeof value === 'number'
export const integer: TypeGuard<number> = (value): value is number => Number.isSafeInteger(value)
export const count: TypeGuard<number> = (value): value is number => integer(value) && value >= 0

export function nullable<T>(shape: TypeGuard<T>): TypeGuard<T | null> {
  return value => value === null || shape(value)
}

export function optional<T>(shape: TypeGuard<T>): TypeGuard<T | undefined> {
  return value => value === undefined || shape(value)
}

export function listOf<T>(shape: TypeGuard<T>): TypeGuard<T[]> {
  return (value): value is T[] => Array.isArray(value) && value.every(shape)
}

export function mapOf<T>(shape: TypeGuard<T>): TypeGuard<Record<string, T>> {
  return (value): value is Record<string, T> => isObject(value) && Object.values(value).every(shape)
}

export function recordOf<T>(fields: { readonly [K in keyof T]-?: TypeGuard<T[K]> }): TypeGuard<T> {
  const entries = Object.entries<TypeGuard<unknown>>(fields)
  return (value): value is T => isObject(value) && entries.every(([name, shape]) => shape(value[name]))
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
