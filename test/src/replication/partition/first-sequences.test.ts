import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { startBroker } from '#src/index.js'
import { FirstSequences } from '#src/replication/partition/first-sequences.js'
import { newProducerId, sendNumbered, valuesOf } from '../../../support/plain-requests.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { batchOf, produceTo, replicaSetting } from '../../handlers/replica-support.js'

const STORED = 'NONE'
const RETRY = 'NOT_LEADER_OR_FOLLOWER'
const NO_TOPIC = 'UNKNOWN_TOPIC_OR_PARTITION'
const TOO_LARGE = 'x'.repeat(1_100_000)
const TOPIC_ID = 'b3R0bGEtZmlyc3Qtc2VxdQ'

async function setting() {
  const parts = await replicaSetting()
  const { broker, client, clock } = parts
  const send = (baseSequence: number, { producerId = 7, producerEpoch = 0, partition = 0, values = ['a'] } = {}) => {
    const records = batchOf(values, { producerId, producerEpoch, baseSequence })
    return errorName(produceTo(client, records, { acks: 1, partition }).errorCode)
  }
  const create = async (): Promise<void> => {
    broker.createTopic('t', 2, { id: TOPIC_ID })
    await clock.settle()
  }
  return { ...parts, send, create }
}

/** A broker that has refused producer 7's batch with this sequence, and has then learnt of the topic. */
async function afterRefusalOf(sequence: number) {
  const parts = await setting()
  assert.equal(parts.send(sequence), NO_TOPIC)
  await parts.create()
  return parts
}

test('the batches in flight cannot overtake a refused first batch', async () => {
  const { send, logger } = await afterRefusalOf(0)
  assert.deepEqual([send(1), send(2)], [RETRY, RETRY])
  assert.deepEqual([send(0), send(1), send(2)], [STORED, STORED, STORED])
  assert.equal(logger.lines.filter(({ message }) => message.includes('cannot overtake')).length, 1)
})

test('the first batch is protected at any sequence, and in a partition that has records', async () => {
  const { send } = await afterRefusalOf(40)
  assert.equal(send(0, { producerId: 8 }), STORED)
  assert.deepEqual([send(41), send(40), send(41)], [RETRY, STORED, STORED])
})

