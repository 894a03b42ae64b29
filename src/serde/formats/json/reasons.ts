/** Confluent's error types and texts for incompatible JSON schemas. */
import type { SchemaRoles } from '../format.js'

export interface JsonReason {
  readonly type: string
  /** The path relative to the two compared schemas: empty, or of the form `/a/b`. */
  readonly path: string
}

export type Reasons = readonly JsonReason[]

export function reason(type: string, path = ''): Reasons {
  return [{ type, path }]
}

export function under(path: string, reasons: Reasons): Reasons {
  return reasons.map(inner => ({ type: inner.type, path: path + inner.path }))
}

/** The message templates. The first entry whose pattern matches the error type is used. */
const DESCRIPTIONS: readonly (readonly [RegExp, string])[] = [
  [/^SCHEMA_ADDED/, ''],
  [
    /_TO_OPEN_/,
    'The READER schema has an open content model and has a property or item at path PATH which is missing in the WRITER schema',
  ],
  [
    /_TO_UNOPEN_/,
    'The READER schema has an unopen content model and has a required property at path PATH which is missing in the WRITER schema',
  ],
  [
    /_FROM_CLOSED_/,
    'The READER has a closed content model and is missing a property or item present at path PATH in the WRITER schema',
  ],
  [
    /_REMOVED_NOT_/,
    'A property or item is missing in the READER schema but present at path PATH in the WRITER schema and is not covered by its partially open content model',
  ],
  [
    /_ADDED_NOT_/,
    'The READER schema has a property or item at path PATH which is missing in the WRITER schema and is not covered by its partially open content model',
  ],
  [
    /^TYPE_|^COMBINED_|^ENUM_ARRAY_CHANGED/,
    'A type at path PATH is different between the READER schema and the WRITER schema',
  ],
  [/_ADDED|_REMOVED/, 'The keyword at path PATH in the READER schema is not present in the WRITER schema'],
  [/_INCREASED|_EXPANDED/, 'The value at path PATH in the READER schema is more than its value in the WRITER schema'],
  [/_DECREASED/, 'The value at path PATH in the READER schema is less than its value in the WRITER schema'],
  [/_CHANGED/, 'The value at path PATH is different between the READER and WRITER schema'],
  [
    /_NARROWED/,
    'An array or combined type at path PATH has fewer elements in the READER schema than the WRITER schema',
  ],
  [/_EXTENDED/, 'An array or combined type at path PATH has more elements in the READER schema than the WRITER schema'],
]

/** Formats a reason as Confluent does, including the mismatched quotes around the description. */
export function describe({ type, path }: JsonReason, roles: SchemaRoles): string {
  const [, template] = DESCRIPTIONS.find(([pattern]) => pattern.test(type))!
  const text = template
    .replace('READER', roles.reader)
    .replace('WRITER', roles.writer)
    .replace('PATH', () => `'#${path || '/'}'`)
  return `{errorType:"${type}", description:"${text}'}`
}
