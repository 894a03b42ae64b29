import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { startBroker, startCluster } from '#src/index.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { metadataOf, valuesOf } from '../../../../support/plain-requests.js'
import { until } from '../../../../support/wait.js'

type Kafka = Pick<Awaited<ReturnType<typeof startBroker>>, 'brokers' | 'createTopics'>

const timeoutMs = 60_000

async function findOrders({ brokers }: Kafka) {
  return (await metadataOf(brokers[0]!)).topics.find(({ name }) => name === 'orders')
}

async function createOrders(kafka: Kafka) {
  await kafka.createTopics({ orders: { partitions: 1, replicationFactor: kafka.brokers.length } })
  const { topicId, partitions } = (await findOrders(kafka))!
  return { topicId, leaderEpoch: partitions[0]!.leaderEpoch }
}

async function deleteOrders(kafka: Kafka): Promise<void> {
  await askAddress(kafka.brokers[0]!, DeleteTopics, { topics: [{ name: 'orders', topicId: ZERO_UUID }], timeoutMs })
  await until(async () => (await findOrders(kafka)) === undefined)
}

for (const start of [startBroker, startCluster]) {
  test(`${start.name}: a topic that is created again after resets has its id and a higher epoch`, async () => {
    await using kafka = await start()
    const before = await createOrders(kafka)
    await kafka.produce('orders', 'old')
    await kafka.reset()
    await kafka.reset()

    const after = await createOrders(kafka)
    await kafka.produce('orders', 'new')
    assert.equal(after.topicId, before.topicId)
    assert.ok(after.leaderEpoch > before.leaderEpoch)
    assert.deepEqual(await valuesOf(kafka, 'orders'), ['new'])
  })
}

test('a dry run does not use up the id', async () => {
  await using kafka = await startBroker()
  const { topicId } = await createOrders(kafka)
  await kafka.reset()
  const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  await askAddress(kafka.bootstrapServers, CreateTopics, { topics, timeoutMs, validateOnly: true })
  assert.equal((await createOrders(kafka)).topicId, topicId)
})

test('a topic that a client deletes after a reset gets a new id, as in Kafka', async () => {
  await using kafka = await startBroker()
  await createOrders(kafka)
  await kafka.reset()
  const { topicId } = await createOrders(kafka)
  await deleteOrders(kafka)
  assert.notEqual((await createOrders(kafka)).topicId, topicId)
})

test('an id is not reused after the restore of a snapshot in which it was deleted', async () => {
  await using kafka = await startBroker()
  const { topicId } = await createOrders(kafka)
  const withTopic = await kafka.snapshot()
  await deleteOrders(kafka)
  const afterDeletion = await kafka.snapshot()
  await kafka.restore(withTopic)
  await kafka.restore(afterDeletion)
  assert.notEqual((await createOrders(kafka)).topicId, topicId)
})

test('a partition that is added again after a reset has a higher leader epoch', async () => {
  await using kafka = await startBroker({ topics: { orders: 1 } })
  const addPartition = async () => {
    const topics = [{ name: 'orders', count: 2, assignments: null }]
    await askAddress(kafka.bootstrapServers, CreatePartitions, { topics, timeoutMs, validateOnly: false })
    await until(async () => (await findOrders(kafka))!.partitions.length === 2)
    return (await findOrders(kafka))!.partitions.find(({ partitionIndex }) => partitionIndex === 1)!
  }
  const before = await addPartition()
  await kafka.reset()
  assert.ok((await addPartition()).leaderEpoch > before.leaderEpoch)
})
