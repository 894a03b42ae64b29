/** Reads and registers the subjects in the `schemas` section of a seed. */

import { HttpError } from '../../../base/http.js'
import { listed, type Place, suggestion } from '../../../base/place.js'
import { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import type { ResolvedReference } from '../../../serde/formats/format.js'
import { readInherited, writeLevel } from '../../../serde/registry/levels.js'
import { findVersion, register, registerSchema } from '../../../serde/registry/register.js'
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'
import { readLevel } from '../../../serde/registry/subjects.js'
import type { Registered } from '../../../serde/registry/types.js'
import type { SchemaFile } from '../../../serde/schema-files.js'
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

/** Registers the missing schemas, and returns each version's id. Rejects with TypeError if the registry refuses one. */
export async function registerSubjects(
  registry: RegistryAccess,
  subjects: SeedSubjects,
): Promise<ReadonlyMap<SeedVersion, Registered>> {
  const registered = new Map<SeedVersion, Registered>()
  const registerVersion = async ({ subject, file, named }: SeedVersion): Promise<Registered> => {
    if (named === null) return registerSchema(registry, subject, file)
    const references = named.map(({ name, target }) => {
      return { name, subject: target.subject, version: registered.get(target)!.version! }
    })
    const request = { type: file.type, schema: file.text, references }
    return (await findVersion(registry, subject, request)) ?? register(registry, subject, request)
  }
  for (const [subject, { level, versions, place }] of subjects) {
    // Set the compatibility level first, because it decides which versions may follow each other.
    if (level !== null) await refusedAt(place, setLevel(registry, subject, level))
    for (const version of versions) registered.set(version, await refusedAt(version.place, registerVersion(version)))
  }
  return registered
}

async function setLevel(registry: RegistryAccess, subject: string, compatibility: string): Promise<void> {
  const { level, isInherited } = await readLevel(registry, subject)
  if (!isInherited && level === compatibility) return
  await writeLevel(registry, subject, compatibility, await readInherited(registry, subject))
}

function refusedAt<T>(place: Place, work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw error instanceof HttpError ? place.error(error.message) : error
  })
}
