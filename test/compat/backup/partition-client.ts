import { ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchPositions, hasValidCrc, lastOffset, sizeInBytes } from '#protocol/records/batch.js'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { ClusterClient, RefusedError } from '../../chaos/cluster-client.js'

export const SETTLE_MS = 120_000
const TIMESTAMPS = { start: -2, end: -1 }

type Records = readonly Omit<NewRecord, 'timestamp'>[]
type Compression = 'none' | 'gzip'

/** Writes and reads single partitions, without the client that the backup uses. */
export class PartitionClient {
  readonly #client: ClusterClient
  readonly #sequences = new Map<string, number>()
  #producerId: Promise<number> | undefined
  #isClosed = false

  constructor(bootstrap: string) {
    this.#client = new ClusterClient({ name: 'drill', addresses: bootstrap.split(','), requestTimeoutMs: 30_000 })
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    this.#client.close()
  }

  /** Writes one batch, and resolves with the offset of its first record. */
  produce(topic: string, index: number, records: Records, compression: Compression = 'none'): Promise<number> {
    return this.#send(topic, index, buildBatch({ records: stamp(records), compression }))
  }

  /** Like `produce`, but idempotent, so a leader may fail meanwhile. Calls for one partition must not overlap. */
  async produceOnce(
    topic: string,
    index: number,
    records: Records,
    compression: Compression = 'none',
  ): Promise<number> {
    this.#producerId ??= this.#retry('a producer id', async () => {
      const response = await this.#client.ask(InitProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 })
      return checked('InitProducerId', response).producerId
    })
    const baseSequence = this.#sequences.get(`${topic}-${index}`) ?? 0
    this.#sequences.set(`${topic}-${index}`, baseSequence + records.length)
    const producer = { producerId: await this.#producerId, producerEpoch: 0, baseSequence }
    return this.#send(topic, index, buildBatch({ records: stamp(records), compression, ...producer }))
  }

  /**
   * Fetches batches from an offset.
   * Retries an empty response before the log end, which means that the disk is slow.
   */
  fetch(topic: string, partition: number, fetchOffset: number): Promise<Buffer> {
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 4_000_000 }] }]
    return this.#retry(`a fetch from ${topic}`, async () => {
      const leader = await this.#client.leader(topic, partition)
      const { responses } = await leader.send(Fetch, 12, { maxWaitMs: 0, minBytes: 1, topics })
      const { records, highWatermark } = checked('Fetch', responses[0]!.partitions[0]!)
      if (records?.length || fetchOffset >= highWatermark) return Buffer.from(records ?? [])
      throw new RefusedError('Fetch', ErrorCode.OFFSET_NOT_AVAILABLE)
    })
  }

  /** All batches of a partition from an offset on. */
  async *batches(topic: string, partition: number, from = 0): AsyncGenerator<Buffer> {
    for (let next = from, before = -1; next > before;) {
      before = next
      const bytes = await this.fetch(topic, partition, next)
      for (const at of batchPositions(bytes)) {
        if (!hasValidCrc(bytes, at) || lastOffset(bytes, at) < next) {
          throw new Error(`${topic}-${partition} has a damaged or misplaced batch at offset ${next}`)
        }
        yield bytes.subarray(at, at + sizeInBytes(bytes, at))
        next = lastOffset(bytes, at) + 1
      }
    }
  }

  offset(name: string, partitionIndex: number, which: keyof typeof TIMESTAMPS): Promise<number> {
    const partitions = [{ partitionIndex, timestamp: TIMESTAMPS[which] }]
    return this.#retry(`the ${which} of ${name}`, async () => {
      const leader = await this.#client.leader(name, partitionIndex)
      const { topics } = await leader.send(ListOffsets, 7, { replicaId: -1, topics: [{ name, partitions }] })
      return checked('ListOffsets', topics[0]!.partitions[0]!).offset
    })
  }

  #send(topic: string, index: number, records: Buffer): Promise<number> {
    const topicData = [{ name: topic, partitionData: [{ index, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    return this.#retry(`a write to ${topic}`, async () => {
      const { responses } = await (await this.#client.leader(topic, index)).send(Produce, 9, request)
      return checked('Produce', responses[0]!.partitionResponses[0]!).baseOffset
    })
  }

  /** Looks the leaders up again after each failure. Gives up when the client is closed. */
  #retry<T>(what: string, ask: () => Promise<T>): Promise<T> {
    return this.#client.until(what, SETTLE_MS, async () => {
      if (this.#isClosed) throw new Error(`the client was closed before ${what}`)
      try {
        return await ask()
      } catch (error) {
        this.#client.forget()
        throw error
      }
    })
  }
}

function stamp(records: Records): NewRecord[] {
  return records.map(record => ({ ...record, timestamp: Date.now() }))
}

function checked<T extends { readonly errorCode: number }>(api: string, result: T): T {
  if (result.errorCode !== 0) throw new RefusedError(api, result.errorCode)
  return result
}
