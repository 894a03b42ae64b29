import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchPositions, lastOffset, sizeInBytes } from '#protocol/records/batch.js'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { ClusterClient, RefusedError } from '../../chaos/cluster-client.js'

export const SETTLE_MS = 120_000
const TIMESTAMPS = { start: -2, end: -1 }

/** Writes and reads single partitions, without the client that the backup uses. */
export class PartitionClient {
  readonly #client: ClusterClient

  constructor(bootstrap: string) {
    this.#client = new ClusterClient({ name: 'drill', addresses: bootstrap.split(','), requestTimeoutMs: 30_000 })
  }

  [Symbol.dispose](): void {
    this.#client.close()
  }

  /** Writes one batch, and resolves with the offset of its first record. */
  produce(
    topic: string,
    index: number,
    records: readonly Omit<NewRecord, 'timestamp'>[],
    compression: 'none' | 'gzip' = 'none',
  ): Promise<number> {
    const stamped = records.map(record => ({ ...record, timestamp: Date.now() }))
    const partitionData = [{ index, records: buildBatch({ records: stamped, compression }) }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData: [{ name: topic, partitionData }] }
    return this.#client.until(`a write to ${topic}`, SETTLE_MS, async () => {
      const { responses } = await (await this.#client.leader(topic, index)).send(Produce, 9, request)
      return this.#checked('Produce', responses[0]!.partitionResponses[0]!).baseOffset
    })
  }

  fetch(topic: string, partition: number, fetchOffset: number): Promise<Buffer> {
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 4_000_000 }] }]
    return this.#client.until(`a fetch from ${topic}`, SETTLE_MS, async () => {
      const leader = await this.#client.leader(topic, partition)
      const { responses } = await leader.send(Fetch, 12, { maxWaitMs: 0, minBytes: 1, topics })
      return Buffer.from(this.#checked('Fetch', responses[0]!.partitions[0]!).records ?? [])
    })
  }

  /** All batches of a partition from an offset on. */
  async *batches(topic: string, partition: number, from = 0): AsyncGenerator<Buffer> {
    for (let next = from, before = -1; next > before; ) {
      before = next
      const bytes = await this.fetch(topic, partition, next)
      for (const at of batchPositions(bytes)) {
        yield bytes.subarray(at, at + sizeInBytes(bytes, at))
        next = lastOffset(bytes, at) + 1
      }
    }
  }

  offset(name: string, partitionIndex: number, which: keyof typeof TIMESTAMPS): Promise<number> {
    const partitions = [{ partitionIndex, timestamp: TIMESTAMPS[which] }]
    return this.#client.until(`the ${which} of ${name}`, SETTLE_MS, async () => {
      const leader = await this.#client.leader(name, partitionIndex)
      const { topics } = await leader.send(ListOffsets, 7, { replicaId: -1, topics: [{ name, partitions }] })
      return this.#checked('ListOffsets', topics[0]!.partitions[0]!).offset
    })
  }

  #checked<T extends { readonly errorCode: number }>(api: string, result: T): T {
    if (result.errorCode === 0) return result
    this.#client.forget()
    throw new RefusedError(api, result.errorCode)
  }
}
