import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'
import { startCluster } from 'ottla'
import { createSend } from './send.js'

const kafka = await startCluster({ brokers: 3 })
// kafkajs skips a broker that has responded before the retry. The backoff leaves the healthy broker time for that.
const client = new Kafka({ brokers: kafka.brokers, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 1000 } })
const admin = client.admin()
await admin.connect()
after(async () => {
  await admin.disconnect()
  await kafka.close()
})

const send = createSend(admin)
const plainSend = (sender, record) => sender.send(record)
const toBoth = value => [0, 1].map(partition => ({ partition, value: `${value} ${partition}` }))
const valuesOf = async topic => (await kafka.records(topic)).map(({ value }) => value).sort()

async function connectProducer(t, options) {
  const producer = client.producer(options)
  await producer.connect()
  t.after(() => producer.disconnect())
  return producer
}

/** Sends to partitions on nodes 1 and 2. Then moves the first partition to node 2, and sends to both again. */
async function sendAcrossLeaderChange(sendWith, sender, topic) {
  const replicaAssignment = [0, 1].map(partition => ({ partition, replicas: [partition + 1] }))
  await admin.createTopics({ topics: [{ topic, replicaAssignment }] })
  await sendWith(sender, { topic, messages: toBoth('before') })

  const partitionAssignment = [{ partition: 0, replicas: [2] }]
  await admin.alterPartitionReassignments({ topics: [{ topic, partitionAssignment }] })
  for (const broker of kafka.brokers) await untilNode2Leads(broker, topic)
  await sendWith(sender, { topic, messages: toBoth('after') })
}

async function untilNode2Leads(broker, topic) {
  const observer = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING }).admin()
  await observer.connect()
  const fetchPartitions = async () => (await observer.fetchTopicMetadata({ topics: [topic] })).topics[0].partitions
  while ((await fetchPartitions()).some(({ leader }) => leader !== 2)) await pause(20)
  await observer.disconnect()
}

test("kafkajs's own send resolves, but loses the record of a partition whose leader has changed", async t => {
  await sendAcrossLeaderChange(plainSend, await connectProducer(t), 'plain')

  assert.deepEqual(await valuesOf('plain'), ['after 1', 'before 0', 'before 1'])
})

test('the safe send writes every record', async t => {
  await sendAcrossLeaderChange(send, await connectProducer(t), 'safe')

  assert.deepEqual(await valuesOf('safe'), ['after 0', 'after 1', 'before 0', 'before 1'])
})

test("a transaction with kafkajs's own send commits without that record", async t => {
  const transaction = await (await connectProducer(t, { transactionalId: 'plain', idempotent: true })).transaction()
  await sendAcrossLeaderChange(plainSend, transaction, 'plain-transaction')
  await transaction.commit()

  await kafka.records('plain-transaction', { count: 3 })
  assert.equal((await kafka.records('plain-transaction', { uncommitted: true })).length, 3)
})

test('a transaction with the safe send has every record', async t => {
  const transaction = await (await connectProducer(t, { transactionalId: 'safe', idempotent: true })).transaction()
  await sendAcrossLeaderChange(send, transaction, 'safe-transaction')
  await transaction.commit()

  await kafka.records('safe-transaction', { count: 4 })
  assert.deepEqual(await valuesOf('safe-transaction'), ['after 0', 'after 1', 'before 0', 'before 1'])
})

test("keyed messages get the same partitions and order as with kafkajs's own send", async t => {
  const producer = await connectProducer(t)
  await admin.createTopics({ topics: ['keys-plain', 'keys-safe'].map(topic => ({ topic, numPartitions: 5 })) })
  const messages = Array.from({ length: 40 }, (_, index) => ({ key: `key ${index % 13}`, value: `value ${index}` }))

  await producer.send({ topic: 'keys-plain', messages })
  await send(producer, { topic: 'keys-safe', messages })

  for (const partition of [0, 1, 2, 3, 4]) {
    assert.deepEqual(await kafka.records('keys-safe', { partition }), await kafka.records('keys-plain', { partition }))
  }
})
