import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { StallingDisk } from '../../support/disks/stalling-disk.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { FETCH, shareSetting, summaryOf, topicsOf } from './support.js'

test('waiting members get records in the order of their arrival', async t => {
  const { a, b, produce } = await shareSetting(t)
  await a.send()
  await b.send()
  await produce([2])
  assert.deepEqual([summaryOf(a.receive()), b.client.receiveFrame()], ['0-1x1', null])
  await a.send()
  await produce([1])
  assert.deepEqual([summaryOf(b.receive()), a.client.receiveFrame()], ['2-2x1', null])
})

test('a fetch waits for minBytes without locking records', async t => {
  const { a, b, produce } = await shareSetting(t)
  await a.send({ minBytes: 100 })
  await b.send()
  await produce([1])
  assert.equal(summaryOf(b.receive()), '0-0x1')
  await produce([1])
  assert.equal(a.client.receiveFrame(), null)
  await produce([1])
  assert.equal(summaryOf(a.receive()), '1-2x1')
})

test('a fetch stops waiting for minBytes when its segment rolls', async t => {
  const { a, produce, partition } = await shareSetting(t)
  partition().updateConfig({ ...partition().config, segmentBytes: 150 })
  await a.send({ minBytes: 50_000 })
  await produce([1, 1])
  assert.equal(a.client.receiveFrame(), null)
  await produce([1])
  assert.equal(summaryOf(a.receive()), '0-1x1')
})

test('at the limit of record locks, a fetch waits until the start offset moves', async t => {
  const { a, b, produce } = await shareSetting(t, { group: { 'share.partition.max.record.locks': '100' } })
  await produce([60, 60, 60])
  assert.equal(await a.fetch(), '0-119x1')
  await b.send({ shareAcquireMode: 1, maxRecords: 7 })
  await a.acknowledge([1, 119, 1])
  assert.equal(b.client.receiveFrame(), null)
  await a.acknowledge([0, 0, 1])
  assert.equal(summaryOf(b.receive()), '120-126x1')
})

test('partitions take turns, also if every other request is an acknowledgement', async t => {
  const { a, produce, topicId } = await shareSetting(t)
  await a.fetch({ topics: [...topicsOf(topicId), ...topicsOf(topicId, [], 1)] })
  await produce([1, 1, 1], 0)
  await produce([2, 2, 2], 1)
  const seen = []
  for (let round = 0; round < 4; round++) {
    seen.push(await a.fetch({ maxBytes: 1 }))
    await a.acknowledge([0, 0, 1])
  }
  assert.deepEqual(seen, ['0-1x1', '0-0x1', '2-3x1', '1-1x1'])
})

test('a waiting fetch ends when its topic is deleted', async t => {
  const { a, broker, clock } = await shareSetting(t)
  await a.send()
  broker.deleteTopic('t')
  await clock.settle()
  assert.equal(summaryOf(a.receive()), 'UNKNOWN_TOPIC_OR_PARTITION')
})

test('odd and damaged requests do not disturb the broker', async t => {
  const random = new SeededRandom(testSeed())
  t.diagnostic(`SEED=${random.seed}`)
  const { a, member, produce, topicId, clock } = await shareSetting(t)
  const int = () => random.pick([-(2 ** 31), -1, 0, 1, 3, 100, 2 ** 31 - 1])
  for (let round = 0; round < 300; round++) {
    await produce([3])
    const odd = member('odd')
    await odd.fetch()
    await produce([2])
    const offset = () => random.pick([int(), 2 ** 53 - 1, round * 5, round * 5 + 2])
    const topics = [0, 1].flatMap(() =>
      topicsOf(topicId, [[offset(), offset(), random.below(6)]], random.pick([0, 0, -1, 2])),
    )
    const sizes = { maxWaitMs: int(), minBytes: int(), maxBytes: int(), maxRecords: int(), batchSize: int() }
    const request = {
      ...FETCH,
      ...sizes,
      memberId: 'odd',
      shareSessionEpoch: 1,
      shareAcquireMode: random.below(2),
      topics,
    }
    const frame =
      round % 3 === 0 ? odd.client.frame(ShareAcknowledge, 2, request) : odd.client.frame(ShareFetch, 2, request)
    if (round % 2 === 0) frame[20 + random.below(frame.length - 20)] = random.below(256)
    odd.client.transport.feed(frame)
    await clock.advance(100)
    await odd.disconnect()
  }
  await produce([1], 1)
  assert.equal(await a.fetch({ topics: topicsOf(topicId, [], 1) }), '0-0x1')
})

test('a fetch reads cold records off the event loop, and leaves out a partition whose directory is stalled', async t => {
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  const storage = { disk, ioMode: 'queued', logDirs: ['/one', '/two'] } as const
  const { a, produce, topicId } = await shareSetting(t, { storage })
  const partitions = [0, 1].flatMap(index => topicsOf(topicId, [], index)[0]!.partitions)
  assert.equal(await a.fetch({ topics: [{ topicId, partitions }] }), '')
  await produce([2, 2], 0)
  await produce([3], 1)
  stalling.isCold = true
  stalling.stall('/one')
  assert.equal(await a.fetch(), '0-2x1')
  stalling.release()
  assert.equal(await a.fetch(), '0-3x1')
  assert.deepEqual(stalling.blockingReads, [])
})

test('a fetch needs no thread if its own batches are cached, although later ones are not', async t => {
  const { a, produce, broker } = await shareSetting(t)
  await produce([2, 2, 2, 2])
  const { log } = broker.replicas.partitionOf('t', 0)
  log.isCached = ({ position, length }) => position + length <= log.size / 2
  log.readIntoAsync = () => assert.fail('a thread has read the records')
  assert.equal(await a.fetch({ maxRecords: 2 }), '0-1x1')
})
