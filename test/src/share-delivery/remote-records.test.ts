import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { baseOffset } from '#protocol/records/batch.js'
import { StoreFailure } from '#src/object-store/object-store.js'
import { addTier, markerOf, TIME, tieredConfig, timedBatch, transactionalBatch } from '../tiered/reading/support.js'
import { shareSetting, summaryOf, topicsOf } from './support.js'

const ACCEPT = 1
const RELEASE = 2

/** Each batch has its own segment, and all but the last are remote. */
async function remoteSetting(t: TestContext, batches: readonly [offset: number, batch: Buffer][], group = {}) {
  t.after(() => tier.reader.close())
  const setting = await shareSetting(t, { group })
  const tier = addTier(setting)
  setting.broker.setConfig('t', tieredConfig(1000))
  for (const [offset, batch] of batches) {
    batch.writeBigInt64BE(BigInt(offset), 0)
    batch.writeInt32BE(0, 12)
    setting.copy(batch)
  }
  await tier.offload()
  return { ...setting, ...tier }
}

const plain = (offset: number, count = 3): [number, Buffer] => [
  offset,
  timedBatch(Array(count).fill(TIME + offset), 300),
]

test('members acquire remote records, also released ones, parts of batches, and those behind a gap', async t => {
  const { a, b } = await remoteSetting(t, [plain(0), plain(3), plain(10), plain(13)])
  assert.equal(await a.fetch(), '0-2x1')
  assert.equal(await b.fetch({ maxRecords: 2, shareAcquireMode: 1 }), '3-4x1')
  assert.equal(await a.acknowledge([0, 0, ACCEPT], [1, 2, RELEASE]), 'NONE')
  const rest = [await b.fetch(), await b.fetch(), await b.fetch(), await b.fetch()]
  assert.deepEqual(rest, ['1-2x2', '5-5x1', '10-12x1', '13-15x1'])
})

test('a share group that reads committed records leaves out remote ones that were aborted', async t => {
  const batches = [transactionalBatch(1, 0), transactionalBatch(2, 0), markerOf('ABORT', 1), markerOf('COMMIT', 2)]
  const { a } = await remoteSetting(t, [...batches.entries(), plain(4)], { 'share.isolation.level': 'read_committed' })
  assert.deepEqual([await a.fetch(), await a.fetch()], ['', '1-1x1'])
})

test('a slow store wakes the waiting member, delays no other partition, and its failure is retried', async t => {
  const { a, clock, delay, bucket, produce, topicId } = await remoteSetting(t, [plain(0), plain(3), plain(6), plain(9)])
  bucket.before = () => Promise.reject(new StoreFailure('unavailable', 'down'))
  assert.equal(await a.fetch(), 'KAFKA_STORAGE_ERROR')
  delay(100)
  await produce([2], 1)
  await a.send({ topics: topicsOf(topicId, [], 1) })
  assert.equal(summaryOf(a.receive()), '0-1x1')
  await a.send()
  await clock.advance(200)
  assert.equal(summaryOf(a.receive()), '0-2x1')
})

test('the source of a dead letter is read from the store', async t => {
  const { partition } = await remoteSetting(t, [plain(0), plain(3), plain(6)])
  assert.equal(baseOffset((await partition().remote.batchAt(partition(), 4))!, 0), 3)
})
