/** Inline tags in JSON Schema, addressed by Confluent's paths such as `object.lines.array.oneof.1.object.price`. */

import { sortedBy } from '../../../base/lists.js'
import { Budget } from '../budget.js'
import type { TagChange } from '../format.js'
import { changeTags, tagsAt } from '../inline-tags.js'
import { type Json, memberOf, printJson, textOf } from '../json-text.js'
import type { SchemaDocument } from './document.js'
import { type SchemaShape, Shapes } from './shapes.js'

/** One step of a tag path, from a schema to a subschema. */
interface Step {
  readonly path: string
  readonly shape: SchemaShape
  readonly isField?: boolean
}

export function jsonTags(document: SchemaDocument): TagChange[] {
  const budget = new Budget('The list of tags')
  const found: TagChange[] = []
  const visit = (shape: SchemaShape, prefix: string, isField: boolean) => {
    if (shape.kind === 'object' && !isField) found.push(...tagsAt('sr_record', `${prefix}object`, shape.source, budget))
    for (const step of stepsFrom(shape)) {
      if (step.isField) found.push(...tagsAt('sr_field', prefix + step.path, step.shape.source, budget))
      budget.nested(() =>
        visit(step.shape, `${prefix}${step.path}.`, step.isField ?? (isField && shape.parts !== undefined)),
      )
    }
  }
  visit(new Shapes(document, budget).root, '', false)
  return found
}

/** Applies tag changes to the JSON of the document, in place. */
export function changeJsonTags(document: SchemaDocument, changes: readonly TagChange[]): void {
  const budget = new Budget('The change of tags')
  const { root } = new Shapes(document, budget)
  const steps = new Map<SchemaShape, ReadonlyMap<string, SchemaShape>>()
  const find = (shape: SchemaShape, path: string, isRecord: boolean): Json | undefined => {
    if (path === 'object' && isRecord) return shape.source
    // A tag path may omit an allOf or anyOf that is only implied, as by a list of types. So search its parts too.
    if (!steps.has(shape)) {
      const all = withParts(shape).flatMap(stepsFrom)
      steps.set(shape, new Map(all.map(step => [step.path, step.shape])))
    }
    const inner = steps.get(shape)!
    if (inner.has(path) && path.startsWith('object.')) return inner.get(path)!.source
    // Try splitting at every dot, because a property name may itself contain dots.
    for (let dot = path.indexOf('.'); dot >= 0; dot = path.indexOf('.', dot + 1)) {
      const next = inner.get(budget.text(path.slice(0, dot)))
      const found = next && budget.nested(() => find(next, budget.text(path.slice(dot + 1)), isRecord))
      if (found !== undefined) return found
    }
    return undefined
  }
  for (const change of changes)
    changeTags(find(root, change.entityPath, change.entityType === 'sr_record'), change, budget)
}

function withParts(shape: SchemaShape): SchemaShape[] {
  return [...(shape.parts?.flatMap(withParts) ?? []), shape]
}

function stepsFrom(shape: SchemaShape): Step[] {
  const child = (keyword: string, path: string) => {
    const inner = shape.child(keyword)
    return inner ? [{ path, shape: inner }] : []
  }
  const named = (keyword: string, prefix: string, isField = false) => {
    const schemas = memberOf(shape.source, keyword)
    if (!(schemas instanceof Map)) return []
    return [...schemas].map(([name, schema]) => ({ path: prefix + name, shape: shape.shapes.of(schema), isField }))
  }
  if (shape.isCombined)
    return inPathOrder(shape.alternatives()).map((member, index) => ({
      path: `${shape.kind.toLowerCase()}.${index}`,
      shape: member,
    }))
  if (shape.kind === 'array') return child('items', 'array')
  if (shape.kind === 'not') return child('not', 'not')
  if (shape.kind === 'conditional') return ['if', 'then', 'else'].flatMap(name => child(name, `conditional.${name}`))
  if (shape.kind !== 'object') return []
  return [
    ...named('properties', 'object.', true),
    ...named('definitions', 'object.definitions.'),
    ...named('$defs', 'object.$defs.'),
  ]
}

/** Sorts the subschemas of an allOf, anyOf or oneOf as Confluent does. Indexes in tag paths refer to this order. */
function inPathOrder(members: readonly SchemaShape[]): SchemaShape[] {
  const keyed = members.map(shape => ({ shape, key: sortKey(shape) }))
  return sortedBy(keyed, ({ key }) => key).map(({ shape }) => shape)
}

function sortKey(shape: SchemaShape): string {
  const { source } = shape
  const { budget } = shape.shapes
  const counted = (names: readonly Json[]) => [String(names.length).padStart(9), ...names.map(String).sort()]
  const fallback = memberOf(source, 'default')
  const head = [
    shape.isCombined ? 'combined' : shape.kind,
    textOf(source, 'title'),
    textOf(source, 'description'),
    fallback === undefined ? '' : printJson(fallback),
    shape.kind,
  ]
  const content = budget.nested(() => {
    if (shape.kind === 'object')
      return [...counted([...shape.entries('properties').keys()]), ...counted(shape.list('required'))]
    return shape.isCombined
      ? counted(shape.alternatives().map(sortKey))
      : stepsFrom(shape).map(step => sortKey(step.shape))
  })
  return budget.text([...head, ...content].join('\0'))
}
