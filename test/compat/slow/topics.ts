import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { recordsFrom } from '../../support/clients/partition-requests.js'
import { askAddress } from '../../support/cluster-client.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS, type SlowCluster } from './cluster.js'

export interface TopicPlan {
  readonly name: string
  /** The replicas of each partition. The first one leads. */
  readonly replicas: readonly (readonly number[])[]
  /** The index of the log directory for all replicas of a partition. Default: the first. */
  readonly directoryOf?: (partition: number) => number
  readonly configs?: Readonly<Record<string, string>>
}

export function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}

/** Creates a topic, and resolves when its replicas are where the plan wants them. */
export async function createTopic(cluster: SlowCluster, plan: TopicPlan): Promise<void> {
  const { name, replicas } = plan
  const topics = [placedTopic(name, replicas, plan.configs)]
  const created = (await cluster.client.ask(CreateTopics, 5, { topics, timeoutMs: 60_000 })).topics[0]
  assert.equal(created?.errorCode, ErrorCode.NONE, `CreateTopics of ${name}: ${created?.errorMessage}`)
  await cluster.settle()
  await eventually(() => place(cluster, plan), SETTLE_MS)
}

/** Throws while a replica is missing or in another directory, and asks its node to move it. */
async function place({ nodes }: SlowCluster, { name, replicas, directoryOf = () => 0 }: TopicPlan): Promise<void> {
  for (const { id, address, directories } of nodes) {
    const { results } = await askAddress(address, DescribeLogDirs, { topics: null })
    for (const [index, path] of directories.entries()) {
      const found = results.find(({ logDir }) => logDir === path)?.topics.find(topic => topic.name === name)
      const present = new Set(found?.partitions.filter(one => !one.isFutureKey).map(one => one.partitionIndex))
      const partitions = range(replicas.length).filter(
        partition => replicas[partition]!.includes(id) && directoryOf(partition) === index && !present.has(partition),
      )
      if (partitions.length === 0) continue
      await askAddress(address, AlterReplicaLogDirs, { dirs: [{ path, topics: [{ name, partitions }] }] })
      throw new Error(`partitions ${partitions} of ${name} are not in ${path}`)
    }
  }
}

/** A batch of equal records. */
export function batchOf(count: number, valueBytes: number, timestamp = Date.now()): Buffer {
  const record = { key: null, value: Buffer.alloc(valueBytes, 'slow'), timestamp }
  return buildBatch({ records: range(count).map(() => record) })
}

/** Sends the same batch to partitions in one request with acks=all. Returns the first base offset, or throws. */
export async function produce(peer: Peer, name: string, partitions: readonly number[], batch: Buffer): Promise<number> {
  const topicData = [{ name, partitionData: partitions.map(index => ({ index, records: batch })) }]
  const { responses } = await peer.send(Produce, 9, { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData })
  const results = responses[0]?.partitionResponses ?? []
  assert.equal(results.length, partitions.length)
  for (const { index, errorCode } of results) {
    if (errorCode !== ErrorCode.NONE) throw new Error(`Produce to ${name}-${index} returned ${errorCode}`)
  }
  return results[0]!.baseOffset
}

/** The keys of the committed records of a partition, by offset. */
export async function readKeys({ client }: SlowCluster, topic: string, partition: number): Promise<string[]> {
  client.forget()
  const peer = await client.leader(topic, partition)
  const keys: string[] = []
  for (let end = Infinity; keys.length < end;) {
    const topics = [{ topic, partitions: [{ partition, fetchOffset: keys.length, partitionMaxBytes: 8 << 20 }] }]
    const data = (await peer.send(Fetch, 11, { maxWaitMs: 500, minBytes: 1, topics })).responses[0]!.partitions[0]!
    assert.equal(data.errorCode, ErrorCode.NONE, `Fetch of ${topic}-${partition} returned ${data.errorCode}`)
    end = Math.min(end, data.highWatermark)
    for (const { offset, key } of recordsFrom(data.records)) keys[offset] = Buffer.from(key ?? []).toString()
  }
  return keys
}
