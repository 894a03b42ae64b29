/**
 * Decides what a mirror writes to the target's registry. It adds what the target lacks, and changes only the entries
 * that it has written itself. It keeps a version that the source has deleted permanently as a soft-deleted one, because
 * mirrored records may name its id. Only a new version with the same number replaces it. Modes are not copied: a source
 * is often made read-only for a move, and the target must be writable afterwards.
 */
import { unique } from '../../base/lists.js'
import { withFormerContent } from '../../serde/registry/state/content.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../serde/registry/state/subject.js'
import { contextOf, GLOBAL_SCOPE, qualify } from '../../serde/registry/state/subject-name.js'
import { encodeRecord } from '../../serde/registry/stored/encode.js'
import type { ConfigValue, RegistryRecord } from '../../serde/registry/stored/records.js'
import { withInherited } from '../transfer/inherited-config.js'
import {
  givesIdToAnother,
  isSameSchema,
  listVersionsIn,
  mergeSchemas,
  toSchemaRecord,
} from '../transfer/schema-merge.js'

const ID_MAX = 2 ** 31 - 1
/**
 * The target's new schema ids begin about ID_STEP above the source's ids. Near ID_MAX we use the smaller LAST_ID_STEP,
 * so that the ids do not run out.
 */
const [ID_STEP, LAST_ID_STEP] = [1_000_000, 1000]

interface SchemaChanges {
  readonly records: RegistryRecord[]
  readonly problems: string[]
  /**
   * Messages for the user. Each names the settings that we added to a mirrored registry config because its subject or
   * context inherits them in the target.
   */
  readonly notes: string[]
}

/** Whether the mirror has written the target's entry with the key of this record. */
type IsMirrored = (record: RegistryRecord) => boolean

/**
 * Returns the records to write to the target's schema registry so that it matches the source's. `isFromTopic` is false
 * if `source` was read through a REST API. Unlike `_schemas`, that API omits record types that Ottla does not know.
 */
export function planSchemaChanges(
  source: RegistryState,
  target: RegistryState,
  isMirrored: IsMirrored,
  isFromTopic = true,
): SchemaChanges {
  const mirrored = listVersionsIn(target, null).filter(version => isMirrored(toSchemaRecord(version)))
  // An older mirror may have dropped fields of a schema, and the comparison below would mistake it for a different
  // schema. So return only the repairs for now. The caller writes them, and then calls this function again.
  const completions = mirrored.flatMap(present => planCompletion(source, present))
  if (completions.length > 0) return { records: completions, problems: [], notes: [] }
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
  const unknown = isFromTopic ? planUnknownRecords(source, target, isMirrored) : []
  return {
    records: [
      ...planIdRange(source, target),
      ...reservations,
      ...deletions,
      ...merge.records,
      ...settings.records,
      ...unknown,
    ],
    problems: [...merge.conflicts.values(), ...settings.problems],
    notes: settings.notes,
  }
}

/**
 * Reserves a range for the target's new schema ids, far above the source's ids. While clients migrate in stages, both
 * registries assign ids, and one id must not mean two schemas.
 *
 * If the target already has a range far below the source's range, we leave it there. If we moved it, two clusters that
 * mirror each other would keep raising their ranges until no ids are left.
 */
function planIdRange(source: RegistryState, target: RegistryState): RegistryRecord[] {
  const targetIdMax = Math.max(target.reservedId, target.usedIdMax, source.usedIdMax)
  if (target.reservedId > 0 && findIdFarAbove(targetIdMax) <= source.reservedId) return []
  const id = findIdFarAbove(Math.max(source.usedIdMax, source.reservedId))
  return id > target.reservedId && id < ID_MAX ? [{ type: 'USED_ID', subject: GLOBAL_SCOPE, id }] : []
}

function findIdFarAbove(id: number): number {
  const step = id < ID_MAX - 100 * ID_STEP ? ID_STEP : LAST_ID_STEP
  return Math.ceil(id / step + 0.5) * step
}

/** Copies a schema version again if Ottla 0.10.0 mirrored it without some of its fields, such as encoding rules. */
function planCompletion(source: RegistryState, present: SchemaVersion): RegistryRecord[] {
  const original = source.version(present.subject, present.version)
  if (original?.id !== present.id) return []
  const textOf = (version: SchemaVersion) => String(encodeRecord(toSchemaRecord({ ...version, deleted: false })).value)
  const formerText = textOf(withFormerContent(original))
  return formerText !== textOf(original) && formerText === textOf(present) ? [toSchemaRecord(original)] : []
}

/**
 * Plans how to mirror the `_schemas` records whose types Ottla does not know. If such a record belongs to a subject, we
 * add it only if all of the subject's versions in the target came from the source.
 */
function planUnknownRecords(source: RegistryState, target: RegistryState, isMirrored: IsMirrored): RegistryRecord[] {
  const isSourceLost = source.subjectNames().length === 0 && source.unknownRecords.size === 0
  return unique([...source.unknownRecords.keys(), ...target.unknownRecords.keys()]).flatMap(key => {
    const [wanted, present] = [source.unknownRecords.get(key), target.unknownRecords.get(key)]
    if (present === undefined)
      return target.versionsOf(wanted!.subject ?? '').every(one => isFromSource(one, source, isMirrored))
        ? [wanted!]
        : []
    if (wanted?.value === present.value || !isMirrored(present) || isSourceLost) return []
    return [wanted ?? { ...present, value: null }]
  })
}

/** Follows the settings of subjects, contexts and the registry, unless they would apply to the target's own schemas. */
function planSettings(source: RegistryState, target: RegistryState, isMirrored: IsMirrored): SchemaChanges {
  const changes: SchemaChanges = { records: [], problems: [], notes: [] }
  const isOwn = (subject: string | null) => !isMirrored({ type: 'CONFIG', subject, value: null })
  for (const subject of unique([...source.configs.keys(), ...target.configs.keys()])) {
    const original = source.configs.get(subject) ?? null
    const { value = null, note = null } = original ? withInherited({ source, target, isOwn }, subject, original) : {}
    // An empty subject stands for the default context, but would be stored as the whole registry.
    const wanted = { type: 'CONFIG', subject: subject === '' ? ':.:' : subject, value } as const
    const present = { ...wanted, value: target.configs.get(subject) ?? null }
    const isPresent = (value: ConfigValue | null) =>
      String(encodeRecord({ ...wanted, value }).value) === String(encodeRecord(present).value)
    if (isPresent(value) || (!isMirrored(present) && isPresent(original))) continue
    const write = () => {
      changes.records.push(wanted)
      if (note !== null) changes.notes.push(note)
    }
    const versions = listVersionsIn(target, subject === GLOBAL_SCOPE ? null : subject)
    if (isMirrored(present)) {
      const isSourceLost = versions.length > 0 && versions.every(one => one.id > source.idMax(contextOf(one.subject)))
      if (wanted.value !== null || !isSourceLost) write()
    } else if (wanted.value !== null && versions.every(one => isFromSource(one, source, isMirrored))) {
      const scope = subject === null ? 'the schema registry' : `subject '${subject}'`
      if (present.value === null) write()
      else changes.problems.push(`The target has its own settings for ${scope}. Delete them, or make them equal.`)
    }
  }
  return changes
}

function isFromSource(present: SchemaVersion, source: RegistryState, isMirrored: IsMirrored): boolean {
  return isSameSchema(present, source.version(present.subject, present.version)) || isMirrored(toSchemaRecord(present))
}
