import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AllocateProducerIds } from '#protocol/messages/allocate-producer-ids.js'
import { allocateProducerIds } from '#src/handlers/allocate-producer-ids.js'
import { call, TestCluster } from './admin-support.js'

test('brokers receive consecutive blocks of a thousand ids', async () => {
  const cluster = new TestCluster({}, [1, 2])
  const allocate = (brokerId: number) => {
    const { epoch: brokerEpoch } = cluster.image.cluster.broker(brokerId)!
    return call(AllocateProducerIds, allocateProducerIds, { controller: cluster }, { brokerId, brokerEpoch })
  }
  const block = (producerIdStart: number) => ({ throttleTimeMs: 0, errorCode: 0, producerIdStart, producerIdLen: 1000 })
  const first = await allocate(1)
  assert.deepEqual(first, block(first.producerIdStart))
  assert.deepEqual(await allocate(2), block(first.producerIdStart + 1000))
  assert.equal(cluster.image.producerIds.nextProducerId, first.producerIdStart + 2000)
})

test('a cluster that has counted from 0, like Kafka, jumps to a range of its own', async () => {
  const cluster = new TestCluster({}, [1])
  const value = { brokerId: -1, brokerEpoch: -1, nextProducerId: 5000 }
  await cluster.run(() => ({ records: [{ type: 'ProducerIdsRecord', version: 0, value }], response: null }))
  const request = { brokerId: 1, brokerEpoch: cluster.image.cluster.broker(1)!.epoch }
  const { producerIdStart } = await call(AllocateProducerIds, allocateProducerIds, { controller: cluster }, request)
  assert.ok(producerIdStart >= 2 ** 40 && producerIdStart < 2 ** 43, String(producerIdStart))
})

test('a broker with a stale epoch receives none', async () => {
  const request = { brokerId: 1, brokerEpoch: 0 }
  const cluster = new TestCluster()
  await assert.rejects(call(AllocateProducerIds, allocateProducerIds, { controller: cluster }, request), { code: 77 })
})
