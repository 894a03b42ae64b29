/** Reads the subjects of a registry, and finds the versions of a definition among them. */
import { mapConcurrently } from '../../base/concurrency.js'
import { HttpError } from '../../base/http.js'
import { entryOf, unique } from '../../base/lists.js'
import { Place } from '../../base/place.js'
import { findVersion } from '../../serde/registry/register.js'
import { nullFor, type RegistryAccess } from '../../serde/registry/registry-calls.js'
import {
  configReader,
  listVersions,
  readAllVersions,
  readLevel,
  readVersion,
  subjectNames,
} from '../../serde/registry/subjects.js'
import type { NewVersion, Registered, Version } from '../../serde/registry/types.js'
import { type Definition, type InputVersion, inDependencyOrder } from './file/definition.js'
import { Ownership } from './file/ownership.js'
import type { RegistryState, SubjectState } from './plan.js'

export async function readRegistry(registry: RegistryAccess | null, wanted: Definition): Promise<RegistryState> {
  const owns = new Ownership(wanted.owns)
  const ordered = inDependencyOrder(wanted.subjects)
  if (registry === null || (ordered.length === 0 && !owns.hasSome('schemas')))
    return { subjects: new Map(), registered: new Map() }

  const listed = await subjectNames(registry, '', false)
  const known = listed.length === 0 ? new Map<string, Version[]>() : await readAllVersions(registry)
  const needed = unique([...ordered.map(({ subject }) => subject), ...listed.filter(name => owns.has('schemas', name))])
  const subjects = new Map<string, SubjectState>([...known].map(([name, versions]) => [name, { versions }]))
  const readAt = <T>(name: string, reading: Promise<T>) =>
    refusedAt(wanted.subjects.get(name)?.place ?? new Place(['schemas', name]), reading)
  // Ask for each subject that the lists lack, because they silently omit those that the user may not see.
  await mapConcurrently(
    needed.filter(name => !known.has(name)),
    async name => {
      subjects.set(name, { versions: await readAt(name, readVersions(registry, name)) })
    },
  )

  // The levels come after the versions, because another node with the same seed sets a level before it registers.
  const withLevel = needed.filter(name => wanted.subjects.get(name)?.level || owns.has('schemas', name))
  const readConfig = withLevel.length === 0 ? null : await configReader(registry)
  await mapConcurrently(withLevel, async name => {
    const { versions } = subjects.get(name)!
    const config = await readAt(name, readConfig!(name))
    const inheritedLevel =
      config === null && wanted.subjects.get(name)?.level ? (await readLevel(registry, name)).level : null
    subjects.set(name, { versions, inheritedLevel, ...(config && { config }) })
  })

  const registered = new Map<string, Registered>()
  const lookups = new Map<string, Promise<void>>()
  const lookUp = (version: InputVersion): Promise<void> =>
    entryOf(lookups, version.key, async () => {
      for (const { target } of version.uses) await lookUp(target)
      const request = toNewVersion(version, registered)
      const found =
        request && (await refusedAt(version.place, findIn(registry, subjects.get(version.subject)!, version, request)))
      if (found) registered.set(version.key, found)
    })
  await mapConcurrently(ordered, lookUp)
  return { subjects, registered }
}

async function readVersions(registry: RegistryAccess, subject: string): Promise<Version[]> {
  const numbers = (await listVersions(registry, subject, false).catch(nullFor(404))) ?? []
  return mapConcurrently(numbers, number => readVersion(registry, subject, number))
}

/** Most versions are stored as we would send them. For the others, only the registry knows what it regards as equal. */
async function findIn(
  registry: RegistryAccess,
  { versions }: SubjectState,
  version: InputVersion,
  request: NewVersion,
) {
  if (versions.length === 0) return null
  const referencesOf = ({ references = [] }: NewVersion) =>
    JSON.stringify(references.map(({ name, subject, version }) => [name, subject, version]))
  const text = version.isImport ? version.text : version.parse().text
  const same = versions.findLast(
    one => one.schema === text && one.type === request.type && referencesOf(one) === referencesOf(request),
  )
  const find = (normalize: boolean) => findVersion(registry, version.subject, { ...request, normalize })
  return same ?? (await find(false)) ?? (await find(true))
}

/** Builds the request for a version. Returns null while one of its references is not registered. */
export function toNewVersion(
  { type, text, uses, isForced: force }: InputVersion,
  registered: RegistryState['registered'],
): NewVersion | null {
  const references = uses.map(({ name, subject, target }) => ({
    name,
    subject,
    version: registered.get(target.key)?.version ?? 0,
  }))
  return references.every(({ version }) => version > 0) ? { type, schema: text, references, force } : null
}

/** Turns the registry's refusal into a TypeError with the place in the file. */
export function refusedAt<T>(place: Place, work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw error instanceof HttpError && error.status < 500 ? place.error(error.message) : error
  })
}
