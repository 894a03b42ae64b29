import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { Beginnings } from '#src/tiered/beginning.js'
import { findSharedEnd } from '#src/tiered/metadata/lineage.js'
import type { Catalog, RemoteSegment } from '#src/tiered/remote-segment.js'
import { keysOf } from '#src/tiered/segment-objects.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import { decodeSnapshot } from '#storage/producers/snapshot.js'
import { changeObject, compressSegment, markerOf, tieredSetting, transactionalBatch } from './reading/support.js'

/**
 * The segments 0-3, 4-7 and 8-11, whose batches span the pieces in which they are read. Each offset has a producer with
 * that id and an open transaction, except that offset 9 ends the one of producer 1. Epoch 1 begins at offset 10.
 */
async function remoteLog(t: TestContext) {
  const setting = await tieredSetting(t, { partitions: 1, segmentBytes: 1 << 30 })
  const { broker, clock, store, append, copy } = setting
  const partition = setting.partition()
  for (let offset = 0; offset < 12; offset++) {
    if (offset === 10) broker.changePartition('t', 0, { leader: 1 })
    append(offset === 9 ? markerOf('COMMIT', 1) : transactionalBatch(offset, 0, offset % 4 === 0 ? 1_040_000 : 9000))
    if (offset % 4 === 3) partition.log.roll(clock.wallTime())
  }
  await copy()
  const { segments } = setting.catalog
  const listed: RemoteSegment[] = []
  const catalog: Catalog = {
    isReady: () => true,
    catchUp: async () => void listed.splice(0, Infinity, ...segments),
    segmentAt: () => undefined,
    segmentsFrom: (_, lineage, from) =>
      listed
        .filter(({ endOffset }) => endOffset >= from)
        .map(whole => ({ ...whole, endOffset: findSharedEnd(whole, lineage, from), whole })),
  }
  const counted: string[] = []
  const { runJob } = broker.replicas
  const producerLimit = new ProducerLimit({ countMax: 1000 })
  const beginnings = new Beginnings({
    store,
    catalog,
    runJob,
    producerLimit,
    count: (_, name) => void counted.push(name),
  })
  const find = async (offset: number, epoch: number, epochEndOffset: number, logStartOffset = 0, isOver = false) => {
    const finding = beginnings.find(partition, { offset, epoch, epochEndOffset, logStartOffset }, () => isOver)
    // Jobs run on the clock of the test.
    const [found] = await Promise.all([finding, clock.settle()])
    if (found === null) return null
    const producers = decodeSnapshot(found.producerSnapshot, found.offset)!.activeProducers()
    const open = producers.filter(each => each.currentTransactionStartOffset >= 0).map(each => each.producerId)
    const epochs = found.epochs.filter(([, start]) => start < found.offset).map(entry => entry.join('@'))
    return `at ${found.offset}, epochs ${epochs}, open ${open}`
  }
  return { ...setting, segments, counted, find }
}

test('a follower continues at the end of the segment before the target, without reading its batches', async t => {
  const { find, bucket, counted } = await remoteLog(t)
  assert.equal(await find(4, 0, 10), 'at 4, epochs 0@0, open 0,1,2,3')
  assert.equal(await find(6, 0, 10), 'at 8, epochs 0@0, open 0,1,2,3,4,5,6,7')
  assert.equal(await find(11, 1, 20), 'at 12, epochs 0@0,1@10, open 0,2,3,4,5,6,7,8,10,11')
  assert.ok(!bucket.calls.some(({ key }) => key.endsWith('.log')))
  assert.deepEqual(counted, Array(3).fill('restartRequests'))
})

for (const isCompressed of [false, true]) {
  const form = isCompressed ? 'compressed' : 'plain'
  test(`if the leader may not have the end of the segment, its batches are replayed (${form})`, async t => {
    const { find, bucket, segments } = await remoteLog(t)
    if (isCompressed) for (const segment of segments) compressSegment(bucket, segment, 300_000)
    assert.equal(await find(6, 0, 7), 'at 6, epochs 0@0, open 0,1,2,3,4,5')
    assert.equal(await find(9, 0, 20), 'at 9, epochs 0@0, open 0,1,2,3,4,5,6,7,8')
    assert.equal(await find(10, 0, 20), 'at 10, epochs 0@0, open 0,2,3,4,5,6,7,8')
    assert.equal(await find(2, 0, 2), 'at 2, epochs 0@0, open 0,1')
    // The segments before the log start offset may be deleted already.
    assert.equal(await find(6, 0, 7, 4), 'at 6, epochs 0@0, open 4,5')
  })
}

test('a segment that is not listed or is damaged is an error, and is counted', async t => {
  const { find, bucket, segments, counted } = await remoteLog(t)
  await assert.rejects(find(13, 1, 20), /has no segment with offset 12 in epoch 1/)
  changeObject(bucket, keysOf(segments[0]!).indexes, bytes => bytes.fill(1))
  await assert.rejects(find(4, 0, 10), /\.indexes.* is damaged: its producer snapshot/)
  changeObject(bucket, keysOf(segments[2]!).log, bytes => bytes.fill(1, 100, 110))
  await assert.rejects(find(9, 0, 9), /\.log.* is damaged: no intact batch at position 0/)
  assert.equal(counted.filter(name => name === 'restartErrors').length, 3)
})

test('only some followers read at once, and one that is over reads nothing', async t => {
  const { find, bucket, clock, delay } = await remoteLog(t)
  assert.deepEqual([await find(4, 0, 10, 0, true), bucket.calls], [null, []])
  delay(50)
  const all = Promise.all(Array.from({ length: 20 }, () => find(4, 0, 10)))
  await clock.settle()
  assert.equal(bucket.calls.length, 8)
  await clock.advance(1000)
  assert.equal(new Set(await all).size, 1)
})
