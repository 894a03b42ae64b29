import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { AddOffsetsToTxn } from '#protocol/messages/add-offsets-to-txn.js'
import { AddPartitionsToTxn } from '#protocol/messages/add-partitions-to-txn.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { EndTxn } from '#protocol/messages/end-txn.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { type StartBrokerOptions, startBroker, startCluster } from '#src/index.js'
import type { Peer } from '#src/peers/peer.js'
import { RECENT_IDS_MAX } from '#src/testing/controls/faults/transient-errors.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { connect, valuesOf } from './support.js'

async function start(t: TestContext, options: StartBrokerOptions = {}) {
  const kafka = await startBrokerFor(t, { topics: ['a'], transientErrors: true, ...options })
  return { kafka, peer: await connect(t, kafka) }
}

const errorOf = async (response: Promise<{ errorCode: number }>) => errorName((await response).errorCode)
const twice = async <T>(call: () => Promise<T>) => [await call(), await call()]
const find = (peer: Peer, key: string, keyType = 0) => errorOf(peer.send(FindCoordinator, 2, { key, keyType }))
const initialize = (peer: Peer, transactionalId: string) =>
  errorOf(peer.send(InitProducerId, 1, { transactionalId, transactionTimeoutMs: 60_000 }))

async function topicErrors(peer: Peer, names: readonly string[], version = 12) {
  const request = { topics: names.map(name => ({ name, topicId: ZERO_UUID })), allowAutoTopicCreation: true }
  const { topics } = await peer.send(Metadata, version, request)
  return Object.fromEntries(topics.map(({ name, errorCode }) => [name, errorName(errorCode)]))
}

async function startProducer(t: TestContext) {
  const { peer } = await start(t)
  await twice(() => find(peer, 'g'))
  await twice(() => find(peer, 'p', 1))
  const init = () => peer.send(InitProducerId, 1, { transactionalId: 'p', transactionTimeoutMs: 60_000 })
  assert.equal(await errorOf(init()), 'COORDINATOR_LOAD_IN_PROGRESS')
  const { producerId, producerEpoch } = await init()
  const producer = { transactionalId: 'p', producerId, producerEpoch }
  return {
    AddOffsetsToTxn: () => errorOf(peer.send(AddOffsetsToTxn, 1, { ...producer, groupId: 'g' })),
    AddPartitionsToTxn: async () => {
      const response = await peer.send(AddPartitionsToTxn, 1, {
        v3AndBelowTransactionalId: 'p',
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: 'a', partitions: [0] }],
      })
      return errorName(response.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode)
    },
    abort: () => errorOf(peer.send(EndTxn, 1, { ...producer, committed: false })),
  }
}

for (const version of [1, 12]) {
  test(`Metadata v${version} reports a topic that it creates as unknown, and leaves other topics alone`, async t => {
    const { kafka, peer } = await start(t)
    const others = { a: 'NONE', 'no name': 'INVALID_TOPIC_EXCEPTION' }
    assert.deepEqual(await twice(() => topicErrors(peer, ['a', 'fresh', 'no name'], version)), [
      { ...others, fresh: 'UNKNOWN_TOPIC_OR_PARTITION' },
      { ...others, fresh: 'NONE' },
    ])
    assert.deepEqual(
      kafka.trace({ api: 'Metadata' }).requests.map(({ fault }) => fault),
      ['error', null],
    )
  })
}

test('each kind of coordinator is unavailable once in the whole cluster', async t => {
  await using kafka = await startCluster({ brokers: 2, transientErrors: true })
  const [first, second] = await Promise.all(kafka.nodes.map(node => connect(t, node)))
  for (const keyType of [0, 1]) {
    assert.equal(await find(first!, 'one', keyType), 'COORDINATOR_NOT_AVAILABLE')
    assert.equal(await find(second!, 'other', keyType), 'NONE')
  }
})

test('the first join of a group meets a loading coordinator, with either protocol', async t => {
  const { peer } = await start(t)
  await twice(() => find(peer, 'classic'))
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
  const classic = { groupId: 'classic', sessionTimeoutMs: 30_000, memberId: '', protocolType: 'test', protocols }
  const member = { groupId: 'new', memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 30_000 }
  const heartbeat = { ...member, subscribedTopicNames: ['a'], topicPartitions: [] }
  const loading = 'COORDINATOR_LOAD_IN_PROGRESS'
  assert.deepEqual(await twice(() => errorOf(peer.send(JoinGroup, 5, classic))), [loading, 'MEMBER_ID_REQUIRED'])
  assert.deepEqual(await twice(() => errorOf(peer.send(ConsumerGroupHeartbeat, 1, heartbeat))), [loading, 'NONE'])
})

