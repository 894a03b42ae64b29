/**
 * Compares objects and arrays. Both have declared members (properties, or the positions of a tuple) and a content model
 * for all other members: open (anything), closed (nothing) or partially open (a schema).
 */
import { type Json, memberOf } from '../json-text.js'
import type { Patterns } from './patterns.js'
import { type Reasons, reason, under } from './reasons.js'
import type { SchemaShape } from './shapes.js'
import { includesAll } from './value-rules.js'

export interface Comparer {
  readonly patterns: Patterns
  reasons(reader: SchemaShape, writer: SchemaShape): Reasons
}

type Content = 'open' | 'closed' | SchemaShape

/** Compares two object schemas. Yields incompatibilities per property, so that the caller can stop early. */
export function* objectReasons(comparer: Comparer, reader: SchemaShape, writer: SchemaShape): Generator<Reasons> {
  const read = reader.entries('properties')
  const written = writer.entries('properties')
  const needed = new Set(
    reader.list('required').filter(name => memberOf(read.get(name as string), 'default') === undefined),
  )
  const guaranteed = new Set(writer.list('required'))
  for (const [name, schema] of read) {
    const path = `/properties/${name}`
    if (written.has(name)) {
      if (needed.has(name) && !guaranteed.has(name)) yield reason('REQUIRED_ATTRIBUTE_ADDED', `/required/${name}`)
      yield under(path, comparer.reasons(reader.shapes.of(schema), writer.shapes.of(written.get(name)!)))
      continue
    }
    const content = contentFor(name, writer, comparer.patterns)
    yield under(path, added(comparer, 'PROPERTY', reader.shapes.of(schema), content))
    if (content !== 'open' && needed.has(name)) yield reason('REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL', path)
  }
  for (const [name, schema] of written) {
    if (read.has(name)) continue
    yield under(
      `/properties/${name}`,
      removed(comparer, 'PROPERTY', contentFor(name, reader, comparer.patterns), writer.shapes.of(schema)),
    )
  }
  yield* dependencyReasons(comparer, reader, writer)
  const keyword = 'additionalProperties'
  yield under(`/${keyword}`, undeclared(comparer, 'PROPERTIES', contentOf(reader, keyword), contentOf(writer, keyword)))
}

export function* arrayReasons(comparer: Comparer, reader: SchemaShape, writer: SchemaShape): Generator<Reasons> {
  const read = itemsOf(reader)
  const written = itemsOf(writer)
  if (read.all) yield under('/items', written.all ? comparer.reasons(read.all, written.all) : reason('SCHEMA_ADDED'))
  for (const [index, item] of read.tuple.entries()) {
    const other = written.tuple[index]
    yield under(`/items/${index}`, other ? comparer.reasons(item, other) : added(comparer, 'ITEM', item, written.rest))
  }
  for (const [index, item] of written.tuple.entries()) {
    if (index >= read.tuple.length) yield under(`/items/${index}`, removed(comparer, 'ITEM', read.rest, item))
  }
  yield under('/additionalItems', undeclared(comparer, 'ITEMS', read.rest, written.rest))
}

function itemsOf(array: SchemaShape): { all: SchemaShape | undefined; tuple: SchemaShape[]; rest: Content } {
  const tuple = array.list(array.isModern ? 'prefixItems' : 'items').map(item => array.shapes.of(item))
  if (!array.isModern) return { all: array.child('items'), tuple, rest: contentOf(array, 'additionalItems') }
  const rest = contentOf(array, 'items')
  return tuple.length > 0 || typeof rest === 'string'
    ? { all: undefined, tuple, rest }
    : { all: rest, tuple, rest: 'open' }
}

function contentOf(container: SchemaShape, keyword: string): Content {
  const schema = container.keywords.get(keyword) ?? true
  if (typeof schema === 'boolean') return schema ? 'open' : 'closed'
  return container.shapes.of(schema)
}

/**
 * Returns what an object allows for a property that is not in its `properties`. As in Confluent, an otherwise open
 * object with `patternProperties` counts as closed for names that match no pattern.
 */
function contentFor(name: string, object: SchemaShape, patterns: Patterns): Content {
  const byPattern = object.entries('patternProperties')
  for (const [pattern, schema] of byPattern) if (patterns.test(pattern, name)) return object.shapes.of(schema)
  const content = contentOf(object, 'additionalProperties')
  return content === 'open' && byPattern.size > 0 ? 'closed' : content
}

/** Checks a member that only the reader declares. */
function added(comparer: Comparer, member: string, reader: SchemaShape, writer: Content): Reasons {
  if (writer === 'closed') return []
  if (writer === 'open') return reader.kind === 'empty' ? [] : reason(`${member}_ADDED_TO_OPEN_CONTENT_MODEL`)
  return notCovered(`${member}_ADDED`, comparer.reasons(reader, writer))
}

/** Checks a member that only the writer declares. */
function removed(comparer: Comparer, member: string, reader: Content, writer: SchemaShape): Reasons {
  if (reader === 'open') return []
  if (reader === 'closed') return writer.kind === 'false' ? [] : reason(`${member}_REMOVED_FROM_CLOSED_CONTENT_MODEL`)
  return notCovered(`${member}_REMOVED`, comparer.reasons(reader, writer))
}

function notCovered(change: string, causes: Reasons): Reasons {
  return causes.length === 0 ? [] : causes.concat(reason(`${change}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`))
}

/** Compares how two schemas treat undeclared properties or items (their open or closed content models). */
function undeclared(comparer: Comparer, members: string, reader: Content, writer: Content): Reasons {
  if (reader === 'open' || writer === 'closed') return []
  if (reader === 'closed') return reason(`ADDITIONAL_${members}_REMOVED`)
  return writer === 'open' ? reason(`ADDITIONAL_${members}_NARROWED`) : comparer.reasons(reader, writer)
}

function* dependencyReasons(comparer: Comparer, reader: SchemaShape, writer: SchemaShape): Generator<Reasons> {
  const read = dependenciesOf(reader)
  const written = dependenciesOf(writer)
  for (const [name, names] of read.names) {
    const before = written.names.get(name)
    if (includesAll(before ?? [], names)) continue
    const change = before === undefined ? 'ADDED' : includesAll(names, before) ? 'EXTENDED' : 'CHANGED'
    yield reason(`DEPENDENCY_ARRAY_${change}`, `/dependencies/${name}`)
  }
  for (const [name, schema] of read.schemas) {
    const before = written.schemas.get(name)
    yield under(`/dependencies/${name}`, before ? comparer.reasons(schema, before) : reason('DEPENDENCY_SCHEMA_ADDED'))
  }
}

function dependenciesOf(object: SchemaShape) {
  const names = new Map<string, Json[]>()
  const schemas = new Map<string, SchemaShape>()
  for (const keyword of ['dependencies', 'dependentRequired', 'dependentSchemas']) {
    for (const [name, value] of object.entries(keyword)) {
      if (!Array.isArray(value)) schemas.set(name, object.shapes.of(value))
      else if (value.length > 0) {
        object.shapes.budget.spend(value.length)
        names.set(name, value)
      }
    }
  }
  return { names, schemas }
}
