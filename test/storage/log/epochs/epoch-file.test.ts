import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ColdRead } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { put, startMs } from '../../support.js'
import { tiered } from '../../tiered-support.js'
import type { Watched } from '../support.js'
import {
  epochsOf,
  folder,
  follow,
  legacyMessage,
  loadFolder,
  offline,
  reopened,
  segmentFiles,
  segmentsOf,
  watched,
  withFiles,
} from '../support.js'

const path = `${folder}/leader-epoch-checkpoint`
const removeEpochs = (disk: SimDisk) => disk.remove(path)

test('the epochs are durable after a store or a sync, but not after a plain write', async () => {
  const { log, device } = await reopened(await segmentsOf([1]))
  const { epochFile } = log.state
  const replace = 'replace leader-epoch-checkpoint'
  for (const [what, run, changes, isDurable] of [
    ['a sync before the first use', () => epochFile.sync(), [], true],
    ['the first use', () => log.latestEpoch, [], true],
    ['a sync without a change', () => epochFile.sync(), [], true],
    ['a write', () => epochFile.write(), [replace], false],
    ['a store', () => epochFile.store(), ['sync leader-epoch-checkpoint.tmp', replace, 'sync folder'], true],
    ['a new epoch', () => log.assignEpoch(2), [], false],
    ['a sync', () => epochFile.sync(), ['sync leader-epoch-checkpoint.async.tmp', replace, 'sync folder'], true],
  ] as const) {
    await run()
    assert.deepEqual([device.takeChanges(), epochFile.isDurable], [changes, isDurable], what)
  }
})

test('a tiered log syncs each write of its epochs', async () => {
  const { log, device } = await segmentsOf([1], tiered())
  log.assignEpoch(2)
  log.state.epochFile.write()
  assert.deepEqual([device.takeChanges().at(-1), log.state.epochFile.isDurable], ['sync folder', true])
})

test('a sync of the epochs that a store overtakes leaves the newer epochs durable', async () => {
  const { log, device, disk } = await segmentsOf([1])
  const { epochFile } = log.state
  const release = device.hold('leader-epoch-checkpoint.async.tmp')
  log.assignEpoch(2)
  const syncing = epochFile.sync()
  log.assignEpoch(3)
  epochFile.store()
  release()
  await syncing
  assert.deepEqual([disk.readFile(path).toString(), epochFile.isDurable], ['0\n2\n1 0\n3 1\n', true])
})

test('epochs outside of the log are dropped when the file is read', async () => {
  const old = await segmentsOf([1, 2, 3])
  old.log.advanceStart(1)
  const { log, restored } = await reopened(old, 'inline', disk => {
    disk.writeFile(path, Buffer.from('0\n4\n1 0\n2 1\n3 2\n4 3\n'))
  })
  assert.deepEqual([epochsOf(log), restored], ['2@1 3@2', []])
})

test('a disk error while the epochs are read is not mistaken for damage', async () => {
  const { log, device, restored } = await reopened(await segmentsOf([1]))
  device.fail(/read leader-epoch/)
  assert.throws(() => log.latestEpoch, offline)
  assert.deepEqual(restored, [])
})

test('a missing epoch file is a loss only if the log has remote records or batches with an epoch', async () => {
  const rollAfterGap = (log: PartitionLog) => {
    follow(log, { baseOffset: 9 })
    log.truncateTo(5)
    log.roll(startMs)
  }
  const cases: [string, (log: PartitionLog) => unknown, boolean][] = [
    ['no records', () => {}, false],
    ['only old messages', log => follow(log, legacyMessage(0)), false],
    ['only deleted records', log => log.advanceStart(put(log, ['a']) + 1), false],
    ['only remote records', log => log.truncateFullyAndStartAt(5, 0), true],
    [
      'remote records and an old message',
      log => [log.truncateFullyAndStartAt(5, 0), follow(log, legacyMessage(5))],
      true,
    ],
    ['only a gap', rollAfterGap, false],
    ['a batch before a gap', log => [put(log, ['a']), log.roll(startMs), rollAfterGap(log)], true],
    ['a batch of epoch 0', log => put(log, ['a']), true],
    ['a batch before an empty segment', log => [put(log, ['a']), log.roll(startMs)], true],
  ]
  for (const [what, fill, isLost] of cases) {
    const old = watched(tiered())
    fill(old.log)
    const { log, restored } = await reopened(old, 'inline', removeEpochs)
    log.epochEntries()
    assert.deepEqual([restored, log.state.isModified], [isLost ? [path] : [], isLost], what)
  }
})

test('rebuilt epochs start at the log start, and ignore a batch whose epoch goes back', async () => {
  for (const mode of ['inline', 'queued'] as const) {
    const old = await segmentsOf([1, 2, 2, 4, 3])
    old.log.advanceStart(2)
    const { log, restored } = await reopened(old, mode, removeEpochs)
    await log.prepareEpochs()
    assert.deepEqual([epochsOf(log), restored, log.state.isModified], ['2@2 4@3', [path], true], mode)
  }
})

/**
 * Rebuilds the leader epoch file in the background.
 * Calls `change` when the scan reaches the second of three segments.
 */
async function rebuiltDuring(change: (log: PartitionLog) => unknown): Promise<Watched> {
  const made = await reopened(await segmentsOf([1, 2, 3]), 'queued', disk => disk.writeFile(path, Buffer.from('bad')))
  const { log, device } = made
  await log.io.read(() => log.io.disk.readFile(path))
  device.before(/read 1.log/, () => change(log))
  try {
    log.io.withoutWaiting(() => log.latestEpoch)
  } catch (error) {
    await (error as ColdRead).load()
  }
  return made
}

test('a rebuild off the event loop follows a log start that moves meanwhile', async () => {
  const { log } = await rebuiltDuring(log => log.advanceStart(1))
  assert.deepEqual([log.state.epochFile.isLoaded, epochsOf(log)], [true, '2@1 3@2'])
})

test('a rebuild off the event loop is dropped if the log is closed, truncated or loses a segment', async () => {
  const changes: Record<string, (log: PartitionLog) => unknown> = {
    closed: log => log.release(),
    truncated: log => log.state.noteTruncation(3),
    deleted: log => log.deleteOldSegments(Infinity, 2),
  }
  for (const [what, change] of Object.entries(changes)) {
    const { log, restored } = await rebuiltDuring(change)
    assert.deepEqual([log.state.epochFile.isLoaded, restored], [false, []], what)
  }
})

test('a rebuild off the event loop does not replace epochs that were loaded meanwhile', async () => {
  const { log, restored } = await rebuiltDuring(log => log.assignEpoch(7))
  assert.deepEqual([epochsOf(log), restored], ['1@0 2@1 3@2 7@3', [path]])
})

test('recovery notices that the epochs below the checked segments are lost', () => {
  const files = { ...segmentFiles(0, legacyMessage(0), 1), ...segmentFiles(2, 2), ...segmentFiles(3, 3) }
  const { log, restored } = loadFolder(withFiles(files), { recoveryPoint: 3 })
  assert.deepEqual([epochsOf(log), restored], ['0@1', [path]])
})
