import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { Produce } from '#protocol/messages/produce.js'
import type { WireClient } from '../../support/wire-client.js'
import {
  batchOf,
  breakDirectory,
  produceRequest,
  produceTo,
  restartBroker,
  settingWithTopic,
} from './replica-support.js'

async function filled() {
  const setting = await settingWithTopic(2)
  const { broker, client, clock } = setting
  broker.createTopic('compacted', 1, { config: { cleanupPolicy: { delete: false, compact: true } } })
  broker.createTopic('__consumer_offsets', 1)
  for (const values of [['a', 'b', 'c'], ['d'], ['e', 'f']]) produceTo(client, batchOf(values))
  const ask = async (offset: number, options: { topic?: string; partition?: number; version?: number } = {}) => {
    const { topic = 't', partition = 0, version = 2 } = options
    const request = { timeoutMs: 1000, topics: [{ name: topic, partitions: [{ partitionIndex: partition, offset }] }] }
    client.send(DeleteRecords, version, request)
    await clock.settle()
    const answer = client.receive(DeleteRecords, version).topics[0]!.partitions[0]!
    assert.equal(answer.partitionIndex, partition)
    return [errorName(answer.errorCode), answer.lowWatermark]
  }
  return { ...setting, ask }
}

test('the log start offset rises, also within a batch, never falls, and -1 means the high watermark', async () => {
  const { ask, broker } = await filled()
  for (const version of [0, 1, 2]) assert.deepEqual(await ask(2, { version }), ['NONE', 2])
  assert.deepEqual(await ask(1), ['NONE', 2])
  assert.deepEqual(await ask(4), ['NONE', 4])
  assert.deepEqual(await ask(-1), ['NONE', 6])
  assert.equal(broker.replicas.partitionOf('t', 0).log.logStartOffset, 6)
})

test('if a partition is named twice, the last offset wins', async () => {
  const { client, clock } = await filled()
  const partitions = [0, 1].map(offset => ({ partitionIndex: 0, offset }))
  client.send(DeleteRecords, 2, { timeoutMs: 1000, topics: [{ name: 't', partitions }] })
  await clock.settle()
  assert.deepEqual(
    client
      .receive(DeleteRecords, 2)
      .topics[0]!.partitions.map(({ lowWatermark, errorCode }) => [lowWatermark, errorCode]),
    [[1, 0]],
  )
})

test('errors are those of Kafka', async () => {
  const { ask } = await filled()
  assert.deepEqual(await ask(100), ['OFFSET_OUT_OF_RANGE', -1])
  assert.deepEqual(await ask(-5), ['OFFSET_OUT_OF_RANGE', -1])
  assert.deepEqual(await ask(1, { partition: 9 }), ['UNKNOWN_TOPIC_OR_PARTITION', -1])
  assert.deepEqual(await ask(1, { topic: 'nope' }), ['UNKNOWN_TOPIC_OR_PARTITION', -1])
  assert.deepEqual(await ask(0, { topic: 'compacted' }), ['POLICY_VIOLATION', -1])
  assert.deepEqual(await ask(0, { topic: '__consumer_offsets' }), ['INVALID_TOPIC_EXCEPTION', -1])
})

test('an empty cleanup.policy allows deletions, which remove the segments below the new start', async () => {
  const { broker, client, clock, ask } = await filled()
  const config = { cleanupPolicy: { delete: false, compact: false }, segmentBytes: 200, retentionMs: 0 }
  broker.createTopic('kept', 1, { config })
  for (const value of ['a', 'b', 'c']) produceTo(client, batchOf([value.repeat(60)]), { topic: 'kept' })
  broker.replicas.startHousekeeping()
  const { log } = broker.replicas.partitionOf('kept', 0)
  await clock.advance(31_000)
  assert.deepEqual([log.logStartOffset, log.segmentCount], [0, 3])
  assert.deepEqual(await ask(1, { topic: 'kept' }), ['NONE', 1])
  await clock.advance(300_000)
  assert.deepEqual([log.logStartOffset, log.segmentCount], [1, 2])
})

test('the response waits for the followers, up to the timeout', async () => {
  const { broker, client, dial, clock } = await filled()
  broker.registerPeer(2)
  broker.createTopic('u', 1, { replicas: [1, 2], isr: [1] })
  produceTo(client, batchOf(['a', 'b']), { topic: 'u', acks: 1 })
  const partition = broker.replicas.partitionOf('u', 0)
  const [first, second] = [dial(), dial()]
  const request = (offset: number) => ({
    timeoutMs: 1000,
    topics: [{ name: 'u', partitions: [{ partitionIndex: 0, offset }] }],
  })
  first.send(DeleteRecords, 2, request(1))
  await clock.settle()
  assert.equal(first.receiveFrame(), null)
  const fetch = { fetchOffset: 2, logStartOffset: 1, brokerEpoch: 1 }
  partition.leader!.onFollowerFetch(2, fetch, 2, clock.now())
  second.send(DeleteRecords, 2, request(2))
  await clock.advance(1001)
  assert.equal(errorName(second.receive(DeleteRecords, 2).topics[0]!.partitions[0]!.errorCode), 'REQUEST_TIMED_OUT')
})

