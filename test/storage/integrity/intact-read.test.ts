import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions } from '#protocol/records/batch.js'
import { readIntact } from '#storage/integrity/intact-read.js'
import type { PartitionLog } from '#storage/log/log.js'
import { baseOffsetAt } from '#storage/segment/any-batch.js'
import { batchOfSize, fileOf, follow } from '../log/support.js'
import { startMs } from '../support.js'
import { BATCH_BYTES, batchAt, examineAll, filled, flip, open, reopen, suspectsOf } from './support.js'

async function read(log: PartitionLog, from: number, to: number): Promise<string> {
  const found = await readIntact(log, from, to)
  if (found.kind !== 'intact') return `${found.kind} <${found.nextOffset}`
  return `${[...batchPositions(found.batches)].map(at => baseOffsetAt(found.batches, at))} <${found.nextOffset}`
}

test('a read returns the wanted batches of one segment, and says which offsets the log lacks', async () => {
  const made = await filled()
  const { log } = made
  assert.deepEqual(
    [await read(log, 5, 7), await read(log, 6, 99), await read(log, 15, 99)],
    ['5,6 <7', '6,7 <8', '15 <16'],
  )
  log.advanceStart(4)
  log.deleteOldSegments(startMs, 16)
  assert.deepEqual([await read(log, 3, 9), await read(log, 16, 20), suspectsOf(made)], ['absent <4', 'absent <20', []])
})

test('damage is found, or skipped once it is known', async () => {
  const made = await reopen(await filled(), disk => flip(disk, fileOf(4, '.log'), 2 * BATCH_BYTES - 2))
  const all = async () => [await read(made.log, 4, 8), await read(made.log, 5, 8)]
  assert.deepEqual([await all(), suspectsOf(made)], [['4 <5', 'damaged <6'], [4]])
  await examineAll(made.log)
  suspectsOf(made)
  assert.deepEqual([await all(), await read(made.log, 6, 8), suspectsOf(made)], [['4 <5', 'damaged <6'], '6,7 <8', []])
  const last = await reopen(await filled(), disk => flip(disk, fileOf(4, '.log'), 4 * BATCH_BYTES - 2))
  assert.deepEqual([await read(last.log, 6, 8), await read(last.log, 7, 8)], ['6 <7', 'damaged <8'])
})

test('a gap counts as read', async () => {
  const { log } = open()
  follow(log, batchAt(0), batchAt(5), batchAt(6))
  assert.deepEqual([await read(log, 1, 3), await read(log, 0, 5), await read(log, 1, 6)], [' <3', '0 <5', '5 <6'])
})

test('a read ends after about one MiB', async () => {
  const { log } = open()
  follow(log, ...[0, 1, 2].map(baseOffset => batchOfSize(2 ** 19, { baseOffset, partitionLeaderEpoch: 0 })))
  assert.equal(await read(log, 0, 9), '0,1 <2')
})

test('a batch with a wrong leader epoch is read only if the caller has another proof', async () => {
  const { log, disk } = await filled()
  flip(disk, fileOf(4, '.log'), 15, 2)
  assert.equal((await readIntact(log, 4, 5)).kind, 'damaged')
  assert.equal((await readIntact(log, 4, 5, true)).kind, 'intact')
})
