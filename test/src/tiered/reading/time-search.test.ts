import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { StoreFailure } from '#src/object-store/object-store.js'
import { TIME, tieredSetting, timedBatch } from './support.js'

/** Two records in each batch and two batches in each segment. The epoch 1 begins at offset 4. */
async function withTimes(t: TestContext, times: readonly number[], options = {}) {
  const setting = await tieredSetting(t, { options })
  for (let at = 0; at < times.length; at += 2) {
    if (at === 4) setting.broker.changePartition('t', 0, { leader: 1 })
    setting.append(timedBatch(times.slice(at, at + 2).map(time => TIME + time)))
  }
  return setting
}

const TIMES = [10, 20, 90, 30, 40, 90, 50, 60, 70, 80]

test('the special offsets of tiered storage follow the copies and the local deletion', async t => {
  const { lookUp, copy, offload, partition } = await withTimes(t, TIMES)
  const all = async () => [await lookUp(-2), await lookUp(-4), await lookUp(-5), await lookUp(-6)].join(', ')
  assert.equal(await all(), '0 in 0, 0 in 0, -1 in -1, 0 in 0')
  await copy()
  assert.equal(await all(), '0 in 0, 0 in 0, 7 in 1, 8 in 1')
  await offload()
  assert.equal(await all(), '0 in 0, 8 in 1, 7 in 1, 8 in 1')
  partition().log.noteUploaded(-1)
  assert.equal(await all(), '0 in 0, 8 in 1, -1 in -1, -1 in -1')
})

test('an empty log has no offset that waits for its upload', async t => {
  const { lookUp } = await withTimes(t, [])
  assert.equal(await lookUp(-6), '-1 in -1')
})

test('a time is found in the first remote segment that has it, and else in the local log', async t => {
  const { lookUp, offload, partition } = await withTimes(t, [10, 20, 30, 40, 35, 50, 60, 65, 70, 80])
  await offload()
  const found: string[] = []
  for (const time of [0, 35, 41, 66, 81]) found.push(await lookUp(TIME + time))
  assert.deepEqual(found, ['0 at 10 in 0', '3 at 40 in 0', '5 at 50 in 1', '8 at 70 in 1', '-1 in -1'])
  partition().deleteRecords(1)
  assert.equal(await lookUp(TIME), '1 at 20 in 0')
})

test('the largest timestamp may be remote, but not in a deleted record', async t => {
  const { lookUp, offload, partition, append, bucket } = await withTimes(t, TIMES)
  await offload()
  assert.equal(await lookUp(-3), '2 at 90 in 0')
  partition().deleteRecords(3)
  assert.equal(await lookUp(-3), '5 at 90 in 1')
  partition().deleteRecords(6)
  assert.equal(await lookUp(-3), '9 at 80 in 1')
  append(timedBatch([TIME + 91]))
  bucket.before = () => assert.fail('no remote segment can have the largest timestamp')
  assert.equal(await lookUp(-3), '10 at 91 in 1')
})

test('a search ends with the timeout of its request or of the broker, and reports a failing store', async t => {
  const setting = await withTimes(t, TIMES, { 'remote.list.offsets.request.timeout.ms': '2000' })
  const { sendLookup, lookedUp, lookUp, offload, clock, client, delay, bucket, catalog } = setting
  await offload()
  delay(1500)
  for (const [timeoutMs, waitMs] of [[300, 300] as const, [0, 2000] as const]) {
    sendLookup(TIME, timeoutMs)
    await clock.advance(waitMs - 1)
    assert.equal(client.receiveFrame(), null)
    await clock.advance(1)
    assert.equal(lookedUp(), 'REQUEST_TIMED_OUT')
  }
  bucket.before = () => Promise.reject(new StoreFailure('unavailable', 'down'))
  await clock.advance(5000)
  assert.equal(await lookUp(TIME), 'KAFKA_STORAGE_ERROR')
  catalog.isLoaded = false
  assert.equal(await lookUp(TIME), 'REPLICA_NOT_AVAILABLE')
})
