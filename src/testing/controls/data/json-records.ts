/** Records in JSON documents: seed files and HTTP requests. Their keys, values and headers must keep their digits. */
import type { IsVerbatim } from '../../../base/json-document.js'
import { kindOf, type Path } from '../../../base/place.js'
import { RawJson } from './json-input.js'

const SCHEMA_OPTIONS = ['keySchema', 'valueSchema']

/** Selects the keys, values and header values of records, and schemas. */
export const isContent: IsVerbatim = (path, first) => {
  const inRecord = pathInRecord(path)
  if (inRecord === undefined) return isSchemas(path)
  const [field, ...inside] = inRecord
  if (field !== 'headers') return inside.length === 0 && (field === 'key' || field === 'value')
  // A list repeats the header.
  return first !== '"' && (inside.length === 1 ? first !== '[' : inside.length === 2 && typeof inside[1] === 'number')
}

/** Whether a path leads to the section `schemas`, or to a schema in the options of a call or a topic. */
function isSchemas(path: Path): boolean {
  if (path.length === 1) return path[0] === 'schemas' || SCHEMA_OPTIONS.includes(`${path[0]}`)
  return path.length === 3 && path[0] === 'records' && SCHEMA_OPTIONS.includes(`${path[2]}`)
}

/** The rest of a path that leads into a record: records[0], records.TOPIC[0] or records.TOPIC.records[0]. */
export function pathInRecord(path: Path): Path | undefined {
  const at = path[0] === 'records' ? path.findIndex(step => typeof step === 'number') : -1
  return at === -1 || at > (path[2] === 'records' ? 3 : 2) ? undefined : path.slice(at + 1)
}

/** Marks what `isContent` has left as JSON text, in a list of records or in an object that may have one. */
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
