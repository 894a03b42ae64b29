/** Finds the schemas that the restored records name, in a prefix of a key or value, or in a header. */
import { batchPositions } from '#protocol/records/batch.js'
import { loadCompression } from '#protocol/records/compression/compression.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { describeBatch, readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { sum } from '../../base/lists.js'
import { Failure } from '../../kafka-client/failure.js'
import { ID_HEADERS, readSchemaId, type SchemaId } from '../../serde/framing.js'
import { bufferOf } from '../../serde/plain.js'
import { formerDigestOf, guidOfDigest } from '../../serde/registry/state/content.js'
import { decodeRecord } from '../../serde/registry/stored/decode.js'
import type { RegistryRecord } from '../../serde/registry/stored/records.js'
import { isDamage } from '../backup/format/document.js'
import type { BackupManifest } from '../backup/format/manifest.js'
import { readBatches } from '../backup/format/read-batches.js'
import type { Source } from '../backup/restore/source.js'
import { listVersionsIn, replayRecords } from '../transfer/schema-merge.js'
import { planSchemas, type SchemaPlan } from '../transfer/schemas.js'
import { findSchemasTopic } from './find-backup.js'
import type { TopicRestoreJob } from './job.js'

const SHOWN_CONFLICTS_MAX = 5
const REMEDY = 'To restore the records without their schemas, add --without schemas'

/** Plans the schemas of `source`, which is a part of the backup `whole`. Throws if one conflicts with the cluster. */
export async function planNamedSchemas(
  job: TopicRestoreJob,
  whole: BackupManifest,
  source: Source,
): Promise<SchemaPlan> {
  const topics = source.manifest.topics.map(({ name }) => ({ name, as: job.as ?? name }))
  const saved = await readSavedSchemas(job, whole).catch(error => {
    throw isDamage(error) ? new Failure(`${error.message}. ${REMEDY}`) : error
  })
  const plan = (wanted: readonly SchemaId[]) => {
    const ids = new Set(wanted.filter(id => typeof id === 'number'))
    return planSchemas(
      job.client,
      saved,
      { ids, guids: new Set(wanted.filter(id => typeof id === 'string')), topics },
      job.clock,
    )
  }
  const known = listVersionsIn(replayRecords(saved), null).flatMap(version => [
    version.id,
    guidOfDigest(version.digest),
    guidOfDigest(formerDigestOf(version) ?? version.digest),
  ])
  // Usually the cluster still has all schemas. The records are read only if they can make a difference.
  const [least, most] = [await plan([]), await plan(known)]
  const isSame = least.additions.length === most.additions.length && least.conflicts.length === most.conflicts.length
  const chosen = isSame ? least : await plan(await findNamed(job, source, new Set(known)))
  if (chosen.conflicts.length === 0) return chosen
  const conflicts = chosen.conflicts.slice(0, SHOWN_CONFLICTS_MAX).join(' ')
  throw new Failure(`a restore never overwrites a schema. ${conflicts} ${REMEDY}`)
}

async function readSavedSchemas(job: TopicRestoreJob, manifest: BackupManifest): Promise<RegistryRecord[]> {
  const topic = findSchemasTopic(manifest)
  if (topic === undefined) return []
  const records: RegistryRecord[] = []
  const toText = (bytes: Uint8Array | null) => bytes && bufferOf(bytes).toString()
  await visitRecords(job, { ...manifest, topics: [topic] }, ({ key, value, timestamp }) => {
    const record = decodeRecord(toText(key), toText(value), timestamp)
    if (record !== null && record.type !== 'UNREADABLE') records.push(record)
  })
  return records
}

/** Collects only `known` ids, because any bytes can look like an id. */
async function findNamed(job: TopicRestoreJob, source: Source, known: ReadonlySet<SchemaId>): Promise<SchemaId[]> {
  const named = new Set<SchemaId>()
  const add = (bytes: Uint8Array | null) => {
    const id = bytes && readSchemaId(bytes)
    if (id !== null && known.has(id)) named.add(id)
  }
  const totalBytes = sum([...source.bytes.values()])
  const visit = (record: StoredRecord) => {
    for (const part of ['key', 'value'] as const) {
      add(record.headers.findLast(({ key }) => key === ID_HEADERS[part])?.value ?? record[part])
    }
  }
  await visitRecords(job, source.manifest, visit, bytes => job.onProgress({ step: 'schemas', bytes, totalBytes }))
  return [...named]
}

async function visitRecords(
  { store, signal }: TopicRestoreJob,
  manifest: BackupManifest,
  visit: (record: StoredRecord) => void,
  onBytes?: (total: number) => void,
): Promise<void> {
  let total = 0
  for await (const { topic, partition, bytes } of readBatches(store, manifest, signal)) {
    signal.throwIfAborted()
    const { startOffset, endOffset } = topic.partitions[partition]!
    try {
      for (const at of batchPositions(bytes)) {
        const { isControl, compressionType } = describeBatch(bytes, at)
        if (isControl) continue
        await loadCompression(compressionType)
        for (const record of readRecords(bytes, at))
          if (record.offset >= startOffset && record.offset < endOffset) visit(record)
      }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      throw new Failure(`cannot look for schemas in ${topic.name}-${partition}: ${error.message}. ${REMEDY}`)
    }
    total += bytes.length
    onBytes?.(total)
  }
}
