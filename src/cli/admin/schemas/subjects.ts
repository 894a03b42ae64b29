/** Lists, prints and deletes subjects and their versions. */

import { HttpError } from '../../../base/http.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import {
  callRegistry,
  getSchema,
  nullFor,
  type RegistryAccess,
  segment,
} from '../../../serde/registry/registry-calls.js'
import { listSubjects, mapInGroups, readUsage, readVersion, versionsWithId } from '../../../serde/registry/subjects.js'
import type { SchemaReference } from '../../../serde/registry/types.js'
import type { AdminSession } from '../session.js'
import { type Columns, counted, table } from '../table.js'
import { existingVersions, registryIn, resolveVersion, type Versions } from './arguments.js'
import { linesOf, printLines } from './text.js'

interface GetOptions {
  readonly id?: number
  readonly versions?: boolean
  readonly json?: boolean
}

/** A row in a table of subjects or versions. A field is null if the user is not allowed to read it. */
interface Row {
  readonly subject: string
  readonly version: number | null
  readonly id: number | null
  readonly type: string | null
}

const COLUMNS: Columns<Row> = { SUBJECT: 'subject', VERSION: 'version', ID: 'id', TYPE: 'type' }
const VERSION_COLUMNS: Columns<Row & { readonly deleted: boolean }> = {
  ...COLUMNS,
  STATE: row => (row.deleted ? 'soft-deleted' : 'active'),
}

/** Lists the subjects whose names contain `search`. For a bare `ottla schemas`, it is not a string: list all. */
export async function list(
  session: AdminSession,
  options: { readonly deleted?: boolean },
  search: unknown,
): Promise<void> {
  const query = { search: typeof search === 'string' ? search : '', deleted: options.deleted === true }
  const { subjects } = await listSubjects(await registryIn(session), { ...query, offset: 0, limit: Infinity })
  const rows = subjects.map(({ subject, latest }) => ({ subject, version: null, id: null, type: null, ...latest }))
  await session.showTable(rows, COLUMNS)
}

export async function get(
  session: AdminSession,
  options: GetOptions,
  subject?: string,
  version?: string,
): Promise<void> {
  const { id } = options
  if (subject === undefined && id === undefined) throw usage('name a subject, or use --id')
  if (version !== undefined && (id !== undefined || options.versions)) {
    throw usage(`a version cannot be used with ${options.versions ? '--versions' : '--id'}`)
  }
  const registry = await registryIn(session)
  if (id !== undefined) return getById(session, options, id, subject ?? '')
  const versions = await existingVersions(registry, subject!)
  if (options.versions) return session.showTable(await rowsOf(registry, versions, versions.all), VERSION_COLUMNS)
  const found = await readVersion(registry, subject!, resolveVersion(versions, version ?? 'latest'))
  const deleted = !versions.live.includes(found.version)
  const title = `Version ${found.version} of ${subject}${deleted ? ' (soft-deleted)' : ''}, id ${found.id}`
  await showSchema(session, options, title, { ...found, deleted })
}

/** Prints the schema with this id. A non-empty `subject` selects the registry context in which the id is looked up. */
async function getById(session: AdminSession, options: GetOptions, id: number, subject: string): Promise<void> {
  const registry = await registryIn(session)
  const path = `/schemas/ids/${id}${subject && `?subject=${segment(subject)}`}`
  const found = await getSchema(registry, path).catch(nullFor(404))
  if (found === null) throw new Failure(`there is no schema with the id ${id}${subject && ` in subject '${subject}'`}`)
  const { schema, schemaType: type = 'AVRO', references, metadata = null, ruleSet = null } = found
  if (options.versions) {
    const versions = await versionsWithId(registry, id, subject)
    return session.showTable(
      versions.map(({ subject, version }) => ({ subject, version, id, type })),
      COLUMNS,
    )
  }
  await showSchema(session, options, `Id ${id}`, { id, type, schema, references: references ?? [], metadata, ruleSet })
}

/** Prints a schema. Only its text goes to standard output, so that the output can be saved as a schema file. */
async function showSchema<T extends { type: string; schema: string; references: readonly SchemaReference[] }>(
  session: AdminSession,
  { json }: GetOptions,
  title: string,
  found: T,
): Promise<void> {
  const { terminal } = session
  const references = found.references.map(({ name, subject, version }) => ({ name, subject, version }))
  if (json) return session.show({ ...found, references }, [])
  terminal.note(`${title}, ${found.type}`)
  for (const { name, subject, version } of references) terminal.note(`Uses ${name}: version ${version} of ${subject}`)
  await printLines(terminal, linesOf(found.type, found.schema))
}

function rowsOf(registry: RegistryAccess, { subject, live }: Versions, numbers: readonly number[]) {
  return mapInGroups(numbers, async version => {
    const { id = null, type = null } = (await readVersion(registry, subject, version).catch(nullFor(403, 404))) ?? {}
    return { subject, version, id, type, deleted: !live.includes(version) }
  })
}

export async function remove(
  session: AdminSession,
  { permanent = false }: { readonly permanent?: boolean },
  subject: string,
  version?: string,
): Promise<void> {
  const registry = await registryIn(session)
  const versions = await existingVersions(registry, subject)
  // Resolve 'latest' now. Otherwise we could delete a version that was registered while the user was confirming.
  const number = version === undefined ? undefined : resolveVersion(versions, version)
  const named = number === undefined ? versions.all : [number]
  const live = named.filter(one => versions.live.includes(one))
  const numbers = permanent ? named : live
  const what = number === undefined ? `subject ${subject}` : `version ${number} of subject ${subject}`
  if (numbers.length === 0) throw new Failure(`${what} is soft-deleted already; add --permanent to remove it`)
  const lines = table(await rowsOf(registry, versions, numbers), VERSION_COLUMNS)
  if (permanent) lines.push('Records of these schemas can no longer be decoded, unless another subject has them.')
  const whole = `${what}${number === undefined ? ` with ${counted(numbers.length, 'version')}` : ''}`
  const action = `${whole}${permanent ? ' permanently' : ''}`
  const data = { subject, versions: numbers, permanent }
  if (!(await session.confirmInRegistry(`delete ${action}`, data, lines))) return
  if (number === undefined && String((await existingVersions(registry, subject)).all) !== String(versions.all)) {
    throw new Failure(`nothing was changed: the versions of subject ${subject} have changed in the meantime`)
  }
  const path = `/subjects/${segment(subject)}${number === undefined ? '' : `/versions/${number}`}`
  // Soft-delete first: a registry permanently deletes only versions that are soft-deleted.
  if (live.length > 0) {
    await callRegistry(registry, 'DELETE', path).catch(async (error: unknown) => {
      throw (error instanceof HttpError && error.status === 422 && (await usageError(registry, subject, live))) || error
    })
  }
  if (permanent) {
    await callRegistry(registry, 'DELETE', `${path}?permanent=true`).catch((error: unknown) => {
      if (live.length > 0) session.terminal.note(`Soft-deleted ${whole}, but could not remove it permanently.`)
      throw error
    })
  }
  await session.show(data, [`Deleted ${action}.`])
}

/** If other schemas reference these versions, returns an error naming them. The registry's own error does not. */
async function usageError(registry: RegistryAccess, subject: string, versions: readonly number[]) {
  for (const version of versions) {
    const users = (await readUsage(registry, subject, version).catch(nullFor(403)))?.versions ?? []
    if (users.length === 0) continue
    const names = users.slice(0, 10).map(one => `version ${one.version} of ${one.subject}`)
    return new Failure(`version ${version} of ${subject} is used by ${names.join(', ')}; delete those first`)
  }
  return null
}