test('the first batch is protected if it named an unknown topic id', async () => {
  const { client, send, create } = await setting()
  const records = batchOf(['a'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  const topicData = [{ topicId: TOPIC_ID, partitionData: [{ index: 0, records }] }]
  const response = client.ask(Produce, 13, { transactionalId: null, acks: 1, timeoutMs: 1000, topicData })
  assert.equal(response.responses[0]!.partitionResponses[0]!.errorCode, ErrorCode.UNKNOWN_TOPIC_ID)
  await create()
  assert.deepEqual([send(1), send(1)], [RETRY, STORED])
})

test('a producer that has given up its first batch needs one retry', async () => {
  const { send } = await afterRefusalOf(0)
  assert.deepEqual([send(1), send(1), send(2)], [RETRY, STORED, STORED])
})

test('no more batches are refused than a producer can have in flight', async () => {
  const { send } = await afterRefusalOf(0)
  assert.deepEqual([send(1), send(2), send(3), send(4), send(5)], [RETRY, RETRY, RETRY, RETRY, STORED])
})

test('the first batch is protected however often it was refused', async () => {
  const { send, create } = await setting()
  for (let attempt = 0; attempt < 10; attempt++) assert.equal(send(0), NO_TOPIC)
  await create()
  assert.equal(send(1), RETRY)
})

test('a refusal is forgotten after 30 s', async () => {
  const { send, clock } = await afterRefusalOf(0)
  await clock.advance(30_000)
  assert.equal(send(1), STORED)
})

test('a refusal does not affect other producers, partitions or epochs', async () => {
  const { send } = await afterRefusalOf(0)
  assert.equal(send(1, { producerId: 8 }), STORED)
  assert.equal(send(1, { partition: 1 }), STORED)
  assert.equal(send(1, { producerEpoch: 1 }), STORED)
})

test("a producer that the log knows gets Kafka's error for a gap", async () => {
  const { send, create } = await setting()
  await create()
  assert.equal(send(0), STORED)
  assert.equal(send(1, { values: [TOO_LARGE, 'a'] }), 'MESSAGE_TOO_LARGE')
  assert.equal(send(3), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
})

test('a batch cannot overtake the parts of a first batch that was too large', async () => {
  const { send, create } = await setting()
  await create()
  assert.equal(send(0, { values: [TOO_LARGE, 'a'] }), 'MESSAGE_TOO_LARGE')
  assert.equal(send(2), RETRY)
})

test('a producer continues at once after an error that it does not retry', async () => {
  const { send, create } = await setting()
  await create()
  assert.equal(send(0, { values: [TOO_LARGE] }), 'MESSAGE_TOO_LARGE')
  assert.equal(send(1), STORED)
})

test('a producer continues in a topic that was created again', async () => {
  const { broker, clock, send } = await afterRefusalOf(0)
  assert.equal(send(0), STORED)
  broker.deleteTopic('t')
  await clock.settle()
  broker.createTopic('t', 1)
  await clock.settle()
  assert.equal(send(1), STORED)
})

test('a producer continues on a new, empty broker', async () => {
  await using kafka = await startBroker({ topics: ['t'] })
  await sendNumbered(kafka.bootstrapServers, 't', 7, 5)
  assert.deepEqual(await valuesOf(kafka, 't'), ['5'])
})

for (const [scope, filter] of Object.entries({ request: {}, partition: { topic: 't', partition: 0 } })) {
  test(`a batch cannot overtake one whose ${scope} got an injected error`, async () => {
    await using kafka = await startBroker({ topics: ['t'] })
    const producerId = await newProducerId(kafka.bootstrapServers)
    const send = (sequence: number) => sendNumbered(kafka.bootstrapServers, 't', producerId, sequence)
    kafka.fault({ api: 'Produce', error: 'NOT_ENOUGH_REPLICAS', times: 1, ...filter })
    await assert.rejects(send(0), { actual: ErrorCode.NOT_ENOUGH_REPLICAS })
    await assert.rejects(send(1), { actual: ErrorCode[RETRY] })
    await send(0)
    await send(1)
    assert.deepEqual(await valuesOf(kafka, 't'), ['0', '1'])
  })
}

test('with producer.first.sequence.check.enable=false, a batch may overtake, as in Kafka 4.4.0', async () => {
  await using kafka = await startBroker({ options: { 'producer.first.sequence.check.enable': false } })
  await assert.rejects(sendNumbered(kafka.bootstrapServers, 't', 7, 0), { actual: ErrorCode[NO_TOPIC] })
  await kafka.createTopics(['t'])
  await sendNumbered(kafka.bootstrapServers, 't', 7, 1)
})

function table() {
  const clock = new VirtualClock()
  const sequences = new FirstSequences({ config: { checksFirstSequence: true }, clock, logger: keepingLogger() })
  const records = batchOf(['a', 'b'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  return { clock, sequences, records }
}

test('a batch that no idempotent producer will retry is not remembered', () => {
  const { sequences, records } = table()
  const withOldMagic = Buffer.from(records).fill(1, 16, 17)
  for (const other of [batchOf(['no producer id']), records.subarray(0, 60), withOldMagic]) {
    sequences.noteRefusal('t', 0, other, ErrorCode[RETRY])
  }
  sequences.noteRefusal('t', 0, records, ErrorCode.INVALID_RECORD)
  assert.equal(sequences.size, 0)
})

test('an expired refusal is dropped even if an earlier one was renewed', () => {
  const { clock, sequences, records } = table()
  const refuse = (topic: string) => sequences.noteRefusal(topic, 0, records, ErrorCode[RETRY])
  refuse('renewed')
  refuse('expired')
  clock.jump(20_000)
  refuse('renewed')
  clock.jump(20_000)
  refuse('renewed')
  assert.equal(sequences.size, 1)
})

test('a broker remembers at most 10,000 refusals', () => {
  const { sequences, records } = table()
  for (let index = 0; index <= 10_000; index++) sequences.noteRefusal('t', index, records, ErrorCode[RETRY])
  assert.equal(sequences.size, 10_000)
})
