import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { StallingDisk } from '../../support/disks/stalling-disk.js'
import { filled, open } from '../integrity/support.js'
import { configOf, put, rig, startMs, topicId } from '../support.js'

test('a truncation lowers a recovery point whose checkpoint is still being written', async () => {
  const { disk, directory, log } = rig()
  for (const value of ['a', 'b', 'c']) put(log, [value])
  await log.sync()
  const release = disk.holdSyncs()
  const written = directory.checkpointRecoveryPoints()
  log.truncateTo(1)
  release()
  await written
  assert.equal(disk.readFile('/data/recovery-point-offset-checkpoint').toString(), '0\n1\nevents 0 1\n')
})

test('a new log does not inherit the start offset of a deleted one while its line is being removed', async () => {
  const { disk, directory, log } = rig()
  for (const value of ['a', 'b', 'c']) put(log, [value])
  log.advanceStart(2)
  await directory.checkpointLogStartOffsets()
  directory.deleteLog(log, startMs)
  const release = disk.holdSyncs()
  const written = directory.checkpointLogStartOffsets()
  directory.create({ topic: 'events', partition: 0, topicId, config: configOf(), nowMs: startMs })
  assert.equal(disk.readFile('/data/log-start-offset-checkpoint').toString(), '0\n0\n')
  release()
  await written
})

test('the appends of a queued directory do not wait for its periodic checkpoints', async () => {
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  const { directory, log } = rig({}, disk, startMs, 'queued')
  put(log, ['a', 'b'])
  log.advanceStart(1)
  await log.sync()
  stalling.stall('/data/log-start')
  const written = Promise.all([directory.checkpointRecoveryPoints(), directory.checkpointLogStartOffsets()])
  put(log, ['c'])
  await new Promise(resolve => setImmediate(resolve))
  assert(log.isWritten && stalling.waiting.length > 0)
  stalling.release()
  await written
})

const events = { topic: 'events', partition: 0, topicId, config: configOf(), nowMs: startMs }

/** Changes of a log that need a checkpoint first. Each returns the log that must wait for it. */
const CHANGES: Readonly<Record<string, (directory: LogDirectory, log: PartitionLog) => PartitionLog>> = {
  'a deletion and a new log of the same name': (directory, log) => {
    directory.deleteLog(log, startMs)
    return directory.create(events)
  },
  'the end of a move from another directory': directory => {
    const future = directory.create({ ...events, isFuture: true })
    directory.promoteFuture(future, startMs)
    directory.syncNameOf(future)
    return future
  },
  'a truncation': (_, log) => {
    log.truncateTo(1)
    return log
  },
}

for (const [name, change] of Object.entries(CHANGES)) {
  test(`after ${name}, that log waits for the checkpoints, and the other logs do not`, async () => {
    const disk = new SimDisk('posix')
    const stalling = new StallingDisk(disk)
    const { directory, log } = rig({}, disk, startMs, 'queued')
    const other = directory.create({ ...events, topic: 'other' })
    for (const value of ['a', 'b', 'c']) put(log, [value])
    await log.sync()
    await Promise.all([directory.checkpointRecoveryPoints(), directory.checkpointCleanerOffsetAsync(log, 3)])
    stalling.stall('/data/cleaner-offset')

    const changed = change(directory, log)
    put(changed, ['d'])
    put(other, ['a'])
    await new Promise(resolve => setImmediate(resolve))
    assert.deepEqual({ changed: changed.isWritten, other: other.isWritten }, { changed: false, other: true })
    stalling.release()
    await changed.whenWritten()
  })
}

test('a stored log start costs a write of its own only if it frees a segment, which is then not set aside', async () => {
  const { disk, directory, log } = await filled({ config: { retentionMs: -1 } })
  log.advanceStart(3)
  await directory.storeLogStart(log)
  assert.equal(log.integrity.isDirty, true)
  log.advanceStart(4)
  assert.equal(log.storedStartOffset, 3)
  await directory.storeLogStart(log)

  const after = open(disk.crashed(1), { config: log.config }).log
  const { count, doubted } = after.planRetention(startMs, 16)
  assert.deepEqual({ start: after.logStartOffset, count, doubted }, { start: 4, count: 1, doubted: [] })
})

test('a truncation below the stored log start lowers it, so that it hides no later records', async () => {
  const { disk, directory, log } = await filled()
  log.advanceStart(3)
  await directory.storeLogStart(log)
  log.truncateTo(1)
  put(log, ['a', 'b', 'c', 'd'])
  await log.sync()
  log.advanceStart(2)
  assert.equal(log.storedStartOffset, 1)
  assert.equal(open(disk.crashed(1)).log.logStartOffset, 1)
})

test('a log start does not count as stored if the log was truncated during the write', async () => {
  const { disk, directory, log } = await filled()
  log.advanceStart(3)
  const release = disk.holdSyncs()
  const storing = directory.storeLogStart(log)
  log.truncateTo(1)
  release()
  await storing
  put(log, ['a', 'b', 'c', 'd'])
  assert.equal(log.state.storedStartOffset, 0)
})
