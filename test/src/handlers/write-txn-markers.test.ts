import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import type { BrokerConfig } from '#src/config/broker-config.js'
import type { TransactionMarker } from '#src/coordinator/shard-machine.js'
import { writeTxnMarkers } from '#src/handlers/write-txn-markers.js'
import type { Partition } from '#src/replication/partition/partition.js'
import type { ReplicaManager } from '#src/replication/replica-manager.js'
import type { AnyHandler } from '#src/request/api-table.js'
import { handler } from '#src/request/handler.js'
import type { Clock } from '#src/runtime/ports.js'
import { ReplicaCluster } from '../../support/replica-cluster.js'
import type { VirtualClock } from '../../support/virtual-clock.js'
import type { WireClient } from '../../support/wire-client.js'
import { batchOf, settingWithTopic } from './replica-support.js'

const TIMEOUT_MS = 2000

type WriteMarker = (partition: number, marker: TransactionMarker) => Promise<ErrorCode>

/** The handler with its other services. */
function served(writeMarker: WriteMarker, timeoutMs = TIMEOUT_MS): AnyHandler<unknown> {
  const config = () => ({ get: () => timeoutMs }) as unknown as BrokerConfig
  return handler(WriteTxnMarkers, (services: { replicas: ReplicaManager; clock: Clock }, request, context) =>
    writeTxnMarkers.handle({ ...services, groups: { writeMarker }, config }, request, context),
  ) as AnyHandler<unknown>
}

interface MarkerOptions {
  readonly producerEpoch?: number
  readonly isCommit?: boolean
  readonly coordinatorEpoch?: number
  readonly transactionVersion?: number
}

/** A marker for partitions as in `t-0 t-1`. */
function marker(producerId: number, partitions: string, options: MarkerOptions = {}) {
  const { producerEpoch = 0, isCommit = true, coordinatorEpoch = 3, transactionVersion = 0 } = options
  const topics = partitions.split(' ').map(partition => {
    const [name, index] = partition.split('-') as [string, string]
    return { name, partitionIndexes: [Number(index)] }
  })
  return { producerId, producerEpoch, transactionResult: isCommit, topics, coordinatorEpoch, transactionVersion }
}

/** Results as text: `7: t-0 NONE`. */
async function ask(
  { client, clock }: { readonly client: WireClient; readonly clock: VirtualClock },
  markers: readonly ReturnType<typeof marker>[],
  version = 2,
): Promise<string[]> {
  client.send(WriteTxnMarkers, version, { markers })
  await clock.settle()
  return resultsOf(client, version)
}

function resultsOf(client: WireClient, version = 2): string[] {
  return client.receive(WriteTxnMarkers, version).markers.map(({ producerId, topics }) => {
    const results = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, errorCode }) => `${name}-${partitionIndex} ${errorName(errorCode)}`),
    )
    return `${producerId}: ${results.sort().join(', ')}`
  })
}

/** A broker with the topics `t`, which has two partitions, and `__consumer_offsets`. */
async function begin() {
  const groupMarkers: { readonly partition: number; readonly marker: TransactionMarker }[] = []
  const group = { code: ErrorCode.NONE as ErrorCode }
  const write: WriteMarker = async (partition, written) => {
    groupMarkers.push({ partition, marker: written })
    return group.code
  }
  const setting = await settingWithTopic(2, {}, { handlers: [served(write)] })
  setting.broker.createTopic('__consumer_offsets', 1)
  return { ...setting, groupMarkers, group }
}

/** Appends a record within a transaction. */
function append(partition: Partition, producerId: number, producerEpoch = 0): void {
  const nowMs = 1_700_000_000_000
  const guard = partition.appender.beginVerification({ producerId, producerEpoch }, nowMs)
  const options = { producerId, producerEpoch, baseSequence: 0, isTransactional: true }
  partition.appender.appendFromCoordinator(batchOf(['a'], options), nowMs, 0, guard)
}

