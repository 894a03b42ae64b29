/** Validates and normalizes field defaults. Confluent does both only when it normalizes a schema. */

import { Budget } from '../budget.js'
import { FormatError } from '../format.js'
import { doubleText, shortestFloat } from '../java-numbers.js'
import { excerpt, type Json, JsonNumber, sortedKeys } from '../json-text.js'
import { type AvroField, type AvroType, branchName, type NamedType } from './types.js'

export function checkDefaults(types: Iterable<NamedType>): void {
  const budget = new Budget('A default value')
  for (const record of types) {
    if (record.kind !== 'record') continue
    for (const { name, type, default: value } of record.fields.values()) {
      if (value === undefined || suits(value, type, budget)) continue
      const expected = type.kind === 'union' ? type.branches.map(branchName) : branchName(type)
      throw new FormatError(`Invalid default for field ${name}: ${excerpt(value)} not a ${excerpt(expected)}`)
    }
  }
}

/**
 * Whether a default is valid for its type, by Java's rules. Any string is valid for an enum or a fixed type. For a
 * union, the default must fit the first branch.
 */
function suits(value: Json | undefined, type: AvroType, budget: Budget): boolean {
  budget.spend()
  switch (type.kind) {
    case 'null':
      return value === null
    case 'boolean':
      return typeof value === 'boolean'
    case 'int':
    case 'long':
      return value instanceof JsonNumber && value.fits(type.kind === 'int' ? 32 : 64)
    case 'float':
    case 'double':
      return value instanceof JsonNumber
    case 'union':
      return type.branches.length > 0 && suits(value, type.branches[0]!, budget)
    case 'array':
      return Array.isArray(value) && all(value, item => suits(item, type.element, budget), budget)
    case 'map':
      return value instanceof Map && all(value.values(), item => suits(item, type.element, budget), budget)
    case 'record': {
      if (!(value instanceof Map)) return false
      const member = (field: AvroField) => (value.has(field.name) ? value.get(field.name) : field.default)
      return all(type.fields.values(), field => suits(member(field), field.type, budget), budget)
    }
    default:
      return typeof value === 'string'
  }
}

function all<T>(items: Iterable<T>, holds: (item: T) => boolean, budget: Budget): boolean {
  return budget.nested(() => {
    for (const item of items) if (!holds(item)) return false
    return true
  })
}

/**
 * Normalizes a field default: sorts object keys, and formats numbers for their Avro type. Like Confluent, it drops a
 * string or number that does not fit the type (for a union, the first branch).
 */
export function normalizedDefault(value: Json | undefined, declared: AvroType | undefined): Json | undefined {
  if (value === undefined || value === null || typeof value === 'boolean') return value
  const type = declared?.kind === 'union' ? declared.branches[0] : declared
  if (type === undefined) return sortedKeys(value)
  if (typeof value === 'string') {
    if (type.kind === 'bytes' || type.kind === 'fixed') return value.replace(/[\u{100}-\u{10ffff}]/gu, '?')
    return type.kind === 'string' || type.kind === 'enum' ? value : undefined
  }
  if (value instanceof JsonNumber) {
    if (value.isInteger && !value.fits(64)) return undefined
    const number = value.text === '-0' ? 0 : value.value
    if (type.kind === 'double') return new JsonNumber(doubleText(number))
    if (type.kind === 'float') return new JsonNumber(doubleText(shortestFloat(number)))
    return value.isInteger && (type.kind === 'int' || type.kind === 'long') ? value : undefined
  }
  const element = 'element' in type ? type.element : undefined
  if (Array.isArray(value)) return value.map(item => normalizedDefault(item, element) ?? item)
  return new Map(
    [...value.keys()].sort().map(key => {
      const item = value.get(key) as Json
      return [key, normalizedDefault(item, type.kind === 'record' ? type.fields.get(key)?.type : element) ?? item]
    }),
  )
}
