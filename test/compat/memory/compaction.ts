import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { fetchUnlessAtEnd, produceBatch } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../support/plain-requests.js'
import { until } from '../../support/wait.js'

const RECORDS = 2000
const VALUE = Buffer.alloc(100_000, 'a')
const COMPACTED = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1', 'max.message.bytes': '20000000' }

/** Compacts one huge batch of each compression type, and many batches that are just small enough not to be streamed. */
export async function compactLargeBatches(port: number): Promise<void> {
  const types = ['zstd', 'gzip', 'lz4', 'snappy'] as const
  await Promise.all([...types.map(type => compactBatches(port, type, 1)), compactBatches(port, 'zstd', 25)])
}

/**
 * Writes 2,000 records of 100 KB in this many batches to a compacted topic, and waits until the cleaner has rewritten
 * each batch without its first record.
 */
async function compactBatches(port: number, compression: CompressionType, batches: number) {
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
    let count = 0
    for (let offset = 0; offset < RECORDS;) {
      const bytes = Buffer.from((await fetchUnlessAtEnd(peer, place, offset, 1)).records!)
      count += batch.recordsCount(bytes, 0)
      offset = batch.lastOffset(bytes, 0) + 1
    }
    return count
  }
  await until(countRecords, count => count === RECORDS - batches, { pause: 1000, timeoutMs: 240_000 })
  peer.close()
}
