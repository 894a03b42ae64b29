import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { findLostEnd, lostBytesOf, skipLostEnd, skipLostFiles } from '#storage/integrity/lost-files.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf, inTransaction } from '../log/support.js'
import { marker, put, startMs } from '../support.js'
import { BATCH_BYTES, damageOf, examineAll, filled, flip, listed, open, overwrite, reopen } from './support.js'

async function without(...baseOffsets: number[]) {
  return reopen(await filled(), disk => {
    for (const offset of baseOffsets) disk.remove(fileOf(offset, '.log'))
  })
}

test('the lost beginning ends at the first file that exists, but all lost bytes count', async () => {
  const { log } = await without(0, 8)
  assert.deepEqual({ end: findLostEnd(log), bytes: lostBytesOf(log) }, { end: 4, bytes: 8 * BATCH_BYTES })
})

test('a file that exists is never skipped', async () => {
  const { log } = await without(0, 8)
  assert.throws(() => skipLostFiles(log, 5), /has files below offset 5/)
  assert.equal(log.logStartOffset, 0)
})

test('skipped files are no damage at the next start', async () => {
  const made = await without(0, 4)
  skipLostFiles(made.log, 8)
  assert.deepEqual([made.log.logStartOffset, listed(made.disk)], [8, [8]])
  const { log } = await reopen(made)
  assert.deepEqual({ start: log.logStartOffset, damage: damageOf(log) }, { start: 8, damage: [] })
})

async function isSkipped(log: PartitionLog, index: number): Promise<boolean> {
  return (await skipLostEnd(log, log.state.segments[index]!, null)).length > 0
}

/** Segment 0 has one record, segment 1 has three, and segment 4 the marker of the transaction that begins at `begin`. */
async function isSelfContained(begin: number, edit: (disk: SimDisk) => unknown): Promise<boolean> {
  const made = open()
  for (let offset = 0; offset < 4; offset++) {
    if (offset === 1) made.log.roll(startMs)
    put(made.log, [`v0${offset}`], offset === begin ? inTransaction(7) : {})
  }
  made.log.roll(startMs)
  marker(made.log, 'COMMIT', 7)
  await made.log.sync()
  const { log } = await reopen(made, edit)
  await examineAll(log)
  return isSkipped(log, 1)
}

const remove = (disk: SimDisk) => disk.remove(fileOf(1, '.log'))
const cutInThird = (disk: SimDisk) => disk.open(fileOf(1, '.log')).truncate(2 * BATCH_BYTES + 20)

test('a lost file may be skipped unless a transaction was open before it', async () => {
  assert.equal(await isSelfContained(2, remove), true)
  assert.equal(await isSelfContained(0, remove), false)
})

test('the end of a cut file may be skipped unless a transaction began in the part that is left', async () => {
  assert.equal(await isSelfContained(3, cutInThird), true)
  assert.equal(await isSelfContained(2, cutInThird), false)
})

test('damaged bytes are never skipped, because somebody may still read them', async () => {
  const flipIn = (count: number) => (disk: SimDisk) => flip(disk, fileOf(1, '.log'), count * BATCH_BYTES - 2)
  assert.equal(await isSelfContained(-1, flipIn(3)), false)
  assert.equal(await isSelfContained(-1, disk => [flipIn(1)(disk), cutInThird(disk)]), false)
})

test('the removal of skipped files needs a sync of the folder', async () => {
  const { log } = await without(0)
  log.state.snapshots.remove(offset => offset < 4)
  await log.sync()
  skipLostFiles(log, 4)
  assert.equal(log.state.folder.areNamesDirty, true)
})

test('a deleted file that is still open counts as lost bytes, but as gone only if none of it can be read', async () => {
  const endOf = async (...zeroed: number[]) => {
    const { log, disk } = await filled()
    await examineAll(log)
    log.read(0, 1000, 16, true)
    for (const index of zeroed) overwrite(disk, fileOf(0, '.log'), index * BATCH_BYTES, Buffer.alloc(BATCH_BYTES))
    disk.remove(fileOf(0, '.log'))
    await examineAll(log)
    assert.equal(lostBytesOf(log), 4 * BATCH_BYTES)
    return [findLostEnd(log), await isSkipped(log, 0)]
  }
  assert.deepEqual(
    [await endOf(), await endOf(0), await endOf(3), await endOf(0, 1, 2, 3)],
    [
      [0, false],
      [0, false],
      [0, false],
      [4, true],
    ],
  )
})

