/** Retention and lookups by time in a log whose damage stays. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogConfig } from '#storage/log/log-config.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf } from '../log/support.js'
import { put, startMs } from '../support.js'
import { tiered } from '../tiered-support.js'
import { BATCH_BYTES, corrupt, examineAll, filled, overwrite, reopen, suspectsOf } from './support.js'

const FILE_MS = startMs + 500

/** Returns a log whose segment 12 to 15 has lost these batches while it was active. A record of 1000 ms follows. */
async function withZeros(offsets: readonly number[], config: Partial<LogConfig> = {}) {
  const made = await filled({ config: { ...config, retentionMs: 0 } })
  const { log, disk } = made
  for (const offset of offsets)
    overwrite(disk, fileOf(12, '.log'), (offset - 12) * BATCH_BYTES, Buffer.alloc(BATCH_BYTES))
  disk.modifiedTime = () => FILE_MS
  await examineAll(log)
  put(log, ['later'], { timestamp: startMs + 1000 })
  const startAt = (ms: number): number => {
    log.deleteOldSegments(startMs + ms, log.logEndOffset)
    return log.logStartOffset
  }
  return { ...made, startAt }
}

test('a damaged segment expires with its last batch, if that is intact', async () => {
  const { startAt } = await withZeros([12, 14])
  assert.deepEqual([15, 16, 1000, 1001].map(startAt), [12, 16, 16, 17])
})

test('a segment whose last batch is damaged expires with its file, or with a later intact record', async () => {
  assert.deepEqual([500, 501].map((await withZeros([15])).startAt), [12, 16])
  const { startAt, disk } = await withZeros([15])
  disk.modifiedTime = () => 0
  assert.deepEqual([14, 15].map(startAt), [12, 16])
})

test('a segment without an intact batch expires with the next one', async () => {
  assert.deepEqual([1000, 1001].map((await withZeros([12, 13, 14, 15])).startAt), [12, 17])
})

test('if no record follows it, only a log without other replicas goes by the date of its file', async t => {
  const { log, disk, startAt } = await withZeros([12, 13, 14, 15])
  log.truncateTo(16)
  disk.modifiedTime = () => 0
  assert.equal(startAt(1000), 12)
  t.mock.getter(log.state.integrity, 'isOnlyReplica', () => true)
  assert.equal(startAt(1000), 16)
})

test('after a restart, a damaged segment expires once it is examined', async () => {
  const { log } = await reopen(await withZeros([13]))
  log.deleteOldSegments(Number.MAX_SAFE_INTEGER, 17)
  assert.equal(log.logStartOffset, 12)
  await examineAll(log)
  log.deleteOldSegments(startMs + 16, 17)
  assert.equal(log.logStartOffset, 16)
})

test('a damaged timestamp that nobody has found yet does not make a segment expire early', async () => {
  const zeroTimestamp = (disk: SimDisk) => overwrite(disk, fileOf(12, '.log'), 3 * BATCH_BYTES + 35, Buffer.alloc(8))
  const made = await reopen(await filled({ config: { retentionMs: 0 } }), zeroTimestamp)
  const { log, disk } = made
  disk.modifiedTime = () => FILE_MS
  log.deleteOldSegments(startMs + 15, 16)
  assert.deepEqual([log.logStartOffset, suspectsOf(made)], [12, [12]])
  log.roll(startMs)
  await log.sync()
  log.deleteOldSegments(startMs + 15, 16)
  assert.equal(log.logStartOffset, 12)
  log.deleteOldSegments(FILE_MS + 1, 16)
  assert.equal(log.logStartOffset, 16)
})

test('the damaged first segment of a tiered log expires without an upload, but no intact one does', async () => {
  const { log, startAt } = await withZeros([13], tiered({}))
  assert.equal(startAt(2000), 0)
  log.advanceStart(12)
  assert.deepEqual([15, 2000].map(startAt), [12, 16])
})

test('the damaged first segment of a tiered log stays while the object store has earlier records', async () => {
  const { log, startAt } = await withZeros([13], tiered({ localRetentionMs: 0 }))
  log.noteUploaded(11)
  await log.sync()
  assert.deepEqual([startAt(2000), startAt(2000), log.localStartOffset], [0, 0, 12])
})

test('a lookup by time fails only if its record may be a damaged one', async () => {
  const found = async (damaged: readonly number[], times: readonly number[], logStartOffset = 0) => {
    const { log } = await withZeros(damaged)
    log.advanceStart(logStartOffset)
    const find = (ms: number) =>
      log.offsetForTime(startMs + ms, Infinity).then(
        one => one?.offset,
        error => error.code,
      )
    return Promise.all(times.map(find))
  }
  const { code } = corrupt
  assert.deepEqual(await found([13], [11, 12, 13, 14, 15, 16]), [11, 12, code, code, 15, 16])
  assert.deepEqual(await found([15], [14, 15, 501]), [14, code, 16])
  assert.deepEqual(await found([13], [0], 14), [14])
})

test('the intact batches of a damaged segment stay readable if its indexes are deleted too', async () => {
  const { log, disk } = await withZeros([13])
  for (const suffix of ['.index', '.timeindex']) disk.remove(fileOf(12, suffix))
  log.state.segments[3]!.close()
  await examineAll(log)
  assert.deepEqual([disk.exists(fileOf(12, '.index')), disk.exists(fileOf(12, '.timeindex'))], [true, true])
  assert.equal((await log.offsetForTime(startMs + 15, Infinity))?.offset, 15)
})
