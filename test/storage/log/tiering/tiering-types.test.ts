/** A tiered log: its start offset and epochs, local retention, and truncation. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { planRetention } from '#storage/log/retention.js'
import { repairSnapshots } from '#storage/log/tiering/segment-copy.js'
import { configOf, put, type Rig, restarted, rig, startMs, values } from '../../support.js'
import { tiered } from '../../tiered-support.js'
import { epochsOf } from '../support.js'

const epochsPath = '/data/events-0/leader-epoch-checkpoint'
const hourMs = 3_600_000
const allLocal = tiered({ localRetentionBytes: 0 })

/** Segments at 0, 2, 4 and 6 with the epochs 0 to 3. The last is active. */
async function filled(changes: Partial<LogConfig>, timestamp = startMs): Promise<Rig> {
  const now = rig(changes)
  for (let epoch = 0; epoch < 4; epoch++) {
    now.log.roll(startMs)
    for (const value of [2 * epoch, 2 * epoch + 1]) put(now.log, [`${value}`], { timestamp }, epoch)
  }
  await now.log.sync()
  return now
}

/** The offsets 0 to 3 are only remote. */
async function halfRemote(): Promise<Rig> {
  const now = await filled(allLocal)
  now.log.noteUploaded(3)
  now.log.deleteOldSegments(startMs, 8)
  return now
}

const bounds = (log: PartitionLog): number[] => [log.logStartOffset, log.localStartOffset, log.logEndOffset]

test('local retention deletes only segments that are copied completely, and keeps the log start', async () => {
  const { log } = await filled(allLocal)
  assert.deepEqual(log.deleteOldSegments(startMs, 8), [])
  log.noteUploaded(4)
  const deleted = log.deleteOldSegments(startMs, 8).map(({ baseOffset, reason }) => `${baseOffset} ${reason}`)
  assert.deepEqual(deleted, ['0 local.retention.bytes', '2 local.retention.bytes'])
  assert.deepEqual([bounds(log), epochsOf(log)], [[0, 4, 8], '0@0 1@2 2@4 3@6'])
  assert.deepEqual(values(log, 4), ['4', '5', '6', '7'])
  assert.throws(() => log.read(3, 100, 8, true), { code: 'OFFSET_OUT_OF_RANGE' })
})

test('the total retention deletes nothing that is not copied, but the log start offset does', async () => {
  const { log } = await filled(tiered({ localRetentionMs: 1 }, { retentionMs: 1, retentionBytes: 0 }))
  assert.deepEqual(log.deleteOldSegments(startMs + hourMs, 8), [])
  log.advanceStart(3)
  assert.equal(log.deleteOldSegments(startMs + hourMs, 8).length, 1)
  assert.deepEqual(bounds(log), [3, 3, 8])
})

test('an active segment that is past the local retention is rolled, and deleted after its copy', async () => {
  const { log } = await filled(
    tiered({ localRetentionMs: hourMs }, { cleanupPolicy: { delete: false, compact: false } }),
  )
  log.noteUploaded(5)
  log.deleteOldSegments(startMs + hourMs, 8)
  assert.deepEqual([bounds(log), log.activeBaseOffset], [[0, 0, 8], 6])
  log.deleteOldSegments(startMs + 2 * hourMs, 8)
  assert.deepEqual([bounds(log), log.activeBaseOffset], [[0, 6, 8], 8])
  log.noteUploaded(7)
  await log.sync()
  log.deleteOldSegments(startMs + 2 * hourMs, 8)
  assert.deepEqual([bounds(log), log.segmentCount], [[0, 8, 8], 1])
})

test('a copied segment stays until the start of the next one is on the device', async () => {
  const { log, disk } = await halfRemote()
  const release = disk.holdSyncs()
  log.roll(startMs)
  log.noteUploaded(7)
  put(log, ['8'], {}, 3)
  log.roll(startMs)
  log.noteUploaded(8)
  log.deleteOldSegments(startMs, 9)
  assert.deepEqual([log.localStartOffset, planRetention(log.state, startMs, 9).needsSync], [6, true])
  release()
  await log.sync()
  log.deleteOldSegments(startMs, 9)
  assert.equal(log.localStartOffset, 9)
})