test('a marker ends the transaction and wakes the read_committed consumers that wait', async () => {
  const setting = await begin()
  const { partition, dial, clock } = setting
  append(partition, 7)
  assert.equal(partition.lastStableOffset, 0)
  const consumer = dial()
  consumer.send(Fetch, 4, {
    replicaId: -1,
    maxWaitMs: 60_000,
    minBytes: 1,
    maxBytes: 1000,
    isolationLevel: 1,
    topics: [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
  })
  await clock.settle()
  assert.equal(consumer.receiveFrame(), null)
  for (const version of [1, 2]) {
    assert.deepEqual(await ask(setting, [marker(7, 't-0', { isCommit: version === 1 })], version), ['7: t-0 NONE'])
  }
  assert.equal(consumer.receive(Fetch, 4).responses[0]!.partitions[0]!.lastStableOffset, 2)
  assert.deepEqual([partition.lastStableOffset, partition.log.logEndOffset], [3, 3])
})

test('an aborted transaction is in the index of aborted transactions', async () => {
  const setting = await begin()
  append(setting.partition, 7)
  await ask(setting, [marker(7, 't-0', { isCommit: false })])
  const [aborted] = setting.partition.log.abortedTransactions(0, 2)
  assert.deepEqual([aborted?.producerId, aborted?.firstOffset], [7, 0])
})

test('markers of an outdated coordinator or producer are refused', async () => {
  const setting = await begin()
  append(setting.partition, 7, 5)
  const results = [
    await ask(setting, [marker(7, 't-0', { producerEpoch: 4 })]),
    await ask(setting, [marker(7, 't-0', { producerEpoch: 5, transactionVersion: 2 })]),
    await ask(setting, [marker(7, 't-0', { producerEpoch: 6, transactionVersion: 2 })]),
    await ask(setting, [marker(7, 't-0', { producerEpoch: 6, transactionVersion: 2, coordinatorEpoch: 2 })]),
    // A repeated marker.
    await ask(setting, [marker(7, 't-0', { producerEpoch: 6, transactionVersion: 2 })]),
  ]
  assert.deepEqual(
    results.map(([text]) => text!.replace('7: t-0 ', '')),
    ['INVALID_PRODUCER_EPOCH', 'INVALID_PRODUCER_EPOCH', 'NONE', 'TRANSACTION_COORDINATOR_FENCED', 'NONE'],
  )
})

test('many transactions in one request have their own results, one for each producer', async () => {
  const setting = await begin()
  append(setting.partition, 8, 5)
  const markers = [marker(7, 't-0'), marker(8, 't-0 t-1'), marker(9, 't-5 unknown-0'), marker(7, 't-1')]
  assert.deepEqual(await ask(setting, markers), [
    '7: t-0 NONE, t-1 NONE',
    '8: t-0 INVALID_PRODUCER_EPOCH, t-1 NONE',
    '9: t-5 UNKNOWN_TOPIC_OR_PARTITION, unknown-0 UNKNOWN_TOPIC_OR_PARTITION',
  ])
  assert.deepEqual(await ask(setting, []), [])
  assert.deepEqual(await ask(setting, [{ ...marker(7, 't-0'), topics: [] }]), [])
})

test('markers need a producer id, an epoch and a transaction version', async () => {
  const setting = await begin()
  const markers = [
    marker(-1, 't-0'),
    marker(7, 't-0', { producerEpoch: -1 }),
    marker(8, 't-0', { transactionVersion: -1 }),
    marker(-2, 'unknown-0'),
  ]
  assert.deepEqual((await ask(setting, markers)).sort(), [
    '-1: t-0 UNKNOWN_SERVER_ERROR',
    '-2: unknown-0 UNKNOWN_TOPIC_OR_PARTITION',
    '7: t-0 UNKNOWN_SERVER_ERROR',
    '8: t-0 UNKNOWN_SERVER_ERROR',
  ])
  assert.equal(setting.partition.log.logEndOffset, 0)
})

test('a partition that a marker names several times gets it once', async () => {
  const setting = await begin()
  const topics = [{ name: 't', partitionIndexes: [0, 0, 1, 0] }]
  assert.deepEqual(await ask(setting, [{ ...marker(7, 't-0'), topics }]), ['7: t-0 NONE, t-1 NONE'])
  assert.equal(setting.partition.log.logEndOffset, 1)
})

test('the group coordinator writes the markers of __consumer_offsets', async () => {
  const setting = await begin()
  const { group, groupMarkers } = setting
  const commit = marker(7, '__consumer_offsets-0 t-0', { producerEpoch: 2, transactionVersion: 2 })
  assert.deepEqual(await ask(setting, [commit]), ['7: __consumer_offsets-0 NONE, t-0 NONE'])
  const expected = { producerId: 7, producerEpoch: 2, isCommit: true, coordinatorEpoch: 3, transactionVersion: 2 }
  assert.deepEqual(groupMarkers, [{ partition: 0, marker: expected }])
  group.code = ErrorCode.NOT_LEADER_OR_FOLLOWER
  assert.deepEqual(await ask(setting, [commit]), ['7: __consumer_offsets-0 NOT_LEADER_OR_FOLLOWER, t-0 NONE'])
})

/** Three brokers. Broker 1 leads `t-0`, and the client speaks to it. */
async function beginCluster(minInsyncReplicas = 1, timeoutMs = TIMEOUT_MS) {
  const handlers = [served(async () => ErrorCode.NONE, timeoutMs)]
  const cluster = await ReplicaCluster.start({ handlers, config: { replicaLagMsMax: 600_000 } })
  const { clock } = cluster
  cluster.createTopic('t', [1, 2, 3], { minInsyncReplicas })
  await clock.advance(100)
  return { cluster, clock, client: cluster.client(1) }
}

test('the response waits until all in-sync replicas have the marker', async () => {
  const { cluster, clock, client } = await beginCluster()
  cluster.network.cut('node-1', 'node-3')
  client.send(WriteTxnMarkers, 2, { markers: [marker(7, 't-0')] })
  await clock.advance(500)
  assert.equal(client.receiveFrame(), null)
  cluster.network.heal()
  cluster.change('t', 0, { isr: [1, 2] })
  await clock.advance(100)
  assert.deepEqual(resultsOf(client), ['7: t-0 NONE'])
})

test('the response arrives before the coordinator gives up', async () => {
  const { cluster, clock, client } = await beginCluster()
  cluster.network.cut('node-1', 'node-3')
  client.send(WriteTxnMarkers, 2, { markers: [marker(7, 't-0')] })
  await clock.advance(TIMEOUT_MS / 2 - 1)
  assert.equal(client.receiveFrame(), null)
  await clock.advance(1)
  assert.deepEqual(resultsOf(client), ['7: t-0 REQUEST_TIMED_OUT'])
})

test("a marker waits longer if it only waits for the leader's own disk", async t => {
  const { cluster, clock, client } = await beginCluster(1, 30_000)
  cluster.network.cut('node-1', 'node-3')
  t.mock.getter(cluster.replica(1, 't').durability, 'awaitsOwnDisk', () => true)
  client.send(WriteTxnMarkers, 2, { markers: [marker(7, 't-0')] })
  await clock.advance(5000)
  assert.equal(client.receiveFrame(), null)
  cluster.change('t', 0, { isr: [1, 2] })
  await clock.advance(100)
  assert.deepEqual(resultsOf(client), ['7: t-0 NONE'])
})

/** Sends a marker, which times out, and resends it. Only node 2 has the first one, and no follower the second. */
async function resendMarker() {
  const setting = await beginCluster(1, 30_000)
  const { cluster, clock, client } = setting
  cluster.network.cut('node-1', 'node-3')
  client.send(WriteTxnMarkers, 2, { markers: [marker(7, 't-0')] })
  await clock.advance(2000)
  assert.deepEqual(resultsOf(client), ['7: t-0 REQUEST_TIMED_OUT'])
  cluster.network.cut('node-1', 'node-2')
  client.send(WriteTxnMarkers, 2, { markers: [marker(7, 't-0')] })
  await clock.advance(100)
  return setting
}

test('a resent marker waits longer if its partition is slow but commits the earlier one', async () => {
  const { cluster, clock, client } = await resendMarker()
  cluster.change('t', 0, { isr: [1, 2] })
  await clock.advance(5000)
  assert.equal(client.receiveFrame(), null)
  cluster.change('t', 0, { isr: [1] })
  await clock.advance(100)
  assert.deepEqual(resultsOf(client), ['7: t-0 NONE'])
})

test('that longer wait also ends before the coordinator gives up', async () => {
  const { cluster, clock, client } = await resendMarker()
  cluster.change('t', 0, { isr: [1, 2] })
  await clock.advance(14_899)
  assert.equal(client.receiveFrame(), null)
  await clock.advance(1)
  assert.deepEqual(resultsOf(client), ['7: t-0 REQUEST_TIMED_OUT'])
})

test('a broker that loses the leadership or has too few replicas refuses markers', async () => {
  const { cluster, clock, client } = await beginCluster(2)
  cluster.network.cut('node-1', 'node-3')
  client.send(WriteTxnMarkers, 2, { markers: [marker(7, 't-0')] })
  await clock.advance(100)
  cluster.change('t', 0, { leader: 2 })
  await clock.advance(10)
  assert.deepEqual(resultsOf(client), ['7: t-0 NOT_LEADER_OR_FOLLOWER'])
  assert.deepEqual(await ask({ client, clock }, [marker(7, 't-0')]), ['7: t-0 NOT_LEADER_OR_FOLLOWER'])
  cluster.network.cut('node-1', 'node-2')
  cluster.change('t', 0, { leader: 1, isr: [1] })
  await clock.advance(10)
  assert.deepEqual(await ask({ client, clock }, [marker(7, 't-0')]), ['7: t-0 NOT_ENOUGH_REPLICAS'])
})
