/** Reads and registers the subjects in the `schemas` section of a seed. */

import { HttpError } from '../../../base/http.js'
import { listed, type Place, suggestion } from '../../../base/place.js'
import { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import { normalTextOf } from '../../../serde/files/stored-schema.js'
import type { ResolvedReference } from '../../../serde/formats/format.js'
import { readInherited, writeLevel } from '../../../serde/registry/levels.js'
import { findSchema, findVersion, register, registerSchema } from '../../../serde/registry/register.js'
import { nullFor, type RegistryAccess } from '../../../serde/registry/registry-calls.js'
import { listVersions, readLevel } from '../../../serde/registry/subjects.js'
import type { Registered } from '../../../serde/registry/types.js'
import type { SchemaFile } from '../../../serde/schema-files.js'
import { DELETED, markOf, type SeedHistory } from '../seed/seed-history.js'
import { unwrapped } from './js-values.js'
import { detailsOf, readSchema, SCHEMA_FIELDS, type SchemaFields } from './schema-input.js'

export interface SeedVersion {
  readonly subject: string
  readonly file: SchemaFile
  /** The `references` that the user listed, resolved to schemas in this seed. Null if imports come from files. */
  readonly named: readonly { readonly name: string; readonly target: SeedVersion }[] | null
  readonly place: Place
}

export interface SeedSubject {
  readonly level: string | null
  /** The subject's versions, oldest first. There is at least one. */
  readonly versions: readonly SeedVersion[]
  readonly place: Place
}

export type SeedSubjects = ReadonlyMap<string, SeedSubject>

const FROM_FILE = 'To apply the seed, run with a file of that schema'
const VERSION_FIELDS = [...SCHEMA_FIELDS, 'references'] as const

/** Reads and parses all schemas. Relative paths begin at `folder`. Rejects with TypeError. */
export async function readSubjects(given: unknown, root: Place, folder: string): Promise<SeedSubjects> {
  const subjects = new Map<string, SeedSubject>()
  for (const [subject, definition] of root.entries(unwrapped(given), "{ 'orders-value': 'order.avsc' }")) {
    const place = root.at(subject)
    const isList = Array.isArray(definition)
    const { versions, compatibility, ...common } = place.fields(
      isList ? { versions: definition } : detailsOf(definition),
      [...VERSION_FIELDS, 'versions', 'compatibility'],
    )
    if (versions !== undefined && (common.file ?? common.schema) !== undefined) {
      throw place.error('versions cannot be combined with file or schema')
    }
    const within = isList ? place : place.at('versions')
    const read: SeedVersion[] = []
    for (const [index, each] of (versions === undefined ? [null] : within.list(versions)).entries()) {
      const at = versions === undefined ? place : within.at(index)
      const fields = { ...common, ...(versions !== undefined && at.fields(detailsOf(each), VERSION_FIELDS)) }
      const named = namedReferences(fields, at.at('references'), subjects)
      const file = await readSchema(fields, at, folder, named === null ? undefined : textsOf(named))
      read.push({ subject, file, named, place: at })
    }
    if (read.length === 0) throw within.error('expected at least one version')
    subjects.set(subject, { level: levelOf(compatibility, place.at('compatibility')), versions: read, place })
  }
  return subjects
}

function levelOf(given: unknown, place: Place): string | null {
  if (given === undefined) return null
  const level = COMPATIBILITY_LEVELS.find(name => name.toUpperCase() === String(given).toUpperCase())
  if (level === undefined) throw place.error(`expected one of ${listed(COMPATIBILITY_LEVELS).toUpperCase()}`)
  return level.toUpperCase()
}

function namedReferences(fields: SchemaFields, place: Place, earlier: SeedSubjects): SeedVersion['named'] {
  if (fields.references === undefined) return null
  if (fields.importPaths !== undefined) throw place.error('references and importPaths cannot be combined')
  return place.list(fields.references).map((given, index) => {
    const at = place.at(index)
    const { name, subject, version } = at.fields(given, ['name', 'subject', 'version'])
    const { versions } = earlier.get(at.at('subject').text(subject)) ?? {}
    if (versions === undefined) {
      throw at.at('subject').error(`expected an earlier subject of schemas${suggestion(`${subject}`, earlier.keys())}`)
    }
    const number = at.at('version').integer(version, 1, versions.length) ?? versions.length
    return { name: at.at('name').text(name), target: versions[number - 1]! }
  })
}

/** Returns the direct and indirect references in dependency order, without duplicates. */
function textsOf(named: NonNullable<SeedVersion['named']>): ResolvedReference[] {
  const all = named.flatMap(({ name, target }) => [...target.file.references, { name, text: target.file.text }])
  return [...new Map(all.map(reference => [reference.name, reference])).values()]
}

/**
 * Registers the schemas that no seed has had before, and returns the id of each version that the registry now has.
 * Rejects with TypeError if the registry refuses one.
 */
export async function registerSubjects(
  registry: RegistryAccess,
  subjects: SeedSubjects,
  history: Pick<SeedHistory, 'has' | 'add' | 'report'>,
): Promise<ReadonlyMap<SeedVersion, Registered>> {
  const registered = new Map<SeedVersion, Registered>()
  const lookUp = async ({ subject, file, named }: SeedVersion, mayAdd: boolean): Promise<Registered | null> => {
    if (named === null && mayAdd) return registerSchema(registry, subject, file)
    if (named === null) return findSchema(registry, subject, file)
    if (!named.every(({ target }) => registered.has(target))) return null
    const references = named.map(({ name, target }) => {
      return { name, subject: target.subject, version: registered.get(target)!.version! }
    })
    const request = { type: file.type, schema: file.text, references }
    return (await findVersion(registry, subject, request)) ?? (mayAdd ? register(registry, subject, request) : null)
  }
  const marks: string[] = []
  const address = ['--registry', registry.url ?? 'URL']
  for (const [subject, { level, versions, place }] of subjects) {
    // The compatibility level comes first, because it decides which versions may follow each other.
    const hasLevel = level === null || (await refusedAt(place, createLevel(registry, subject, level)))
    const command = ['schemas', 'level', subject, '--set', `${level}`, ...address]
    if (!hasLevel) history.report(place, 'the subject keeps its compatibility level, and gets no new version', command)
    for (const version of versions) {
      const { schema, references } = version.file
      const mark = markOf('schema', subject, normalTextOf(schema), ...references.map(({ text }) => text))
      const isOld = history.has(mark)
      const found = await refusedAt(version.place, lookUp(version, hasLevel && !isOld))
      if (found !== null || isOld) marks.push(mark)
      if (found !== null) registered.set(version, found)
      else if (hasLevel)
        history.report(version.place, DELETED, ['schemas', 'register', subject, 'FILE', ...address], FROM_FILE)
    }
  }
  await history.add(marks)
  return registered
}

/** Gives a subject without versions and without a level this one. Returns whether the subject has it now. */
async function createLevel(registry: RegistryAccess, subject: string, compatibility: string): Promise<boolean> {
  // Read the versions first, because another node with this seed sets the level before it registers a version.
  const isNew = (await listVersions(registry, subject, false).catch(nullFor(404))) === null
  const { level, isInherited } = await readLevel(registry, subject)
  if (!isNew || !isInherited) return level === compatibility
  await writeLevel(registry, subject, compatibility, await readInherited(registry, subject))
  return true
}

function refusedAt<T>(place: Place, work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw error instanceof HttpError ? place.error(error.message) : error
  })
}
