/** No checksum covers a batch's base offset. Recovery must not believe a wrong one, even beside other damage. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { compactFully, write } from '../../compaction/shapes.js'
import {
  BATCH_BYTES,
  batchAt,
  damageOf,
  examineAll,
  filled,
  open,
  overwrite,
  recordPath,
  recover,
  reopen,
} from '../../integrity/support.js'
import { values } from '../../support.js'
import { fileOf, follow } from '../support.js'

/** Changes the base offset of a batch that `filled` has written. */
function moveBatch(disk: SimDisk, from: number, to: number): void {
  overwrite(disk, fileOf(from - (from % 4), '.log'), (from % 4) * BATCH_BYTES, batchAt(to).subarray(0, 8))
}

test('a gap before the last batch is not believed just because it lies below the recovery point', async () => {
  const { log } = await reopen(await filled(), disk => {
    disk.remove(fileOf(12, '.log'))
    moveBatch(disk, 11, 13)
  })
  assert.equal(log.logEndOffset, 11)
})

for (const [what, nextOffset] of Object.entries({ lowered: 0, raised: 47 })) {
  test(`a gap is not confirmed by a next batch whose base offset was ${what}`, async () => {
    const { log } = await reopen(await filled(), disk => {
      moveBatch(disk, 14, 30)
      moveBatch(disk, 15, nextOffset)
    })
    assert.equal(log.logEndOffset, 14)
  })
}

test('a batch after damage does not take the offsets of the damaged batches', async () => {
  const made = open()
  follow(made.log, batchAt(0), batchAt(1))
  const zeros = Buffer.alloc(BATCH_BYTES + 8)
  const { log } = await recover(made, disk => overwrite(disk, fileOf(0, '.log'), 0, zeros), { wasKilled: true })
  assert.equal(log.logEndOffset, 0)
})

test('a batch after damage is skipped too if the next batch contradicts it', async () => {
  const { log } = await reopen(await filled(), disk => {
    overwrite(disk, fileOf(12, '.log'), 0, Buffer.alloc(2 * BATCH_BYTES))
    moveBatch(disk, 14, 13)
  })
  assert.throws(() => values(log, 13), { code: 'CORRUPT_MESSAGE' })
  assert.deepEqual(values(log, 15), ['v15'])
})

test('real gaps stay although the integrity record is lost', async () => {
  const made = open()
  const offsets = [0, 10, 20, 30, 40, 50, 60]
  follow(made.log, ...offsets.map(offset => batchAt(offset)))
  await made.log.sync()
  const { log } = await recover(made, disk => [disk.remove(recordPath), disk.remove(fileOf(0, '.index'))])
  assert.equal(values(log).length, offsets.length)
})

for (const { lastOffset, endOffset } of [
  { lastOffset: 2, endOffset: 3 },
  { lastOffset: 6, endOffset: 1 },
]) {
  test(`only the damaged batch before it can confirm the unsynced last batch (offset ${lastOffset})`, async () => {
    const made = open()
    follow(made.log, batchAt(0), batchAt(1), batchAt(2))
    const edit = (disk: SimDisk) => [moveBatch(disk, 1, 0), moveBatch(disk, 2, lastOffset)]
    const { log } = await recover(made, edit, { wasKilled: true })
    assert.equal(log.logEndOffset, endOffset)
  })
}

/** Returns what a crash leaves, if the last two of three unsynced batches are moved by `distance`. */
async function afterMove(distance: number, isOnly: boolean) {
  const made = open()
  follow(made.log, batchAt(0), batchAt(1), batchAt(2))
  const edit = (disk: SimDisk) => [1, 2].map(offset => moveBatch(disk, offset, offset + distance))
  const { log, directory } = await recover(made, edit, { isOnlyReplica: () => isOnly })
  return { end: log.logEndOffset, setAside: directory.setAside.entries.map(({ bytes }) => bytes) }
}

test('batches after a gap that the log has not recorded are set aside, even if they agree with each other', async () => {
  for (const isOnly of [false, true]) {
    for (const distance of [1, 16, 48])
      assert.deepEqual(await afterMove(distance, isOnly), { end: 1, setAside: [2 * BATCH_BYTES] })
  }
})

test('a last batch with a wrong base offset is no torn write, so it is set aside', async () => {
  const made = open()
  follow(made.log, batchAt(0), batchAt(1))
  const { log, directory } = await recover(made, disk => moveBatch(disk, 1, 4097), { wasKilled: true })
  assert.deepEqual([log.logEndOffset, directory.setAside.entries.map(({ bytes }) => bytes)], [1, [BATCH_BYTES]])
})

