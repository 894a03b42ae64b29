import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { startBroker, startCluster } from '#src/index.js'
import { askAddress } from '../../../support/cluster-client.js'
import { newProducerId, sendNumbered } from '../../../support/plain-requests.js'
import { eventually } from '../../../support/wait.js'
import { batchOf, produceTo, replicaSetting } from '../../handlers/replica-support.js'

const REFUSED = ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER

async function setting() {
  const { broker, client, clock } = await replicaSetting()
  const send = (baseSequence: number, producerId = 7, producerEpoch = 0): number =>
    produceTo(client, batchOf(['a'], { producerId, producerEpoch, baseSequence }), { acks: 1 }).errorCode
  const create = async (): Promise<void> => {
    broker.createTopic('t', 1)
    await clock.settle()
  }
  const recreate = async (): Promise<void> => {
    broker.deleteTopic('t')
    await clock.settle()
    await create()
  }
  return { broker, client, send, create, recreate }
}

test('a batch cannot overtake the first one, which was refused before the partition existed', async () => {
  const { send, create } = await setting()
  assert.equal(send(0), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  await create()
  assert.deepEqual([send(1), send(0), send(1)], [REFUSED, 0, 0])
  assert.equal(send(5, 8), 0, 'the state of an unknown producer may have expired')
})

test('a producer continues in a topic that was created again, but cannot skip a batch', async () => {
  const { send, create, recreate } = await setting()
  await create()
  assert.deepEqual([send(0), send(1)], [0, 0])
  await recreate()
  await recreate()
  assert.deepEqual([send(3), send(2, 8), send(2, 7, 1)], [REFUSED, REFUSED, REFUSED])
  assert.deepEqual([send(2), send(3)], [0, 0])
  await recreate()
  assert.equal(send(3), 0, 'a retry')
})

test('a producer continues after a first batch that was refused for good, but not after one that it retries', async () => {
  const { client, send, create } = await setting()
  await create()
  const large = 'x'.repeat(1_100_000)
  const sendLarge = (values: string[], producerId: number, baseSequence: number) =>
    produceTo(client, batchOf(values, { producerId, producerEpoch: 0, baseSequence }), { acks: 1 }).errorCode
  assert.equal(sendLarge([large, 'a'], 8, 0), ErrorCode.MESSAGE_TOO_LARGE)
  assert.equal(send(2, 8), REFUSED, 'the halves of the batch may follow')
  assert.equal(sendLarge([large], 9, 1), ErrorCode.MESSAGE_TOO_LARGE)
  assert.equal(send(2, 9), REFUSED, 'batch 0 may follow')
  const corrupt = batchOf(['a'], { producerId: 10, producerEpoch: 0, baseSequence: 0 })
  corrupt[corrupt.length - 2]! ^= 1
  assert.equal(produceTo(client, corrupt, { acks: 1 }).errorCode, ErrorCode.CORRUPT_MESSAGE)
  assert.equal(send(1, 10), REFUSED, 'an intact copy may follow')
  assert.equal(sendLarge([large], 7, 0), ErrorCode.MESSAGE_TOO_LARGE)
  assert.deepEqual([send(2), send(1)], [REFUSED, 0])
})

test('a producer continues in a topic that was created again after a restart, and a new one begins at 0', async () => {
  await using kafka = await startBroker({ topics: ['t'] })
  const address = kafka.bootstrapServers
  const old = await newProducerId(address)
  await sendNumbered(address, 't', old, 0)
  await kafka.stop()
  await kafka.start()
  await askAddress(address, DeleteTopics, { topicNames: ['t'], timeoutMs: 30_000 }, 5)
  await kafka.createTopics(['t'])
  await assert.rejects(sendNumbered(address, 't', await newProducerId(address), 1), { actual: REFUSED })
  await sendNumbered(address, 't', old, 1)
})

test('a producer continues in a topic that was created again on another broker, unless it retries batch 0', async () => {
  await using kafka = await startCluster({ brokers: 2 })
  const [first, second] = kafka.nodes.map(node => node.bootstrapServers) as [string, string]
  const createOn = (nodeId: number) => {
    const assignments = [{ partitionIndex: 0, brokerIds: [nodeId] }]
    const topics = [{ name: 't', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
    return askAddress(second, CreateTopics, { topics, timeoutMs: 30_000, validateOnly: false }, 7)
  }
  const [old, retrying] = [await newProducerId(first), await newProducerId(first)]
  await createOn(1)
  await eventually(() => sendNumbered(first, 't', old, 0))
  await askAddress(second, DeleteTopics, { topicNames: ['t'], timeoutMs: 30_000 }, 5)
  await assert.rejects(sendNumbered(second, 't', retrying, 0))
  await createOn(2)
  await eventually(() => assert.rejects(sendNumbered(second, 't', retrying, 1), { actual: REFUSED }))
  await sendNumbered(second, 't', old, 1)
})

test('a producer continues after its first batch was denied', async () => {
  const acls = [{ user: '*', allow: ['alter', 'idempotentWrite'], cluster: true }] as const
  await using kafka = await startBroker({ topics: ['t'], acls })
  const address = kafka.bootstrapServers
  const producerId = await newProducerId(address)
  await assert.rejects(sendNumbered(address, 't', producerId, 0), { actual: ErrorCode.TOPIC_AUTHORIZATION_FAILED })
  const rule = { resourceType: 2, resourceName: 't', principal: 'User:*', host: '*', operation: 4, permissionType: 3 }
  await askAddress(address, CreateAcls, { creations: [{ ...rule, resourcePatternType: 3 }] }, 2)
  await eventually(() => sendNumbered(address, 't', producerId, 1), 5000)
})

test('with producer.first.sequence.check.enable=false, any sequence may be the first, as in Kafka 4.4.0', async () => {
  await using kafka = await startBroker({ topics: ['t'], options: { 'producer.first.sequence.check.enable': false } })
  await sendNumbered(kafka.bootstrapServers, 't', 7, 5)
})
