import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { batchAt, damageOf, examineAll, filled, flip, listed, open, recover, reopen } from '../../integrity/support.js'
import { put, type Rig, startMs } from '../../support.js'
import { basesOf, fileOf } from '../support.js'

const COMPACTED = { config: { cleanupPolicy: { compact: true, delete: false }, segmentBytes: 2000 } }

/** Writes segments of four batches, and removes the checkpoint that would hide them. */
const putBack =
  (...baseOffsets: number[]) =>
  (disk: SimDisk) => {
    for (const base of baseOffsets)
      disk.writeFile(fileOf(base, '.log'), Buffer.concat([0, 1, 2, 3].map(index => batchAt(base + index))))
    disk.remove('/data/log-start-offset-checkpoint')
  }

function outcomeOf({ log, directory }: Rig) {
  const setAside = directory.setAside.entries.map(({ startOffset, endOffset }) => ({ startOffset, endOffset }))
  return { segments: basesOf(log), setAside }
}

/** Returns a log whose segments 0, 4 and 8 have expired. A client has deleted the records below `deletedBelow`. */
async function expired(deletedBelow = 0): Promise<Rig> {
  const made = await filled({ config: { retentionMs: 100 } })
  made.log.advanceStart(deletedBelow, deletedBelow)
  made.log.deleteOldSegments(startMs + 113, 16)
  await made.log.sync()
  assert.deepEqual(basesOf(made.log), [12])
  return made
}

test('segments that are rescued from retention count again', async () => {
  const made = await reopen(await expired(), putBack(4, 8))
  assert.deepEqual(outcomeOf(made), { segments: [4, 8, 12], setAside: [] })
  assert.deepEqual({ start: made.log.logStartOffset, damage: await examineAll(made.log) }, { start: 4, damage: [] })
  await made.log.sync()
  assert.deepEqual(listed(made.disk), [4, 8])
})

test('segments can be rescued after a kill too', async () => {
  const made = await recover(await expired(), putBack(0, 4, 8), { wasKilled: true })
  assert.deepEqual(outcomeOf(made), { segments: [0, 4, 8, 12], setAside: [] })
})

test('segments that come back after a power failure count again, as in Kafka', async () => {
  assert.deepEqual(outcomeOf(await recover(await expired(), putBack(4, 8))), { segments: [4, 8, 12], setAside: [] })
})

test('a rescued segment before a gap is set aside', async () => {
  const made = await reopen(await expired(), putBack(0, 8))
  assert.deepEqual(outcomeOf(made), { segments: [8, 12], setAside: [{ startOffset: 0, endOffset: null }] })
  assert.equal(made.disk.exists(fileOf(0, '.log')), false)
})

test('a rescue also takes back a deletion that the record notes', async () => {
  assert.equal((await reopen(await expired(12), putBack(4, 8))).log.logStartOffset, 4)
})

test('segments below the checkpointed start offset are deleted again, as in Kafka', async () => {
  const made = await reopen(await expired(13), disk => disk.writeFile(fileOf(11, '.log'), batchAt(11)))
  assert.deepEqual(outcomeOf(made), { segments: [12], setAside: [] })
})

/**
 * Returns a log whose segments 0, 4 and 8 are merged into the first. Its last batch has offset 7, and the next segment
 * begins at 12.
 */
async function merged(): Promise<Rig> {
  const made = open(undefined, COMPACTED)
  for (let offset = 0; offset < 16; offset++) {
    if (offset % 4 === 0) made.log.roll(startMs)
    put(made.log, [offset < 12 ? 'value' : 'x'.repeat(400)], { keys: [`key ${Math.min(offset, 8)}`] })
  }
  made.log.roll(startMs)
  await made.log.sync()
  const plan = planCompaction(made.log, 0, 16, startMs)
  await compact(made.log, plan, { nowMs: startMs, map: new OffsetMap(4096, 0.9), pace: async () => {} })
  assert.deepEqual(basesOf(made.log), [0, 12, 16])
  return made
}

test('an old segment beside the one into which compaction has merged it is set aside, and nothing is damaged', async () => {
  const made = await reopen(await merged(), putBack(4))
  assert.deepEqual(outcomeOf(made), { segments: [0, 12, 16], setAside: [{ startOffset: 4, endOffset: null }] })
  assert.deepEqual(await examineAll(made.log), [])
})

test('an old segment stays if the merged one does not have its digest', async () => {
  const made = await reopen(await merged(), disk => [putBack(4)(disk), flip(disk, fileOf(0, '.log'), 15)])
  assert.deepEqual(outcomeOf(made), { segments: [0, 4, 12, 16], setAside: [] })
})

test('if old segments have replaced a merged one, all of its offsets count as damaged', async () => {
  const { log } = await reopen(await merged(), putBack(0, 4))
  assert.deepEqual(damageOf(log), ['unexamined 0-4', 'outdated 4-12'])
})

test('an old segment beyond the last merged batch is set aside too, but only after a clean shutdown', async () => {
  const alone = { isOnlyReplica: () => true }
  assert.deepEqual(basesOf((await reopen(await merged(), putBack(4, 8), alone)).log), [0, 12, 16])
  assert.deepEqual(basesOf((await recover(await merged(), putBack(4, 8))).log), [0, 8, 12, 16])
})

test('an unlisted segment stays if no other segment reaches into it', async () => {
  assert.deepEqual(basesOf((await reopen(await merged(), putBack(8))).log), [0, 8, 12, 16])
})
