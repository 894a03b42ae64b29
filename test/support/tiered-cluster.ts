import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchPositions, lastOffset, partitionLeaderEpoch } from '#protocol/records/batch.js'
import { type BatchHeaderOptions, buildBatch } from '#protocol/records/build.js'
import { readRecords } from '#protocol/records/reader.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { type ClusterNode, type EmbeddedCluster, startCluster } from '#src/testing/start-cluster.js'
import { askAddress } from './cluster-client.js'
import { placedTopic } from './fixtures/new-topics.js'
import { createTopicAt } from './plain-requests.js'
import { keepingLogger } from './quiet-logger.js'
import { until } from './wait.js'

type Options = Readonly<Record<string, string | number | boolean>>

/** Each record fills a segment. */
const RECORD_BYTES = 600_000

/** Three nodes in this process with a folder as their store. Their tasks run every few milliseconds. */
export class TieredCluster {
  readonly logger = keepingLogger()
  readonly store = makeTemporaryDirectory()
  kafka!: EmbeddedCluster

  static async start(
    t: TestContext,
    options: Options = {},
    clock: 'real' | 'virtual' = 'real',
  ): Promise<TieredCluster> {
    const cluster = new TieredCluster()
    t.after(async () => {
      await cluster.kafka?.close()
      await cluster.store.remove()
    })
    const all = {
      'remote.log.storage.system.enable': true,
      'remote.log.storage.url': cluster.store.path,
      'remote.log.manager.task.interval.ms': 20,
      'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
      'replica.fetch.backoff.ms': 50,
      'log.dir.io.mode': 'adaptive',
      'auto.leader.rebalance.enable': false,
      ...options,
    }
    cluster.kafka = await startCluster({ brokers: 3, logger: cluster.logger, options: all, clock })
    return cluster
  }

  node(nodeId: number): ClusterNode {
    return this.kafka.nodes.find(node => node.nodeId === nodeId)!
  }

  get #address(): string {
    return this.kafka.nodes.find(({ isRunning }) => isRunning)!.bootstrapServers
  }

  /** A tiered topic with one partition. By default it keeps one closed segment on the disks. */
  async create(name: string, brokerIds: number[], options: Options = {}): Promise<void> {
    const all = {
      'remote.storage.enable': true,
      'segment.bytes': 1_048_576,
      'local.retention.bytes': 1.5 * RECORD_BYTES,
      'retention.ms': -1,
      'min.insync.replicas': 1,
      ...options,
    }
    await createTopicAt(this.#address, placedTopic(name, [brokerIds], all))
  }

  async partitionOf(name: string) {
    const { topics } = await askAddress(this.#address, Metadata, { topics: [{ name }] }, 9)
    return topics[0]!.partitions[0]
  }

  async whenInSync(name: string, ids: readonly number[]): Promise<void> {
    await until(
      () => this.partitionOf(name),
      partition =>
        partition !== undefined && ids.includes(partition.leaderId) && `${partition.isrNodes.toSorted()}` === `${ids}`,
    )
  }

  async reassign(name: string, replicas: number[]): Promise<void> {
    const topics = [{ name, partitions: [{ partitionIndex: 0, replicas }] }]
    const { responses } = await askAddress(this.#address, AlterPartitionReassignments, { topics, timeoutMs: 60_000 })
    assert.equal(errorName(responses[0]!.partitions[0]!.errorCode), 'NONE')
  }

  /** Repeats a request until the present leader answers it without an error. */
  async #askLeader<T extends { errorCode: number }>(name: string, ask: (address: string) => Promise<T>): Promise<T> {
    const attempt = async (): Promise<T | null> => {
      const leader = this.node((await this.partitionOf(name))?.leaderId ?? -1)
      return leader?.isRunning ? ask(leader.bootstrapServers) : null
    }
    return (await until(attempt, answer => answer?.errorCode === 0))!
  }

  /** Returns the offset of the record. */
  async produce(name: string, value: string, header: BatchHeaderOptions = {}): Promise<number> {
    const record = { timestamp: Date.now(), key: null, value: Buffer.from(value.padEnd(RECORD_BYTES)) }
    const topicData = [{ name, partitionData: [{ index: 0, records: buildBatch({ ...header, records: [record] }) }] }]
    const { baseOffset } = await this.#askLeader(name, async address => {
      const { responses } = await askAddress(address, Produce, { acks: -1, timeoutMs: 60_000, topicData }, 9)
      return responses[0]!.partitionResponses[0]!
    })
    return baseOffset
  }

  /** Each character becomes a record. */
  async produceAll(name: string, values: string): Promise<void> {
    for (const value of values) await this.produce(name, value)
  }

  async offsetOf(name: string, timestamp: number): Promise<number> {
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }]
    const { offset } = await this.#askLeader(name, async address => {
      return (await askAddress(address, ListOffsets, { replicaId: -1, topics })).topics[0]!.partitions[0]!
    })
    return offset
  }

  /** Waits until ListOffsets has this answer. */
  async whenOffset(name: string, timestamp: number, offset: number): Promise<void> {
    await until(
      () => this.offsetOf(name, timestamp),
      found => found === offset,
    )
  }

  /** The values from the log start on, and the checkpoint lines that their leader epochs would give. */
  async read(name: string): Promise<{ values: string; epochs: string[] }> {
    const read = { values: '', epochs: [] as string[] }
    const end = await this.offsetOf(name, -1)
    for (let fetchOffset = await this.offsetOf(name, -2), epoch = -1; fetchOffset < end;) {
      const topics = [{ topic: name, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
      const { records } = await this.#askLeader(name, async address => {
        return (await askAddress(address, Fetch, { maxWaitMs: 500, minBytes: 1, topics }, 12)).responses[0]!
          .partitions[0]!
      })
      const bytes = Buffer.from(records ?? [])
      for (const at of batchPositions(bytes)) {
        if (partitionLeaderEpoch(bytes, at) !== epoch)
          read.epochs.push(`${partitionLeaderEpoch(bytes, at)} ${fetchOffset}`)
        epoch = partitionLeaderEpoch(bytes, at)
        for (const { value } of readRecords(bytes, at)) read.values += Buffer.from(value!).toString().trimEnd()
        fetchOffset = lastOffset(bytes, at) + 1
      }
    }
    return read
  }

  pathOf(nodeId: number, name: string, file = ''): string {
    return join(this.node(nodeId).directory, `${name}-0`, file)
  }

  /** The base offsets of the segments on a node's disk. */
  segmentsOf(nodeId: number, name: string): number[] {
    const files = readdirSync(this.pathOf(nodeId, name)).filter(file => file.endsWith('.log'))
    return files.sort().map(file => Number.parseInt(file, 10))
  }

  epochsOf(nodeId: number, name: string): string[] {
    return readFileSync(this.pathOf(nodeId, name, 'leader-epoch-checkpoint'), 'utf8')
      .trim()
      .split('\n')
      .slice(2)
  }

  async whenLogged(pattern: RegExp): Promise<void> {
    const isLogged = async (): Promise<boolean> => {
      // The request lets the nodes work.
      await askAddress(this.#address, Metadata, { topics: [] }, 9)
      return this.logger.lines.some(({ message }) => pattern.test(message))
    }
    await until(isLogged, Boolean)
  }
}
