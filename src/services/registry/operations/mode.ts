import { LATEST, type SchemaVersion } from '../../../serde/registry/state/subject.js'
import type { RegistryMode } from '../../../serde/registry/stored/records.js'
import { type RegistryCall, write } from './call.js'
import { batchOfTombstones, requireUnreferenced } from './deletion.js'
import { errors } from './errors.js'
import { isOverridden, modeOf } from './settings.js'

export function readMode({ state, access }: RegistryCall, scope: string | null, inherits: boolean): RegistryMode {
  access.requireSettings(scope)
  if (scope !== null && !inherits && !state.modes.has(scope) && !isOverridden(state)) throw errors.noMode(scope)
  return modeOf(state, scope)
}

/**
 * Sets the mode of a subject, a context or the registry. Unless `force` is set, a switch to IMPORT fails if any live
 * versions exist there, and it hard-deletes the soft-deleted ones.
 */
export async function updateMode(
  call: RegistryCall,
  scope: string | null,
  mode: RegistryMode | null,
  force: boolean,
): Promise<void> {
  call.access.require('ALTER_CONFIGS', scope)
  // IMPORT needs cluster-level permission, because it lets users pick ids, which all subjects in a context share.
  if (mode === 'IMPORT') call.access.require('ALTER_CONFIGS', null)
  for (let isDone = false; !isDone; ) {
    isDone = await write(call, async call => {
      const clears = mode === 'IMPORT' && !force && modeOf(call.state, scope) !== 'IMPORT'
      const versions = clears ? await versionsToClear(call, scope) : []
      const records = batchOfTombstones(versions)
      if (records.length < versions.length) return { records, result: false }
      return { records: [...records, { type: 'MODE', subject: scope, value: mode && { mode } }], result: true }
    })
  }
}

async function versionsToClear(call: RegistryCall, scope: string | null): Promise<SchemaVersion[]> {
  const versions: SchemaVersion[] = []
  for (const subject of call.state.subjectsIn(scope)) {
    if (subject.get(LATEST) !== undefined) throw errors.notPermitted('Cannot import since found existing subjects')
    call.access.require('DELETE', subject.name)
    for (const version of subject.newestFirst()) versions.push(version)
    if (call.pace.isDue) await call.pace.pause()
  }
  await requireUnreferenced(call, versions)
  return versions
}

/** Deletes the mode of a scope, and returns the old mode. */
export function deleteMode(call: RegistryCall, scope: string): Promise<RegistryMode> {
  call.access.require('ALTER_CONFIGS', scope)
  return write(call, ({ state }) => {
    if (!state.modes.has(scope) && !isOverridden(state)) throw errors.subjectNotFound(scope)
    return { records: [{ type: 'MODE', subject: scope, value: null }], result: modeOf(state, scope) }
  })
}