test('the end of a cut file may be skipped if its transactions have ended before the cut', async () => {
  const made = open()
  put(made.log, ['before'], inTransaction(7))
  made.log.roll(startMs)
  put(made.log, ['inside'], inTransaction(8))
  for (const producerId of [7, 8]) marker(made.log, 'COMMIT', producerId)
  const end = made.log.state.active.size
  put(made.log, ['lost'])
  made.log.roll(startMs)
  await made.log.sync()
  const { log } = await reopen(made, disk => disk.open(fileOf(1, '.log')).truncate(end))
  await examineAll(log)
  assert.equal(await isSkipped(log, 1), true)
})

test('a producer goes on after its last batch was lost with a segment', async () => {
  const made = open()
  const sent = (baseSequence: number) => ({ producerId: 7, producerEpoch: 0, baseSequence })
  for (const sequence of [0, 1]) {
    put(made.log, ['value'], sent(sequence))
    made.log.roll(startMs)
  }
  put(made.log, ['of another producer'])
  await made.log.sync()
  const { log } = await reopen(made, remove)
  await examineAll(log)
  assert.equal(await isSkipped(log, 1), true)
  await rebuildDerived(log, log.state.segments[1]!)
  put(log, ['next'], sent(2))
  assert.equal(log.logEndOffset, 4)
})

/** Cuts segment 4 to `size` bytes, and skips its lost end. */
async function skipCut(size: number, keptAtMs: number | null, isRunning = false) {
  const cut = (disk: SimDisk) => disk.corrupt(fileOf(4, '.log'), disk.readFile(fileOf(4, '.log')).subarray(0, size))
  const made = isRunning ? await filled() : await reopen(await filled(), cut)
  if (isRunning) cut(made.disk)
  await examineAll(made.log)
  const skipped = await skipLostEnd(made.log, made.log.state.segments[1]!, keptAtMs)
  await made.directory.setAside.refresh()
  const keptBytes = made.directory.setAside.entries.map(({ bytes }) => bytes)
  return { made, outcome: { fromOffset: skipped[0]?.fromOffset, keptBytes } }
}

test('the rest of a cut batch is set aside if there is room', async () => {
  assert.deepEqual((await skipCut(BATCH_BYTES + 30, startMs)).outcome, { fromOffset: 5, keptBytes: [30] })
  assert.deepEqual((await skipCut(BATCH_BYTES + 30, null)).outcome, { fromOffset: 5, keptBytes: [] })
})

test('a cut between two batches leaves nothing to set aside', async () => {
  assert.deepEqual((await skipCut(BATCH_BYTES, startMs)).outcome, { fromOffset: 5, keptBytes: [] })
})

test('the end of a file that is cut while the node runs is skipped too', async () => {
  assert.equal((await skipCut(BATCH_BYTES + 30, null, true)).outcome.fromOffset, 5)
})

test('a skipped end is no damage after a power failure, and needs no new indexes', async () => {
  const { made } = await skipCut(2 * BATCH_BYTES + 30, null)
  await rebuildDerived(made.log, made.log.state.segments[1]!)
  assert.deepEqual({ damage: await examineAll(made.log), restored: made.restored }, { damage: [], restored: [] })
  await made.log.sync()
  for (let seed = 0; seed < 4; seed++) assert.deepEqual(await examineAll(open(made.disk.crashed(seed)).log), [])
})

test('a cut file is not skipped if its last whole batch is damaged', async () => {
  const flipInSecond = (disk: SimDisk) => flip(disk, fileOf(1, '.log'), 2 * BATCH_BYTES - 2)
  assert.equal(await isSelfContained(-1, disk => [flipInSecond(disk), cutInThird(disk)]), false)
})

test('nothing is skipped if the damage changes while the batches are read', async () => {
  const { log } = await without(4)
  await examineAll(log)
  const segment = log.state.segments[1]!
  const skipping = isSkipped(log, 1)
  segment.changeDamage('examine', [...segment.damage])
  assert.equal(await skipping, false)
})

test('an empty segment whose records were skipped earlier is no lost beginning', async () => {
  const { log } = await without(0)
  await examineAll(log)
  assert.equal(await isSkipped(log, 0), true)
  assert.equal(findLostEnd(log), 0)
})
