import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findLostEnd, lostBytesOf, skipLostFiles } from '#storage/integrity/lost-files.js'
import { fileOf } from '../log/support.js'
import { BATCH_BYTES, damageOf, filled, listed, reopen } from './support.js'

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
  assert.deepEqual(listed(made.disk), [8])
  const { log } = await reopen(made)
  assert.deepEqual({ start: log.logStartOffset, damage: damageOf(log) }, { start: 8, damage: [] })
})