for (const api of ['AddOffsetsToTxn', 'AddPartitionsToTxn'] as const) {
  test(`${api} fails once after the end of a transaction`, async t => {
    const producer = await startProducer(t)
    assert.equal(await producer.AddPartitionsToTxn(), 'NONE')
    assert.equal(await producer.abort(), 'NONE')
    assert.deepEqual(await twice(producer[api]), ['CONCURRENT_TRANSACTIONS', 'NONE'])
  })
}

test('a coordinator that has described a transaction is no longer loading', async t => {
  const { peer } = await start(t)
  await twice(() => find(peer, 'p', 1))
  await peer.send(DescribeTransactions, 0, { transactionalIds: ['p'] })
  assert.equal(await initialize(peer, 'p'), 'NONE')
})

test('a producer that aborts after the error succeeds at its next attempt', async t => {
  const producer = await startProducer(t)
  await producer.AddOffsetsToTxn()
  await producer.abort()
  assert.equal(await producer.AddOffsetsToTxn(), 'CONCURRENT_TRANSACTIONS')
  await producer.abort()
  assert.equal(await producer.AddOffsetsToTxn(), 'NONE')
})

test("a transient error does not use up the test's own faults", async t => {
  const { kafka, peer } = await start(t)
  kafka.fault({ api: 'FindCoordinator', error: 'GROUP_AUTHORIZATION_FAILED', times: 1 })
  assert.deepEqual(await twice(() => find(peer, 'g')), ['COORDINATOR_NOT_AVAILABLE', 'GROUP_AUTHORIZATION_FAILED'])
  kafka.fault({ api: 'Metadata', topic: 'b', error: 'LEADER_NOT_AVAILABLE', times: 1 })
  assert.deepEqual(await twice(() => topicErrors(peer, ['b', 'c'])), [
    { b: 'LEADER_NOT_AVAILABLE', c: 'UNKNOWN_TOPIC_OR_PARTITION' },
    { b: 'UNKNOWN_TOPIC_OR_PARTITION', c: 'NONE' },
  ])
})

test('the errors occur again after a reset', async t => {
  const { kafka, peer } = await start(t)
  await twice(() => find(peer, 'g'))
  await kafka.reset()
  assert.equal(await find(await connect(t, kafka), 'g'), 'COORDINATOR_NOT_AVAILABLE')
})

test('after a restore, an existing coordinator is found at once, and loads again', async t => {
  const { kafka, peer } = await start(t)
  await twice(() => find(peer, 'p', 1))
  await twice(() => initialize(peer, 'p'))
  await kafka.restore(await kafka.snapshot())
  const again = await connect(t, kafka)
  assert.equal(await find(again, 'p', 1), 'NONE')
  assert.deepEqual(await twice(() => initialize(again, 'p')), ['COORDINATOR_LOAD_IN_PROGRESS', 'NONE'])
})

test('seeds, the registry and the test controls neither get the errors nor use them up', async t => {
  const { kafka, peer } = await start(t, { records: { a: ['ink'] }, registry: true })
  await kafka.produce('a', 'paper')
  assert.deepEqual(await valuesOf(kafka), ['ink', 'paper'])
  assert.deepEqual(await kafka.offsets('g'), [])
  const post = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema: '"int"' }),
  }
  assert.equal((await fetch(`${kafka.registryUrl}/subjects/s/versions`, post)).status, 200)
  assert.deepEqual(
    kafka.trace().requests.filter(({ fault }) => fault !== null),
    [],
  )
  assert.equal(await find(peer, 'g'), 'COORDINATOR_NOT_AVAILABLE')
})

test('the oldest id is forgotten when the history is full', async t => {
  const { peer } = await start(t)
  await twice(() => find(peer, 'p0', 1))
  const transactionalIds = Array.from({ length: RECENT_IDS_MAX + 1 }, (_, index) => `p${index}`)
  await peer.send(DescribeTransactions, 0, { transactionalIds })
  assert.equal(await initialize(peer, 'p1'), 'NONE')
  assert.equal(await initialize(peer, 'p0'), 'COORDINATOR_LOAD_IN_PROGRESS')
})

test('a value other than true or false is refused', async () => {
  for (const begin of [startBroker, startCluster]) {
    await assert.rejects(begin({ transientErrors: 'false' as never }), /transientErrors: allowed are true and false/)
  }
})
