/**
 * Saves a schema registry whose topic cannot be read, such as a hosted one. The schemas are read through its API and
 * saved as a `_schemas` topic, so a restore needs no special case.
 */
import { buildBatch } from '#protocol/records/build.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'
import { encodeRecord } from '../../../serde/registry/stored/encode.js'
import type { SavedTopic } from '../../transfer/saved.js'
import { readRegistry } from '../../transfer/source/registry.js'
import { newLogId } from '../../transfer/source/saved-log.js'
import { checksumOf } from '../format/index-pages.js'
import type { ObjectWriter } from '../object-writer.js'

/** Saves the schemas as a topic, or returns `previous` if they are unchanged. Rejects with HttpError. */
export async function saveRegistry(
  registry: RegistryAccess,
  previous: SavedTopic | undefined,
  writer: ObjectWriter,
  timeMs: number,
): Promise<SavedTopic> {
  const records = await readRegistry(registry)
  const bytes = Buffer.concat(
    records.map((record, baseOffset) => {
      return buildBatch({ baseOffset, partitionLeaderEpoch: 0, records: [{ timestamp: 0, ...encodeRecord(record) }] })
    }),
  )
  const endOffset = records.length
  // Unlike for a real partition, `crc` covers all batches. So an equal value means that the registry is unchanged.
  const lastBatch = endOffset === 0 ? null : { endOffset, leaderEpoch: 0, crc: checksumOf(bytes) }
  if (previous !== undefined && previous.partitions[0]?.lastBatch?.crc === lastBatch?.crc) return previous
  const log = newLogId()
  const sizes = { bytes: bytes.length, firstBytes: bytes.length }
  const transactions = { openTransactions: [], lateCommits: [] }
  const after = { log, startOffset: 0, endOffset, leaderEpoch: 0, lastBatch, timeMs, ...sizes, ...transactions }
  if (endOffset > 0) await writer.add('compacted', { log, baseOffset: 0, endOffset, maxTimestamp: 0, bytes, after })
  return {
    name: SCHEMAS_TOPIC,
    id: null,
    replicationFactor: 3,
    options: { 'cleanup.policy': 'compact' },
    inherited: {},
    partitions: [after],
  }
}
