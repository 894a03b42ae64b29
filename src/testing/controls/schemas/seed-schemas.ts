/**
 * Encodes the records of a seed. They use only the seed's own schemas, never others in the registry, so they can be
 * checked before the node starts and have the same bytes at every start.
 */
import { dirname } from 'node:path'
import type { TextInput } from '../../../serde/files/record-input.js'
import { hashSchema } from '../../../serde/files/stored-schema.js'
import { FormatError, type ParsedSchema } from '../../../serde/formats/format.js'
import type { PartChoice } from '../../../serde/record-codec.js'
import { refusesEncoding } from '../../../serde/registry/encryption.js'
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'
import type { Part } from '../../../serde/types.js'
import type { TopicRecords } from '../data/record-input.js'
import type { GivenSeed, Seed, SeedRecords, SeedSchemas } from '../seed/seed.js'
import { type Choices, PARTS, readChoices } from './choices.js'
import {
  type EncodingPlan,
  encodeRecords,
  isMarked,
  misnamedSubject,
  namesSchema,
  withSchemaId,
} from './encode-records.js'
import { lookupIn, retryingRegistry } from './own-registry.js'
import { registerSubjects } from './register-subjects.js'
import { readSubjects, type SeedSubjects, type SeedVersion } from './subjects.js'

const AUTO: PartChoice = { decoding: 'auto' }
/** A placeholder for schema ids, used until the schemas are registered. */
const PLACEHOLDER_ID = 1
const FOREIGN_ID =
  "the record has a schema id of another cluster, which may mean another of this seed's schemas. Export it with " +
  '--registry, or remove its schemaCluster if the id is right'

/** Returns the schema id and the schema with which the records of a schema version are encoded. */
type WriterOf = (version: SeedVersion) => { readonly schemaId: number; readonly schema: ParsedSchema }

/** Reads the schemas and encodes the records. Rejects with TypeError. */
export async function withSchemas({ schemas, ...seed }: GivenSeed, earlier?: SeedSubjects): Promise<Seed> {
  const folder = seed.file === null ? '.' : dirname(seed.file)
  const subjects = await readSubjects(schemas ?? {}, seed.place.at('schemas'), folder, earlier)
  const topics: SeedTopic[] = []
  for (const input of seed.records) {
    const foreign = input.records.find(({ pending }) => pending?.fields.get('schemaCluster')?.startsWith('"'))
    if (foreign !== undefined && subjects.size > 0) throw input.place.at(foreign.index).error(FOREIGN_ID)
    topics.push(new SeedTopic(input, await readChoices(input.options, input.optionsPlace, folder), subjects))
  }
  const encodeAll = async (some: readonly SeedTopic[], writerOf: WriterOf): Promise<TopicRecords[]> => {
    const encoded: TopicRecords[] = []
    for (const topic of some) encoded.push(await topic.encode(writerOf))
    return encoded
  }
  const records = await encodeAll(topics, version => ({ schemaId: PLACEHOLDER_ID, schema: version.file.schema }))
  if (schemas === undefined) return { ...seed, subjects, records, schemas: null }
  const register: SeedSchemas['register'] = async (operation, registry, history) => {
    const retrying = retryingRegistry(operation, registry)!
    const request: RegistryAccess['request'] = (...call) =>
      retrying.request(...call).finally(() => operation.restartTimeout())
    const registered = await registerSubjects({ ...registry(), request }, subjects, history)
    const ready = topics.filter(({ used }) => [...used].every(version => registered.has(version.key)))
    // A version may have inherited an encryption rule from an earlier version, or from a config of the registry.
    const encrypted = new Map<SeedVersion, ParsedSchema>()
    for (const version of new Set(ready.flatMap(({ used }) => [...used]))) {
      const schema = await lookupIn({ request }).byId(registered.get(version.key)!.id, version.subject)
      if (refusesEncoding(schema)) encrypted.set(version, schema)
    }
    return encodeAll(ready, version => ({
      schemaId: registered.get(version.key)!.id,
      schema: encrypted.get(version) ?? version.file.schema,
    }))
  }
  return {
    ...seed,
    subjects,
    records,
    schemas: { register, topics: topics.filter(each => each.used.size > 0).map(each => each.name) },
  }
}

/** Encodes the seed's records for one topic, and chooses the schema version for each key and value. */
class SeedTopic {
  /** The schema versions of the encoded records. */
  readonly used = new Set<SeedVersion>()
  readonly #input: SeedRecords
  readonly #choices: Choices
  readonly #subjects: SeedSubjects

  constructor(input: SeedRecords, choices: Choices, subjects: SeedSubjects) {
    this.#input = input
    this.#choices = choices
    this.#subjects = subjects
    for (const part of PARTS) {
      const { registryOption, subject = `${input.topic}-${part}`, version } = choices[part] ?? {}
      if (registryOption === undefined) continue
      const { length = 0 } = subjects.get(subject)?.versions ?? {}
      if (length === 0) throw input.optionsPlace.at(registryOption).error(missing(subject))
      input.optionsPlace.at(`${part}Version`).integer(version ?? undefined, 1, length)
    }
  }

  get name(): string {
    return this.#input.topic
  }

  encode(writerOf: WriterOf): Promise<TopicRecords> {
    const known = { key: new Map<SeedVersion, PartChoice>(), value: new Map<SeedVersion, PartChoice>() }
    return encodeRecords(this.#input, lookupIn(null), (input, part, hasIdHeader): EncodingPlan => {
      const chosen = this.#choices[part]
      const version = this.#versionOf(input, part)
      if (version === undefined) {
        const choice = chosen ?? (isMarked(input) ? AUTO : null)
        if (choice === null && part === 'value' && this.#subjects.has(this.name)) throw misnamedSubject(this.name)
        return { input, choice }
      }
      this.used.add(version)
      const { schemaId, schema } = writerOf(version)
      const choice = known[part].get(version) ?? { schema, schemaId, message: chosen?.message }
      known[part].set(version, choice)
      return { input: hasIdHeader ? input : withSchemaId(input, schemaId), choice }
    })
  }

  /**
   * Chooses the seed's schema version for a key or value. A record exported from another cluster is matched by its
   * schema hash, because its schema id is valid only in that cluster's registry.
   */
  #versionOf(input: TextInput, part: Part): SeedVersion | undefined {
    const { decoding = 'auto', schema, subject: chosenSubject, version = null } = this.#choices[part] ?? {}
    const isPlain = (input.format ?? 'schema') !== 'schema' || (decoding !== 'auto' && decoding !== 'schema')
    if (isPlain || schema !== undefined) return undefined
    const subject = chosenSubject ?? input.subject ?? `${this.name}-${part}`
    const versions = this.#subjects.get(subject)?.versions ?? []
    if (version !== null) return versions[version - 1]
    const withHash = (among: readonly SeedVersion[]) =>
      among.find(({ file }) => hashSchema(file.schema) === input.schemaHash)
    const others = (): SeedVersion[] => [...this.#subjects.values()].flatMap(each => each.versions)
    const exported = input.schemaHash === undefined ? undefined : withHash(versions.length > 0 ? versions : others())
    const found = exported ?? versions.at(-1)
    if (found === undefined && namesSchema(input)) throw new FormatError(`${part}: ${missing(subject)}`)
    return found
  }
}

function missing(subject: string): string {
  return `a seed uses only its own schemas: add the subject ${subject} to schemas`
}
