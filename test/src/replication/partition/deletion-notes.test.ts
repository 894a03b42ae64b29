import assert from 'node:assert/strict'
import { test } from 'node:test'
import { adoptNotes, deletionNotesFor, hasMissedTombstones } from '#src/replication/partition/deletion-notes.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { filled, flip } from '../../../storage/integrity/support.js'
import { rig } from '../../../storage/support.js'
import { ALL, DamagedCluster } from '../../repair/support.js'

const notes = (purgedBelow: number, cleanedBelow = purgedBelow) => ({
  deletedBelow: 0,
  purgedBelow,
  cleanedBelow,
  gapsEnd: 0,
  thinnedBelow: cleanedBelow,
})

test('only a follower that is behind a deletion gets notes', async () => {
  const { log } = await filled()
  log.advanceStart(2)
  log.state.integrity.notePurged(9)
  const sent = { deletedBelow: 2, purgedBelow: 9, cleanedBelow: 9, gapsEnd: 0, thinnedBelow: 9 }
  const at = (fetchOffset: number, start: number) => deletionNotesFor({ log } as Partition, fetchOffset, start)
  assert.deepEqual([at(9, 2), at(8, 2), at(9, 1)], [null, sent, sent])
  new LogRepair(log).noteGap(11)
  assert.deepEqual([at(11, 2), at(10, 2)], [null, { ...sent, gapsEnd: 11 }])
  assert.equal(deletionNotesFor({ log: rig().log } as Partition, 0, -1), null)
})

test('a follower has missed a tombstone that was purged at its log end or later, if it has older records', async () => {
  const partition = { log: (await filled()).log, copiedCleanedBelow: 0 } as Partition
  assert.equal(hasMissedTombstones(partition, notes(16), 0), false)
  assert.equal(hasMissedTombstones(partition, notes(17), 15), true)
  assert.equal(hasMissedTombstones(partition, notes(17), 16), false)
})

test('a follower that copies a compacted log misses no tombstone that this compaction had passed', async () => {
  const noteCopying = (copiedCleanedBelow: number): void => void Object.assign(partition, { copiedCleanedBelow })
  const partition = { log: (await filled()).log, copiedCleanedBelow: 0, noteCopying } as Partition
  adoptNotes(partition, notes(20, 30), 16)
  adoptNotes(partition, notes(25, 40), 0)
  assert.equal(hasMissedTombstones(partition, notes(30), 0), false)
  assert.equal(hasMissedTombstones(partition, notes(31), 0), true)

  const restarted = { log: partition.log, copiedCleanedBelow: 0 } as Partition
  assert.equal(hasMissedTombstones(restarted, notes(25), 0), false)
  assert.equal(hasMissedTombstones(restarted, notes(26), 0), true)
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
