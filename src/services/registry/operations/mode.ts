import { LATEST, type SchemaVersion } from '../../../serde/registry/state/subject.js'
import { contextOf, splitSubject } from '../../../serde/registry/state/subject-name.js'
import type { RegistryMode, RegistryRecord } from '../../../serde/registry/stored/records.js'
import { type RegistryCall, write } from './call.js'
import { batchOfTombstones, requireUnreferenced, takeBatch } from './deletion.js'
import { errors } from './errors.js'
import { modeOf, ownModeOf } from './settings.js'

export function readMode({ state, access }: RegistryCall, scope: string | null, inherits: boolean): RegistryMode {
  access.requireSettings(scope)
  const mode = inherits ? modeOf(state, scope) : ownModeOf(state, scope)
  if (mode === undefined) throw errors.noMode(scope!)
  return mode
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
  for (let isDone = false; !isDone;) {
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

/**
 * Deletes the mode of a scope, and returns the old mode. For a context, `isRecursive` first deletes the modes of its
 * subjects. That may take several batches; after a failure, the request can be repeated.
 */
export async function deleteMode(
  call: RegistryCall,
  scope: string | null,
  isRecursive: boolean,
): Promise<RegistryMode | undefined> {
  call.access.require('ALTER_CONFIGS', scope)
  const tombstoneOf = (subject: string | null): RegistryRecord => ({ type: 'MODE', subject, value: null })
  for (;;) {
    const { old, isDone } = await write(call, async call => {
      const old = ownModeOf(call.state, scope)
      if (old === undefined && !isRecursive) throw errors.subjectNotFound(scope!)
      const subjects = isRecursive ? await subjectsWithMode(call, scope) : []
      const records = takeBatch(subjects).map(({ subject }) => tombstoneOf(subject))
      const isDone = records.length === subjects.length
      return { records: isDone ? [...records, tombstoneOf(scope)] : records, result: { old, isDone } }
    })
    if (isDone) return old
  }
}

/**
 * Lists the subjects in the context `scope` that have their own mode. The list is empty if `scope` is a subject. Throws
 * if the caller lacks ALTER_CONFIGS on any listed subject.
 */
async function subjectsWithMode({ state, access, pace }: RegistryCall, scope: string | null) {
  const { context, name } = splitSubject(scope ?? '')
  const found: { readonly subject: string }[] = []
  for (const subject of name === '' ? state.modes.keys() : []) {
    if (pace.isDue) await pace.pause()
    if (!subject || subject === scope || contextOf(subject) !== context) continue
    access.require('ALTER_CONFIGS', subject)
    found.push({ subject })
  }
  return found
}
