/** The options that choose formats and schemas, and what the controls need for them. schemas/ has their code. */
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'

export const ENCODING_FIELDS = ['Format', 'Schema', 'Subject', 'Message'].flatMap(name => [
  `key${name}`,
  `value${name}`,
])
/** A reader takes the version from each record. */
export const WRITING_FIELDS = [...ENCODING_FIELDS, 'keyVersion', 'valueVersion']

/** Marks the options of a call over HTTP. It may not read files, and gets decoded keys and values as RawJson. */
export const OVER_HTTP = Symbol('over HTTP')

/** Options whose names are checked, but not their values. */
export type GivenOptions = Readonly<Record<string, unknown> & { [OVER_HTTP]?: true }>

export interface SchemaSupport {
  /** The registry of a node that runs, with all permissions. Null if the nodes have none. */
  readonly registry: () => RegistryAccess | null
  /**
   * Whether the subjects of a topic apply although a call does not ask for them. That needs the argument `schemas`,
   * because programs without it expect JSON and text also in topics that have a subject.
   */
  readonly usesSubjects: boolean
}

export const NO_SCHEMAS: SchemaSupport = { registry: () => null, usesSubjects: false }

export function hasAny(options: GivenOptions, names: readonly string[]): boolean {
  return names.some(name => options[name] !== undefined)
}
