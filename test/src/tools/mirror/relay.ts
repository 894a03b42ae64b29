import { ErrorCode } from '#protocol/errors.js'
import type { FetchRequest, FetchResponse } from '#protocol/messages/fetch.js'
import type { ListOffsets, ListOffsetsRequest } from '#protocol/messages/list-offsets.js'
import type { MetadataResponse } from '#protocol/messages/metadata.js'
import { batchPositions, sizeInBytes } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { type Api, type ResponseOutputOf, ZERO_UUID } from '#protocol/schema.js'
import type { Client } from '#src/kafka-client/client.js'
import { message, wrapper } from '../../../protocol/records/legacy-messages.js'

const MIB = 1024 * 1024

/** Changes the responses that clients get, so that a healthy broker appears slow, old or damaged. */
export class Relay {
  /** Whether a fetch at this offset gets no records. */
  isSilent: (topic: string, offset: number) => boolean = () => false
  /** Returns true to hide the batch that begins at this offset, as if the source did not have it. */
  lacks: (topic: string, offset: number) => boolean = () => false
  edit: (batch: Buffer) => Buffer = batch => batch
  /** Simulates a broker that has no topic ids, leader epochs or group configs, and whose logs use message format v1. */
  isOld = false
  /** Simulates a broker with the log cleaner of a version before Kafka 4, but with all modern APIs. */
  hasOldCleaner = false
  /** The topic that is listed with an error instead of its partitions. */
  failedTopic: string | null = null
  emptyResponses = 0
  readonly configRequests: number[] = []

  attach(client: Client): Client {
    const toAddress = client.toAddress.bind(client)
    const supports = client.supports.bind(client)
    return Object.assign(client, {
      supports: async (api: Api, version: number) => !this.isOld && !this.hasOldCleaner && supports(api, version),
      toAddress: async (address: never, api: Api, request: never) => {
        const send = (changed: unknown = request) => toAddress(address, api, changed as never) as Promise<never>
        if (api.name.includes('Fetch') && api.name !== 'OffsetFetch') return this.#fetch(request, send)
        if (api.name === 'ListOffsets') return this.#list(request, await send())
        if (api.name === 'Metadata') return this.#describe(await send())
        const { resources = [] } = request as { resources?: { resourceType: number }[] }
        if (api.name === 'DescribeConfigs') this.configRequests.push(...resources.map(one => one.resourceType))
        return send()
      },
    })
  }

  async #fetch(request: FetchRequest, send: (request: object) => Promise<FetchResponse>) {
    // Raise the size limits, so that the response still has a batch left after the relay has hidden one.
    const topics = request.topics.map(one => ({
      ...one,
      partitions: one.partitions.map(partition => ({
        ...partition,
        partitionMaxBytes: Math.max(MIB, partition.partitionMaxBytes),
      })),
    }))
    const response = await send({ ...request, maxBytes: Math.max(MIB, request.maxBytes), topics })
    for (const { topic: name, topicId, partitions } of response.responses) {
      const asked = topics.find(one => (name ? one.topic === name : one.topicId === topicId))!
      for (const one of partitions) {
        const bytes = Buffer.from(one.records ?? [])
        if (bytes.length === 0 || asked.topic.startsWith('_')) continue
        const { fetchOffset } = asked.partitions.find(({ partition }) => partition === one.partitionIndex)!
        const batches = [...batchPositions(bytes)]
          .map(at => bytes.subarray(at, at + sizeInBytes(bytes, at)))
          .filter(batch => !this.lacks(asked.topic, Number(batch.readBigInt64BE())))
          .map(batch => this.edit(this.isOld ? toMagic1(batch) : batch))
        const records = Buffer.concat(this.isSilent(asked.topic, fetchOffset) ? [] : batches)
        if (records.length === 0) this.emptyResponses++
        Object.assign(one, { records })
      }
    }
    return response
  }

  #describe(metadata: MetadataResponse) {
    const failure = { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, partitions: [] }
    const topics = metadata.topics.map(topic => (topic.name === this.failedTopic ? { ...topic, ...failure } : topic))
    return this.isOld ? withoutIds(metadata) : { ...metadata, topics }
  }

  #list({ topics }: ListOffsetsRequest, response: ResponseOutputOf<typeof ListOffsets>) {
    if (topics[0]!.partitions[0]!.timestamp < 0) return response
    const { name, partitions } = response.topics[0]!
    if (this.lacks(name, partitions[0]!.offset ?? -1)) Object.assign(partitions[0]!, { offset: -1 })
    return response
  }
}

function withoutIds(metadata: MetadataResponse) {
  const topics = metadata.topics.map(topic => {
    return { ...topic, topicId: ZERO_UUID, partitions: topic.partitions.map(one => ({ ...one, leaderEpoch: -1 })) }
  })
  return { ...metadata, topics }
}

/** Converts a batch to a compressed message in format v1 (magic 1). */
function toMagic1(batch: Buffer): Buffer {
  const records = [...readRecords(batch, 0)]
  const inner = records.map(({ timestamp, key, value }, offset) =>
    message({ offset, magic: 1, timestamp, key: key && Buffer.from(key), value: value && Buffer.from(value) }),
  )
  const { offset, timestamp } = records.at(-1)!
  return wrapper(Buffer.concat(inner), 'gzip', { offset, timestamp, magic: 1 })
}
