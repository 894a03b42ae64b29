/**
 * Reads a schema registry through its REST API. This is for registries whose topic we cannot read, such as hosted ones.
 */
import { isDeepStrictEqual } from 'node:util'
import { unique } from '../../../base/lists.js'
import {
  callRegistry,
  getList,
  getSchema,
  nullFor,
  type RegistryAccess,
  segment,
  unexpected,
} from '../../../serde/registry/registry-calls.js'
import { contextOf, GLOBAL_SCOPE, qualify } from '../../../serde/registry/state/subject-name.js'
import { decodeRecord } from '../../../serde/registry/stored/decode.js'
import type { RegistryRecord } from '../../../serde/registry/stored/records.js'
import { configPath, listVersions, mapInGroups } from '../../../serde/registry/subjects.js'

/** The note that tells the user what `readRegistry` cannot find. Commands print it once. */
export const UNLISTED_NOTE =
  'A REST API cannot list the configs of subjects without versions, aliases for such subjects, or the configs of ' +
  'contexts that never had a schema. If the registry has any, they are not copied.'

const ALL_CONTEXTS = '&subjectPrefix=%3A*%3A'
/**
 * The number of schemas per request. It is small, because a schema can have 1 MiB and responses are limited in size.
 */
const PAGE_LENGTH = 30
/** Ignores errors of optional endpoints. A registry may lack contexts and aliases, or deny the user access to them. */
const nullIfUnavailable = nullFor(400, 403, 404, 405, 422)

/** Reads all schemas and settings through the API, as records of `_schemas`. Rejects with HttpError. */
export async function readRegistry(registry: RegistryAccess): Promise<RegistryRecord[]> {
  const listSubjects = (query: string) => getList<string>(registry, `/subjects?deleted=true${query}`)
  // List twice: the prefix :*: selects all contexts, but not every registry supports it.
  const [plain, all] = await Promise.all([listSubjects(''), listSubjects(ALL_CONTEXTS).catch(nullFor(400, 404, 422))])
  const subjects = unique([...plain, ...(all ?? [])].map(String)).sort()
  const listed = (await getList<string>(registry, '/contexts').catch(nullIfUnavailable)) ?? []
  const contexts = unique([...subjects.map(contextOf), ...listed.map(String)]).filter(name => /^\.[^:]+$/.test(name))
  const versions = (await mapInGroups(subjects, subject => readSchemas(registry, subject))).flat()

  const settings = await mapInGroups(subjects, subject => readSettings(registry, subject))
  const aliases = (await listAliases(registry, ALL_CONTEXTS)) ?? (await listAliases(registry, '')) ?? []
  const known = new Set([...subjects, GLOBAL_SCOPE])
  const scopes = unique([...contexts.map(context => qualify('', context)), ...aliases]).filter(one => !known.has(one))
  const further = await mapInGroups(scopes.sort(), scope => readSettings(registry, scope).catch(nullIfUnavailable))
  return [
    ...contexts.sort().map(context => ({ type: 'CONTEXT', context, exists: true }) as const),
    // Sort by id, so that each schema comes after those that it refers to.
    ...versions.sort((a, b) => a.id - b.id).map(({ record }) => record),
    ...(await readGlobalSettings(registry)),
    ...settings.flat(),
    ...further.flatMap(records => records ?? []),
  ]
}

/** Lists the aliases of the subjects that have versions. Returns null if the registry lists no schemas for `prefix`. */
async function listAliases(registry: RegistryAccess, prefix: string): Promise<string[] | null> {
  const aliasesBySubject = new Map<unknown, unknown>()
  // A registry may return fewer entries than requested, or ignore `offset`. So stop only when a page adds no subject.
  for (let offset = 0, before = -1; aliasesBySubject.size > before;) {
    before = aliasesBySubject.size
    const path = `/schemas?aliases=true&latestOnly=true&deleted=true${prefix}&offset=${offset}&limit=${PAGE_LENGTH}`
    const page = (await getList<object>(registry, path).catch(nullIfUnavailable)) ?? []
    for (const { subject, aliases } of page.map(Object)) aliasesBySubject.set(subject, aliases ?? [])
    offset += page.length
  }
  return aliasesBySubject.size === 0 ? null : [...aliasesBySubject.values()].flat().map(String)
}

async function readSchemas(registry: RegistryAccess, subject: string) {
  const live = new Set(await listVersions(registry, subject, false).catch(nullFor(404)))
  const found: { readonly id: number; readonly record: RegistryRecord }[] = []
  for (const version of (await listVersions(registry, subject, true).catch(nullFor(404))) ?? []) {
    const path = `/subjects/${segment(subject)}/versions/${version}?deleted=true`
    const schema = await getSchema(registry, path).catch(nullFor(404))
    if (schema === null) continue
    // The registry derives `guid` and `schemaTags` from the schema, so they are not stored.
    const value = { ...schema, guid: undefined, schemaTags: undefined, subject, version, deleted: !live.has(version) }
    found.push({ id: Number(schema.id), record: recordOf({ keytype: 'SCHEMA', subject, version, magic: 1 }, value) })
  }
  return found
}

async function readSettings(registry: RegistryAccess, subject: string): Promise<RegistryRecord[]> {
  return configRecords(subject, await readConfig(registry, configPath(subject)))
}

/**
 * Reads the configs of the default context and of GLOBAL_SCOPE. The registry answers with default values for a config
 * that is not set, so we must infer which of the two are set.
 */
async function readGlobalSettings(registry: RegistryAccess): Promise<RegistryRecord[]> {
  const effective = await readConfig(registry, '/config?defaultToGlobal=true')
  const global = await readConfig(registry, configPath(GLOBAL_SCOPE)).catch(nullIfUnavailable)
  if (global === null || isDeepStrictEqual(global, { compatibilityLevel: 'BACKWARD' })) {
    return configRecords(null, effective)
  }
  const isInherited = !isDeepStrictEqual(await readConfig(registry, '/config'), effective)
  return [...configRecords(null, isInherited ? null : effective), ...configRecords(GLOBAL_SCOPE, global)]
}

function readConfig(registry: RegistryAccess, path: string): Promise<object | null> {
  return callRegistry<object | null>(registry, 'GET', path).catch(nullFor(404))
}

function configRecords(subject: string | null, config: object | null): RegistryRecord[] {
  return config === null ? [] : [recordOf({ keytype: 'CONFIG', subject, magic: 0 }, { ...config, subject })]
}

/** Converts an API response to a record of `_schemas`, which has the same fields. Throws if it is invalid. */
function recordOf(key: object, value: object): RegistryRecord {
  const record = decodeRecord(JSON.stringify(key), JSON.stringify(value), 0)
  if (record === null || record.type === 'UNREADABLE') throw unexpected()
  return record
}
