/**
 * Decides which versions of one registry can be added to another with their ids and version numbers. A version is
 * refused if its id or its number means another schema in the target. So are the versions that refer to a refused one.
 * A subject with a different history in the target gets no versions at all, because they could become its latest.
 */
import { groupBy, sortedBy, unique } from '../../base/lists.js'
import { isSameContent } from '../../serde/registry/state/content.js'
import { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../serde/registry/state/subject.js'
import { contextOf, qualify } from '../../serde/registry/state/subject-name.js'
import type { RegistryRecord } from '../../serde/registry/stored/records.js'

export interface SchemaMerge {
  readonly additions: readonly SchemaVersion[]
  /** The records that add these versions, and their contexts. */
  readonly records: readonly RegistryRecord[]
  /** The refused versions, each with a sentence for the user. */
  readonly conflicts: ReadonlyMap<SchemaVersion, string>
}

/** Plans to add `wanted` and all that they refer to. `isReplaceable` names versions of the target that may give way. */
export function mergeSchemas(
  source: RegistryState,
  wanted: Iterable<SchemaVersion>,
  target: RegistryState,
  isReplaceable: (present: SchemaVersion) => boolean = () => false,
): SchemaMerge {
  const all = new Set(wanted)
  for (const version of all) for (const referenced of listReferenced(source, version)) all.add(referenced)
  const findPresent = ({ subject, version }: SchemaVersion) => target.version(subject, version)
  const absent = [...all].filter(version => !isSameSchema(version, findPresent(version)))
  const conflicts = new Map<SchemaVersion, string>()
  const refuse = (version: SchemaVersion, reason: string) => {
    if (!conflicts.has(version)) conflicts.set(version, `The ${describeVersion(version)} is left out: ${reason}.`)
  }
  for (const versions of groupBy(absent, ({ subject }) => subject).values()) {
    const rival = versions.map(findPresent).find(present => present !== undefined && !isReplaceable(present))
    for (const version of versions) {
      if (givesIdToAnother(target, version)) refuse(version, 'the target has another schema with this id')
      if (rival) refuse(version, `version ${rival.version} of this subject is schema ${rival.id} in the target`)
    }
  }
  const links = absent.flatMap(from => listReferenced(source, from).map(to => ({ from, to })))
  const linksTo = groupBy(links, ({ to }) => to)
  for (const refused of conflicts.keys()) {
    for (const { from } of linksTo.get(refused) ?? []) refuse(from, `it refers to ${describeVersion(refused)}`)
  }
  // Sort by id, so that each schema comes after those that it refers to.
  const additions = sortedBy(absent, ({ id }) => id).filter(version => !conflicts.has(version))
  const contexts = unique(additions.map(({ subject }) => contextOf(subject))).filter(one => !target.hasContext(one))
  const records = contexts.map((context): RegistryRecord => ({ type: 'CONTEXT', context, exists: true }))
  return { additions, records: records.concat(additions.map(toSchemaRecord)), conflicts }
}

export function replayRecords(records: readonly RegistryRecord[]): RegistryState {
  const state = new RegistryState()
  for (const record of records) state.replay(record)
  return state
}

/** Lists the versions of a subject or a context, or of the whole registry if `scope` is null. */
export function listVersionsIn(state: RegistryState, scope: string | null): SchemaVersion[] {
  return [...state.subjectsIn(scope)].flatMap(({ versions }) => versions)
}

export function isSameSchema(version: SchemaVersion, other: SchemaVersion | undefined): boolean {
  return version.id === other?.id && isSameContent(version, other)
}

/** Whether the id of `version` means only other schemas in this registry. */
export function givesIdToAnother(state: RegistryState, version: SchemaVersion): boolean {
  return state.schemaOfId(version.id, contextOf(version.subject)) !== undefined && !servesSchema(state, version)
}

/** Whether the registry has this schema with this id, in any subject of its context. */
export function servesSchema(state: RegistryState, version: SchemaVersion): boolean {
  for (const other of state.versionsWithId(version.id, contextOf(version.subject))) {
    if (isSameContent(version, other)) return true
  }
  return false
}

export function toSchemaRecord(value: SchemaVersion): RegistryRecord {
  return { type: 'SCHEMA', subject: value.subject, version: value.version, value }
}

export function describeVersion({ id, subject, version }: SchemaVersion): string {
  return `schema ${id} (version ${version} of subject '${subject}')`
}

function listReferenced(state: RegistryState, { subject, references }: SchemaVersion): SchemaVersion[] {
  return references.flatMap(one => state.version(qualify(one.subject, contextOf(subject)), one.version) ?? [])
}
