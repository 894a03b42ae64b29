import assert from 'node:assert/strict'
import { test } from 'node:test'
import { configOf, put, rig, startMs, topicId } from '../support.js'
import { tiered } from '../tiered-support.js'
import { isPending, reopened, segmentsOf, settled } from './support.js'

test('an offset belongs to the last segment that begins at or below it', () => {
  const { log } = rig()
  log.truncateFullyAndStartAt(2)
  for (let count = 1; count <= 6; count++) {
    log.roll(startMs)
    put(log, ['a', 'b'])
    for (let offset = 0; offset < 20; offset++) {
      assert.equal(log.state.segmentIndexOf(offset), Math.min(count, offset >> 1) - 1, `${offset} of ${count}`)
    }
  }
})

test('the log start is checkpointed only if the segments do not tell it reliably', async () => {
  const { log } = await segmentsOf([0, 0])
  put(log, ['a'])
  log.state.folder.namesChanged()
  assert.equal(log.state.hasOwnStart, false, 'the log starts at 0')
  log.advanceStart(1)
  log.deleteOldSegments(startMs, 3)
  assert.equal(log.state.hasOwnStart, true, 'the deleted segment could come back')
  await log.sync()
  assert.equal(log.state.hasOwnStart, false, 'the first segment tells the start')
  log.updateConfig(configOf(tiered()))
  log.updateConfig(configOf())
  assert.equal(log.state.hasOwnStart, true, 'the log was tiered')

  const other = (await segmentsOf([0, 0])).log
  other.advanceStart(1)
  assert.equal(other.state.hasOwnStart, true, 'the log starts after the base offset of its first segment')
})

test('a log has a remote part only if it is tiered and starts below its first segment', () => {
  for (const [config, start, expected] of [
    [tiered(), 4, true],
    [tiered(), 5, false],
    [{}, 4, false],
  ] as const) {
    const { log } = rig(config)
    log.truncateFullyAndStartAt(5, start)
    assert.equal(log.state.hasRemotePart, expected)
  }
})

test('a truncation lowers the cleaner checkpoint, which a future replica of the partition does not share', async () => {
  const { log, directory } = await segmentsOf([0, 0, 0])
  const options = { topic: 'events', partition: 0, topicId, config: log.config, nowMs: startMs }
  const future = directory.create({ ...options, isFuture: true })
  directory.checkpointCleanerOffset(log, 2)
  put(future, ['a'])
  future.truncateTo(0)
  assert.deepEqual([log.state.cleanedOffset, future.state.cleanedOffset], [2, 0])
  log.truncateTo(1)
  assert.equal(log.state.cleanedOffset, 1)
})

test('a segment is durable only when the records and the producer snapshot below it are synced', async () => {
  const { log } = await segmentsOf([0, 0])
  const { state } = log
  assert.equal(state.isDurableFrom(state.active), true)
  state.recoveryPoint = 1
  assert.equal(state.isDurableFrom(state.active), true)
  state.recoveryPoint = 0
  assert.equal(state.isDurableFrom(state.active), false)
  state.recoveryPoint = 1
  state.markUnsynced()
  assert.deepEqual([state.isDurableFrom(state.active), state.epochFile.isDurable], [false, false])
})

test('one scan runs at a time', async () => {
  const { state } = rig().log
  let scans = 0
  const scan = async () => void scans++
  await Promise.all([state.scanOnce(scan), state.scanOnce(scan)])
  assert.equal(scans, 1)
  await state.scanOnce(scan)
  assert.equal(scans, 2)
})

test('a truncation lowers a cleaner offset that is being written, and voids one that waits for its write', async () => {
  const { log, directory, disk } = await segmentsOf([0, 0, 0, 0])
  const writes = [2, 3].map(offset => directory.checkpointCleanerOffsetAsync(log, offset))
  log.truncateTo(1)
  await Promise.all(writes)
  assert.equal(disk.readFile('/data/cleaner-offset-checkpoint').toString(), '0\n1\nevents 0 1\n')
})

test('the write of a cleaner offset holds up no append', async () => {
  const { log, directory, device } = await reopened(await segmentsOf([0, 0]), 'queued')
  const release = device.hold('cleaner-offset-checkpoint.async.tmp')
  const writing = directory.checkpointCleanerOffsetAsync(log, 1)
  await settled()
  put(log, ['a'])
  assert.deepEqual([await isPending(log.whenWritten()), await isPending(writing)], [false, true])
  release()
  await writing
})

test('a shutdown waits for the write of a cleaner offset', async () => {
  const { log, directory, device } = await segmentsOf([0, 0])
  const release = device.hold('cleaner-offset-checkpoint.async.tmp')
  const writing = directory.checkpointCleanerOffsetAsync(log, 1)
  const closing = directory.close(1, () => 2)
  assert.equal(await isPending(closing), true)
  release()
  await Promise.all([writing, closing])
})
