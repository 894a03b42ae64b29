import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { TestNode } from '../../../harness/node.js'
import { askAddress, connectTo } from '../../../support/cluster-client.js'
import { eventually } from '../../../support/wait.js'
import { anyBroker, createTopic, succeeded } from '../../groups/requests.js'
import { type MixedCluster, SETTLE_MS } from '../../mixed/mixed-cluster.js'
import { Time, TOPIC } from '../script/topic.js'

export const MIB = 1024 * 1024
export const LOCAL_RETENTION_BYTES = 2 * MIB
const SEGMENT_BYTES = MIB
const PROBE_PAUSE_MS = 20

/** The times of requests in ms, ascending. */
export type Latencies = Readonly<Record<'produce' | 'fetch', readonly number[]>>

/** A tiered topic with three replicas. */
export class TieredTopic {
  readonly name: string
  readonly partitions: readonly number[]
  readonly #cluster: MixedCluster

  private constructor(cluster: MixedCluster, name: string, partitions: number) {
    this.#cluster = cluster
    this.name = name
    this.partitions = Array.from({ length: partitions }, (_, index) => index)
  }

  static async create(cluster: MixedCluster, name: string, numPartitions: number): Promise<TieredTopic> {
    const sizes = { 'segment.bytes': SEGMENT_BYTES, 'local.retention.bytes': LOCAL_RETENTION_BYTES }
    await createTopic(cluster, name, numPartitions, { 'remote.storage.enable': true, ...sizes })
    return new TieredTopic(cluster, name, numPartitions)
  }

  async set(name: string, value: string): Promise<void> {
    const resource = { resourceType: TOPIC, resourceName: this.name, configs: [{ name, value, configOperation: 0 }] }
    succeeded(
      await askAddress(anyBroker(this.#cluster), IncrementalAlterConfigs, {
        resources: [resource],
        validateOnly: false,
      }),
    )
  }

  async delete(): Promise<void> {
    const request = { topicNames: [this.name], timeoutMs: SETTLE_MS }
    succeeded(await askAddress(anyBroker(this.#cluster), DeleteTopics, request, 5))
  }

  leaderOf(partition: number): Promise<TestNode> {
    return eventually(async () => {
      const node = this.#cluster.node((await this.#cluster.partitions(this.name))[partition]!.leader)
      assert.ok(node.isRunning, `${node.name} is down, but leads ${this.name}-${partition}`)
      return node
    }, SETTLE_MS)
  }

  /** The leader's answer to ListOffsets. */
  offset(partitionIndex: number, timestamp: number): Promise<number> {
    const topics = [{ name: this.name, partitions: [{ partitionIndex, timestamp }] }]
    return eventually(async () => {
      const { address } = await this.leaderOf(partitionIndex)
      return succeeded(await askAddress(address, ListOffsets, { replicaId: -1, topics })).topics[0]!.partitions[0]!
        .offset
    }, SETTLE_MS)
  }

  /** The base offset and the size of each segment on the disk of a node. */
  localSegments(node: TestNode, partition: number): { readonly base: number; readonly bytes: number }[] {
    const folder = join(node.data, `${this.name}-${partition}`)
    const names = readdirSync(folder).filter(name => name.endsWith('.log'))
    return names.sort().map(name => ({
      base: Number.parseInt(name, 10),
      bytes: statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0,
    }))
  }

  localBytes(node: TestNode, partition: number): number {
    return this.localSegments(node, partition).reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /** Waits until each partition has moved this many records to the store, and no disk has much more than it should. */
  async untilTiered(records: number): Promise<void> {
    await eventually(async () => {
      for (const partition of this.partitions) {
        const start = await this.offset(partition, Time.EARLIEST_LOCAL)
        assert.ok(start >= records, `the local log of partition ${partition} starts at ${start}`)
        for (const node of this.#cluster.nodes) {
          const bytes = this.localBytes(node, partition)
          assert.ok(
            bytes <= LOCAL_RETENTION_BYTES + 2 * SEGMENT_BYTES,
            `${node.name} has ${bytes} bytes of ${partition}`,
          )
        }
      }
    }, 2 * SETTLE_MS)
  }

  /** For a time, writes a record with acks=all to each partition in turn, and reads it. Any error is a failure. */
  async probe(durationMs: number): Promise<Latencies> {
    const leaders = await Promise.all(this.partitions.map(partition => this.leaderOf(partition)))
    const peers = await Promise.all(leaders.map(({ address }) => connectTo(address)))
    const latencies = { produce: [] as number[], fetch: [] as number[] }
    const timed = async <Response>(times: number[], request: () => Promise<Response>) => {
      const from = performance.now()
      const response = succeeded(await request())
      times.push(performance.now() - from)
      return response
    }
    try {
      for (const end = Date.now() + durationMs; Date.now() < end; await pause(PROBE_PAUSE_MS)) {
        const index = latencies.produce.length % peers.length
        const peer = peers[index]!
        const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.from('probe') }] })
        const topicData = [{ name: this.name, partitionData: [{ index, records }] }]
        const write = { acks: -1, timeoutMs: SETTLE_MS, topicData }
        const written = await timed(latencies.produce, () => peer.send(Produce, 11, write))
        const fetchOffset = written.responses[0]!.partitionResponses[0]!.baseOffset
        const topics = [{ topic: this.name, partitions: [{ partition: index, fetchOffset, partitionMaxBytes: 1 }] }]
        const read = await timed(latencies.fetch, () => peer.send(Fetch, 11, { maxWaitMs: 0, minBytes: 1, topics }))
        const { errorCode, records: bytes } = read.responses[0]!.partitions[0]!
        assert.deepEqual([errorCode, bytes?.length], [ErrorCode.NONE, records.length])
      }
    } finally {
      for (const peer of peers) peer.close()
    }
    for (const times of Object.values(latencies)) times.sort((a, b) => a - b)
    return latencies
  }
}
