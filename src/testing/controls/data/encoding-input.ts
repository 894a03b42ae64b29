/** The names and types of the format and schema options. The code that applies them is in schemas/. */
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'

export const ENCODING_FIELDS = ['Format', 'Schema', 'Subject', 'Message'].flatMap(name => [
  `key${name}`,
  `value${name}`,
])
/** The options for writing. Only writers choose a schema version; readers find the schema by each record's id. */
export const WRITING_FIELDS = [...ENCODING_FIELDS, 'keyVersion', 'valueVersion']

/** A key that is set in a call's options if it came over HTTP. Such a call returns RawJson and may read no files. */
export const OVER_HTTP = Symbol('over HTTP')

/** Options whose names are checked, but not their values. */
export type GivenOptions = Readonly<Record<string, unknown> & { [OVER_HTTP]?: true }>

export interface SchemaSupport {
  /** Returns unrestricted access to the schema registry of a running node; null if there is no registry. */
  readonly registry: () => RegistryAccess | null
  /**
   * Whether `produce` and `records` apply a topic's registered schemas by default. True only if the broker was started
   * with `schemas`. Tests that do not use that option expect plain JSON and text, even if the topic has a subject.
   */
  readonly usesSubjects: boolean
}

export const NO_SCHEMAS: SchemaSupport = { registry: () => null, usesSubjects: false }

export function hasAny(options: GivenOptions, names: readonly string[]): boolean {
  return names.some(name => options[name] !== undefined)
}
