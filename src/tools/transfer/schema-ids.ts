/**
 * Finds out whether a partition's records name schemas, so that a backup or mirror can report those that it lacks.
 *
 * Any binary key or value can look like a schema id by chance. But a serializer puts an id into every record, and uses
 * few different ones. So ids count only if most records of a sample have one, and if they repeat.
 */
import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { unique } from '../../base/lists.js'
import { guessSchemaId, mayBeLong, type SchemaId } from '../../serde/framing.js'
import { formerDigestOf, guidOfDigest } from '../../serde/registry/state/content.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { Problem } from './report.js'
import { listVersionsIn } from './schema-merge.js'

const PARTS = ['key', 'value'] as const
const SAMPLE_RECORDS = 32
const RECORDS_PER_BATCH = 8
const IDS_MAX = 16
/** A larger batch is left out, because sampling must not hold up the copy. */
const INFLATED_BYTES_MAX = 16 * 1024 * 1024

export class SchemaIdSampler {
  /** The id, or null, of each key and value in the current sample. */
  readonly #samples = { key: [] as (SchemaId | null)[], value: [] as (SchemaId | null)[] }
  #earlier: SchemaId[] = []
  #hasFirstRecord = false

  get ids(): SchemaId[] {
    return joinIds(this.#earlier, ...PARTS.map(part => this.#judge(this.#samples[part])))
  }

  /** Samples the first and the last data batch of these batches. */
  add(bytes: Uint8Array): void {
    let [first, last] = [-1, -1]
    for (const at of batch.batchPositions(bytes)) {
      if (batch.magic(bytes, at) < batch.CURRENT_MAGIC || batch.isControl(bytes, at)) continue
      if (first < 0) first = at
      last = at
    }
    for (const at of first < 0 ? [] : unique([first, last])) {
      try {
        let count = 0
        for (const record of readRecords(bytes, at, INFLATED_BYTES_MAX)) {
          this.#addRecord(record)
          if (++count === RECORDS_PER_BATCH) break
        }
      } catch (error) {
        if (!(error instanceof InvalidRecordError)) throw error
      }
    }
  }

  #addRecord(record: StoredRecord): void {
    this.#hasFirstRecord ||= record.offset === 0
    for (const part of PARTS) {
      const id = guessSchemaId(record, part)
      if (id === null && (record[part] === null || mayBeLong(record[part]))) continue
      const sample = this.#samples[part]
      if (sample.push(id) === SAMPLE_RECORDS) this.#earlier = joinIds(this.#earlier, this.#judge(sample.splice(0)))
    }
  }

  #judge(sample: readonly (SchemaId | null)[]): SchemaId[] {
    const named = sample.filter(id => id !== null)
    const ids = unique(named)
    // Frequent backups see many samples of one record, and one of those would match by chance sooner or later.
    const isEnough = named.length > 1 || (this.#hasFirstRecord && sample.length === 1)
    return isEnough && 2 * named.length >= sample.length && ids.length <= Math.ceil(named.length / 2) ? ids : []
  }
}

/** Joins lists of ids, and keeps only the last few. */
export function joinIds(...lists: readonly (readonly SchemaId[])[]): SchemaId[] {
  return unique(lists.flat()).slice(-IDS_MAX)
}

/** Lists the ids and GUIDs by which records can name the schemas of a registry. */
export function listSchemaIds(state: RegistryState): Set<SchemaId> {
  const idsOf = listVersionsIn(state, null).map(version => [
    version.id,
    guidOfDigest(version.digest),
    guidOfDigest(formerDigestOf(version) ?? version.digest),
  ])
  return new Set(idsOf.flat())
}

/** Returns a problem if a topic's records have ids that are not `known`. `registryFlag` would copy their schemas. */
export function findUnknownIds(
  topic: string,
  ids: readonly SchemaId[],
  known: ReadonlySet<SchemaId>,
  registryFlag: string,
): Problem[] {
  const id = ids.find(one => !known.has(one))
  if (id === undefined) return []
  const text =
    `Topic '${topic}' has records with the schema id ${id}, but that schema is not copied. ` +
    'In another registry, the id may mean another schema or none.'
  const remedy =
    `To copy an external registry, add ${registryFlag} URL. If you keep the schemas elsewhere, or the records only ` +
    `look as if they had ids, add --allow-unknown-schemas ${topic}.`
  return [{ kind: 'schemas-unknown', topic, text, remedy }]
}
