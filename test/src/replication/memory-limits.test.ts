import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { StallingDisk } from '../../support/disks/stalling-disk.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { batchOf, produceRequest, produceTo, settingWithTopic } from '../handlers/replica-support.js'

/** Starts a broker whose only place for a producer is taken by producer 1. */
async function withFullLimit() {
  const clock = new VirtualClock()
  const producerLimit = new ProducerLimit({ countMax: 1, now: () => clock.now() })
  const { client, partition } = await settingWithTopic(1, {}, { clock, producerLimit })
  const send = async (producerId: number, baseSequence = 0) => {
    client.send(Produce, 9, produceRequest(batchOf(['x'], { producerId, producerEpoch: 0, baseSequence })))
    await clock.settle()
    return errorName(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode)
  }
  await send(1)
  return { send, partition }
}

test('at the limit, a new producer is told to retry, and a known one goes on', async () => {
  const { send } = await withFullLimit()
  assert.deepEqual({ new: await send(2), known: await send(1, 1) }, { new: 'NOT_ENOUGH_REPLICAS', known: 'NONE' })
})

test('a later batch does not overtake the refused one when room becomes free', async () => {
  const { send, partition } = await withFullLimit()
  await send(2, 0)
  partition.log.expireAllProducers()
  assert.deepEqual([await send(2, 1), await send(2, 0), await send(2, 1)], ['NOT_LEADER_OR_FOLLOWER', 'NONE', 'NONE'])
})

test('the schema registry writes although there is no room for producers', async () => {
  const { partition } = await withFullLimit()
  const records = batchOf(['x'], { producerId: 7_000_000_000_000_001, producerEpoch: 0, baseSequence: 0 })
  records.writeInt32BE(partition.leaderEpoch, 12)
  assert.equal(partition.appender.appendFromClient(records, 0, Date.now(), false).baseOffset, 1)
})

test('a partition frees its ended transactions as the high watermark passes them', async () => {
  const { client, partition } = await settingWithTopic()
  const noted: number[] = []
  partition.log.noteHighWatermark = offset => void noted.push(offset)
  produceTo(client, batchOf(['a', 'b']))
  assert.deepEqual(noted, [2])
})

test('a large request fills the write queue of a stalled disk only up to its limit', async () => {
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  const { broker, client, clock } = await settingWithTopic(50, {}, { disk, ioMode: 'queued' })
  const send = (records: Buffer) => {
    const partitionData = Array.from({ length: 50 }, (_, index) => ({ index, records }))
    client.send(Produce, 9, { ...produceRequest(null), topicData: [{ name: 't', partitionData }] })
    return clock.settle()
  }
  await send(batchOf(['x']))
  stalling.stall()
  await send(batchOf(['x'.repeat(1_000_000)]))
  const logs = Array.from({ length: 50 }, (_, index) => broker.replicas.partitionOf('t', index).log)
  assert.equal(logs.filter(log => log.logEndOffset === 2).length, 34)
})

/** A small broker with a huge batch. Another large request is arriving, and a consumer has asked for the batch. */
async function behindLargeRequest() {
  const setting = await settingWithTopic(1, {}, { memoryBytesMax: 1_000_000 })
  const { broker, client, clock, dial } = setting
  const batch = batchOf(['x'.repeat(600_000)])
  produceTo(client, batch)
  const frame = client.frame(Produce, 9, produceRequest(batch))
  client.transport.feed(frame.subarray(0, -1))
  const consumer = dial()
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
  consumer.send(Fetch, 11, { maxWaitMs: 0, minBytes: 1, maxBytes: 1000, topics: [{ topic: 't', partitions }] })
  await clock.settle()
  assert.equal(consumer.hasFrame, false)
  const fetchedBytes = () => consumer.receive(Fetch, 11).responses[0]!.partitions[0]!.records?.length
  const finishRequest = async () => {
    client.transport.feed(frame.subarray(-1))
    await clock.settle()
  }
  return { ...setting, buffers: broker.server.buffers, batch, consumer, fetchedBytes, finishRequest }
}

test('a huge batch is sent after a large request has freed its memory', async () => {
  const { buffers, batch, fetchedBytes, finishRequest } = await behindLargeRequest()
  await finishRequest()
  assert.deepEqual({ bytes: fetchedBytes(), used: buffers.used }, { bytes: batch.length, used: 0 })
})

test('a fetch that gets no memory for a huge batch in time is answered without records', async () => {
  const { buffers, clock, fetchedBytes } = await behindLargeRequest()
  await clock.advance(10_000)
  assert.deepEqual({ bytes: fetchedBytes(), isShort: buffers.isShort }, { bytes: 0, isShort: false })
})

test('a consumer that leaves gives up its place in the line', async () => {
  const { buffers, consumer, finishRequest } = await behindLargeRequest()
  consumer.transport.destroy()
  await finishRequest()
  assert.equal(buffers.used, 0)
})
