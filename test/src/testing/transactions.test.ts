import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { ListTransactions } from '#protocol/messages/list-transactions.js'
import { startBroker } from '#src/testing/start-broker.js'
import { type ClusterNode, type EmbeddedCluster, startCluster } from '#src/testing/start-cluster.js'
import { askAddress } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../support/plain-requests.js'
import { setTransactionVersion, transactionVersionOf } from '../../support/transaction-version.js'
import {
  type Addresses,
  committedOffset,
  readCommitted,
  startProducer,
  type TransactionalProducer,
} from '../../support/transactional-producer.js'
import { until } from '../../support/wait.js'

const PARTITIONS = [0, 1, 2]

async function createTopic(address: string, name: string): Promise<void> {
  await createTopicAt(address, newTopic(name, PARTITIONS.length, -1))
}

/** Writes a record to each partition, and an offset of the group. */
async function write(producer: TransactionalProducer, topic: string, value: string, offset: number): Promise<void> {
  for (const partition of PARTITIONS) await producer.send(topic, partition, [value])
  await producer.sendOffset('readers', topic, 0, offset)
}

async function expectCommitted(addresses: Addresses, topic: string, values: readonly string[], offset: number) {
  for (const partition of PARTITIONS) {
    await until(
      () => readCommitted(addresses, topic, partition),
      found => found.length >= values.length,
    )
    assert.deepEqual(await readCommitted(addresses, topic, partition), values)
  }
  assert.equal(await committedOffset(addresses, 'readers', topic, 0), offset)
}

for (const version of [0, 2] as const) {
  test(`with transaction version ${version}, records and offsets are committed together or not at all`, async () => {
    await using broker = await startBroker()
    const addresses = () => broker.brokers
    await createTopic(broker.bootstrapServers, 't')
    const producer = await startProducer(addresses, 'tx', version)
    await write(producer, 't', 'first', 1)
    assert.deepEqual(await readCommitted(addresses, 't', 0), [], 'an open transaction is invisible')
    await producer.end(true)
    await expectCommitted(addresses, 't', ['first'], 1)
    await write(producer, 't', 'aborted', 2)
    await producer.end(false)
    await write(producer, 't', 'second', 3)
    await producer.end(true)
    await expectCommitted(addresses, 't', ['first', 'second'], 3)
  })

  test(`with transaction version ${version}, a new producer fences the old one and aborts its transaction`, async () => {
    await using broker = await startBroker()
    const addresses = () => broker.brokers
    await createTopic(broker.bootstrapServers, 't')
    const first = await startProducer(addresses, 'tx', version)
    await write(first, 't', 'lost', 1)
    const second = await startProducer(addresses, 'tx', version)
    assert.equal(second.identity.producerId, first.identity.producerId)
    assert(second.identity.producerEpoch > first.identity.producerEpoch)
    await assert.rejects(first.end(true), { code: ErrorCode.PRODUCER_FENCED })
    await assert.rejects(first.send('t', 0, ['late']), { code: ErrorCode.INVALID_PRODUCER_EPOCH })
    await write(second, 't', 'kept', 2)
    await second.end(true)
    await expectCommitted(addresses, 't', ['kept'], 2)
  })

  test(`with transaction version ${version}, transactions survive when their coordinator is killed or stopped`, async () => {
    await using cluster = await startCluster()
    const addresses = () => cluster.nodes.filter(node => node.isRunning).map(node => node.bootstrapServers)
    await createTopic(addresses()[0]!, 't')
    const producer = await startProducer(addresses, 'tx', version)
    await write(producer, 't', 'before', 1)
    await producer.end(true)
    await write(producer, 't', 'during', 2)
    const killed = await coordinatorOf(cluster, addresses()[0]!, producer.transactionalId)
    killed.kill()
    await producer.end(true)
    await killed.start()
    await write(producer, 't', 'after', 3)
    await (await coordinatorOf(cluster, addresses()[0]!, producer.transactionalId)).stop()
    await producer.end(true)
    await expectCommitted(addresses, 't', ['before', 'during', 'after'], 3)
  })
}

async function coordinatorOf(cluster: EmbeddedCluster, address: string, transactionalId: string): Promise<ClusterNode> {
  const request = { keyType: 1, coordinatorKeys: [transactionalId] }
  const found = await until(
    () => askAddress(address, FindCoordinator, request),
    ({ coordinators }) => coordinators[0]!.errorCode === ErrorCode.NONE,
  )
  return cluster.nodes.find(({ nodeId }) => nodeId === found.coordinators[0]!.nodeId)!
}

test('an open transaction is listed and described until it ends', async () => {
  await using broker = await startBroker()
  const { bootstrapServers } = broker
  await createTopic(bootstrapServers, 't')
  const producer = await startProducer(() => broker.brokers, 'tx', 2)
  await producer.send('t', 1, ['a'])
  const listed = await askAddress(bootstrapServers, ListTransactions, { stateFilters: [], producerIdFilters: [] })
  const { producerId, producerEpoch } = producer.identity
  assert.deepEqual(listed.transactionStates, [{ transactionalId: 'tx', producerId, transactionState: 'Ongoing' }])
  const describe = async () => {
    const described = await askAddress(bootstrapServers, DescribeTransactions, { transactionalIds: ['tx'] })
    return described.transactionStates[0]!
  }
  const { transactionStartTimeMs, ...open } = await describe()
  assert(transactionStartTimeMs > 0)
  assert.deepEqual(open, {
    errorCode: ErrorCode.NONE,
    transactionalId: 'tx',
    transactionState: 'Ongoing',
    transactionTimeoutMs: 60_000,
    producerId,
    producerEpoch,
    topics: [{ topic: 't', partitions: [1] }],
  })
  await producer.end(false)
  await until(describe, ({ transactionState }) => transactionState === 'CompleteAbort')
})

test('transaction.version can be lowered and raised, and transactions continue', async () => {
  await using broker = await startBroker()
  const { bootstrapServers } = broker
  await createTopic(bootstrapServers, 't')
  assert.equal(await transactionVersionOf(bootstrapServers), 2)
  const producer = await startProducer(() => broker.brokers, 'tx', 0)
  const values: string[] = []
  for (const level of [0, 1, 2]) {
    await setTransactionVersion(bootstrapServers, level)
    assert.equal(await transactionVersionOf(bootstrapServers), level)
    values.push(`level ${level}`)
    await write(producer, 't', `level ${level}`, values.length)
    await producer.end(true)
  }
  await expectCommitted(() => broker.brokers, 't', values, 3)
})
