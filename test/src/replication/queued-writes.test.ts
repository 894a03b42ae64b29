/** Records that are in the queue of a log directory count for nothing until they are written. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { appendFetched } from '#src/replication/follower/follower-log.js'
import { NO_HOOKS } from '#src/replication/hooks.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { HeldThreads } from '../../storage/queue/support.js'
import { ReplicaCluster } from '../../support/replica-cluster.js'
import type { WireClient } from '../../support/wire-client.js'
import { batchOf, type ProduceOptions, produceRequest } from '../handlers/replica-support.js'

const VERSION = 9

function send(cluster: ReplicaCluster, options: ProduceOptions = {}): WireClient {
  const client = cluster.client(1)
  client.send(Produce, VERSION, produceRequest(batchOf(['a']), options))
  return client
}

function resultOf(client: WireClient): string {
  return errorName(client.receive(Produce, VERSION).responses[0]!.partitionResponses[0]!.errorCode)
}

async function clusterWith(replicas: readonly number[], partitions = 1): Promise<ReplicaCluster> {
  const cluster = await ReplicaCluster.start({ ioMode: 'queued', logDirs: ['/a', '/b'] })
  cluster.createTopic('t', replicas, {}, partitions)
  await cluster.clock.advance(200)
  return cluster
}

for (const [acks, replicas] of [
  [1, [1]],
  [-1, [1]],
  [1, [1, 2, 3]],
  [-1, [1, 2, 3]],
] as const) {
  test(`with acks=${acks} and ${replicas.length} replicas, the response waits for the leader's write`, async () => {
    const cluster = await clusterWith(replicas)
    const threads = new HeldThreads(cluster.node(1).disk)
    const client = send(cluster, { acks })
    await cluster.clock.advance(100)
    assert.throws(() => resultOf(client), /no answer/)
    assert.deepEqual([cluster.replica(1, 't').log.logEndOffset, cluster.replica(1, 't').highWatermark], [1, 0])
    await threads.release()
    await cluster.clock.advance(20)
    assert.equal(resultOf(client), 'NONE')
    assert.equal(cluster.replica(1, 't').highWatermark, 1)
  })
}

test('a write that fails after the response was composed turns it into an error', async () => {
  const cluster = await clusterWith([1])
  const { disk } = cluster.node(1)
  const threads = new HeldThreads(disk)
  const clients = [send(cluster, { acks: 1 }), send(cluster)]
  await cluster.clock.advance(20)
  disk.failAt(1, 'ENOSPC')
  await threads.release()
  await cluster.clock.advance(20)
  assert.deepEqual(clients.map(resultOf), ['KAFKA_STORAGE_ERROR', 'KAFKA_STORAGE_ERROR'])
})

test('a follower reports only written records, and goes on fetching for its other directory', async () => {
  const cluster = await clusterWith([1, 2], 2)
  const stalledPath = cluster.replica(2, 't', 0).directory.path
  assert.notEqual(cluster.replica(2, 't', 1).directory.path, stalledPath)
  const threads = new HeldThreads(cluster.node(2).disk)
  threads.holds = path => path.startsWith(stalledPath)
  const waiting = send(cluster, { partition: 0 })
  await cluster.clock.advance(100)
  const healthy = send(cluster, { partition: 1 })
  await cluster.clock.advance(40)
  assert.equal(resultOf(healthy), 'NONE')
  assert.equal(cluster.replica(2, 't', 0).log.logEndOffset, 1)
  assert.throws(() => resultOf(waiting), /no answer/)
  await threads.release()
  await cluster.clock.advance(40)
  assert.equal(resultOf(waiting), 'NONE')
})

test("a follower that restarts at the leader's log start offset reports it only when it is written", async () => {
  const cluster = await clusterWith([1])
  send(cluster)
  await cluster.clock.advance(50)
  cluster.replica(1, 't').deleteRecords(1)
  const threads = new HeldThreads(cluster.node(2).disk)
  threads.holds = () => cluster.replica(2, 't').log.logStartOffset === 1
  cluster.change('t', 0, { replicas: [1, 2] })
  await cluster.clock.advance(1500)
  assert.equal(cluster.replica(2, 't').log.logStartOffset, 1)
  assert.deepEqual(cluster.partition('t').isr, [1])

  await threads.release()
  await cluster.clock.advance(1500)
  assert.deepEqual(cluster.partition('t').isr, [1, 2])
})

test('a follower that becomes leader commits its queued records only when they are written', async () => {
  const cluster = await clusterWith([1, 2])
  const threads = new HeldThreads(cluster.node(2).disk)
  send(cluster)
  await cluster.clock.advance(50)
  cluster.kill(1)
  await cluster.clock.advance(100)
  const partition = cluster.replica(2, 't')
  assert.deepEqual([partition.isLeader, partition.log.logEndOffset, partition.highWatermark], [true, 1, 0])
  await threads.release()
  await cluster.clock.advance(20)
  assert.equal(partition.highWatermark, 1)
})

test('a new follower reads its cold epochs on a thread before it fetches', async () => {
  const cluster = await clusterWith([1, 2])
  send(cluster)
  await cluster.clock.advance(100)
  await cluster.node(2).broker.replicas.close(-1)
  cluster.kill(2)
  cluster.restart(2)
  const threads = new HeldThreads(cluster.node(2).disk)
  threads.holds = path => path.endsWith('leader-epoch-checkpoint')
  send(cluster, { acks: 1 })
  await cluster.clock.advance(500)
  const { log } = cluster.replica(2, 't')
  assert.deepEqual([log.areEpochsLoaded, log.logEndOffset], [false, 1])
  await threads.release()
  await cluster.clock.advance(500)
  assert.equal(log.logEndOffset, 2)
})

function fetchTwo(partition: Partition, highWatermark: number): void {
  const records = Buffer.from(batchOf(['a', 'b']))
  records.writeInt32BE(0, 12)
  appendFetched(partition, partition.leaderEpoch, { records, highWatermark, logStartOffset: 0 }, 0, NO_HOOKS.repair)
}

for (const [what, change, waits] of [
  ['a new start', (partition: Partition) => partition.restartAt(2), true],
  ['committed records', (partition: Partition) => fetchTwo(partition, 2), true],
  ['records above its high watermark', (partition: Partition) => fetchTwo(partition, 0), false],
] as const) {
  test(`a follower that is elected with ${what} in its queue serves ${waits ? 'after the write' : 'at once'}`, async () => {
    const cluster = await clusterWith([1, 2])
    cluster.stopSilently(1)
    const partition = cluster.replica(2, 't')
    const threads = new HeldThreads(cluster.node(2).disk)
    change(partition)
    cluster.change('t', 0, { leader: 2, isr: [2] })
    await cluster.clock.advance(100)
    assert.deepEqual([partition.isLeader, partition.log.isWritten, partition.isServing], [true, false, !waits])
    const admitConsumer = () => partition.requireEpoch(-1, false)
    if (waits) assert.throws(admitConsumer, { code: ErrorCode.NOT_LEADER_OR_FOLLOWER })
    else admitConsumer()
    await threads.release()
    await cluster.clock.advance(20)
    admitConsumer()
    assert.equal(partition.highWatermark, 2)
  })
}
