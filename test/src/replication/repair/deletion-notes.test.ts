import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Reader } from '#protocol/reader.js'
import type { Partition } from '#src/replication/partition/partition.js'
import {
  checkPurged,
  DELETION_NOTES_BYTES,
  deletionNotesFor,
  readDeletionNotes,
  writeDeletionNotes,
} from '#src/replication/repair/deletion-notes.js'
import { damageOf, filled, flip } from '../../../storage/integrity/support.js'
import { rig, startMs } from '../../../storage/support.js'
import { ALL, DamagedCluster } from './support.js'

const notes = (purgedBelow: number, cleanedBelow = purgedBelow) => ({
  deletedBelow: 0,
  purgedBelow,
  cleanedBelow,
  gapsEnd: 0,
})

test('the notes survive their encoding, also with fields of a later version', () => {
  const buffer = Buffer.alloc(DELETION_NOTES_BYTES + 3)
  const sent = { deletedBelow: 2 ** 40, purgedBelow: 2, cleanedBelow: 3, gapsEnd: 4 }
  assert.equal(writeDeletionNotes(buffer, 0, sent), DELETION_NOTES_BYTES)
  const reader = new Reader(buffer)
  assert.deepEqual([reader.unsignedVarint(), readDeletionNotes(reader, reader.unsignedVarint() + 3)], [30_000, sent])
  reader.finish()
})

test('only a follower that is behind a deletion gets notes', async () => {
  const { log } = await filled()
  log.advanceStart(2)
  log.state.integrity.notePurged(9)
  const sent = { deletedBelow: 2, purgedBelow: 9, cleanedBelow: 9, gapsEnd: 0 }
  const at = (fetchOffset: number, start: number) => deletionNotesFor({ log } as Partition, fetchOffset, start)
  assert.deepEqual([at(9, 2), at(8, 2), at(9, 1)], [null, sent, sent])
  log.noteGap(11)
  assert.deepEqual([at(11, 2), at(10, 2)], [null, { ...sent, gapsEnd: 11 }])
  assert.equal(deletionNotesFor({ log: rig().log } as Partition, 0, -1), null)
})

test('a follower doubts its records only if it can have missed the tombstone of one', async () => {
  const check = async (sent: ReturnType<typeof notes> | null, copiedCleanedBelow = 0, leaderStart = 0) => {
    const { log } = await filled()
    const partition = { log, copiedCleanedBelow } as Partition
    checkPurged(partition, sent, leaderStart, startMs)
    return [damageOf(log).length, partition.copiedCleanedBelow, log.state.integrity.purgedBelow]
  }
  assert.deepEqual(
    [await check(null, 5), await check(notes(16), 5)],
    [
      [0, 0, 0],
      [0, 0, 0],
    ],
  )
  assert.deepEqual(await check(notes(17, 30), 16), [4, 30, 17])
  assert.deepEqual(await check(notes(17, 30), 17), [0, 17, 17])
  assert.deepEqual(await check(notes(17, 30), 0, 16), [0, 30, 17])
})

test('a replica that was away while a tombstone came and went does not bring the key back', async t => {
  const config = { 'cleanup.policy': 'compact', 'delete.retention.ms': '0', 'min.cleanable.dirty.ratio': '0' }
  const c = await DamagedCluster.start(t, config, { 'log.cleaner.backoff.ms': '500' })
  await c.restart(2, async () => {
    for (const value of [null, 'x', 'y']) {
      await c.produce(value, value ?? 'b')
      c.roll([1, 3])
      await c.cluster.clock.advance(2000)
    }
    assert.equal(c.log(1).state.integrity.purgedBelow, 13)
  })
  await c.cluster.until(() => c.lines(2, /^replacing the older/).length > 0 && c.status(2).damagedCount === 0)
  await c.cluster.until(() => c.cluster.state('t') === '1: 1,2,3')
  assert.deepEqual(c.values(2), [...ALL.toSpliced(1, 1), 'x', 'y'])
  assert.deepEqual([c.repairs(2), c.lines(2, /found damage/), c.partition(2).hasMissedTombstones], [[], [], false])
})

test('a follower refuses a gap that its leader does not account for, and the leader repairs its last batch', async t => {
  const c = await DamagedCluster.start(t, { 'cleanup.policy': 'compact' })
  await c.restart(3, async () => {
    await c.produce('v12', 'm')
    flip(c.node(1).disk, c.fileOf(8), 4 * c.batchBytes + 6, 4)
  })
  await c.whenRepaired(1)
  await c.cluster.until(() => c.log(3).logEndOffset === 13)
  assert.deepEqual([c.repairs(1), c.values(3), c.log(3).state.integrity.gapsBelow], [['12 from 2'], [...ALL, 'v12'], 0])
})

test('a follower keeps no last batch with a damaged leader epoch, and has its leader repair it', async t => {
  for (const [at, mask] of [
    [12, 0x80],
    [15, 1],
  ] as const) {
    const c = await DamagedCluster.start(t, {}, {}, [1, 2, 3])
    await c.restart(1, () => {})
    await c.cluster.until(() => c.cluster.partition('t').isr.length === 3)
    await c.restart(2, () => {})
    await c.cluster.until(() => c.cluster.partition('t').isr.length === 3)
    const { leader } = c.cluster.partition('t')
    await c.produce('v12', 'm')
    await c.restart(2, async () => {
      await c.produce('v13', 'n')
      flip(c.node(leader).disk, c.fileOf(8), 5 * c.batchBytes + at, mask)
    })
    await c.whenRepaired(leader)
    await c.cluster.until(() => c.log(2).logEndOffset === 14)
    await c.scrub(1, 2, 3)
    assert.deepEqual([c.repairs(2), c.log(2).epochEntries()], [[], c.log(leader).epochEntries()])
  }
})

test('a follower sets records aside that its leader has dropped without a reason, but not after DeleteRecords', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.retention.check.interval.ms': '500' })
  const setAside = async () => {
    await c.produce('x')
    await c.cluster.clock.advance(1500)
    return [c.log(2).logStartOffset, c.partition(2).directory.setAside.entries.length]
  }
  c.partition(1).deleteRecords(4)
  assert.deepEqual(await setAside(), [4, 0])
  c.log(1).advanceStart(8, 0)
  assert.deepEqual(await setAside(), [8, 1])
})
