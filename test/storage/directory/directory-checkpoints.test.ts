import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { StallingDisk } from '../../support/disks/stalling-disk.js'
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