for (const damage of ['empty', 'missing']) {
  test(`a copied segment stays until the ${damage} producer snapshot behind it is rebuilt`, async () => {
    const before = rig(allLocal)
    put(before.log, ['0'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    before.log.roll(startMs)
    await before.log.sync()
    const path = before.log.state.snapshots.pathOf(1)
    if (damage === 'empty') before.disk.writeFile(path, Buffer.alloc(0))
    else before.disk.remove(path)
    const { log, disk } = rig(allLocal, before.disk.killed())
    log.noteUploaded(0)
    await log.sync()
    assert.deepEqual(log.deleteOldSegments(startMs, 1), [])
    await repairSnapshots(log.state, () => assert.fail())
    await log.sync()
    assert.equal(log.deleteOldSegments(startMs, 1).length, 1)
    assert.equal(rig(allLocal, disk.killed()).log.activeProducers()[0]?.producerId, 7)
  })
}

test('timestamps in the future do not keep copied segments', async () => {
  const { log } = await filled(tiered({ localRetentionMs: hourMs }), startMs + 1000 * hourMs)
  log.noteUploaded(5)
  assert.equal(log.deleteOldSegments(startMs + hourMs, 8).length, 0)
  assert.equal(log.deleteOldSegments(startMs + 2 * hourMs, 8).length, 3)
})

test('with copying disabled, local segments follow the total retention and move the log start', async () => {
  const { log } = await halfRemote()
  const disabled = { localRetentionBytes: 0, isCopyDisabled: true }
  log.updateConfig(configOf(tiered(disabled)))
  log.noteUploaded(5)
  log.deleteOldSegments(startMs, 8)
  assert.deepEqual(bounds(log), [0, 4, 8])
  log.updateConfig(configOf(tiered(disabled, { retentionMs: 1 })))
  log.deleteOldSegments(startMs + hourMs, 8)
  assert.deepEqual(bounds(log), [8, 8, 8])
})

test('loading does not raise the start, with or without a checkpoint', async () => {
  const now = await halfRemote()
  const killed = rig(allLocal, now.disk.killed())
  assert.deepEqual([bounds(killed.log), epochsOf(killed.log)], [[0, 4, 8], '0@0 1@2 2@4 3@6'])
  assert.equal(killed.log.highestRemoteOffset, -1)
  killed.log.advanceStart(3)
  const { log } = await restarted(killed, allLocal)
  assert.deepEqual([bounds(log), epochsOf(log)], [[3, 4, 8], '1@3 2@4 3@6'])
})

test('the start is in the checkpoint even if it is that of the first segment', async () => {
  const now = await halfRemote()
  now.log.advanceStart(4)
  assert.deepEqual(bounds((await restarted(now, allLocal)).log), [4, 4, 8])
})

test('turning tiering off raises the start to the local one, which stays if it is turned on again', async () => {
  const { log, directory, disk } = await halfRemote()
  await log.sync()
  log.updateConfig(configOf())
  assert.deepEqual([bounds(log), epochsOf(log), log.highestRemoteOffset], [[4, 4, 8], '2@4 3@6', -1])
  await directory.checkpointLogStartOffsets()
  assert.deepEqual(bounds(rig(allLocal, disk.crashed(1)).log), [4, 4, 8])
})

test('a log whose tiering was turned off while the broker was down starts at its first segment', async () => {
  assert.deepEqual(bounds((await restarted(await halfRemote())).log), [4, 4, 8])
})

for (const content of ['garbage', '0\n0\n', null]) {
  test(`epochs that are lost (${JSON.stringify(content)}) are rebuilt, and those of the remote part can be added`, async () => {
    const old = await halfRemote()
    await old.directory.close(1, () => 8)
    if (content === null) old.disk.remove(epochsPath)
    else old.disk.replaceFile(epochsPath, Buffer.from(content))
    const { log, disk, restored } = rig(allLocal, old.disk)
    assert.deepEqual([bounds(log), epochsOf(log), restored], [[0, 4, 8], '2@4 3@6', [epochsPath]])
    log.prependEpochs([
      [0, 0],
      [2, 3],
      [5, 4],
    ])
    assert.equal(epochsOf(rig(allLocal, disk.crashed(1)).log), '0@0 2@3 3@6')
  })
}

test('a truncation of the local part keeps the remote part, and lowers the highest remote offset', async () => {
  const { log } = await halfRemote()
  log.noteUploaded(7)
  log.truncateTo(4)
  assert.deepEqual([bounds(log), epochsOf(log), log.highestRemoteOffset], [[0, 4, 4], '0@0 1@2', 3])
})

test('a truncation into the remote part empties the log without raising its start', async () => {
  const { log } = await halfRemote()
  log.advanceStart(1)
  log.truncateTo(3)
  assert.deepEqual([bounds(log), epochsOf(log), log.highestRemoteOffset], [[1, 1, 1], '', -1])
})

test('epochs that were being synced do not replace those of a restart', async () => {
  const source = await halfRemote()
  const { log, disk } = rig(allLocal)
  put(log, ['a'], {}, 9)
  const release = disk.holdSyncs()
  const syncing = log.state.epochFile.sync()
  log.restartAt(await source.log.localBeginning())
  release()
  await syncing
  assert.equal(disk.readFile(epochsPath).toString(), '0\n2\n0 0\n1 2\n')
})

test('epochs that were written without a sync before the log was tiered are synced before its segments go', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { log, disk } = await filled({})
    log.truncateTo(6)
    log.updateConfig(configOf(allLocal))
    log.noteUploaded(3)
    log.deleteOldSegments(startMs, 6)
    disk.syncDirectory(log.directoryPath)
    assert.equal(epochsOf(rig(allLocal, disk.crashed(seed)).log), '0@0 1@2 2@4')
  }
})