test('waiting requests fail when the log directory fails', async () => {
  const { broker, client, clock, disk } = await filled()
  broker.registerPeer(2)
  broker.createTopic('u', 1, { replicas: [1, 2], isr: [1] })
  produceTo(client, batchOf(['a']), { topic: 'u' })
  const topics = [{ name: 'u', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  client.send(DeleteRecords, 2, { timeoutMs: 60_000, topics })
  await clock.settle()
  const { directory } = broker.replicas.partitionOf('u', 0)
  breakDirectory(disk, directory)
  await clock.settle()
  assert.equal(errorName(client.receive(DeleteRecords, 2).topics[0]!.partitions[0]!.errorCode), 'KAFKA_STORAGE_ERROR')
})

test('topics without partitions are not in the response', async () => {
  const { client, clock } = await filled()
  client.send(DeleteRecords, 2, { timeoutMs: 1000, topics: [{ name: 't', partitions: [] }] })
  await clock.settle()
  assert.deepEqual(client.receive(DeleteRecords, 2).topics, [])
})

function sendDeletion(client: WireClient, offset: number, indexes = [0], timeoutMs = 1000): void {
  const partitions = indexes.map(partitionIndex => ({ partitionIndex, offset }))
  client.send(DeleteRecords, 2, { timeoutMs, topics: [{ name: 't', partitions }] })
}

function receiveDeletion(client: WireClient) {
  const { errorCode, lowWatermark } = client.receive(DeleteRecords, 2).topics[0]!.partitions[0]!
  return { error: errorName(errorCode), lowWatermark }
}

/** A broker on which each partition of the topic `t` has the synced offsets 0 to 2. */
async function withThreeRecords(partitions: number, ioMode: 'inline' | 'queued') {
  const setting = await settingWithTopic(partitions, { config: { flushMessages: 1 } }, { ioMode })
  for (let partition = 0; partition < partitions; partition++) {
    setting.client.send(Produce, 9, produceRequest(batchOf(['a', 'b', 'c']), { partition }))
    await setting.clock.advance(10)
    setting.client.receive(Produce, 9)
  }
  return setting
}

for (const ioMode of ['inline', 'queued'] as const) {
  test(`an acknowledged deletion survives a kill and a power failure (${ioMode})`, async () => {
    for (const seed of [null, 1, 2, 3]) {
      const setting = await withThreeRecords(1, ioMode)
      sendDeletion(setting.client, 2)
      await setting.clock.advance(10)
      assert.deepEqual(receiveDeletion(setting.client), { error: 'NONE', lowWatermark: 2 })
      const disk = seed === null ? setting.disk.killed() : setting.disk.crashed(seed)
      const { broker } = await restartBroker(setting, {}, { disk })
      assert.equal(broker.replicas.partitionOf('t', 0).log.logStartOffset, 2)
    }
  })

  test(`a deletion waits for a slow sync beyond its timeout, and appends do not (${ioMode})`, async () => {
    const { broker, client, clock, disk, dial } = await withThreeRecords(1, ioMode)
    broker.setConfig('t', { flushMessages: Infinity })
    const release = disk.holdSyncs()
    sendDeletion(client, 2, [0], 0)
    await clock.advance(10)
    const producer = dial()
    producer.send(Produce, 9, produceRequest(batchOf(['d'])))
    await clock.advance(5000)
    assert.equal(producer.receive(Produce, 9).responses[0]!.partitionResponses[0]!.baseOffset, 3)
    assert.throws(() => receiveDeletion(client), /no answer/)
    release()
    await clock.advance(10)
    assert.deepEqual(receiveDeletion(client), { error: 'NONE', lowWatermark: 2 })
  })
}

test('the partitions of a request share one write, and so do all requests that arrive during it', async t => {
  const { client, clock, disk, dial } = await withThreeRecords(4, 'inline')
  const writes = t.mock.method(disk, 'replaceFileAsync').mock
  const release = disk.holdSyncs()
  sendDeletion(client, 1, [0, 1, 2, 3])
  const others = [dial(), dial(), dial()]
  for (const [index, other] of others.entries()) {
    await clock.advance(10)
    sendDeletion(other, 2, [index])
  }
  release()
  await clock.advance(10)
  for (const each of [client, ...others]) assert.equal(receiveDeletion(each).error, 'NONE')
  assert.equal(writes.callCount(), 2)
})

test('a deletion that cannot be stored is not acknowledged', async () => {
  const { client, clock, disk } = await withThreeRecords(1, 'inline')
  disk.failAt(1, 'EIO')
  sendDeletion(client, 2)
  await clock.advance(10)
  assert.deepEqual(receiveDeletion(client), { error: 'KAFKA_STORAGE_ERROR', lowWatermark: -1 })
})
