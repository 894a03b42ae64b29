/** The list operations. They omit subjects that the caller may not describe. */

import { entryOf } from '../../../base/lists.js'
import { allRules } from '../../../serde/registry/state/content.js'
import { LATEST, type SchemaVersion } from '../../../serde/registry/state/subject.js'
import { contextOf, DEFAULT_CONTEXT, hasPrefix, splitSubject } from '../../../serde/registry/state/subject-name.js'
import type { RegistryCall } from './call.js'
import { errors } from './errors.js'
import { type Config, configOf } from './settings.js'

/** A lazy result list. It yields undefined for each non-match, so that the caller can pause during a long search. */
export type Listing<T> = Iterable<T | undefined>

export type DeletedFilter = 'live' | 'deleted' | 'all'

export interface SchemaSearch {
  readonly prefix: string
  readonly selection: DeletedFilter
  readonly isLatestOnly: boolean
  /** Whether a subject also matches if one of its aliases has the prefix. */
  readonly followsAliases: boolean
  /** Selects the schemas with a rule of this type. If it is empty, all schemas match. */
  readonly ruleType: string
}

export interface FoundSchema {
  readonly version: SchemaVersion
  readonly aliases: readonly string[] | undefined
}

function selects(selection: DeletedFilter, isDeleted: boolean): boolean {
  return selection === 'all' || isDeleted === (selection === 'deleted')
}

export function* listSubjects(
  { state, access }: RegistryCall,
  prefix: string,
  selection: DeletedFilter,
): Listing<string> {
  const wanted = splitSubject(prefix)
  for (const name of state.subjectNames()) {
    const subject = hasPrefix(name, wanted) ? state.subject(name) : undefined
    const isSelected = subject !== undefined && selects(selection, subject.get(LATEST) === undefined)
    yield isSelected && access.allows('DESCRIBE', name) ? name : undefined
  }
}

export function listVersions(
  { state, access }: RegistryCall,
  subject: string,
  selection: DeletedFilter,
  negatesDeleted: boolean,
): Listing<number> {
  access.require('DESCRIBE', subject)
  if (!state.hasSubject(subject, selection !== 'live')) throw errors.subjectNotFound(subject)
  if (negatesDeleted) return state.versionsOf(subject).map(({ version, deleted }) => (deleted ? -version : version))
  return state.versionsOf(subject).map(({ version, deleted }) => (selects(selection, deleted) ? version : undefined))
}

export function* listSchemas({ state, access }: RegistryCall, search: SchemaSearch): Listing<FoundSchema> {
  const wanted = splitSubject(search.prefix)
  const aliasesBySubject = new Map<string, string[]>()
  for (const [name, { alias }] of search.followsAliases ? state.configs : []) {
    yield undefined
    if (name === null || !alias || !hasPrefix(name, wanted) || !access.allows('DESCRIBE', name)) continue
    const subject = state.resolveAlias(name)
    entryOf(aliasesBySubject, subject, () => []).push(name)
  }
  for (const subject of state.subjectNames()) {
    yield undefined
    const aliases = aliasesBySubject.get(subject)?.sort()
    if ((aliases === undefined && !hasPrefix(subject, wanted)) || !access.allows('DESCRIBE', subject)) continue
    const versions = state.versionsOf(subject).filter(({ deleted }) => selects(search.selection, deleted))
    for (const version of search.isLatestOnly ? versions.slice(-1) : versions) {
      const matches = search.ruleType === '' || allRules(version.ruleSet).some(({ type }) => type === search.ruleType)
      yield matches ? { version, aliases } : undefined
    }
  }
}

/** Lists the subjects and contexts that have a config of their own. */
export function* listConfigs(call: RegistryCall): Listing<{ readonly subject: string; readonly config: Config }> {
  for (const subject of call.state.configs.keys()) {
    yield subject !== null && call.access.allows('DESCRIBE', subject)
      ? { subject, config: configOf(call, subject) }
      : undefined
  }
}

/** Lists the versions that share `schema`'s id: the newest one per subject, sorted by subject. */
export function* listUses(
  { state, access }: RegistryCall,
  schema: SchemaVersion,
  selection: DeletedFilter,
): Listing<SchemaVersion> {
  const newest = new Map<string, SchemaVersion>()
  for (const use of state.versionsWithId(schema.id, contextOf(schema.subject))) {
    yield undefined
    if (!selects(selection, use.deleted) || !access.allows('DESCRIBE', use.subject)) continue
    if (use.version > (newest.get(use.subject)?.version ?? 0)) newest.set(use.subject, use)
  }
  for (const subject of [...newest.keys()].sort()) yield newest.get(subject)
}

export function* listReferringIds(
  { state, access }: RegistryCall,
  target: SchemaVersion,
  includesDeleted: boolean,
): Listing<number> {
  const ids = new Set<number>()
  for (const { id, subject, deleted } of state.referrersOf(target)) {
    yield undefined
    if ((includesDeleted || !deleted) && access.allows('DESCRIBE', subject)) ids.add(id)
  }
  yield* Int32Array.from(ids).sort()
}

export function* listContexts(call: RegistryCall, prefix: string): Listing<string> {
  const matching = call.state.contexts().filter(context => context.startsWith(prefix))
  if (call.access.allows('DESCRIBE', null)) return yield* matching
  const visible = new Set([DEFAULT_CONTEXT])
  for (const subject of listSubjects(call, ':*:', 'all')) {
    yield undefined
    if (subject !== undefined) visible.add(contextOf(subject))
  }
  yield* matching.filter(context => visible.has(context))
}
