/** Reads a `SchemaInput`: a path, a text or an object. */
import { isAbsolute, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { kindOf, type Place } from '../../../base/place.js'
import { FormatError, isSchemaType, type ResolvedReference, SCHEMA_TYPES } from '../../../serde/formats/format.js'
import { type Json, parseJson, printJson } from '../../../serde/formats/json-text.js'
import { readSchemaFile, readSchemaText, type SchemaFile } from '../../../serde/schema-files.js'
import { jsonOfPieces, toJsonPieces } from '../data/json-input.js'

export const SCHEMA_FIELDS = ['file', 'schema', 'type', 'importPaths'] as const
export type SchemaFields = { readonly [N in (typeof SCHEMA_FIELDS)[number] | 'references']?: unknown }

/** Tells schema text from a file path: text begins with `"` or `[`, or has a brace, a semicolon or a line break. */
const SCHEMA_TEXT = /^\s*["[]|[{;\n]/

/** The schema fields that may hold a list of types. The fields in DATA, below, hold literal values instead. */
const TYPE_LISTS = ['type', 'items', 'values']
const DATA = ['default', 'const', 'enum', 'examples']

/** Normalizes a `SchemaInput`, such as a bare path or text, to an object with `file` or `schema`. */
export function detailsOf(given: unknown): unknown {
  if (typeof given === 'string') return SCHEMA_TEXT.test(given) ? { schema: given } : { file: given }
  if (kindOf(given) === 'URL') return { file: given }
  const isDetails = kindOf(given) === 'Object' && ['file', 'schema', 'versions'].some(name => name in (given as object))
  return isDetails ? given : { schema: given }
}

/**
 * Reads and parses a schema, or rejects with TypeError. Paths are relative to `folder`; null forbids paths. If
 * `references` is given, imports are taken from it instead of from files.
 */
export async function readSchema(
  { file, schema, type, importPaths: folders }: SchemaFields,
  place: Place,
  folder: string | null,
  references?: readonly ResolvedReference[],
): Promise<SchemaFile> {
  if (file !== undefined && schema !== undefined) throw place.error('file and schema cannot be combined')
  if (type !== undefined && !isSchemaType(type as string)) {
    throw place.at('type').error(`expected one of ${SCHEMA_TYPES.join(', ')}`)
  }
  const pathOf = (given: unknown, at: Place): string => {
    if (folder === null) throw at.error('a request cannot name files: send the text or the object of the schema')
    const path = kindOf(given) === 'URL' ? fileURLToPath(String(given)) : at.text(given)
    return isAbsolute(path) ? path : join(folder, path)
  }
  const within = place.at('importPaths')
  const importPaths = within.list(folders ?? []).map((path, index) => pathOf(path, within.at(index)))
  const options = { importPaths, references, type: type as SchemaFile['type'] | undefined }
  try {
    if (file !== undefined) return await readSchemaFile(pathOf(file, place), options)
    return await readSchemaText(schemaTextOf(schema, place), options)
  } catch (error) {
    throw error instanceof FormatError ? place.error(error.message.replace(/^the text: /, '')) : error
  }
}

function schemaTextOf(schema: unknown, place: Place): string {
  if (typeof schema === 'string') return schema
  if (kindOf(schema) !== 'Object' && !Array.isArray(schema)) {
    throw place.error('expected the path of a schema file, the text of a schema, or its object')
  }
  try {
    const text = jsonOfPieces(toJsonPieces(schema))
    return /[[,]null[,\]]/.test(text) ? printJson(withNullTypes(parseJson(text), true)) : text
  } catch (error) {
    throw place.error(`cannot be written as JSON: ${(error as Error).message}`)
  }
}

/** Replaces null with the type name "null" in type lists. YAML parses the null in `[null, string]` as a value. */
function withNullTypes(json: Json, isType: boolean): Json {
  if (Array.isArray(json)) return json.map(item => (isType && item === null ? 'null' : withNullTypes(item, false)))
  if (!(json instanceof Map)) return json
  const fixed = (name: string, member: Json) =>
    DATA.includes(name) ? member : withNullTypes(member, TYPE_LISTS.includes(name))
  return new Map([...json].map(([name, member]) => [name, fixed(name, member)]))
}
