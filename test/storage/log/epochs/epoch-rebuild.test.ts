import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import {
  BATCH_BYTES,
  batchAt,
  damageOf,
  examineAll,
  open,
  overwrite,
  reopen,
  suspectsOf,
} from '../../integrity/support.js'
import { startMs } from '../../support.js'
import { fileOf, folder, follow } from '../support.js'

/** Writes one batch for each epoch, two in a segment. Then changes the epoch of one, and removes the epoch file. */
async function rebuilt(epochs: number[], damage?: { offset: number; epoch: number }) {
  const made = open()
  for (const [offset, epoch] of epochs.entries()) {
    if (offset % 2 === 0) made.log.roll(startMs)
    follow(made.log, batchAt(offset, epoch))
  }
  await made.log.sync()
  const edit = (disk: SimDisk): void => {
    disk.remove(`${folder}/leader-epoch-checkpoint`)
    if (damage === undefined) return
    const { offset, epoch } = damage
    overwrite(disk, fileOf(offset - (offset % 2), '.log'), (offset % 2) * BATCH_BYTES + 15, Uint8Array.of(epoch))
  }
  const again = await reopen(made, edit)
  return { ...again, epochs: again.log.epochEntries().map(([epoch, start]) => `${epoch} from ${start}`) }
}

test('intact batches give their epochs, even if each has its own', async () => {
  const { epochs, log } = await rebuilt([0, 1, 2, 2, 5])
  assert.deepEqual(
    { epochs, damage: damageOf(log) },
    { epochs: ['0 from 0', '1 from 1', '2 from 2', '5 from 4'], damage: [] },
  )
})

test('an epoch that the next batch contradicts is left out, so that its batch counts as damaged', async () => {
  const { epochs, log } = await rebuilt([0, 0, 0, 2, 2], { offset: 1, epoch: 1 })
  assert.deepEqual(epochs, ['0 from 0', '2 from 3'])
  assert.deepEqual(await examineAll(log), ['batches 1-2'])
})

test('if the first batch of an epoch claims a later one, the epoch still begins with it', async () => {
  assert.deepEqual((await rebuilt([0, 0, 2, 2, 2], { offset: 2, epoch: 6 })).epochs, ['0 from 0', '2 from 2'])
})

test('a batch whose epoch has fallen takes no epoch with it that has several batches or an earlier witness', async () => {
  assert.deepEqual((await rebuilt([1, 3, 3, 3, 3], { offset: 3, epoch: 1 })).epochs, ['1 from 0', '3 from 1'])
  assert.deepEqual((await rebuilt([1, 3, 3, 3, 3], { offset: 2, epoch: 0 })).epochs, ['1 from 0', '3 from 1'])
})

test('a wrong epoch that fits its neighbours is found by the digest, before anybody copies its batch', async () => {
  const made = await rebuilt([0, 0, 2, 2, 2], { offset: 1, epoch: 2 })
  assert.deepEqual(
    { damage: damageOf(made.log), suspects: suspectsOf(made) },
    { damage: ['unexamined 0-2'], suspects: [0] },
  )
  assert.deepEqual(damageOf((await reopen(made)).log), ['unexamined 0-2'])
})

test('an examination rebuilds an epoch history that several batches contradict', async () => {
  const { log } = await rebuilt([0, 0, 2, 2, 2])
  log.state.epochs.restore([[0, 0]])
  assert.deepEqual(await examineAll(log), [])
  assert.deepEqual(log.epochEntries(), [
    [0, 0],
    [2, 2],
  ])
})
