/** Parses records in JSON seed files and HTTP requests, without rounding the numbers in their content. */
import type { IsVerbatim } from '../../../base/json-document.js'
import { kindOf, type Path } from '../../../base/place.js'
import { RawJson } from './json-input.js'

const SCHEMA_OPTIONS = ['keySchema', 'valueSchema']

/** Tells the JSON parser which parts to keep as unparsed text: keys, values, header values and schemas. */
export const isContent: IsVerbatim = (path, first) => {
  const inRecord = pathInRecord(path)
  if (inRecord === undefined) return isSchemas(path)
  const [field, ...inside] = inRecord
  if (field !== 'headers') return inside.length === 0 && (field === 'key' || field === 'value')
  // `first` is the value's first character. Keep each non-string header value unparsed. An array stands for a repeated
  // header, so apply that rule to its items instead.
  return first !== '"' && (inside.length === 1 ? first !== '[' : inside.length === 2 && typeof inside[1] === 'number')
}

/** Whether a path leads to the section `schemas`, or to a schema in the options of a call or a topic. */
function isSchemas(path: Path): boolean {
  if (path.length === 1) return path[0] === 'schemas' || SCHEMA_OPTIONS.includes(`${path[0]}`)
  return path.length === 3 && path[0] === 'records' && SCHEMA_OPTIONS.includes(`${path[2]}`)
}

/**
 * Returns the part of a path that is inside a record: records.orders[0].value.id gives value.id. Returns undefined
 * unless the path begins with records[N], records.TOPIC[N] or records.TOPIC.records[N].
 */
export function pathInRecord(path: Path): Path | undefined {
  const at = path[0] === 'records' ? path.findIndex(step => typeof step === 'number') : -1
  return at === -1 || at > (path[2] === 'records' ? 3 : 2) ? undefined : path.slice(at + 1)
}

/**
 * Converts the keys, values and schemas that the parser left as text to RawJson, or to strings if they are quoted.
 * `given` is a list of records, or an object with a `records` list.
 */
export function withContents<T>(given: T): T {
  if (Array.isArray(given)) return given.map(record => marked(record, ['key', 'value'])) as T
  const entry = marked(given, ['schemas', ...SCHEMA_OPTIONS]) as T & { readonly records?: unknown }
  return Array.isArray(entry?.records) ? { ...entry, records: withContents(entry.records) } : entry
}

function marked(object: unknown, names: readonly string[]): unknown {
  if (kindOf(object) !== 'Object') return object
  const copy: Record<string, unknown> = { ...(object as object) }
  for (const name of names) {
    const json = copy[name]
    if (typeof json === 'string') copy[name] = json[0] === '"' ? JSON.parse(json) : new RawJson(json)
  }
  return copy
}
