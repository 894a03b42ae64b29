/** A reader gets the bytes that it has located, or an error, whichever file has their name by now. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import type { IoMode } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogFileRange } from '#storage/log/reading/log-range.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { readRecordsUnblocked } from '#storage/log/reading/unblocked-read.js'
import { SimDisk } from '../support/disks/sim-disk.js'
import { StallingDisk } from '../support/disks/stalling-disk.js'
import { put, type Rig, rig, startMs, topicId } from './support.js'

const config = { cleanupPolicy: { delete: false, compact: true }, fileDeleteDelayMs: 1000 }

/** Writes a segment with one record. All records have the same key and size. */
function write(log: PartitionLog, value: string): void {
  put(log, [value], { keys: ['key'] })
  log.roll(startMs)
}

async function overwrite(log: PartitionLog, value: string, nowMs = startMs): Promise<void> {
  write(log, value)
  const plan = planCompaction(log, undefined, log.logEndOffset, nowMs)
  await compact(log, plan, { nowMs, map: new OffsetMap(1 << 16, 0.9) })
}

function locateFirst(log: PartitionLog) {
  const location = readLocation()
  log.locate(0, 1000, log.logEndOffset, true, location)
  return { location, range: new LogFileRange(log, location), bytes: log.read(0, 1000, log.logEndOffset, true)!.buffer }
}

const REUSES: Record<string, (setting: Rig) => unknown> = {
  'two compactions': async ({ log }) => {
    await overwrite(log, 'b')
    await overwrite(log, 'c')
  },
  'a compaction, the removal of its files, and another compaction': async ({ log, directory }) => {
    await overwrite(log, 'b')
    await directory.removals.removeDue(startMs + 1000)
    await overwrite(log, 'c')
  },
  'a truncation of the whole log': ({ log }) => {
    log.truncateFullyAndStartAt(0)
    write(log, 'b')
  },
  'a truncation in place': ({ log }) => {
    log.truncateTo(0)
    write(log, 'b')
  },
  'a new topic of the same name': async ({ log, directory }) => {
    directory.deleteLog(log, startMs)
    write(directory.create({ topic: 'events', partition: 0, topicId, config: log.config, nowMs: startMs }), 'b')
    await directory.removals.removeDue(startMs + 1000)
  },
}

const SYSTEMS: readonly (readonly ['posix' | 'windows', IoMode])[] = [
  ['posix', 'inline'],
  ['posix', 'queued'],
  ['windows', 'inline'],
]

for (const [system, mode] of SYSTEMS) {
  for (const [how, reuse] of Object.entries(REUSES)) {
    test(`located bytes cannot be read after ${how} (${system}, ${mode})`, async () => {
      const setting = rig(config, new SimDisk(system), startMs, mode)
      const { log } = setting
      write(log, 'a')
      const { location, range } = locateFirst(log)
      await reuse(setting)
      const [target, refusal] = [Buffer.alloc(range.length), { code: 'OFFSET_OUT_OF_RANGE' }]
      await assert.rejects(range.read(0, range.length), refusal)
      await assert.rejects(log.readIntoAsync(location, target, 0), refusal)
      assert.throws(() => log.readInto(location, target, 0), refusal)
      assert.throws(() => range.send(-1, 0), refusal)
      assert.equal(log.failure, null)
    })
  }

  test(`the removal of a replaced file spares the newer file of its name (${system}, ${mode})`, async () => {
    const { log, directory, disk } = rig(config, new SimDisk(system), startMs, mode)
    write(log, 'a')
    await overwrite(log, 'b')
    const { range, bytes } = locateFirst(log)
    await overwrite(log, 'c', startMs + 500)
    await directory.removals.removeDue(startMs + 1000)
    assert.deepEqual(await range.read(0, range.length), bytes)
    await directory.removals.removeDue(startMs + 1500)
    assert.deepEqual(
      disk.list(log.directoryPath).filter(({ name }) => name.endsWith('.deleted')),
      [],
    )
  })
}

test('a cold read returns its records although later ones are truncated during it', async t => {
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  const { log } = rig({}, disk, startMs, 'queued')
  for (const value of ['a', 'b']) put(log, [value])
  await log.whenWritten()
  const expected = log.read(0, 1000, 1, true)
  stalling.isCold = true
  const read = log.readIntoAsync.bind(log)
  const { mock } = t.mock.method(log, 'readIntoAsync', (...args: Parameters<typeof read>) => {
    const reading = read(...args)
    log.truncateTo(1)
    return reading
  })
  assert.deepEqual([await readRecordsUnblocked(log, 0, 1000, 1), mock.callCount()], [expected, 2])
})
