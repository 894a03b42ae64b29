/** Type guards for parsed JSON. They allow unknown fields, so that a format can gain optional fields. */

import { isObject } from '../../../base/objects.js'

export type Guard<T> = (value: unknown) => value is T

export const text: Guard<string> = value => typeof value === 'string'
export const flag: Guard<boolean> = value => typeof value === 'boolean'
export const number: Guard<number> = value => typeof value === 'number'
export const integer: Guard<number> = (value): value is number => Number.isSafeInteger(value)
export const count: Guard<number> = (value): value is number => integer(value) && value >= 0

export function nullable<T>(shape: Guard<T>): Guard<T | null> {
  return value => value === null || shape(value)
}

export function optional<T>(shape: Guard<T>): Guard<T | undefined> {
  return value => value === undefined || shape(value)
}

export function listOf<T>(shape: Guard<T>): Guard<T[]> {
  return (value): value is T[] => Array.isArray(value) && value.every(shape)
}

export function mapOf<T>(shape: Guard<T>): Guard<Record<string, T>> {
  return (value): value is Record<string, T> => isObject(value) && Object.values(value).every(shape)
}

export function recordOf<T>(fields: { readonly [K in keyof T]-?: Guard<T[K]> }): Guard<T> {
  const entries = Object.entries<Guard<unknown>>(fields)
  return (value): value is T => isObject(value) && entries.every(([name, shape]) => shape(value[name]))
}
