import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogFileRange } from '#storage/log/log-range.js'
import { readLocation } from '#storage/log/reader.js'
import { put, rig, startMs } from '../support.js'

function located(options: Parameters<typeof rig>[0] = {}) {
  const { log, directory } = rig(options)
  put(log, ['a'])
  put(log, ['b'])
  const location = readLocation()
  log.locate(0, 1000, 2, true, location)
  return { log, directory, range: new LogFileRange(log, location), bytes: log.read(0, 1000, 2, true)!.buffer }
}

test('a range fails after a truncation, also if the log has grown again or a read has begun', async () => {
  const { log, range, bytes } = located()
  assert.deepEqual(await range.read(5, 20), bytes.subarray(5, 25))
  const reading = range.read(0, 20)
  log.truncateTo(1)
  put(log, ['c', 'd'])
  await assert.rejects(reading, /truncated/)
  assert.throws(() => range.send(-1, 0), /truncated/)
  assert.throws(() => range.readCached(0, 1), /truncated/)
})

test('a range of a deleted segment is read until its file is removed, and the directory stays online', async () => {
  const { log, directory, range, bytes } = located({ segmentBytes: 100, retentionBytes: 0, fileDeleteDelayMs: 1000 })
  log.deleteOldSegments(startMs, 2)
  assert.deepEqual(await range.read(0, range.length), bytes)
  await directory.removals.removeDue(startMs + 1000)
  await assert.rejects(range.read(0, 1), /deleted while it was read/)
  assert.equal(log.failure, null)
})
