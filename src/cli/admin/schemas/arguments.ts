/** Resolves the registry, version and file arguments of the `ottla schemas` commands. */
import { Failure, suggestion, usage } from '../../../kafka-client/failure.js'
import { FormatError, type SchemaType } from '../../../serde/formats/format.js'
import { NO_REGISTRY, nullFor, type RegistryAccess } from '../../../serde/registry/registry-calls.js'
import { listVersions, subjectNames } from '../../../serde/registry/subjects.js'
import type { SchemaFile } from '../../../serde/schema-files.js'
import type { AdminSession } from '../session.js'

/** The exit status for an incompatible or different schema. A script can tell it from a check that failed to run. */
export const MISMATCH_STATUS = 4

export interface FileOptions {
  readonly type?: SchemaType
  readonly protoPath?: readonly string[]
}

export interface Versions {
  readonly subject: string
  /** All versions, including soft-deleted ones, oldest first. */
  readonly all: readonly number[]
  readonly live: readonly number[]
}

export async function registryIn(session: AdminSession): Promise<RegistryAccess> {
  const registry = await session.registry()
  if (registry === null) throw usage(`${NO_REGISTRY} URL, OTTLA_REGISTRY or a profile with a registry`)
  return registry
}

export async function loadSchemaFile(path: string, { type, protoPath }: FileOptions): Promise<SchemaFile> {
  const { readSchemaFile } = await import('../../../serde/schema-files.js')
  return readSchemaFile(path, { type, importPaths: protoPath }).catch((error: unknown) => {
    throw error instanceof FormatError ? new Failure(error.message) : error
  })
}

/** Lists the versions of a subject. Rejects if the subject does not exist. */
export async function existingVersions(registry: RegistryAccess, subject: string): Promise<Versions> {
  const all = await listVersions(registry, subject, true).catch(nullFor(404))
  if (all === null || all.length === 0) {
    throw new Failure(`subject '${subject}' does not exist${await similarSubject(registry, subject)}`)
  }
  return { subject, all, live: (await listVersions(registry, subject, false).catch(nullFor(404))) ?? [] }
}

/** Whether the subject has no versions. Also returns false if the user is not allowed to read the subject. */
export async function isNewSubject(registry: RegistryAccess, subject: string): Promise<boolean> {
  const reading = listVersions(registry, subject, false).catch(nullFor(404))
  return (await reading.then(versions => !versions?.length).catch(nullFor(403))) ?? false
}

/** Returns a "did you mean" suffix for an unknown subject. For a topic name, it suggests TOPIC-value. */
export async function similarSubject(registry: RegistryAccess, subject: string): Promise<string> {
  // This request also fails if the registry URL has a wrong path. Otherwise its 404s would pass for new subjects.
  const names = (await subjectNames(registry, '', false).catch(nullFor(403))) ?? []
  return suggestion(names.includes(`${subject}-value`) ? `${subject}-value` : subject, names)
}

export function isVersion(text: string): boolean {
  return /^(latest|\d+)$/.test(text)
}

/** Resolves 'latest' or a number to an existing version. Only a number can name a soft-deleted version. */
export function resolveVersion({ subject, all, live }: Versions, text: string): number {
  if (!isVersion(text)) throw usage(`version '${text}': allowed is a number or latest`)
  const number = text === 'latest' ? live.at(-1) : Number(text)
  if (number !== undefined && all.includes(number)) return number
  const known = `${all.length > 10 ? '..., ' : ''}${all.slice(-10).join(', ')}`
  if (number === undefined)
    throw new Failure(`subject '${subject}' is soft-deleted; name one of its versions: ${known}`)
  throw new Failure(`subject '${subject}' has no version ${text}; it has ${known}`)
}
