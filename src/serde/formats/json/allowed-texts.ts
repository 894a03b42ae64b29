import { type AllowedTexts, ANY_TEXT, DATE_TEXT, EACH, type PathStep, toCamelCase } from '../allowed-texts.js'
import { Budget, briefly, NOT_BRIEF } from '../budget.js'
import { type Json, memberOf } from '../json-text.js'
import type { SchemaDocument } from './document.js'

const TEXTS_PER_STEP = 16

/**
 * Lists the texts that a schema allows at a path. It may list too many, because it ignores `not` and does not
 * intersect enums. A property that an object does not declare has no texts, even if additional properties are allowed.
 */
export function jsonAllowedTexts(document: SchemaDocument, path: readonly PathStep[]): AllowedTexts {
  const budget = new Budget('The search for an enum')
  const visit = (schema: Json, at: number): AllowedTexts => {
    budget.spend()
    if (!(schema instanceof Map)) return schema === true && at === path.length ? [ANY_TEXT] : []
    const visitAll = (schemas: readonly Json[], next = at) =>
      schemas.flatMap(one => budget.nested(() => visit(one, next)))
    const step = path[at]
    const own = step === undefined ? ownTexts(schema) : visitAll(memberSchemas(schema, step), at + 1)
    if (step === undefined && own.length === 0) return []
    const parts = [document.target(schema) ?? false, ...listAt(schema, 'allOf')]
    const constraints = [own, ...parts.map(part => visitAll([part]))]
    const isOpen = constraints.some(texts => texts.includes(ANY_TEXT))
    for (const keyword of ['anyOf', 'oneOf']) {
      const branches = listAt(schema, keyword).map(branch => visitAll([branch]))
      // A branch that does not mention a property leaves it as open as the rest of the schema declares it.
      const staysOpen = isOpen && step !== undefined && branches.some(texts => texts.length === 0)
      if (!staysOpen) constraints.push(branches.flat())
    }
    // A value must satisfy each constraint, so one that lists its texts overrides those that allow any.
    const closed = constraints.filter(texts => !texts.includes(ANY_TEXT)).flat()
    budget.spend(closed.length / TEXTS_PER_STEP)
    return closed.length > 0 ? closed : constraints.some(texts => texts.length > 0) ? [ANY_TEXT] : []
  }
  const texts = briefly(() => visit(document.root, 0))
  return texts === NOT_BRIEF ? [ANY_TEXT] : texts
}

/** Returns the texts that a schema allows, without regard to its subschemas. */
function ownTexts(schema: Json): AllowedTexts {
  const values = [...listAt(schema, 'enum'), ...listAt(schema, 'const')]
  // In a filter, a text can also equal a number or a boolean.
  if (values.length > 0)
    return values.flatMap(value => (value === null ? [] : typeof value === 'string' ? value : ANY_TEXT))
  if (listAt(schema, 'type').join() === 'null') return []
  return [memberOf(schema, 'format') === 'date' ? DATE_TEXT : ANY_TEXT]
}

/** Lists the subschemas that may apply to a member or item. */
function memberSchemas(schema: Json, step: PathStep): Json[] {
  const properties = memberOf(schema, 'properties')
  const named =
    typeof step === 'string' ? (memberOf(properties, step) ?? memberOf(properties, toCamelCase(step))) : undefined
  if (named !== undefined) return [named]
  const items = ['prefixItems', 'items', 'additionalItems'].flatMap(keyword => listAt(schema, keyword))
  if (step === EACH) return [...items, ...listAt(schema, 'propertyNames')]
  const maps = [memberOf(schema, 'patternProperties'), typeof step === 'string' ? undefined : properties]
  const additional = listAt(schema, 'additionalProperties').filter(one => one instanceof Map && one.size > 0)
  return [...items, ...additional, ...maps.flatMap(map => (map instanceof Map ? [...map.values()] : []))]
}

/** Returns the value of a keyword as a list, which is empty if the schema lacks the keyword. */
function listAt(schema: Json, keyword: string): Json[] {
  const value = memberOf(schema, keyword)
  return value === undefined ? [] : Array.isArray(value) ? value : [value]
}
