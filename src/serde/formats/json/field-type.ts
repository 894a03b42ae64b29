import type { FieldType } from '../format.js'
import { type Json, JsonNumber, memberOf } from '../json-text.js'
import type { SchemaDocument } from './document.js'

/** Maps a set of JSON types to a field kind. Each key lists the types in sorted order, without null. */
const KINDS: Readonly<Partial<Record<string, FieldType['kind']>>> = {
  string: 'text',
  integer: 'integer',
  number: 'decimal',
  'integer number': 'decimal',
  boolean: 'boolean',
  array: 'structure',
  object: 'structure',
  'array object': 'structure',
}

/**
 * The maximum nesting of lists for which we determine item types. A limit is needed because a schema can define a list
 * of itself. PostgreSQL allows the same number of array dimensions.
 */
const DIMENSIONS_MAX = 6

/** Returns the type of the field at `path`, or undefined if the schema leaves it open or ambiguous. */
export function jsonFieldType(document: SchemaDocument, path: readonly string[]): FieldType | undefined {
  let schemas = withParts(document, [document.root])
  for (const name of path) {
    const named = schemas.flatMap(schema => memberOf(memberOf(schema, 'properties'), name) ?? [])
    const others = schemas.flatMap(schema => memberOf(schema, 'additionalProperties') ?? [])
    schemas = withParts(document, named.length > 0 ? named : others)
  }
  return typeOfAll(document, schemas, 0)
}

function typeOfAll(document: SchemaDocument, schemas: readonly Json[], depth: number): FieldType | undefined {
  const types = new Set(schemas.flatMap(typesOf))
  const isNullable = types.delete('null')
  const kind = KINDS[[...types].sort().join(' ')]
  if (types.size === 1 && types.has('array') && depth < DIMENSIONS_MAX) {
    const items = schemas.flatMap(schema => memberOf(schema, 'items') ?? [])
    return { kind: 'structure', isNullable, items: typeOfAll(document, withParts(document, items), depth + 1) }
  }
  const hasForm = schemas.some(schema => ['enum', 'format'].some(keyword => memberOf(schema, keyword) !== undefined))
  if (kind !== 'text' || !hasForm) return kind && { kind, isNullable, fields: closedFields(schemas) }
  const formats = schemas.map(schema => memberOf(schema, 'format'))
  const time = formats.includes('date-time') ? 'timestamp' : formats.includes('date') ? 'date' : undefined
  return { kind: 'symbol', isNullable, time }
}

/** Returns the properties if exactly one of the schemas describes an object, and it allows no others. */
function closedFields(schemas: readonly Json[]): FieldType['fields'] {
  const [only, other] = schemas.filter(schema => memberOf(schema, 'properties') || typesOf(schema).includes('object'))
  const properties = memberOf(only, 'properties')
  const isClosed = memberOf(only, 'additionalProperties') === false && !memberOf(only, 'patternProperties')
  return isClosed && other === undefined && properties instanceof Map ? properties : undefined
}

/** Returns the schemas, plus every schema reachable from them through `$ref`, allOf, anyOf and oneOf. */
function withParts(document: SchemaDocument, schemas: readonly Json[]): Json[] {
  const all = new Set(schemas)
  // Entries added during the iteration are visited too.
  for (const schema of all) {
    const combined = ['allOf', 'anyOf', 'oneOf'].flatMap(keyword => memberOf(schema, keyword) ?? [])
    for (const part of [document.target(schema) ?? true, ...combined]) all.add(part)
  }
  return [...all]
}

function typesOf(schema: Json): Json[] {
  const type = memberOf(schema, 'type')
  if (type !== undefined) return Array.isArray(type) ? type : [type]
  const [values, constant] = [memberOf(schema, 'enum'), memberOf(schema, 'const')]
  return (Array.isArray(values) ? values : constant === undefined ? [] : [constant]).map(value =>
    value === null ? 'null' : value instanceof JsonNumber ? 'number' : typeof value,
  )
}
