import assert from 'node:assert/strict'
import { after, beforeEach, type TestContext, test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { produceBatch } from '../../../support/clients/partition-requests.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { connect } from '../../testing/controls/faults/support.js'

const kafka = await startBrokerFor({ after }, { topics: { orders: 2, other: 2 } })
beforeEach(() => kafka.reset())

/** Returns a function that writes one record for each letter of `keys`. A producer id makes it idempotent. */
async function producer(t: TestContext, producerId = -1) {
  const peer = await connect(t, kafka)
  const sequences = [0, 0]
  return async (partition: number, keys: string, acks = -1) => {
    const records = [...keys].map(key => ({ key: Buffer.from(key), value: null, timestamp: Date.now() }))
    const identity = producerId < 0 ? {} : { producerId, producerEpoch: 0, baseSequence: sequences[partition]! }
    const batch = buildBatch({ ...identity, records })
    const { errorCode } = await produceBatch(peer, ['orders', partition], batch, { acks })
    if (errorCode === 0) sequences[partition]! += keys.length
  }
}

test('acks below all is named once, for its topic, until a reset', async t => {
  const write = await producer(t)
  await write(0, 'a')
  await write(0, 'a')
  assert.deepEqual(kafka.trace().warnings, [])
  await write(0, 'a', 1)
  await write(1, 'b', 1)
  assert.equal(kafka.trace().warnings.length, 1)
  assert.match(kafka.trace().text, /^Warning: The producer '.*' writes to orders with acks=1/m)
  for (const filter of [{ topic: 'other' }, { api: 'Fetch' }, { clientId: 'x' }, { group: 'g' }]) {
    assert.deepEqual(kafka.trace(filter).warnings, [])
  }
  await kafka.reset()
  assert.deepEqual(kafka.trace().warnings, [])
})

test('a retry is named only without idempotence', async t => {
  const safe = await producer(t, 7)
  kafka.fault({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', times: 1 })
  await safe(0, 'a')
  await safe(0, 'a')
  kafka.fault({ api: 'Produce', loseResponse: true, times: 1 })
  await assert.rejects((await producer(t))(0, 'b'))
  assert.deepEqual(kafka.trace().warnings, [])
  await (await producer(t))(0, 'b')
  assert.match(kafka.trace().warnings.join(), /has retried a write to orders without idempotence/)
})

test('keys are named if two producers put them into different partitions', async t => {
  const [first, second] = [await producer(t, 1), await producer(t, 2)]
  await first(0, 'abcx')
  await first(1, 'x')
  await second(0, 'a')
  assert.deepEqual(kafka.trace().warnings, [])
  await second(1, 'bcd')
  assert.match(kafka.trace().warnings.join(), /write 2 keys of orders to different partitions/)
})

test('a key may move when the topic gets more partitions', async t => {
  await (await producer(t, 1))(0, 'a')
  await kafka.createTopics({ orders: 3 })
  await (await producer(t, 2))(1, 'a')
  assert.deepEqual(kafka.trace().warnings, [])
})
