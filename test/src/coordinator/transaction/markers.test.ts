/** Markers from a coordinator to the logs of three brokers: sender, connections and handler together. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import type { BrokerConfig } from '#src/config/broker-config.js'
import type { ControllerRequests } from '#src/controller/controller-driver.js'
import type { MarkerOrder } from '#src/coordinator/transaction/marker-order.js'
import { createMarkerSender } from '#src/coordinator/transaction/marker-sender.js'
import { writeTxnMarkers } from '#src/handlers/write-txn-markers.js'
import { ConnectedBrokers } from '#src/peers/broker-clients.js'
import type { ReplicaManager } from '#src/replication/replica-manager.js'
import type { AnyHandler } from '#src/request/api-table.js'
import { handler } from '#src/request/handler.js'
import { HandledRequests } from '#src/server/inner-requests.js'
import { ReplicaCluster } from '../../../support/replica-cluster.js'
import { batchOf } from '../../handlers/replica-support.js'

interface Services {
  readonly replicas: ReplicaManager
  readonly controller: ControllerRequests
}

/** Brokers 1, 2 and 3 lead the topics `t0`, `t1` and `t2`, which have three replicas. */
async function begin() {
  const later: { cluster: ReplicaCluster | null } = { cluster: null }
  const config = () => ({ get: () => 30_000 }) as unknown as BrokerConfig
  const served = handler(WriteTxnMarkers, ({ replicas }: Services, request, context) => {
    const groups = { writeMarker: async () => ErrorCode.NONE }
    return writeTxnMarkers.handle({ replicas, groups, config, clock: later.cluster!.clock }, request, context)
  })
  const cluster = await ReplicaCluster.start({ handlers: [served as AnyHandler<unknown>] })
  later.cluster = cluster
  for (const [index, leader] of [1, 2, 3].entries()) cluster.createTopic(`t${index}`, [leader, ...others(leader)])
  await cluster.clock.advance(100)
  /** The sender of a broker. */
  const senderOf = (nodeId: number) => {
    const { broker } = cluster.node(nodeId)
    const { clock, logger } = cluster
    const local = new HandledRequests<Services>({
      handlers: [served],
      kind: 'broker',
      services: () => ({ replicas: broker.replicas, controller: { run: () => Promise.reject(new Error('unused')) } }),
      unstableVersions: false,
      listenerName: 'PLAINTEXT',
      logger,
    })
    const image = () => broker.metadata
    const clients = new ConnectedBrokers({
      nodeId,
      local,
      image,
      interBrokerListener: 'PLAINTEXT',
      network: cluster.network.of(`node-${nodeId}`),
      clock,
      clientId: `broker-${nodeId}`,
      connectTimeoutMs: 10_000,
      requestTimeoutMs: 30_000,
      idleMs: 600_000,
      callsMax: 10,
    })
    const sender = createMarkerSender({ clients, image, clock, logger })
    broker.subscribers.push(clients, sender)
    return sender
  }
  return { cluster, clock: cluster.clock, senderOf }
}

function others(leader: number): number[] {
  return [1, 2, 3].filter(id => id !== leader)
}

function order(producerId: number, options: Partial<MarkerOrder> = {}): MarkerOrder {
  return {
    transactionalId: `id-${producerId}`,
    producerId,
    producerEpoch: 0,
    isCommit: true,
    coordinatorPartition: 0,
    coordinatorEpoch: 3,
    transactionVersion: 0,
    topics: [0, 1, 2].map(index => ({ name: `t${index}`, partitions: [0] })),
    ...options,
  }
}

/** Appends a transactional record to each partition. */
function beginTransaction(cluster: ReplicaCluster, producerId: number): void {
  for (const [index, leader] of [1, 2, 3].entries()) {
    const partition = cluster.replica(leader, `t${index}`)
    const nowMs = cluster.clock.wallTime()
    const guard = partition.appender.beginVerification({ producerId, producerEpoch: 0 }, nowMs)
    const batch = batchOf(['a'], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    partition.appender.appendFromCoordinator(batch, nowMs, 0, guard)
  }
}

test('a transaction ends on all brokers', async () => {
  const { cluster, clock, senderOf } = await begin()
  const sender = senderOf(1)
  for (const producerId of [7, 8]) beginTransaction(cluster, producerId)
  await clock.advance(100)
  const results: boolean[] = []
  for (const producerId of [7, 8]) void sender.send(order(producerId)).then(isWritten => results.push(isWritten))
  await clock.advance(100)
  assert.deepEqual(results, [true, true])
  for (const [index, leader] of [1, 2, 3].entries()) {
    assert.equal(cluster.replica(leader, `t${index}`).lastStableOffset, 4)
  }
})

test('a transaction ends although a leader dies with its marker', async () => {
  const { cluster, clock, senderOf } = await begin()
  const sender = senderOf(1)
  beginTransaction(cluster, 7)
  await clock.advance(1000)
  const outcome = { isWritten: false }
  cluster.stopSilently(2)
  void sender.send(order(7)).then(isWritten => (outcome.isWritten = isWritten))
  await clock.advance(5000)
  assert.equal(outcome.isWritten, false)
  cluster.fence(2)
  await clock.advance(100)
  assert.equal(outcome.isWritten, true)
  const { leader } = cluster.partition('t1')
  assert.notEqual(leader, 2)
  assert.equal(cluster.replica(leader, 't1').lastStableOffset, 2)
})

test('a coordinator that was replaced cannot end transactions', async () => {
  const { cluster, clock, senderOf } = await begin()
  const [former, current] = [senderOf(1), senderOf(2)]
  beginTransaction(cluster, 7)
  await clock.advance(100)
  const results: boolean[] = []
  void current.send(order(7, { coordinatorEpoch: 4 })).then(isWritten => results.push(isWritten))
  await clock.advance(100)
  beginTransaction(cluster, 7)
  void former.send(order(7, { isCommit: false })).then(isWritten => results.push(isWritten))
  await clock.advance(100)
  assert.deepEqual(results, [true, false])
  assert.equal(cluster.replica(1, 't0').lastStableOffset, 2)
})

test('a partition with a slow follower does not delay other transactions for long', async () => {
  const { cluster, clock, senderOf } = await begin()
  const sender = senderOf(1)
  cluster.createTopic('alone', [2])
  await clock.advance(100)
  cluster.network.cut('node-2', 'node-3')
  const done: string[] = []
  const send = (producerId: number, name: string): void => {
    void sender.send(order(producerId, { topics: [{ name, partitions: [0] }] })).then(() => done.push(name))
  }
  send(7, 't1')
  await clock.advance(100)
  send(8, 'alone')
  await clock.advance(2000)
  assert.deepEqual(done, ['alone'])
  cluster.network.heal()
  await clock.advance(10_000)
  assert.deepEqual(done, ['alone', 't1'])
})
