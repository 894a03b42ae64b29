/** The first records of a metadata log: how formatting stores them, and how the first controller reads them. */

import type { Disk } from '#storage/disk.js'
import { parentOf } from '#storage/durable-directory.js'
import { ResourceType } from '../image.js'
import { configRecord } from '../image-to-records.js'
import { METADATA_VERSION, METADATA_VERSION_MAX, METADATA_VERSION_MIN, metadataAllows } from '../metadata-version.js'
import type { MetadataRecord } from '../record.js'
import { openSnapshot, snapshotFileName } from '../snapshot-file.js'
import { KRAFT_VERSION } from '../supported-features.js'

/**
 * Builds the FeatureLevelRecords of a new cluster: metadata.version first, then the other features by name. Omits level
 * 0, and kraft.version, which is stored in control records.
 */
export function bootstrapFeatureRecords(levels: ReadonlyMap<string, number>): MetadataRecord[] {
  const names = [...levels.keys()].filter(name => name !== METADATA_VERSION && name !== KRAFT_VERSION).sort()
  return [METADATA_VERSION, ...names]
    .filter(name => (levels.get(name) ?? 0) > 0)
    .map(name => ({ type: 'FeatureLevelRecord', version: 0, value: { name, featureLevel: levels.get(name)! } }))
}

export function minIsrDefaultRecord(minInsyncReplicas: number): MetadataRecord {
  return configRecord(ResourceType.BROKER, '', 'min.insync.replicas', String(minInsyncReplicas))
}

/**
 * Builds the first records of the metadata log from the bootstrap records. If metadata.version allows, they are wrapped
 * in a transaction so that they appear atomically. With the ELR feature, the static `min.insync.replicas` also becomes
 * a dynamic cluster default, which the ELR requires.
 */
export function activationRecords(bootstrap: readonly MetadataRecord[], minInsyncReplicas: number): MetadataRecord[] {
  let metadataVersion = METADATA_VERSION_MIN
  let elrVersion = 0
  for (const record of bootstrap) {
    if (record.type !== 'FeatureLevelRecord') continue
    if (record.value.name === METADATA_VERSION) metadataVersion = record.value.featureLevel
    if (record.value.name === 'eligible.leader.replicas.version') elrVersion = record.value.featureLevel
  }
  const records = [...bootstrap]
  if (elrVersion > 0) records.push(minIsrDefaultRecord(minInsyncReplicas))
  if (!metadataAllows(metadataVersion, 'metadataTransactions')) return records
  return [
    { type: 'BeginTransactionRecord', version: 0, value: { name: 'Bootstrap records' } },
    ...records,
    { type: 'EndTransactionRecord', version: 0, value: {} },
  ]
}

/** The default bootstrap records, used if formatting wrote none. They set only the newest metadata.version. */
function defaultBootstrapRecords(): MetadataRecord[] {
  return bootstrapFeatureRecords(new Map([[METADATA_VERSION, METADATA_VERSION_MAX]]))
}

/**
 * Reads the bootstrap records from the snapshot at offset 0 (Kafka 4.4, Ottla), or from `bootstrap.checkpoint` in the
 * log directory (older Kafka). `partitionDirectory` is the metadata log's folder. Throws SnapshotDamagedError.
 */
export function readBootstrapRecords(disk: Disk, partitionDirectory: string): MetadataRecord[] {
  const id = { endOffset: 0, epoch: 0 }
  const legacyDirectory = parentOf(partitionDirectory)
  const places = [
    [partitionDirectory, snapshotFileName(id)],
    [legacyDirectory, 'bootstrap.checkpoint'],
  ] as const
  for (const [directory, name] of places) {
    if (!disk.exists(`${directory}/${name}`)) continue
    const records = [...openSnapshot(disk, directory, id, name).batches()].flat()
    if (records.length > 0) return records
  }
  return defaultBootstrapRecords()
}
