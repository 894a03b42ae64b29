/** Reads the subjects in the `schemas` section of a seed. */

import { hash } from 'node:crypto'
import { entryOf } from '../../../base/lists.js'
import { listed, type Place, suggestion } from '../../../base/place.js'
import { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import { loadFormat, type ResolvedReference } from '../../../serde/formats/format.js'
import { inContextOf } from '../../../serde/registry/registry-calls.js'
import type { SchemaFile } from '../../../serde/schema-files.js'
import type { InputSubject, InputVersion } from '../../../tools/apply/file/definition.js'
import { unwrapped } from './js-values.js'
import { detailsOf, readSchema, SCHEMA_FIELDS, type SchemaFields } from './schema-input.js'

export interface SeedVersion extends InputVersion {
  readonly file: SchemaFile
}

export type SeedSubjects = ReadonlyMap<string, InputSubject<SeedVersion>>

/** A version as the user wrote it. */
interface GivenVersion {
  readonly subject: string
  readonly index: number
  readonly fields: SchemaFields & { readonly force?: unknown }
  readonly place: Place
}

const VERSION_FIELDS = [...SCHEMA_FIELDS, 'references', 'force'] as const

/**
 * Reads and parses all schemas. Relative paths begin at `folder`. References may name any of these subjects, and those
 * of `earlier` files. Rejects with TypeError.
 */
export async function readSubjects(
  given: unknown,
  root: Place,
  folder: string,
  earlier: SeedSubjects = new Map(),
): Promise<SeedSubjects> {
  const entries = root.entries(unwrapped(given), "{ 'orders-value': 'order.avsc' }")
  const all = new Map(entries.map(([name, definition]) => [name, parseSubject(name, definition, root.at(name))]))
  const done = new Map<GivenVersion, SeedVersion | null>()

  const read = async (version: GivenVersion): Promise<SeedVersion> => {
    const { subject, index, fields, place } = version
    if (done.get(version) === null) throw place.error('the references lead back to this version, or to a later one')
    if (done.has(version)) return done.get(version)!
    done.set(version, null)
    if (index > 0) await read(all.get(subject)!.versions[index - 1]!)
    const named = fields.references === undefined ? null : await readReferences(fields, place.at('references'))
    const file = await readSchema(fields, place, folder, named === null ? undefined : textsOf(named))
    const uses = named ?? (await importsOf(subject, file, place))
    const found = withKey({
      subject,
      type: file.type,
      text: file.text,
      isImport: false,
      isForced: place.at('force').flag(fields.force),
      uses,
      place,
      file,
      parse: () => file.schema,
    })
    done.set(version, found)
    return found
  }
  const readReferences = async ({ references, importPaths }: SchemaFields, place: Place) => {
    if (importPaths !== undefined) throw place.error('references and importPaths cannot be combined')
    const named = []
    for (const [index, reference] of place.list(references).entries()) {
      const at = place.at(index)
      const { name, subject: text, version } = at.fields(reference, ['name', 'subject', 'version'])
      const subject = at.at('subject').text(text)
      const { versions } = all.get(subject) ?? earlier.get(subject) ?? {}
      if (versions === undefined)
        throw at.at('subject').error(`expected a subject of schemas${suggestion(subject, all.keys())}`)
      const target = versions[(at.at('version').integer(version, 1, versions.length) ?? versions.length) - 1]!
      named.push({ name: at.at('name').text(name), subject, target: 'key' in target ? target : await read(target) })
    }
    return named
  }

  const subjects = new Map<string, InputSubject<SeedVersion>>()
  for (const [name, { versions: givenVersions, ...rest }] of all) {
    const versions: SeedVersion[] = []
    for (const version of givenVersions) versions.push(await read(version))
    subjects.set(name, { ...rest, versions })
  }
  return subjects
}

function parseSubject(subject: string, definition: unknown, place: Place) {
  const isList = Array.isArray(definition)
  const { versions, compatibility, ...common } = place.fields(
    isList ? { versions: definition } : detailsOf(definition),
    [...VERSION_FIELDS, 'versions', 'compatibility'],
  )
  if (versions !== undefined && (common.file ?? common.schema) !== undefined) {
    throw place.error('versions cannot be combined with file or schema')
  }
  const within = isList ? place : place.at('versions')
  const given = (versions === undefined ? [null] : within.list(versions)).map((each, index): GivenVersion => {
    const at = versions === undefined ? place : within.at(index)
    const fields = { ...common, ...(versions !== undefined && at.fields(detailsOf(each), VERSION_FIELDS)) }
    return { subject, index, fields, place: at }
  })
  if (given.length === 0) throw within.error('expected at least one version')
  return { level: levelOf(compatibility, place.at('compatibility')), versions: given, place }
}

function levelOf(given: unknown, place: Place): string | null {
  if (given === undefined) return null
  const level = COMPATIBILITY_LEVELS.find(name => name.toUpperCase() === String(given).toUpperCase())
  if (level === undefined) throw place.error(`expected one of ${listed(COMPATIBILITY_LEVELS).toUpperCase()}`)
  return level.toUpperCase()
}

function withKey<T extends Omit<InputVersion, 'key'>>(version: T): T & { readonly key: string } {
  const { subject, type, text, uses } = version
  const identity = JSON.stringify([subject, type, text, uses.map(({ name, target }) => [name, target.key])])
  return { ...version, key: hash('sha256', identity, 'base64') }
}

/**
 * Makes a version of each imported file. Like Confluent's serializers, it takes the name of the import as the subject.
 */
async function importsOf(
  parent: string,
  { type, references, uses }: SchemaFile,
  place: Place,
): Promise<InputVersion['uses']> {
  if (references.length === 0) return []
  const format = await loadFormat(type)
  const byName = new Map<string, InputVersion>()
  const usesOf = (names: readonly string[]) => names.map(name => ({ name, subject: name, target: byName.get(name)! }))
  for (const [index, { name, text, uses }] of references.entries()) {
    const parse = () => format.parse(text, { references: type === 'JSON' ? references : references.slice(0, index) })
    entryOf(byName, name, () =>
      withKey({ subject: inContextOf(parent, name), type, text, isImport: true, uses: usesOf(uses), place, parse }),
    )
  }
  return usesOf(uses)
}

/** Returns the direct and indirect references in dependency order, without duplicates. */
function textsOf(named: readonly { readonly name: string; readonly target: SeedVersion }[]): ResolvedReference[] {
  const all = named.flatMap(({ name, target }) => [...target.file.references, { name, text: target.file.text }])
  return [...new Map(all.map(reference => [reference.name, reference])).values()]
}
