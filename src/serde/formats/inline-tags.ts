/** Inline tags for Avro and JSON Schema, which store them in a property of the tagged record or field. */
import type { Budget } from './budget.js'
import { FormatError, type TagChange } from './format.js'
import { type Json, memberOf } from './json-text.js'

export const TAGS_PROPERTY = 'confluent:tags'

/** Applies a tag change to `properties`, the JSON object of the record or field that the change targets. */
export function changeTags(properties: Json | undefined, change: TagChange, budget: Budget): void {
  if (!(properties instanceof Map)) throw new FormatError(`No matching path '${change.entityPath}' found in the schema`)
  const before = properties.get(TAGS_PROPERTY)
  const tags = new Set([...(Array.isArray(before) ? before : []), ...change.add])
  budget.spend(tags.size)
  for (const tag of change.remove) tags.delete(tag)
  if (tags.size === 0) properties.delete(TAGS_PROPERTY)
  else properties.set(TAGS_PROPERTY, [...tags])
}

/** Returns the tags in `properties` as one TagChange, or an empty list if there are no tags. */
export function tagsAt(
  entityType: TagChange['entityType'],
  entityPath: string,
  properties: Json,
  budget: Budget,
): TagChange[] {
  const tags = memberOf(properties, TAGS_PROPERTY)
  const add = Array.isArray(tags) ? [...new Set(tags)].filter(tag => typeof tag === 'string') : []
  return add.length === 0 ? [] : [{ entityType, entityPath: budget.text(entityPath), add, remove: [] }]
}
