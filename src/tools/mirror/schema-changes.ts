/**
 * Decides what a mirror writes to the target's registry. It adds what the target lacks, and changes only the entries
 * that it has written itself. It keeps a version that the source has deleted permanently as a soft-deleted one, because
 * mirrored records may name its id. Only a new version with the same number replaces it. Modes are not copied: a source
 * is often made read-only for a move, and the target must be writable afterwards.
 */
import { unique } from '../../base/lists.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../serde/registry/state/subject.js'
import { contextOf, qualify } from '../../serde/registry/state/subject-name.js'
import { encodeRecord } from '../../serde/registry/stored/encode.js'
import type { RegistryRecord } from '../../serde/registry/stored/records.js'
import {
  givesIdToAnother,
  isSameSchema,
  listVersionsIn,
  mergeSchemas,
  toSchemaRecord,
} from '../transfer/schema-merge.js'

interface SchemaChanges {
  readonly records: RegistryRecord[]
  readonly problems: string[]
}

/** Whether the mirror has written the target's entry with the key of this record. */
type IsMirrored = (record: RegistryRecord) => boolean

export function planSchemaChanges(source: RegistryState, target: RegistryState, isMirrored: IsMirrored): SchemaChanges {
  const mirrored = listVersionsIn(target, null).filter(version => isMirrored(toSchemaRecord(version)))
  // A source that has lost its schemas counts ids from the start again. What it lacks then was not deleted by a user.
  const isKnown = (one: SchemaVersion) =>
    source.idMax(contextOf(one.subject)) >= one.id && !givesIdToAnother(source, one)
  const followed = new Set(mirrored.filter(isKnown))
  const merge = mergeSchemas(source, listVersionsIn(source, null), target, present => followed.has(present))
  const deletions = [...followed].flatMap(present => {
    const original = source.version(present.subject, present.version)
    const deleted = !isSameSchema(present, original) || original!.deleted
    return deleted === present.deleted ? [] : toSchemaRecord({ ...present, deleted })
  })
  // Reserve the ids first, so that the target's registry does not hand out one that is still to come, or is left out.
  const reservations = source.contexts().flatMap((context): RegistryRecord[] => {
    const id = source.idMax(context)
    return id > target.idMax(context) ? [{ type: 'USED_ID', subject: qualify('', context), id }] : []
  })
  const settings = planSettings(source, target, isMirrored)
  return {
    records: [...reservations, ...deletions, ...merge.records, ...settings.records],
    problems: [...merge.conflicts.values(), ...settings.problems],
  }
}

/** Follows the settings of subjects, contexts and the registry, unless they would apply to the target's own schemas. */
function planSettings(source: RegistryState, target: RegistryState, isMirrored: IsMirrored): SchemaChanges {
  const changes: SchemaChanges = { records: [], problems: [] }
  const isFromSource = (one: SchemaVersion) =>
    isSameSchema(one, source.version(one.subject, one.version)) || isMirrored(toSchemaRecord(one))
  for (const subject of unique([...source.configs.keys(), ...target.configs.keys()])) {
    // An empty subject stands for the default context, but would be stored as the whole registry.
    const wanted = {
      type: 'CONFIG',
      subject: subject === '' ? ':.:' : subject,
      value: source.configs.get(subject) ?? null,
    } as const
    const present = { ...wanted, value: target.configs.get(subject) ?? null }
    if (String(encodeRecord(wanted).value) === String(encodeRecord(present).value)) continue
    if (isMirrored(present)) {
      const versions = listVersionsIn(target, subject)
      const isSourceLost = versions.length > 0 && versions.every(one => one.id > source.idMax(contextOf(one.subject)))
      if (wanted.value !== null || !isSourceLost) changes.records.push(wanted)
    } else if (wanted.value !== null && listVersionsIn(target, subject).every(isFromSource)) {
      const scope = subject === null ? 'the schema registry' : `subject '${subject}'`
      if (present.value === null) changes.records.push(wanted)
      else changes.problems.push(`The target has its own settings for ${scope}. Delete them, or make them equal.`)
    }
  }
  return changes
}
