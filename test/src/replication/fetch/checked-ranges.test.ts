import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CheckedRanges } from '#src/replication/fetch/checked-ranges.js'
import { FRESH_MS } from '#src/replication/fetch/fresh-records.js'
import type { Clock } from '#src/runtime/ports.js'
import { readLocation } from '#storage/log/reader.js'
import { BATCH_BYTES, batchAt, filled, flip } from '../../../storage/integrity/support.js'
import { fileOf } from '../../../storage/log/support.js'

const SOCKET = 9
const TWO_BATCHES = Buffer.concat([batchAt(0), batchAt(1)])

/** A log whose first segment can be sent from the page cache, and a location of two and a half batches in it. */
async function setting() {
  const { log, disk } = await filled()
  const world = { now: 0, isCached: true, reads: 0 }
  const { file } = log.state.segments[0]!
  const readInto = file.readInto.bind(file)
  file.readInto = (...range) => {
    world.reads++
    return readInto(...range)
  }
  file.readCached = (...range) => (world.isCached ? file.readInto(...range) : 0)
  file.sendCached = (_socket, _position, length) => (world.isCached ? length : 0)
  const ranges = new CheckedRanges({ now: () => world.now } as Clock)
  const locate = (offset = 0, maxBytes = Math.floor(2.5 * BATCH_BYTES)) => {
    const location = readLocation()
    log.locate(offset, maxBytes, log.logEndOffset, true, location)
    return location
  }
  const check = (location = locate()) => ranges.check(log, location)
  return { log, world, locate, check, damage: (at: number) => flip(disk, fileOf(0, '.log'), at, 1) }
}

test('a range has only whole batches, and is sent without another read', async () => {
  const { world, check } = await setting()
  const range = check()!
  world.reads = 0
  assert.deepEqual([range.length, range.send(SOCKET, 5), world.reads], [2 * BATCH_BYTES, 2 * BATCH_BYTES - 5, 0])
  assert.deepEqual(range.readCached(5, 20), TWO_BATCHES.subarray(5, 25))
})

test('a damaged batch leaves the location to the check of a copy', async () => {
  const { check, damage } = await setting()
  damage(2 * BATCH_BYTES - 3)
  assert.equal(check(), null)
})

test('consumers share a fresh check of the same bytes, and of no others', async () => {
  const { world, locate, check } = await setting()
  const range = check()
  world.now = FRESH_MS
  assert.equal(check(), range)
  assert.equal(check(locate(0, 3 * BATCH_BYTES))!.length, 3 * BATCH_BYTES)
  assert.deepEqual(await check(locate(1, 3 * BATCH_BYTES))!.read(0, 1), Buffer.concat([1, 2, 3].map(at => batchAt(at))))
  assert.deepEqual(await check(locate(0, 1))!.read(0, 1), batchAt(0))
  assert.deepEqual(await check(locate(4, 1))!.read(0, 1), batchAt(4))
})

test('damage after a check is found by the next fetch once the check is no longer fresh', async () => {
  const { world, check, damage } = await setting()
  check()
  damage(BATCH_BYTES - 3)
  world.now = FRESH_MS + 1
  assert.equal(check(), null)
})

test('a range that has waited for a slow consumer is checked once more, and then sent from its file', async () => {
  const { world, check } = await setting()
  const range = check()!
  Object.assign(world, { now: FRESH_MS + 1, reads: 0 })
  assert.deepEqual([range.send(SOCKET, 0), range.send(SOCKET, 10)], [range.length, range.length - 10])
  assert.equal(world.reads, 1)
})

test('a range that has left the page cache is read whole, and its rest is sent from that copy', async () => {
  const { world, check } = await setting()
  const range = check()!
  world.isCached = false
  assert.deepEqual([range.send(SOCKET, 10), range.readCached(10, 1)], [0, null])
  assert.deepEqual(await range.read(10, 1), TWO_BATCHES.subarray(10))
})

for (const [field, at] of [
  ['base offset', BATCH_BYTES + 7],
  ['leader epoch', BATCH_BYTES + 15],
  ['record', 2 * BATCH_BYTES - 3],
] as const) {
  test(`a ${field} that changes while the range waits is never sent`, async () => {
    const { world, check, damage } = await setting()
    const range = check()!
    damage(at)
    world.now = FRESH_MS + 1
    assert.deepEqual([range.send(SOCKET, 0), range.readCached(0, 1)], [0, null])
    await assert.rejects(range.read(0, 1), /have changed on the disk/)
  })

  test(`a ${field} that comes back damaged from the disk is sent to no consumer that shares the check`, async () => {
    const { world, check, damage } = await setting()
    const range = check()!
    world.isCached = false
    damage(at)
    await assert.rejects(range.read(0, 1), /have changed on the disk/)
    world.isCached = true
    assert.equal(range.send(SOCKET, 0), 0)
  })
}
