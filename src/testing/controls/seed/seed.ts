import { kindOf, Place } from '../../../base/place.js'
import { type Definition, EMPTY_DEFINITION } from '../../../tools/apply/file/definition.js'
import { parseGroups } from '../../../tools/apply/file/group-input.js'
import { parseTopic, parseTopics } from '../../../tools/apply/file/topic-input.js'
import type { SeedOptions } from '../data/data-types.js'
import { type GivenOptions, hasAny, type SchemaSupport, WRITING_FIELDS } from '../data/encoding-input.js'
import type { Operation } from '../data/operation.js'
import { parseRecords, type TopicRecords } from '../data/record-input.js'
import type { SeedSubjects } from '../schemas/subjects.js'
import type { SeedHistory } from './seed-history.js'

/** The initial content of a cluster. It has passed all checks that need no running cluster. */
export interface Seed extends Definition {
  /** The path of the seed file; null if the seed comes from the options of `startBroker` or `startCluster`. */
  readonly file: string | null
  readonly place: Place
  /** The sections that the file has, even if they list nothing. */
  readonly sections: readonly string[]
  readonly subjects: SeedSubjects
  /** The encoded records. Their schema ids are placeholders until `schemas.register` has run. */
  readonly records: readonly TopicRecords[]
  /** The topics whose records may be older than the retention. */
  readonly mayExpire: ReadonlySet<string>
  /** The schemas to register; null if the seed has no `schemas` section. */
  readonly schemas: SeedSchemas | null
}

export interface SeedSchemas {
  /** The topics whose records have schema ids. */
  readonly topics: readonly string[]
  /** Registers the new schemas. Returns the seed's records with the registry's ids, unless they lack a schema. */
  register(
    operation: Operation,
    registry: SchemaSupport['registry'],
    history: SeedHistory,
  ): Promise<readonly TopicRecords[]>
}

/** A seed whose schemas have not been read yet, and whose records may still need encoding. */
export interface GivenSeed extends Omit<Seed, 'records' | 'schemas' | 'subjects'> {
  readonly records: readonly SeedRecords[]
  readonly schemas: unknown
}

/** The records of a topic, with options like those of `produce`. */
export interface SeedRecords extends TopicRecords {
  readonly options: GivenOptions
  readonly optionsPlace: Place
}

const ENTRY_FIELDS = ['records', 'newTimestamps', 'allowExpiry', 'repartition', ...WRITING_FIELDS]

type Sections = { readonly [N in keyof SeedOptions]?: unknown }

/** Builds a seed from start options such as `topics` and `records`. Rejects with TypeError if invalid. */
export async function seedOfArguments(sections: Sections): Promise<Seed> {
  const place = new Place([])
  return completeSeed({ ...EMPTY_DEFINITION, file: null, place, sections: [], ...parseContent(sections, place) })
}

/** Reads a seed's schemas and encodes its pending records. The codec is loaded only if the seed needs it. */
export async function completeSeed(seed: GivenSeed, earlier?: SeedSubjects): Promise<Seed> {
  const isPending = ({ records }: SeedRecords): boolean => records.some(record => record.pending !== undefined)
  if (seed.schemas === undefined && !seed.records.some(isPending))
    return { ...seed, subjects: new Map(), schemas: null }
  return (await import('../schemas/seed-schemas.js')).withSchemas(seed, earlier)
}

/** Validates the sections `topics`, `groups` and `records`. `unwrap` is first applied to each entry in `records`. */
export function parseContent(
  { topics: givenTopics, records: givenRecords, schemas, groups: givenGroups }: Sections,
  root: Place,
  unwrap = (entry: unknown): unknown => entry,
): Pick<GivenSeed, 'topics' | 'records' | 'mayExpire' | 'schemas' | 'groups'> {
  const topics = new Map(parseTopics(givenTopics ?? {}, root.at('topics')).map(topic => [topic.name, topic]))
  const entries = root.at('records').entries(givenRecords ?? {}, "{ orders: [{ value: 'a' }] }")
  const mayExpire = new Set<string>()
  const records = entries.map(([topic, given]): SeedRecords => {
    const optionsPlace = root.at('records').at(topic)
    if (!topics.has(topic)) topics.set(topic, parseTopic(topic, null, optionsPlace))
    const entry = unwrap(given)
    const hasOptions = kindOf(entry) === 'Object' && 'records' in (entry as object)
    const fields = optionsPlace.fields(hasOptions ? entry : { records: entry }, ENTRY_FIELDS)
    const { records: all, newTimestamps, allowExpiry, repartition, ...options } = fields
    if (optionsPlace.at('allowExpiry').flag(allowExpiry)) mayExpire.add(topic)
    const place = hasOptions ? optionsPlace.at('records') : optionsPlace
    const ignored = {
      ...(optionsPlace.at('newTimestamps').flag(newTimestamps) && { timestamp: undefined }),
      ...(optionsPlace.at('repartition').flag(repartition) && { partition: undefined }),
    }
    const strip = (record: unknown) => (kindOf(record) === 'Object' ? { ...(record as object), ...ignored } : record)
    const list = newTimestamps || repartition ? place.list(all ?? []).map(strip) : all
    const mayHaveSchema = schemas !== undefined || hasAny(options, WRITING_FIELDS)
    return { topic, records: parseRecords(list ?? [], place, mayHaveSchema), place, options, optionsPlace }
  })
  const groups = parseGroups(givenGroups ?? {}, root.at('groups'))
  return {
    topics: [...topics.values()],
    groups,
    records: records.filter(each => each.records.length > 0),
    mayExpire,
    schemas,
  }
}
