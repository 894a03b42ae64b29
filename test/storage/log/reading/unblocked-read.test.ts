import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ColdRead } from '#storage/directory-io.js'
import { lookUp, readInSteps, readRecordsUnblocked } from '#storage/log/reading/unblocked-read.js'
import type { QueuedIo } from '#storage/queue/queued-io.js'
import { diskError, folder, offline, reopened, segmentsOf, settled } from '../support.js'

test('a lookup returns a promise only while its data is cold, and passes other errors on at once', async () => {
  const { log } = await reopened(await segmentsOf([3]), 'queued')
  const cold = lookUp(log, () => log.latestEpoch)
  assert.ok(cold instanceof Promise)
  assert.deepEqual([await cold, lookUp(log, () => log.latestEpoch)], [3, 3])
  assert.throws(() => lookUp(log, () => log.advanceStart(9)), { code: 'OFFSET_OUT_OF_RANGE' })
})

test('a read in steps waits for each load, has no limit on their number, and ends at a disk error', async () => {
  const { log } = await reopened(await segmentsOf([0]), 'queued')
  let [attempts, loaded] = [0, 0]
  const load = async () => {
    await null
    await null
    loaded++
  }
  const read = () => {
    assert.deepEqual([attempts++, log.io.mustNotWait], [loaded, true])
    if (loaded < 300) throw new ColdRead(folder, load)
    return loaded
  }
  assert.equal(await readInSteps(log, read), 300)
  await assert.rejects(
    readInSteps(log, () => assert.fail(diskError('EIO'))),
    offline,
  )
})

test('records are read at once if they are cached, and off the event loop if they are not', async () => {
  const old = await segmentsOf([0, 0])
  const expected = old.log.read(1, 1, 2, true)
  assert.deepEqual(readRecordsUnblocked(old.log, 1, 1, 2), expected)
  const { log } = await reopened(old, 'queued')
  assert.throws(() => readRecordsUnblocked(log, 3, 1, 9), { code: 'OFFSET_OUT_OF_RANGE' })
  const cold = readRecordsUnblocked(log, 1, 1, 2)
  assert.ok(cold instanceof Promise)
  assert.deepEqual(await cold, expected)
})

test('a cold read that a truncation overtakes is repeated, and one that the disk fails is not', async context => {
  const { log } = await reopened(await segmentsOf([0, 0]), 'queued')
  const readIntoAsync = log.readIntoAsync.bind(log)
  const { mock } = context.mock.method(log, 'readIntoAsync')
  mock.mockImplementationOnce((...slice) => {
    log.truncateTo(1)
    return readIntoAsync(...slice)
  })
  assert.equal(await readRecordsUnblocked(log, 1, 1000, 2), null)

  await settled()
  ;(log.io as QueuedIo).cache.clear()
  mock.mockImplementationOnce(() => Promise.reject(diskError('EIO')))
  await assert.rejects(async () => readRecordsUnblocked(log, 0, 1000, 1), { code: 'EIO' })
})
