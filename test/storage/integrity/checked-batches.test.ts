import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkBatches, readChecked, suspectOffset } from '#storage/integrity/checked-batches.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf } from '../log/support.js'
import { BATCH_BYTES, batchAt, corrupt, filled, flip, overwrite, reopen, suspectsOf } from './support.js'

const at = (...offsets: number[]) => Buffer.concat(offsets.map(offset => batchAt(offset)))
const inEpochs = (...epochs: number[]) => Buffer.concat(epochs.map((epoch, offset) => batchAt(offset, epoch)))
const count = (records: Buffer, epochMax?: number) => checkBatches(records, epochMax) / BATCH_BYTES

test('the check stops at a cut batch, at a later epoch, and at a gap that no successor confirms', () => {
  assert.deepEqual([count(at(5, 6, 7)), count(at(5, 6).subarray(0, -1)), count(Buffer.alloc(0))], [3, 1, 0])
  assert.deepEqual([count(inEpochs(1, 2, 3), 2), count(inEpochs(3), 2)], [2, 0])
  assert.deepEqual([count(at(5, 9)), count(at(5, 9, 10)), count(at(9))], [1, 3, 1])
  const followedBy = (bytes: number) => count(at(5, 9, 10).subarray(0, 2 * BATCH_BYTES + bytes))
  assert.deepEqual([followedBy(11), followedBy(12)], [1, 2])
})

test('a wrong checksum, length, offset or epoch is refused', () => {
  const changed = (position: number, byte: number) => at(5, 6).fill(byte, position, position + 1)
  const wrong = [
    changed(70, 7),
    changed(8, 0x80),
    at(5, 5),
    at(9, 6),
    at(5, 9, 7),
    at(5, 4).subarray(0, BATCH_BYTES + 12),
  ]
  for (const records of [...wrong, inEpochs(0, 4, 0), inEpochs(2, 1, 2), inEpochs(1, 4, 2)]) {
    assert.throws(() => checkBatches(records), corrupt)
  }
  // These epochs are valid. Old Kafka versions have written logs in which the leader epoch drops and stays lower.
  for (const epochs of [
    [4, 1, 1],
    [4, 4, 1],
    [1, 2, 3],
    [1, 1, 2],
    [-1, 4, 2],
    [1, 1, 4],
  ])
    assert.equal(count(inEpochs(...epochs)), 3)
})

test('a checked read reports its segments as suspects instead of returning damage', async () => {
  for (const mode of ['inline', 'queued'] as const) {
    const made = await reopen(await filled(), disk => flip(disk, fileOf(4, '.log'), 2 * BATCH_BYTES - 2), { mode })
    assert.deepEqual((await readChecked(made.log, 0, 1.5 * BATCH_BYTES))?.buffer, batchAt(0))
    assert.deepEqual([await readChecked(made.log, 16, 1000), suspectsOf(made)], [null, []])
    await assert.rejects(async () => readChecked(made.log, 4, 1000), corrupt)
    assert.deepEqual(suspectsOf(made), [4, 8])
    suspectOffset(made.log, -1)
    assert.deepEqual(suspectsOf(made), [0, 4])
  }
})

test('a checked read refuses a last batch whose base offset or leader epoch has changed', async () => {
  for (const [at, mask] of [
    [6, 1],
    [12, 0x80],
    [15, 1],
  ] as const) {
    const made = await filled()
    flip(made.disk, fileOf(12, '.log'), 3 * BATCH_BYTES + at, mask)
    await assert.rejects(async () => readChecked(made.log, 15, 1000), corrupt)
    assert.deepEqual(suspectsOf(made), [12])
  }
})

test('a checked read refuses a file that holds the batches of an earlier segment', async () => {
  const made = await filled()
  // After this read, the log knows the position of offset 4 without looking at the file.
  await readChecked(made.log, 4, BATCH_BYTES)
  overwrite(made.disk, fileOf(4, '.log'), 0, made.disk.readFile(fileOf(0, '.log')))
  await assert.rejects(async () => readChecked(made.log, 4, 1000), /an earlier batch is in its place/)
  assert.deepEqual(suspectsOf(made), [4, 8])
})

test('a checked read loads the leader epochs, if nobody has needed them yet', async () => {
  const edit = (disk: SimDisk) => flip(disk, fileOf(4, '.log'), 3 * BATCH_BYTES + 15)
  const { log } = await reopen(await filled(), edit, { mode: 'queued' })
  assert.equal(log.areEpochsLoaded, false)
  await assert.rejects(async () => readChecked(log, 7, 1000), /it has a wrong leader epoch/)
})

test('a checked read fails if the leader epochs cannot be loaded', async t => {
  const { log } = await reopen(await filled(), undefined, { mode: 'queued' })
  t.mock.method(log, 'prepareEpochs', () => Promise.reject(new Error('cannot load')))
  await assert.rejects(async () => readChecked(log, 7, 1000), /cannot load/)
})
