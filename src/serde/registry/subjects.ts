/** Reads subjects, using only endpoints that every Confluent-compatible registry supports. */
import { allFinished } from '../../base/concurrency.js'
import { batches, groupBy, sortedBy } from '../../base/lists.js'
import {
  callRegistry,
  getList,
  getSchema,
  inContextOf,
  nullFor,
  type RegisteredSchema,
  type RegistryAccess,
  segment,
  unexpected,
} from './registry-calls.js'
import type { SubjectDetail, SubjectLevel, SubjectList, SubjectVersion, Usage, Version } from './types.js'

const CALLS_AT_ONCE = 5
const PAGE_SIZE = 1000
/** The statuses of a registry that cannot list something, or does not let this user do so. */
const NOT_LISTED = [400, 403, 404, 405, 422, 502]
/** About this many schemas of a page cost as much as one more request. */
const SCHEMAS_PER_CALL = 20

export interface SubjectQuery {
  readonly search: string
  /** Whether to list the soft-deleted subjects instead of the active ones. */
  readonly deleted: boolean
  readonly offset: number
  readonly limit: number
}

export async function subjectNames(registry: RegistryAccess, search: string, deleted: boolean): Promise<string[]> {
  let names = await getList<string>(registry, '/subjects').catch(nullFor(404))
  if (names === null) throw unexpected()
  if (deleted) {
    const live = new Set(names)
    names = (await getList<string>(registry, '/subjects?deleted=true')).filter(name => !live.has(name))
  }
  const wanted = search.toLowerCase()
  return names.filter(name => name.toLowerCase().includes(wanted)).sort()
}

export async function listSubjects(registry: RegistryAccess, query: SubjectQuery): Promise<SubjectList> {
  const { search, deleted, offset, limit } = query
  const matching = await subjectNames(registry, search, deleted)
  const shown = matching.slice(offset, offset + limit)
  // A short page of a long list is read faster subject by subject.
  const known =
    deleted || shown.length * SCHEMAS_PER_CALL < matching.length + PAGE_SIZE
      ? null
      : await readAllVersions(registry, true)
  const latestOf = async (subject: string) => {
    const last = deleted ? (await listVersions(registry, subject, true)).at(-1)! : 'latest'
    const { version, id, type } = known?.get(subject)?.at(-1) ?? (await readVersion(registry, subject, last))
    return { version, id, type }
  }
  const subjects = await mapInGroups(shown, async subject => ({
    subject,
    latest: await latestOf(subject).catch(nullFor(400, 403, 404, 422)),
  }))
  return { total: matching.length, subjects }
}

/**
 * Reads the live versions of all subjects in a few requests, oldest first. Not every registry can list them, so the
 * caller must ask for each subject that the result lacks.
 */
export async function readAllVersions(registry: RegistryAccess, isLatestOnly = false): Promise<Map<string, Version[]>> {
  const all = new Map<string, Version>()
  for (let offset = 0; ;) {
    const path = `/schemas?subjectPrefix=:*:&latestOnly=${isLatestOnly}&limit=${PAGE_SIZE}&offset=${offset}`
    const page = await getList<RegisteredSchema>(registry, path).catch(nullFor(...NOT_LISTED))
    if (page === null) return new Map()
    const { size } = all
    for (const one of page) all.set(`${one.version} ${one.subject}`, toVersion(one.subject!, one))
    // A registry may have shorter pages than we ask for, or ignore the offset.
    if (all.size === size)
      return groupBy(
        sortedBy(all.values(), ({ version }) => version),
        ({ subject }) => subject,
      )
    offset += page.length
  }
}

/** Returns a function that reads a subject's own config, or null. Ottla's registry tells all of them at once. */
export async function configReader(registry: RegistryAccess): Promise<(subject: string) => Promise<object | null>> {
  const all = await getList<{ subject: string; config: object }>(registry, '/ottla/configs').catch(
    nullFor(...NOT_LISTED),
  )
  const known = all && new Map(all.map(({ subject, config }) => [subject, config]))
  return async subject =>
    known
      ? (known.get(subject) ?? null)
      : callRegistry<object>(registry, 'GET', configPath(subject)).catch(nullFor(404))
}

export async function readSubject(registry: RegistryAccess, subject: string): Promise<SubjectDetail> {
  const all = await listVersions(registry, subject, true)
  const live = new Set(await listVersions(registry, subject, false).catch(nullFor(404)))
  return {
    versions: all.map(version => ({ version, isDeleted: !live.has(version) })),
    ...(await readLevel(registry, subject)),
  }
}

/** Reads the compatibility level of a subject, or the global level if `subject` is null. */
export async function readLevel(registry: RegistryAccess, subject: string | null): Promise<SubjectLevel> {
  const levelAt = async (path: string) => {
    const config = await callRegistry<{ compatibilityLevel?: string }>(registry, 'GET', path).catch(nullFor(403, 404))
    return config?.compatibilityLevel ?? null
  }
  const path = configPath(subject)
  const own = subject === null ? null : await levelAt(path)
  if (own !== null) return { level: own, isInherited: false }
  return { level: await levelAt(`${path}?defaultToGlobal=true`), isInherited: subject !== null }
}

export function configPath(subject: string | null): string {
  return subject === null ? '/config' : `/config/${segment(subject)}`
}

export async function readVersion(
  registry: RegistryAccess,
  subject: string,
  version: number | 'latest',
): Promise<Version> {
  const query = version === 'latest' ? '' : '?deleted=true'
  return toVersion(subject, await getSchema(registry, `/subjects/${segment(subject)}/versions/${version}${query}`))
}

function toVersion(subject: string, found: RegisteredSchema): Version {
  return {
    subject,
    version: found.version!,
    id: found.id!,
    type: found.schemaType ?? 'AVRO',
    schema: found.schema,
    references: (found.references ?? []).map(one => ({ ...one, target: inContextOf(subject, one.subject) })),
    metadata: found.metadata ?? null,
    ruleSet: found.ruleSet ?? null,
  }
}

/** Lists the versions of the first `limit` schemas that reference the given version. */
export async function readUsage(
  registry: RegistryAccess,
  subject: string,
  version: number,
  limit = 50,
): Promise<Usage> {
  const path = `/subjects/${segment(subject)}/versions/${version}/referencedby`
  const ids = (await getList<number>(registry, path).catch(nullFor(404))) ?? []
  const lists = await mapInGroups(ids.slice(0, limit), id =>
    versionsWithId(registry, Number(id), inContextOf(subject, '')).catch(nullFor(403, 404)),
  )
  const shown = lists.filter(list => list !== null)
  const isCut = ids.length > limit || shown.some(list => list.length > limit)
  return { versions: shown.flatMap(list => list.slice(0, limit)), more: ids.length - shown.length, isCut }
}

/** Lists the subject versions with a schema id. `subject` selects the context, and may be empty. */
export function versionsWithId(registry: RegistryAccess, id: number, subject: string): Promise<SubjectVersion[]> {
  return getList(registry, `/schemas/ids/${id}/versions${subject && `?subject=${segment(subject)}`}`)
}

export async function listVersions(registry: RegistryAccess, subject: string, deleted: boolean): Promise<number[]> {
  const versions = await getList<number>(registry, `/subjects/${segment(subject)}/versions?deleted=${deleted}`)
  return versions.toSorted((one, other) => one - other)
}

export async function mapInGroups<T, R>(items: readonly T[], call: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (const some of batches(items, CALLS_AT_ONCE)) results.push(...(await allFinished(some.map(call))))
  return results
}
