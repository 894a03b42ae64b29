/** Finds a schema by the id or GUID in a record. Soft-deleted versions are included. */
import { digestOfGuid, withFormerContent } from '../../../serde/registry/state/content.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import { contextOf, DEFAULT_CONTEXT, splitSubject } from '../../../serde/registry/state/subject-name.js'
import type { RegistryCall } from './call.js'
import { errors } from './errors.js'
import { acrossContexts } from './lookup.js'

/** Finds a version by schema id. Ids are per context; `hint` (a subject, a context, or '') selects the context. */
export async function versionById(call: RegistryCall, id: number, hint: string): Promise<SchemaVersion | undefined> {
  const { state, access } = call
  const found = locate(state, id, hint)
  if (found === undefined || access.allows('DESCRIBE', found.subject)) return found
  const readable = await access.findReadable(state, state.versionsWithId(id, contextOf(found.subject)))
  if (readable === undefined) throw access.denialOf(found)
  return readable
}

function locate(state: RegistryState, id: number, hint: string): SchemaVersion | undefined {
  const { context, name } = splitSubject(hint)
  if (name === '') return state.schemaOfId(id, context)
  for (const subject of acrossContexts(state, hint)) {
    const [found] = state.subjectVersionsWithId(subject, id)
    if (found !== undefined) return found
  }
  return context === DEFAULT_CONTEXT ? state.schemaOfId(id) : undefined
}

/**
 * Finds a schema version by GUID. If the GUID is one that only Ottla 0.10.0 computed, the schema is returned as 0.10.0
 * returned it, without encoding rules. Records with that GUID were written without those rules, so a deserializer must
 * not apply them.
 */
export async function versionByGuid({ state, access }: RegistryCall, guid: string): Promise<SchemaVersion> {
  const digest = digestOfGuid(guid)
  function* versions(): Generator<SchemaVersion> {
    for (const context of state.contexts()) yield* state.versionsWithDigest(digest, context)
    for (const context of state.contexts()) yield* state.versionsWithFormerDigest(digest, context)
  }
  const readable = await access.findReadable(state, versions())
  if (readable !== undefined) return readable.digest === digest ? readable : { ...withFormerContent(readable), digest }
  const [hidden] = versions()
  throw hidden === undefined ? errors.schemaNotFound(guid) : access.denialOf(hidden)
}

export async function idsOfGuid(call: RegistryCall, guid: string): Promise<{ context: string; id: number }[]> {
  const { state, access, pace } = call
  const digest = digestOfGuid(guid)
  const ids = []
  for (const context of state.contexts()) {
    const found =
      (await access.findReadable(state, state.versionsWithDigest(digest, context))) ??
      (await access.findReadable(state, state.versionsWithFormerDigest(digest, context)))
    if (found !== undefined) ids.push({ context, id: found.id })
    if (pace.isDue) await pace.pause()
  }
  return ids
}
