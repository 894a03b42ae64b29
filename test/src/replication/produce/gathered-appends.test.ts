import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Produce } from '#protocol/messages/produce.js'
import { batchOf, produceRequest, settingWithTopic } from '../../handlers/replica-support.js'

test('pipelined requests for many partitions are read together, and share one write per partition', async t => {
  const { broker, client } = await settingWithTopic(100)
  const partitionData = Array.from({ length: 100 }, (_, index) => ({ index, records: batchOf(['x'.repeat(1000)]) }))
  const frame = () => client.frame(Produce, 9, { ...produceRequest(null), topicData: [{ name: 't', partitionData }] })
  client.transport.feed(frame())
  const write = t.mock.method(broker.replicas.partitionOf('t', 99).appender, 'write')
  const frames = Buffer.concat(Array.from({ length: 6 }, frame))
  for (const part of [frames.subarray(0, 1000), frames.subarray(1000)]) client.transport.feed(part, Infinity)
  assert.equal(write.mock.callCount(), 1)
  for (let offset = 0; offset < 7; offset++) {
    const { partitionResponses } = client.receive(Produce, 9).responses[0]!
    assert.deepEqual(new Set(partitionResponses.map(({ baseOffset }) => baseOffset)), new Set([offset]))
  }
})
