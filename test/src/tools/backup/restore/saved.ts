/** Writes backups with chosen batches, also such that no running broker would make on demand. */
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { encodeDocument } from '#src/tools/backup/format/document.js'
import { checksumOf, type DataObject } from '#src/tools/backup/format/index-pages.js'
import { dataKey, indexKey, manifestKey } from '#src/tools/backup/format/keys.js'
import { type BackupManifest, encodeManifest } from '#src/tools/backup/format/manifest.js'
import type { SavedPartition, SavedTopic } from '#src/tools/transfer/saved.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt, maxTimestampAt } from '#storage/segment/any-batch.js'

/** Long before the default retention. */
export const THEN = Date.parse('2020-01-01T00:00:00Z')

export interface PartitionToSave extends Partial<SavedPartition> {
  readonly batches?: readonly Buffer[]
  readonly hasChunkPerBatch?: boolean
}

export interface TopicToSave extends Partial<Omit<SavedTopic, 'partitions'>> {
  readonly partitions: readonly PartitionToSave[]
}

export interface BatchChoices {
  readonly timestamp?: number
  readonly leaderEpoch?: number
  /** Makes the batch transactional. */
  readonly producer?: readonly [id: number, epoch: number]
}

/** Each record has its value as its key, too. */
export function data(baseOffset: number, values: readonly string[], choices: BatchChoices = {}): Buffer {
  const { timestamp = THEN, leaderEpoch = 0, producer } = choices
  const records = values.map(value => ({ timestamp, key: Buffer.from(value), value: Buffer.from(value) }))
  const transaction = producer && {
    producerId: producer[0],
    producerEpoch: producer[1],
    baseSequence: 0,
    isTransactional: true,
  }
  return buildBatch({ baseOffset, partitionLeaderEpoch: leaderEpoch, records, ...transaction })
}

export function marker(baseOffset: number, type: 'COMMIT' | 'ABORT', choices: BatchChoices): Buffer {
  const { timestamp = THEN, leaderEpoch: partitionLeaderEpoch = 0, producer } = choices
  const [producerId, producerEpoch] = producer!
  const rest = { timestamp, partitionLeaderEpoch, producerId, producerEpoch }
  return buildEndTransactionMarker({ type, baseOffset, coordinatorEpoch: 3, ...rest })
}

/** Each chunk gets one object. Returns the manifest. */
export async function saveBackup(
  store: ObjectStore,
  toSave: Readonly<Record<string, TopicToSave>>,
  rest: Partial<BackupManifest> = {},
): Promise<BackupManifest> {
  const { id = '1-0123456789ab', timeMs = THEN + 1_000_000 } = rest
  const objects: DataObject[] = []
  const puts: Promise<void>[] = []
  const savedOf = (log: string, { batches = [], hasChunkPerBatch, ...given }: PartitionToSave): SavedPartition => {
    const [first, last] = [batches[0], batches.at(-1)]
    const { startOffset = first === undefined ? 0 : baseOffsetAt(first, 0) } = given
    const endOffset = last === undefined ? startOffset : lastOffsetAt(last, 0) + 1
    const bytes = Buffer.concat(batches)
    let baseOffset = startOffset
    for (const some of hasChunkPerBatch ? batches.map(one => [one]) : [batches]) {
      if (some.length === 0) continue
      const [bytes, endOffset] = [Buffer.concat(some), lastOffsetAt(some.at(-1)!, 0) + 1]
      const maxTimestamp = some.reduce((most, one) => Math.max(most, maxTimestampAt(one, 0)), -1)
      const chunk = { log, baseOffset, endOffset, maxTimestamp, position: 0, size: bytes.length }
      baseOffset = endOffset
      const key = dataKey(id, objects.length)
      objects.push({ key, size: bytes.length, chunks: [{ ...chunk, crc: checksumOf(bytes) }] })
      puts.push(store.put(key, bytes))
    }
    const lastBatch = last === undefined ? null : { endOffset, leaderEpoch: leaderEpochAt(last, 0), crc: 0 }
    const others = { openTransactions: [], lateCommits: [], bytes: bytes.length, firstBytes: 0, timeMs }
    return { log, startOffset, endOffset, leaderEpoch: -1, lastBatch, ...others, ...given }
  }
  const topics = Object.entries(toSave).map(([name, { partitions, ...topic }]) => ({
    ...{ name, id: null, replicationFactor: 1, options: {}, inherited: {}, ...topic },
    partitions: partitions.map((partition, index) => savedOf(`${name}-${index}`, partition)),
  }))
  const page = await encodeDocument({ children: [], objects })
  const index = [{ key: indexKey(id, 0), crc: checksumOf(page), level: 0, chunks: objects.length }]
  await Promise.all([...puts, store.put(index[0]!.key, page)])
  const manifest: BackupManifest = {
    ...{ id, timeMs, completedMs: timeMs, clusterId: 'old', producerIdMax: -1, topics, index, indexChunksMax: 0 },
    ...{ groups: [], acls: [], quotas: [], scramUsers: [], problems: [], notes: [], addedBytes: 0 },
    ...{ selection: { topics: [], exclude: [], without: [] }, refusedTopics: [], fullSequence: 0 },
    ...{
      clusterTraits: {},
      clientMetrics: {},
      hasExactOffsets: true,
      brokerOptions: { cluster: {}, node: {} },
      ...rest,
    },
  }
  await store.put(manifestKey(id, timeMs), await encodeManifest(manifest))
  return manifest
}

export function group(id: string, type: string, offsets: readonly (readonly [string, number, number])[], options = {}) {
  const saved = offsets.map(([topic, partition, offset]) => ({
    topic,
    partition,
    offset,
    leaderEpoch: 99,
    metadata: 'm',
  }))
  return { id, type, options, offsets: saved }
}
