import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { put, values } from '../support.js'
import { acknowledge, type JournalRig, journalRig, range, segmentPath } from './support.js'

/** Returns a rig whose logs have their files and one synced record. */
async function warmRig(logs = 1): Promise<JournalRig> {
  const disk = new SimDisk()
  disk.space = () => ({ totalBytes: 1e12, usableBytes: 1e12 })
  const rig = journalRig(disk, 'adaptive', {}, 8 << 20)
  for (const log of range(logs).map(rig.log)) {
    await acknowledge(log, 'first')
    await log.sync()
  }
  return rig
}

function writesSince({ trace }: SimDisk, start: number, partition = 0): number {
  return trace.slice(start).filter(line => line.startsWith('write') && line.endsWith(segmentPath(partition))).length
}

test('acknowledged records are read from memory, and reach their segment later in one write', async () => {
  const { disk, log, passTime } = await warmRig()
  const start = disk.trace.length
  const texts = range(20).map(String)
  await acknowledge(log(), ...texts)
  await settle()
  assert.deepEqual(values(log()), ['first', ...texts])
  assert.equal(writesSince(disk, start), 0)

  passTime()
  await settle()
  assert.equal(writesSince(disk, start), 1)
  assert.equal(disk.fileSize(segmentPath()), log().size)
  assert.deepEqual(values(log()), ['first', ...texts])
})

test('the timer starts again for later records', async () => {
  const { disk, log, passTime } = await warmRig()
  for (const text of ['a', 'b']) {
    await acknowledge(log(), text)
    passTime()
    await settle()
    assert.equal(disk.fileSize(segmentPath()), log().size)
  }
})

test('a kill loses no record that only the journal had', async () => {
  const { disk, directory, log } = await warmRig()
  await acknowledge(log(), 'a', 'b')
  assert.ok(disk.fileSize(segmentPath()) < log().size)
  directory.abandon()
  assert.deepEqual(values(journalRig(disk, 'adaptive').log()), ['first', 'a', 'b'])
})

test('a large run is written without the timer', async () => {
  const { disk, log } = await warmRig()
  const start = disk.trace.length
  await acknowledge(log(), 'x'.repeat(100_000))
  await settle()
  assert.equal(writesSince(disk, start), 0)
  await acknowledge(log(), 'x'.repeat(100_000), 'x'.repeat(100_000))
  await settle()
  assert.equal(writesSince(disk, start), 1)
})

test('held records take at most a quarter of the write queue', async () => {
  const { disk, directory, log } = await warmRig(50)
  for (const partition of range(50)) {
    await acknowledge(log(partition), 'x'.repeat(200_000))
    await settle()
    assert.ok(directory.io.load.bytes <= 8 << 20)
  }
  assert.equal(disk.fileSize(segmentPath(0)), log(0).size)
  assert.ok(disk.fileSize(segmentPath(49)) < log(49).size)
})

test('when a log stops syncing, its next record takes the held ones along', async () => {
  const { disk, log } = await warmRig()
  await acknowledge(log(), 'held')
  log().updateConfig({ ...log().config, flushMessages: Infinity })
  put(log(), ['unsynced'])
  await settle()
  assert.equal(disk.fileSize(segmentPath()), log().size)
})

test('an entry does not overtake a roll', async () => {
  const { disk, log } = await warmRig()
  await acknowledge(log(), 'held')
  log().roll(0)
  await acknowledge(log(), 'after the roll')
  assert.ok(disk.exists(segmentPath(0, 2)))
  assert.equal(disk.fileSize(segmentPath()), log().segments[0]!.size)
})
