import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { TopicRequests } from '#src/broker/controller/topic-requests.js'
import { MetadataPublisher } from '#src/metadata/publisher.js'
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
  })
  return { clock, publisher, response: requests.send({ topics: [], timeoutMs: 1000, validateOnly: false }, null) }
}

test('the request is repeated after NOT_CONTROLLER, and waits until the topic is published', async () => {
  const { clock, publisher, response } = begin(ErrorCode.NOT_CONTROLLER, ErrorCode.NONE)
  await clock.advance(500)
  assert.equal(publisher.waiterCount, 1)
  const records = [{ type: 'TopicRecord', version: 0, value: { name: 't', topicId: 'aaaaaaaaaaaaaaaaaaaaaA' } }]
  publisher.onCommitted({ records, lastOffset: 0, epoch: 1 } as never)
  assert.deepEqual([(await response).topics[0]!.errorCode, clock.timers], [ErrorCode.NONE, 0])
})

test('the wait ends at the timeout or when the node stops, and leaves nothing behind', async () => {
  const late = begin(ErrorCode.NONE)
  await late.clock.advance(1000)
  await late.response
  const stopped = begin(ErrorCode.NONE)
  await stopped.clock.advance(1)
  stopped.publisher.close()
  await assert.rejects(stopped.response, { code: ErrorCode.BROKER_NOT_AVAILABLE })
  assert.deepEqual([late.publisher.waiterCount, stopped.clock.timers], [0, 0])
})