test('after a kill, the only replica keeps a last batch that follows zeros, if they had room for its offset', async () => {
  const endAfter = async (lastOffset: number, isOnly: boolean) => {
    const made = open()
    follow(made.log, batchAt(0), batchAt(1), batchAt(2))
    const edit = (disk: SimDisk) => {
      overwrite(disk, fileOf(0, '.log'), BATCH_BYTES, Buffer.alloc(BATCH_BYTES))
      moveBatch(disk, 2, lastOffset)
    }
    return (await recover(made, edit, { wasKilled: true, isOnlyReplica: () => isOnly })).log.logEndOffset
  }
  assert.equal(await endAfter(2, true), 3)
  assert.equal(await endAfter(2, false), 1)
  assert.equal(await endAfter(1, true), 1)
  assert.equal(await endAfter(BATCH_BYTES + 2, true), 1)
})

const ONLY_COMPACTED = { config: { cleanupPolicy: { compact: true, delete: false } }, isOnlyReplica: () => true }

/** The only replica of a compacted log, with the offsets 0 and 1 in one segment and 2 in the next. */
function rolledOnce() {
  const made = open(undefined, ONLY_COMPACTED)
  follow(made.log, batchAt(0), batchAt(1))
  made.log.roll(0)
  follow(made.log, batchAt(2))
  return made
}

const cutFirstSegment = (disk: SimDisk) => disk.open(fileOf(0, '.log')).truncate(BATCH_BYTES)

test('the only compacted replica ends where a power failure has taken the unsynced end of a segment', async () => {
  const { log } = await recover(rolledOnce(), cutFirstSegment, ONLY_COMPACTED)
  assert.deepEqual({ damage: await examineAll(log), values: values(log) }, { damage: [], values: ['v00'] })
})

for (const isCheckpointed of [true, false])
  test(`the only compacted replica keeps what follows the lost end of a synced segment, ${isCheckpointed ? 'with' : 'without'} a recovery point`, async () => {
    const made = rolledOnce()
    await made.log.sync()
    const edit = (disk: SimDisk): void => {
      cutFirstSegment(disk)
      if (!isCheckpointed) disk.remove('/data/recovery-point-offset-checkpoint')
    }
    const { log } = await recover(made, edit, ONLY_COMPACTED)
    assert.deepEqual({ damage: await examineAll(log), end: log.logEndOffset }, { damage: ['batches 1-2'], end: 3 })
  })

test('the only compacted replica keeps what follows a gap after a kill, which loses no writes', async () => {
  const { log } = await recover(rolledOnce(), cutFirstSegment, { ...ONLY_COMPACTED, wasKilled: true })
  assert.deepEqual({ damage: damageOf(log), end: log.logEndOffset }, { damage: [], end: 3 })
})

test('the only compacted replica keeps what follows a gap that begins in the synced part of a segment', async () => {
  const made = open(undefined, ONLY_COMPACTED)
  follow(made.log, batchAt(0), batchAt(1))
  await made.log.sync()
  await made.directory.checkpointRecoveryPoints()
  follow(made.log, batchAt(2))
  made.log.roll(0)
  follow(made.log, batchAt(3))
  const disk = made.disk.killed()
  cutFirstSegment(disk)
  assert.equal(open(disk, ONLY_COMPACTED).log.logEndOffset, 4)
})

test('the only compacted replica keeps a gap below its recovery point that its record does not know', async () => {
  const made = open(undefined, ONLY_COMPACTED)
  for (const pairs of [['a=kept'], ['b=old']]) write(made.log, pairs)
  made.log.roll(0)
  write(made.log, ['b=new'])
  await compactFully(made.log)
  await made.directory.checkpointRecoveryPoints()
  const disk = made.disk.killed()
  disk.remove(recordPath)
  assert.deepEqual(values(open(disk, ONLY_COMPACTED).log), ['kept', 'new'])
})

test('a power failure at any point leaves a prefix of a log that is rolled and compacted', async () => {
  for (let step = 1, isOver = false; !isOver; step++) {
    const { disk, log } = open(undefined, ONLY_COMPACTED)
    // Every second record overwrites the key `same`, so compaction removes the end of each segment.
    const written: string[] = []
    const writeSegments = (): void => {
      for (let segment = 0; segment < 3; segment++) {
        for (const key of [`key${written.length}`, 'same']) {
          written.push(String(written.length))
          write(log, [`${key}=${written.at(-1)}`])
        }
        log.roll(0)
      }
    }
    disk.failAt(step, 'crash')
    try {
      writeSegments()
      await compactFully(log, 1)
      writeSegments()
      isOver = !disk.isDead
    } catch (error) {
      if (!disk.isDead) throw error
    }
    for (let seed = 1; seed <= 3; seed++) {
      const { log: next } = open(disk.crashed(3 * step + seed), ONLY_COMPACTED)
      const found = values(next)
      // Compaction may have removed the records 1 and 3, but only if 5 is there.
      const isNeeded = (value: string) => !(found.includes('5') && ['1', '3'].includes(value))
      const prefix = written.slice(0, next.logEndOffset)
      assert.deepEqual(found.filter(isNeeded), prefix.filter(isNeeded), `step ${step}, seed ${seed}`)
    }
  }
})
