import assert from 'node:assert/strict'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { type Broker, createBroker } from '#src/broker/create-broker.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { ResourceType } from '#src/metadata/image.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import type { MetadataTopic } from '#src/tiered/metadata/metadata-topic.js'
import { SegmentState, type TieredPartitionId } from '#src/tiered/remote-segment.js'
import { keysOf } from '#src/tiered/segment-objects.js'
import type { Tier } from '#src/tiered/tier.js'
import { newTopic } from '../../../support/fixtures/new-topics.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { MemoryBucket, MemoryStore } from '../../../support/stores/memory-store.js'
import { waitFor } from '../../../support/wait.js'
import { validConfig } from '../../config/recorded.js'
import { segmentOf } from '../segments.js'

type Options = Readonly<Record<string, string | number | boolean>>

export const METADATA_PARTITIONS = 'rlmm.config.remote.log.metadata.topic.num.partitions'
export const RECORD_BYTES = 1000

/** One node with the topic `orders` and, by default, a store in memory. Its tasks run every few milliseconds. */
export class TieredNode {
  readonly bucket = new MemoryBucket()
  readonly logger = keepingLogger()
  broker!: Broker
  readonly #directory = makeTemporaryDirectory()

  /** Each record of the topic fills a segment, and local segments go as soon as they are copied. */
  static async start(t: TestContext, options: Options = {}, topicOptions: Options = {}): Promise<TieredNode> {
    const node = new TieredNode()
    t.after(() => {
      node.broker.abandon()
      return node.#directory.remove()
    })
    await node.start(options)
    const all = { 'remote.storage.enable': true, 'local.retention.bytes': 0, 'retention.ms': -1, ...topicOptions }
    const topics = [newTopic('orders', 1, 1, all)]
    const response = await node.broker.callController(CreateTopics, { topics })
    assert.equal(response.topics[0]!.errorCode, ErrorCode.NONE, response.topics[0]!.errorMessage ?? '')
    await node.broker.catchUp()
    return node
  }

  async start(options: Options = {}): Promise<void> {
    const all = {
      'remote.log.storage.system.enable': true,
      'remote.log.storage.url': join(this.#directory.path, 'unused'),
      'remote.log.manager.task.interval.ms': 5,
      [METADATA_PARTITIONS]: 2,
      ...options,
    }
    const profile = {
      ...embeddedProfile,
      listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
      'log.dirs': join(this.#directory.path, 'data'),
    }
    const given = new Map(Object.entries(all).map(([name, value]) => [name, String(value)]))
    const config = validConfig(singleNodeOptions(given, profile))
    const inMemory =
      'remote.log.storage.url' in options ? {} : { openObjectStore: async () => new MemoryStore(this.bucket) }
    this.broker = createBroker(config, { ...embeddedPorts(true), logger: this.logger, ...inMemory })
    await this.broker.start()
  }

  async crashAndStart(options: Options = {}): Promise<void> {
    this.broker.abandon()
    await this.start(options)
  }

  get tier(): Tier {
    return this.broker.parts!.broker!.tier!
  }

  get partition(): Partition {
    return this.broker.parts!.broker!.replicas.partitionOf('orders', 0)
  }

  /** The start offsets of the `.log` objects. */
  get storedOffsets(): number[] {
    return this.bucket.keys().flatMap(key => /\/0*(\d+)-[\w-]+\.log$/.exec(key)?.slice(1).map(Number) ?? [])
  }

  messages(level: string): string {
    return this.logger.lines.flatMap(line => (line.level === level ? [line.message] : [])).join('\n')
  }

  /** Appends batches of one record each, and closes the segment after every `perSegment` of them. */
  async fill(count: number, timestamp = Date.now(), perSegment = 1): Promise<void> {
    for (let at = 0; at < count; at++) {
      const records = buildBatch({ records: [{ timestamp, key: null, value: Buffer.alloc(RECORD_BYTES) }] })
      const topicData = [{ name: 'orders', topicId: this.partition.topic.id, partitionData: [{ index: 0, records }] }]
      const response = await this.broker.call(this.broker.nodeId, Produce, { acks: -1, timeoutMs: 60_000, topicData })
      assert.equal(response.responses[0]!.partitionResponses[0]!.errorCode, ErrorCode.NONE)
      if ((at + 1) % perSegment === 0) this.partition.log.roll(Date.now())
    }
  }

  /** Lists and stores a segment that this cluster's metadata knows nothing of, as if that had lost its end. */
  async listForeignSegment(of: TieredPartitionId): Promise<void> {
    const segment = { ...segmentOf('A'.repeat(22), 0, 9), of }
    this.bucket.objects.set(keysOf(segment).log, { bytes: Buffer.alloc(1), modifiedMs: 0 })
    await (this.tier.catalog as MetadataTopic).write([
      { type: 'segment', segment },
      { type: 'update', segment: { ...segment, state: SegmentState.COPY_FINISHED } },
    ])
  }

  /** Waits until all records are only remote. */
  moved(): Promise<void> {
    const isMoved = () => this.partition.log.localStartOffset === this.partition.log.logEndOffset
    return waitFor('the records are moved to the store', isMoved)
  }

  async alter(options: Options): Promise<void> {
    const configs = Object.entries(options).map(([name, value]) => ({ name, value: String(value), configOperation: 0 }))
    const resources = [{ resourceType: ResourceType.TOPIC, resourceName: 'orders', configs }]
    const { responses } = await this.broker.callController(IncrementalAlterConfigs, { resources, validateOnly: false })
    assert.equal(responses[0]!.errorCode, ErrorCode.NONE, responses[0]!.errorMessage ?? '')
    await this.broker.catchUp()
  }

  async deleteTopic(name = 'orders'): Promise<void> {
    const { responses } = await this.broker.callController(DeleteTopics, {
      topics: [{ name, topicId: 'A'.repeat(22) }],
      timeoutMs: 60_000,
    })
    assert.equal(responses[0]!.errorCode, ErrorCode.NONE)
    await this.broker.catchUp()
  }
}
