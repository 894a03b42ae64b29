import assert from 'node:assert/strict'
import { test } from 'node:test'
import { HeldSlice } from '#storage/log/held-slice.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { readLocation } from '#storage/log/reader.js'
import { put } from '../support.js'
import type { Watched } from './support.js'
import { segmentsOf } from './support.js'

function locate(log: PartitionLog, offset: number): ReadLocation {
  const location = readLocation()
  assert.ok(log.locate(offset, 1000, Infinity, true, location))
  return location
}

test('a held slice serves one read of its range, without the disk', async () => {
  const { log, device } = await segmentsOf([0])
  const [slice, location] = [new HeldSlice(1000), locate(log, 0)]
  const expected = log.read(0, 1000, 1, true)!.buffer
  assert.deepEqual([slice.isEmpty, slice.bytes], [true, null])
  slice.fill(log, { ...location, length: 500 })
  assert.deepEqual([slice.isEmpty, slice.bytes], [false, expected])

  device.takeReads()
  const target = Buffer.alloc(5 + expected.length)
  assert.equal(slice.take(location, target, 5), true)
  assert.deepEqual([target.subarray(5), device.takeReads()], [expected, []])
  assert.deepEqual([slice.take(location, target, 5), slice.take(readLocation(), target, 5)], [false, false])
})

test('a held slice serves no other segment, position or longer range, and nothing after a truncation', async () => {
  const { log } = await segmentsOf([0, 0])
  const [slice, target] = [new HeldSlice(50), Buffer.alloc(1000)]
  const location = { ...locate(log, 1), length: 50 }
  slice.fill(log, locate(log, 1))
  for (const other of [{ segment: log.state.segments[0]! }, { position: 1 }, { length: 51 }]) {
    assert.equal(slice.take({ ...location, ...other }, target, 0), false, Object.keys(other)[0])
  }
  log.truncateTo(1)
  put(log, ['other'])
  assert.equal(slice.take({ ...locate(log, 1), length: 50 }, target, 0), false)
})

test('a fill that cannot read its range leaves the slice empty, and opens no file', async () => {
  const cases: Record<string, (made: Watched, location: ReadLocation) => unknown> = {
    'no segment': (_, location) => (location.segment = null),
    'the end of the segment': (_, location) => (location.position = location.length),
    'a closed log': ({ log }) => log.release(),
    'a deleted segment': ({ log }) => log.deleteOldSegments(Infinity, 1),
    'a file that is too short': ({ log }) => log.state.segments[0]!.file.truncate(10),
  }
  for (const [what, change] of Object.entries(cases)) {
    const made = await segmentsOf([0, 0])
    const [slice, location] = [new HeldSlice(1000), locate(made.log, 0)]
    slice.fill(made.log, location)
    change(made, location)
    const before = made.device.openFiles
    slice.fill(made.log, location)
    assert.deepEqual([slice.isEmpty, made.device.openFiles], [true, before], what)
  }
})
