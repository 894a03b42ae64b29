import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import { fileOf } from '../log/support.js'
import { startMs } from '../support.js'
import { tiered } from '../tiered-support.js'
import { BATCH_BYTES, batchAt, corrupt, examineAll, filled, flip } from './support.js'

const NEWEST_MS = startMs + 3

/** Returns a tiered log on a disk of which this share is used. */
async function onDisk(config: Parameters<typeof tiered>[0], usedShare = 0.8) {
  const made = await filled({ config: tiered(config) })
  made.disk.space = () => ({ totalBytes: 1000, usableBytes: 1000 * (1 - usedShare) })
  return made
}

/** Returns a log whose first segment is known to be damaged. Twelve batches follow that segment. */
async function damaged(localRetentionMs: number, localRetentionBytes: number, usedShare?: number) {
  const { log, disk } = await onDisk({ localRetentionMs, localRetentionBytes }, usedShare)
  flip(disk, fileOf(0, '.log'), BATCH_BYTES - 2, 3)
  await examineAll(log)
  return log
}

test('a damaged segment is not uploaded while it may still be repaired', async () => {
  await assert.rejects(prepareUpload(await damaged(0, 0), 0), corrupt)
})

test('a segment beyond repair is uploaded once it is older than the local retention', async () => {
  const log = await damaged(0, -1)
  await assert.rejects(prepareUpload(log, 0, NEWEST_MS), corrupt)
  assert.equal((await prepareUpload(log, 0, NEWEST_MS + 1)).isDamaged, true)
})

test('a segment beyond repair is uploaded once the later ones fill the local retention', async () => {
  await assert.rejects(prepareUpload(await damaged(-1, 12 * BATCH_BYTES + 1), 0, NEWEST_MS + 9), corrupt)
  assert.equal((await prepareUpload(await damaged(-1, 12 * BATCH_BYTES), 0, NEWEST_MS)).isDamaged, true)
})

test('a segment beyond repair waits for an operator while the disk has room', async () => {
  await assert.rejects(prepareUpload(await damaged(0, 0, 0.7), 0, NEWEST_MS + 1), corrupt)
})

test('a segment that went bad while it was active gets a snapshot and a timestamp for its upload', async () => {
  const { log, disk } = await onDisk({ localRetentionBytes: 0 })
  flip(disk, fileOf(12, '.log'), BATCH_BYTES - 2, 3)
  await examineAll(log)
  log.roll(startMs)
  const { largestTimestamp } = await prepareUpload(log, 12, startMs)
  assert.equal(largestTimestamp, startMs + 15)
})

test('new damage in a log that is beyond repair is found before the upload', async () => {
  const { log, disk } = await filled({ config: tiered({ localRetentionBytes: 0 }) })
  flip(disk, fileOf(0, '.log'), BATCH_BYTES - 2)
  await assert.rejects(prepareUpload(log, 0, startMs), corrupt)
})

test('an upload is not confirmed if its segment was damaged and repaired meanwhile', async () => {
  const { log, disk } = await filled({ config: tiered({}) })
  const upload = await prepareUpload(log, 0)
  flip(disk, fileOf(0, '.log'), BATCH_BYTES - 2)
  await upload.read(0, Buffer.alloc(BATCH_BYTES))

  await examineAll(log)
  const repair = new SegmentRewrite(log, log.state.segments.slice(0, 1), startMs)
  await repair.add([0, 1, 2, 3].map(offset => batchAt(offset)))
  await repair.finish({ kind: 'precaution', reason: 'a flipped bit', timeMs: startMs }, 0)
  repair.discard()
  await assert.rejects(upload.confirm(), { name: 'LogError', code: 'OFFSET_OUT_OF_RANGE' })
})
