/** The clients whose pauses are measured while a node is sick. */
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import type { Millis } from '#src/runtime/ports.js'
import type { PartitionHistory } from '../checkers/history.js'
import { outputValue } from '../checkers/transactions.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { isPassing, unexpected } from '../client/errors.js'
import { recordsIn } from '../client/reader.js'
import { Fenced, MustAbort, TransactionalProducer } from '../client/transactional-producer.js'
import { writeOne } from '../client/write-one.js'
import type { World } from '../world.js'
import { PROBE_TOPIC } from './plan.js'

/** One attempt to make progress. It returns false or rejects with PeerError if it has made none. */
export type Attempt = () => Promise<boolean>

/** A client that gives up a request after `timeoutMs`. */
export function probeClient(world: World, name: string, timeoutMs: Millis): ClusterClient {
  const client = world.client(name)
  client.connectTimeoutMs = timeoutMs
  client.requestTimeoutMs = timeoutMs
  client.isRoundRobin = true
  return client
}

function isSuccess(what: string, code: number): boolean {
  if (code !== ErrorCode.NONE && !isPassing(code)) throw unexpected(what, code)
  return code === ErrorCode.NONE
}

/** Writes a record to the leader that `scout` knows. */
export function writer(world: World, client: ClusterClient, scout: ClusterClient, history: PartitionHistory): Attempt {
  let number = 0
  return async () => {
    const leader = scout.place(history.topic, history.partition)?.leaderId ?? -1
    if (leader < 0 || !(await writeOne(client, leader, history, number++))) return false
    world.history.acknowledged++
    world.committed(history, history.firmEnd)
    return true
  }
}

/** Reads new records. Like kafkajs, it sends no leader epoch, and stays with its broker until a fetch fails. */
export function consumer(
  world: World,
  client: ClusterClient,
  scout: ClusterClient,
  history: PartitionHistory,
): Attempt {
  const { topic, partition } = history
  let fetchOffset = 0
  let keptId: number | null = null
  return async () => {
    const brokerId = keptId ?? scout.place(topic, partition)?.leaderId ?? -1
    if (brokerId < 0) return false
    keptId = null
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
    const request = { maxWaitMs: 500, minBytes: 1, topics }
    const answer = await client.askAt({ host: `node${brokerId}`, port: 9092 }, Fetch, 11, request)
    const data = answer.responses[0]!.partitions[0]!
    // As in Kafka, a former leader that has lost its last records in a power failure finds the offset out of range.
    const hasRestarted = world.nodes[brokerId - 1]!.incarnation > 1
    const isFormer = hasRestarted && world.truth.image.topics.partition(topic, partition)!.leader !== brokerId
    if (isFormer && data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return false
    if (!isSuccess(`Fetch of ${history.name}`, data.errorCode)) return false
    keptId = brokerId

    const { records, next } = recordsIn(data.records ?? Buffer.alloc(0), fetchOffset, history.name)
    for (const { offset, value } of records) history.seen(offset, value)
    world.history.read += records.length
    fetchOffset = next
    return records.length > 0
  }
}

/** Commits a transaction with records for two partitions. Each needs the markers of the previous one to be written. */
export function transactor(world: World, client: ClusterClient): Attempt {
  const transactionVersion = client.random.pick([0, 2])
  const options = { transactionalId: 'probe', transactionVersion, timeoutMs: 60_000, crashOneIn: Infinity }
  let producer: TransactionalProducer | null = null
  let number = 0
  return async () => {
    const t = `t${number++}`
    if (producer === null) {
      producer = new TransactionalProducer(world, client, options, t)
      await producer.initialize()
    }

    const partitions = [number, number + 1].map(index => index % world.plan.nodes)
    const valuesOf = (partition: number) => [outputValue(t, partition, 'probe')]
    const values = Object.fromEntries(partitions.map(index => [`${PROBE_TOPIC}-${index}`, valuesOf(index)]))
    world.transactions.add({ e: 'transaction', t, values, offsets: {} })
    try {
      for (const partition of partitions) await producer.send(PROBE_TOPIC, partition, valuesOf(partition))
      await producer.end(t, true)
      return true
    } catch (error) {
      // A coordinator that does not know yet that it was fenced judges requests by its outdated state.
      const { topics, cluster } = world.truth.image
      const { replicas, leaderEpoch } = topics.partition('__transaction_state', 0)!
      const wasFenced = leaderEpoch > 0 && replicas.some(id => cluster.broker(id)?.fenced)
      if (!wasFenced || !(error instanceof MustAbort || error instanceof Fenced)) throw error
      producer = null
      await client.refreshQuietly([PROBE_TOPIC])
      return false
    }
  }
}

/** Commits an offset of a group. */
export function committer(world: World, client: ClusterClient): Attempt {
  const groupId = 'probe'
  return async () => {
    const found = await client.ask(-1, FindCoordinator, 3, { key: groupId, keyType: 0 })
    if (!isSuccess('FindCoordinator', found.errorCode)) return false
    const partitions = [{ partitionIndex: 0, committedOffset: world.history.commits, committedMetadata: null }]
    const request = {
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: PROBE_TOPIC, partitions }],
    }
    const answer = await client.askAt(found, OffsetCommit, 7, request)
    if (!isSuccess('OffsetCommit', answer.topics[0]!.partitions[0]!.errorCode)) return false
    world.history.commits++
    return true
  }
}

/** Sends a request that its broker must forward to the controller, on a connection that is otherwise idle. */
export function administrator(client: ClusterClient): Attempt {
  const topics = [{ name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  return async () => {
    const answer = await client.ask(-1, CreateTopics, 5, { topics, timeoutMs: 10_000, validateOnly: true })
    return isSuccess('CreateTopics', answer.topics[0]!.errorCode)
  }
}
