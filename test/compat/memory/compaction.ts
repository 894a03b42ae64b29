import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { type CompressionType, loadCompression } from '#protocol/records/compression/compression.js'
import { fetchPartition, produceBatch } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../support/plain-requests.js'
import { until } from '../../support/wait.js'

const RECORDS = 2000
const VALUE = Buffer.alloc(100_000, 'a')
const COMPACTED = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1', 'max.message.bytes': '20000000' }

/**
 * Writes 2,000 records of 100 KB in this many batches to a compacted topic, and waits until the cleaner has rewritten
 * each batch without its first record.
 */
export async function compactLargeBatches(port: number, compression: CompressionType, batches: number) {
  await loadCompression(compression)
  const address = `localhost:${port}`
  const place = [`compacted-${compression}-${batches}`, 0] as const
  await createTopicAt(address, newTopic(place[0], 1, 1, COMPACTED))
  const peer = await connectTo(address, { clientId: 'memory' })
  const produce = (keys: readonly string[], timestamp: number) => {
    const records = keys.map(key => ({ timestamp, key: Buffer.from(key), value: VALUE }))
    const bytes = buildBatch({ records, compression })
    const isAccepted = ({ errorCode }: { errorCode: number }) => errorCode === ErrorCode.NONE
    return until(() => produceBatch(peer, place, bytes), isAccepted, { pause: 100 })
  }

  const startMs = Date.now()
  for (let index = 0; index < batches; index++) {
    const keys = Array.from({ length: RECORDS / batches }, (_, at) => `${index}.${Math.max(1, at)}`)
    await produce(keys, startMs)
  }
  // Kafka and earlier versions roll the segment only at a later write.
  await produce(['end'], startMs + 10)

  const countRecords = async (): Promise<number> => {
    const { records } = await fetchPartition(peer, place, 0, { maxWaitMs: 0, maxBytes: 30_000_000 })
    const bytes = Buffer.from(records ?? [])
    return [...batch.batchPositions(bytes)].reduce((sum, at) => sum + batch.recordsCount(bytes, at), 0)
  }
  await until(countRecords, count => count === RECORDS - batches + 1, { pause: 1000, timeoutMs: 240_000 })
  peer.close()
}
