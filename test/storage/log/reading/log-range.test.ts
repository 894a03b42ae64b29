import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogFileRange } from '#storage/log/reading/log-range.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { put, rig, startMs } from '../../support.js'
import { offline, segmentsOf } from '../support.js'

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

test('a range is sent and read from the page cache at the right position, if the file can do that', () => {
  const { log, range: whole, bytes } = located()
  assert.deepEqual([whole.send(9, 0), whole.readCached(0, 1)], [0, null])
  const { file } = log.state.active
  let cachedBytes = Infinity
  const sent: number[][] = []
  file.sendCached = (...call) => sent.push(call)
  file.readCached = (target, at, length, position) => file.readInto(target, at, Math.min(length, cachedBytes), position)
  const location = readLocation()
  log.locate(1, 1000, 2, true, location)
  const [range, half] = [new LogFileRange(log, location), bytes.length / 2]

  assert.deepEqual([range.send(9, 5), sent], [1, [[9, half + 5, half - 5]]])
  assert.deepEqual(range.readCached(5, 20), bytes.subarray(half + 5, half + 25))
  cachedBytes = 19
  assert.equal(range.readCached(5, 20), null)
})

test('a range of a deleted segment does not open its file to send or read cached bytes', async () => {
  const { log, device } = await segmentsOf([0, 0])
  const location = readLocation()
  log.locate(0, 1000, 2, true, location)
  const range = new LogFileRange(log, location)
  log.deleteOldSegments(Infinity, 1)
  const before = device.openFiles
  assert.deepEqual([range.send(9, 0), range.readCached(0, 1), device.openFiles], [0, null, before])
})

test('a range fails if its log is closed before or during a read, or if the file is too short', async () => {
  const { log, device } = await segmentsOf([0])
  const location = readLocation()
  log.locate(0, 1000, 1, true, location)
  const range = new LogFileRange(log, location)
  await assert.rejects(range.read(1, range.length), offline)
  device.before(/read/, () => log.release())
  await assert.rejects(range.read(0, 1), { code: 'OFFSET_OUT_OF_RANGE' })
  await assert.rejects(range.read(0, 1), { code: 'OFFSET_OUT_OF_RANGE' })
  assert.deepEqual(device.openFiles, [])
})
