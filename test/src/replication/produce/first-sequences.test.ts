import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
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
  return { broker, send, create, recreate }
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
