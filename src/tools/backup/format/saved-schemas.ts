/** Finds and reads the schemas in a backup. */
import { batchPositions } from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { describeBatch, readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { bufferOf } from '../../../serde/plain.js'
import { decodeRecord } from '../../../serde/registry/stored/decode.js'
import type { RegistryRecord } from '../../../serde/registry/stored/records.js'
import type { SavedTopic } from '../../transfer/saved.js'
import type { BackupManifest } from './manifest.js'
import { readBatches } from './read-batches.js'

interface Reading {
  readonly store: ObjectStore
  readonly signal: AbortSignal
}

/** The topic in which the backup's cluster kept its schemas. */
export function findSchemasTopic({
  topics,
  brokerOptions,
}: Pick<BackupManifest, 'topics' | 'brokerOptions'>): SavedTopic | undefined {
  const named = (wanted: string | undefined) => topics.find(({ name }) => name === wanted)
  return named(brokerOptions?.node['registry.topic']) ?? named(SCHEMAS_TOPIC)
}

export async function readSavedSchemas(job: Reading, manifest: BackupManifest): Promise<RegistryRecord[]> {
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

/** Calls `visit` for each saved record, in search of schemas or their ids. */
export async function visitRecords(
  { store, signal }: Reading,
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
        if (describeBatch(bytes, at).isControl) continue
        for (const record of readRecords(bytes, at))
          if (record.offset >= startOffset && record.offset < endOffset) visit(record)
      }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      throw new Failure(`cannot look for schemas in ${topic.name}-${partition}: ${error.message}`)
    }
    total += bytes.length
    onBytes?.(total)
  }
}
