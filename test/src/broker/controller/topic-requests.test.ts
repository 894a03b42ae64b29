import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { TopicRequests } from '#src/broker/controller/topic-requests.js'
import { startBroker } from '#src/index.js'
import { MetadataPublisher } from '#src/metadata/publisher.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { TestClock } from '../../controller/support.js'

/** Sends the broker's own request for topic t. The controller responds with these codes in turn. */
function begin(...codes: ErrorCode[]) {
  const clock = new TestClock()
  const publisher = new MetadataPublisher(assert.ifError)
  const requests = new TopicRequests({
    forwarder: { forward: () => assert.fail('the request of a broker needs no envelope') },
    channel: { call: async () => ({ topics: [{ name: 't', errorCode: codes.shift() }] }) as never },
    publisher,
    clock,
    logger: keepingLogger(),
    controllerCount: 1,
  })
  return { clock, publisher, response: requests.send({ topics: [], timeoutMs: 1000, validateOnly: false }, null) }
}

test('the request is repeated after NOT_CONTROLLER, and waits until the topic is published', async () => {
  const { clock, publisher, response } = begin(ErrorCode.NOT_CONTROLLER, ErrorCode.NONE)
  await clock.advance(500)
  assert.equal(publisher.waiterCount, 1)
  const records = [{ type: 'TopicRecord', version: 0, value: { name: 't', topicId: 'aaaaaaaaaaaaaaaaaaaaaA' } }]
  publisher.onCommitted({ records, lastOffset: 0, epoch: 1 } as never)
  assert.deepEqual([(await response).topics[0]!.errorCode, clock.timerCount], [ErrorCode.NONE, 0])
})

test('the wait ends at the timeout or when the node stops, and leaves nothing behind', async () => {
  const late = begin(ErrorCode.NONE)
  await late.clock.advance(1000)
  await late.response
  const stopped = begin(ErrorCode.NONE)
  await stopped.clock.advance(1)
  stopped.publisher.close()
  await assert.rejects(stopped.response, { code: ErrorCode.BROKER_NOT_AVAILABLE })
  assert.deepEqual([late.publisher.waiterCount, stopped.clock.timerCount], [0, 0])
})

test('a single node logs once which replication factor keeps it from creating a topic', async t => {
  const names = ['offsets.topic', 'transaction.state.log', 'default'].map(name => `${name}.replication.factor`)
  const logger = keepingLogger()
  const kafka = await startBroker({ logger, options: Object.fromEntries(names.map(name => [name, 3])) })
  const client = await clientOf(kafka.brokers[0]!)
  t.after(() => {
    client.close()
    return kafka.close()
  })
  for (const name of ['first', 'second']) {
    for (const keyType of [0, 1]) await client.toAny(FindCoordinator, { keyType, coordinatorKeys: [name] })
    await client.toAny(Metadata, { topics: [{ name }], allowAutoTopicCreation: true })
  }
  const advised = logger.lines.flatMap(({ message }) => /Start more brokers, or lower (\S+)/.exec(message)?.[1] ?? [])
  assert.deepEqual(advised, names)
})

test('a lack of brokers is no warning while a new cluster forms, but it is if it lasts', async () => {
  const [clock, logger] = [new TestClock(), keepingLogger()]
  const refused = { topics: [{ name: '__consumer_offsets', errorCode: ErrorCode.INVALID_REPLICATION_FACTOR }] }
  const requests = new TopicRequests({
    forwarder: { forward: () => assert.fail('the request of a broker needs no envelope') },
    channel: { call: async () => refused as never },
    publisher: new MetadataPublisher(assert.ifError),
    clock,
    logger,
    controllerCount: 3,
  })
  for (const pauseMs of [29_000, 1000]) {
    await clock.advance(pauseMs)
    await requests.send({ topics: [], timeoutMs: 1000, validateOnly: false }, null)
  }
  assert.deepEqual(
    logger.lines.map(({ level }) => level),
    ['info', 'warn'],
  )
})
