import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import { ColdRead } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { append, batchOf, put, records, restarted, rig, startMs } from '../../support.js'
import type { Watched } from '../support.js'
import { batchOfSize, diskError, follow, offline, reopened, segmentsOf, takeOffline, watched } from '../support.js'

/** Offsets that the batches of a read cover, and whether the last one is cut. */
function covered(buffer: Buffer | undefined): { first: number; last: number; isCut: boolean } | null {
  if (buffer === undefined) return null
  let end = 0
  let last = -1
  for (const position of batch.batchPositions(buffer)) {
    last = batch.lastOffset(buffer, position)
    end = position + batch.sizeInBytes(buffer, position)
  }
  return { first: batch.baseOffset(buffer, 0), last, isCut: end < buffer.length }
}

test('a read begins with the batch that holds the offset', () => {
  const { log } = rig({ indexIntervalBytes: 100 })
  for (let index = 0; index < 40; index++) put(log, ['a', 'b', 'c'])
  for (const offset of [0, 1, 2, 3, 59, 60, 61, 118, 119]) {
    const result = log.read(offset, 10_000, 120, true)
    assert.equal(result?.firstBatchOffset, offset - (offset % 3))
    assert.deepEqual(covered(result?.buffer), { first: offset - (offset % 3), last: 119, isCut: false })
  }
  assert.equal(log.read(120, 10_000, 120, true), null)
})

test('offsets outside of the log are out of range', () => {
  const { log } = rig()
  put(log, ['a', 'b', 'c'])
  log.advanceStart(1)
  for (const offset of [0, 4]) {
    assert.throws(() => log.read(offset, 1000, 100, true), { name: 'LogError', code: 'OFFSET_OUT_OF_RANGE' })
  }
  assert.equal(log.read(3, 1000, 100, true), null)
  assert.equal(log.read(1, 1000, 100, true)?.firstBatchOffset, 0)
})

test('a read ends at the limit, with whole batches', () => {
  const { log } = rig({ indexIntervalBytes: 100 })
  for (let index = 0; index < 60; index++) put(log, ['a', 'b'])
  for (const limit of [2, 10, 90, 100, 118, 120]) {
    const found = covered(log.read(0, 100_000, limit, true)?.buffer)
    assert.deepEqual(found, { first: 0, last: limit - 1, isCut: false })
  }
  assert.equal(covered(log.read(100, 100_000, 105, true)?.buffer)?.last, 103, 'a limit within a batch leaves it out')
  assert.equal(log.read(100, 100_000, 100, true), null)
  assert.equal(log.read(110, 100_000, 100, true), null)
})

test('the offset behind a read is not before its end, and not far behind it', () => {
  const { log } = rig({ indexIntervalBytes: 100, segmentBytes: 1000 })
  for (let index = 0; index < 60; index++) put(log, ['a', 'b'])
  const location = readLocation()
  for (const from of [0, 1, 17, 30, 90, 117]) {
    for (const bytes of [1, 100, 450, 100_000]) {
      assert.ok(log.locate(from, bytes, 120, true, location))
      const buffer = Buffer.alloc(location.length)
      log.readInto(location, buffer, 0)
      const { last } = covered(buffer)!
      const behind = log.offsetBehind(location)
      assert.ok(behind > last && behind <= last + 8, `${behind} is behind ${last}`)
    }
  }
})

test('bytes are limited, but for the first batch if need be', () => {
  const { log } = rig()
  const size = batchOf({ values: ['abc'] }).length
  for (let index = 0; index < 4; index++) put(log, ['abc'])
  assert.equal(log.read(0, size + 10, 4, false)?.buffer.length, size + 10)
  assert.equal(log.read(0, 10, 4, true)?.buffer.length, size)
  assert.equal(log.read(0, 10, 4, false)?.buffer.length, 10)
  assert.equal(log.read(0, 0, 4, false), null)
  assert.equal(log.read(0, 0, 4, true)?.buffer.length, size)
})

test('reads go on over segments and over gaps', () => {
  const { log } = rig({ segmentBytes: 200 })
  for (const baseOffset of [0, 5, 6, 20, 21, 40]) append(log, batchOf({ baseOffset }), { origin: 'replication' })
  assert.deepEqual(
    records(log).map(record => record.offset),
    [0, 5, 6, 20, 21, 40],
  )
  assert.equal(log.read(7, 1000, 41, true)?.firstBatchOffset, 20)
  assert.equal(log.read(22, 1000, 41, true)?.firstBatchOffset, 40)
  assert.equal(log.read(22, 1000, 40, true), null)
})

test('what was appended lately is located without reading the file, and found recent', async () => {
  let now = rig({ segmentBytes: 100_000 })
  for (let index = 0; index < 30; index++) put(now.log, ['a', 'b'])
  const location = readLocation()
  const read = () => assert.fail('the file was read')
  const { file } = now.log.state.active
  const { readInto } = file
  file.readInto = read
  for (const offset of [30, 31, 45, 59]) {
    assert.equal(now.log.locate(offset, 1000, 60, true, location), true)
    assert.equal(location.firstBatchOffset, offset - (offset % 2))
    assert.equal(now.log.isCached(location), true)
  }
  assert.equal(now.log.locate(40, 1000, 50, true, location), true)
  file.readInto = readInto
  const target = Buffer.alloc(1000)
  assert.equal(now.log.readInto(location, target, 10), location.length)
  assert.equal(batch.baseOffset(target, 10), 40)
  assert.equal(await now.log.readIntoAsync(location, target, 0), location.length)
  assert.equal(batch.baseOffset(target, 0), 40)
  now = await restarted(now)
  assert.equal(now.log.locate(40, 1000, 60, true, location), true)
  assert.equal(now.log.isCached(location), false, 'another process wrote it')
})

for (const [where, startOffset] of Object.entries({ at: 6, inside: 7 })) {
  test(`a lowered base offset of a recent batch is found if the log starts ${where} that batch`, () => {
    const { log } = rig()
    for (let index = 0; index < 4; index++) put(log, ['a', 'b', 'c'])
    const { position } = locate(log, 6)
    log.advanceStart(startOffset)
    assert.equal(locate(log, startOffset).firstBatchOffset, 6)

    log.state.active.file.writeAt(position + 7, Buffer.of(4))
    assert.throws(() => locate(log, startOffset), { code: 'CORRUPT_MESSAGE' })
  })
}

/** Checks the batches from `offset` up to a position in their file. The log remembers the batch that this cuts off. */
function checkUpTo(log: PartitionLog, offset: number, end: number, change = (_: Buffer) => {}): void {
  const location = locate(log, offset)
  location.length = end - location.position
  const bytes = Buffer.alloc(location.length)
  log.readWhole(location, bytes)
  change(bytes)
  log.countIntactBytes(location, bytes, 0)
}

test('a lowered base offset at the log start is found although a read has remembered that batch', async () => {
  let now = rig()
  for (let index = 0; index < 4; index++) put(now.log, ['a', 'b', 'c'])
  now = await restarted(now)
  const { log } = now
  const location = locate(log, 6)
  checkUpTo(log, 3, location.position + 61)
  log.advanceStart(6)

  log.state.active.file.writeAt(location.position + 7, Buffer.of(4))
  assert.throws(() => locate(log, 6), { code: 'CORRUPT_MESSAGE' })
})

test('records stop being recent when enough was appended after them', () => {
  const { log } = rig({}, rig().disk.killed())
  const location = readLocation()
  put(log, ['a'])
  log.state.environment.bytesAppended += log.state.environment.recentBytesMax
  assert.equal(log.locate(0, 1000, 1, true, location), true)
  assert.equal(log.isCached(location), false)
})

test('records stay recent while little is there besides, however much was appended and removed after them', async () => {
  const { directory, log } = rig({ segmentBytes: 100, retentionBytes: 0, fileDeleteDelayMs: 1000 })
  const topicId = 'AAAAAAAAAAAAAAAAAAAABA'
  const kept = directory.create({ topic: 'kept', partition: 0, topicId, config: log.config, nowMs: startMs })
  const location = readLocation()
  const isRecent = () => kept.locate(0, 1000, 1, true, location) && kept.isCached(location)
  put(kept, ['a'])
  put(log, ['b'])
  const before = log.state.environment.bytesAppended
  put(log, ['c'])
  const { environment } = log.state
  Object.defineProperty(environment, 'recentBytesMax', { value: before })
  assert.equal(isRecent(), false)
  log.deleteOldSegments(startMs, 2)
  assert.equal(isRecent(), false, 'the files that were deleted are there still')
  await directory.removals.removeDue(startMs + 1000)
  assert.equal(isRecent(), true)
  put(log, ['d', 'e'])
  assert.equal(isRecent(), false)
  directory.deleteLog(log, startMs)
  await directory.removals.removeDue(startMs + 1000)
  assert.equal(isRecent(), true)
})

test('a slice that was located is read even if retention has removed its segment, until the file is gone', async () => {
  const { directory, log } = rig({ segmentBytes: 100, retentionBytes: 0, fileDeleteDelayMs: 1000 })
  put(log, ['a'])
  put(log, ['b'])
  const location = readLocation()
  assert.equal(log.locate(0, 1000, 1, true, location), true)
  log.deleteOldSegments(startMs, 2)
  assert.equal(log.logStartOffset, 2)
  const target = Buffer.alloc(1000)
  assert.equal(log.readInto(location, target, 0), location.length)
  location.segment?.close()
  await directory.removals.removeDue(startMs + 1000)
  assert.throws(() => log.readInto(location, target, 0), { code: 'OFFSET_OUT_OF_RANGE' })
  await assert.rejects(log.readIntoAsync(location, target, 0), { code: 'OFFSET_OUT_OF_RANGE' })
  assert.equal(directory.offline, null)
})

test('an error of the disk takes the directory offline', () => {
  const { directory, log, disk } = rig()
  put(log, ['a'])
  disk.killed()
  assert.throws(() => log.read(0, 100, 1, true), offline)
  assert.ok(directory.offline !== null)
})

test('a failed read of the index for the offset behind a slice is a storage error', t => {
  const { log } = rig()
  put(log, ['a'])
  const location = locate(log, 0, 100)
  t.mock.method(location.segment!.indexes, 'offsetBehind', () => assert.fail(diskError('EIO')))
  assert.throws(() => log.offsetBehind(location), offline)
})

test('an index that is wrong is made anew when it is used', async () => {
  let now = rig({ indexIntervalBytes: 100 })
  for (let index = 0; index < 300; index++) put(now.log, [`value ${index}`])
  await now.directory.close(1, log => log.logEndOffset)
  const index = now.disk.open('/data/events-0/00000000000000000000.index')
  for (let at = 4; at < index.size; at += 8) index.writeAt(at, Buffer.from([0, 0, 1, 1]))
  now = rig({ indexIntervalBytes: 100 }, now.disk)
  assert.equal(String(records(now.log, 150)[0]?.value), 'value 150')
  assert.equal(records(now.log).length, 300)
})

test('a remembered batch is located without reading the file, until the segment is truncated', async () => {
  let now = rig()
  for (let index = 0; index < 3; index++) put(now.log, ['a', 'b'])
  now = await restarted(now)
  const { log } = now
  const [known, location] = [readLocation(), readLocation()]
  log.locate(2, 1000, 6, true, known)
  checkUpTo(log, 0, known.position + 61)
  const { file } = log.state.active
  const { readInto } = file
  file.readInto = () => assert.fail('the file was read')
  log.locate(3, 1000, 6, true, location)
  assert.deepEqual(location, known)
  file.readInto = readInto
  assert.deepEqual(
    [1, 4].map(offset => log.read(offset, 1000, 6, true)!.firstBatchOffset),
    [0, 4],
  )
  log.truncateTo(0)
  put(log, ['a', 'b', 'c', 'd'])
  // The log finds its latest batches in memory, so the first one must not be among them.
  for (let index = 0; index < 20; index++) put(log, ['e'])
  assert.equal(log.read(3, 1000, 6, true)!.firstBatchOffset, 0)
})

function locate(log: PartitionLog, offset: number, maxBytes = 1000): ReadLocation {
  const location = readLocation()
  assert.ok(log.locate(offset, maxBytes, Infinity, true, location))
  return location
}

/** Returns a reopened log. Each batch has 1 KiB and two offsets, and all but the first have an index entry. */
function written(batches: number): Promise<Watched> {
  const old = watched({ indexIntervalBytes: 0 })
  for (let index = 0; index < batches; index++) append(old.log, batchOfSize(1024, { lastOffset: 1 }))
  return reopened(old)
}

test('nothing is located at the limit, even in an offline directory, but below it that is an error', async () => {
  const { log } = await segmentsOf([0, 0])
  const location = locate(log, 0)
  assert.deepEqual([log.locate(1, 1000, 1, true, location), location.segment, location.length], [false, null, 0])
  takeOffline(log)
  assert.equal(log.read(1, 1000, 1, true), null)
  assert.throws(() => log.read(0, 1000, 1, true), offline)
})

test('a rough location covers the batch and some slack, and reads only the index', async () => {
  const roughly = (log: PartitionLog, offset: number) => {
    const location = readLocation()
    log.locateRoughly(offset, 100, location)
    return [location.position / 1024, location.length]
  }
  const small = await written(32)
  assert.deepEqual([roughly(small.log, 41), small.device.takeReads()], [[0, 32 * 1024], []])

  const { log, device } = await written(40)
  assert.deepEqual(roughly(log, 5), [2, 100 + 32 * 1024])
  assert.deepEqual(roughly(log, 60), [29, 11 * 1024])
  assert.ok(!device.takeReads().includes('0.log'))
  locate(log, 60, 1)
  assert.deepEqual(roughly(log, 60), [30, 10 * 1024], 'a batch that was located is known exactly')
})

test('a batch is remembered if the read ends before the segment does', async () => {
  const { log, device } = await written(4)
  const isRemembered = (offset: number, maxBytes: number) => {
    const first = locate(log, offset, maxBytes)
    device.takeReads()
    assert.deepEqual(locate(log, offset, maxBytes), first)
    return device.takeReads().length === 0
  }
  assert.deepEqual([isRemembered(2, 3072), isRemembered(2, 3071)], [false, true])
  assert.equal(locate(log, 1).position, 0)
})

test('a batch is remembered only from a whole header, and only for its own segment', async () => {
  const { log, device } = await written(2)
  const location = locate(log, 2, 5000)
  for (const [headerBytes, zeros, isRemembered] of [
    [60, 0, false],
    [61, 8, false],
    [61, 0, true],
  ] as const) {
    checkUpTo(log, 0, location.position + headerBytes, bytes =>
      bytes.fill(0, location.position, location.position + zeros),
    )
    device.takeReads()
    assert.deepEqual([locate(log, 2, 5000), device.takeReads().length === 0], [location, isRemembered])
    assert.equal(locate(log, 0, 5000).length, 2048)
  }
  log.truncateFullyAndStartAt(2)
  for (let index = 0; index < 20; index++) put(log, ['a'])
  assert.equal(locate(log, 2, 5000).position, 0)
})

test('the end of a read is not searched for if the limit is at or after the end of its segment', async () => {
  const old = await segmentsOf([0, 0])
  put(old.log, ['a'])
  const { log, device } = await reopened(old)
  for (const [offset, limit] of [
    [0, 1],
    [0, 2],
    [1, 3],
  ] as const) {
    locate(log, offset, 1)
    device.takeReads()
    assert.deepEqual([log.locate(offset, 1, limit, true, readLocation()), device.takeReads()], [true, []])
  }
})

test('a limit in a gap at the end of a segment ends the read there, and hides the next segment', async () => {
  const old = watched()
  follow(old.log, { baseOffset: 0 }, { baseOffset: 1, lastOffset: 5 })
  old.log.truncateTo(5)
  assert.equal(old.log.read(1, 1000, 5, true), null)
  old.log.roll(startMs)
  follow(old.log, { baseOffset: 5 }, { baseOffset: 6 })
  const { log, device } = await reopened(old)
  assert.deepEqual(covered(log.read(0, 1000, 3, true)?.buffer), { first: 0, last: 0, isCut: false })
  assert.deepEqual([log.read(1, 1000, 5, true), device.takeReads()], [null, ['0.log']])
  assert.deepEqual(covered(log.read(1, 1000, 6, true)?.buffer), { first: 5, last: 5, isCut: false })
})

test('a limit inside a closed segment ends the read there', async () => {
  const { log } = await written(3)
  log.roll(startMs)
  put(log, ['a'])
  assert.equal(log.read(0, 5000, 4, true)?.buffer.length, 2048)
})

test('the system decides whether a slice is cached, and a slice is cold if asking would block', async () => {
  const { log } = await segmentsOf([0])
  const { file } = log.state.active
  file.isCached = () => false
  assert.equal(log.isCached(locate(log, 0)), false)
  file.isCached = () => assert.fail(new ColdRead(file.path, async () => {}))
  assert.equal(log.isCached(locate(log, 0)), false)
  file.isCached = () => assert.fail(diskError('EIO'))
  assert.throws(() => log.isCached(locate(log, 0)), offline)
})

test('a slice that was truncated before or during a read is out of range, and is not read again', async () => {
  const { log, device } = await segmentsOf([0])
  const [location, target] = [locate(log, 0), Buffer.alloc(1000)]
  const reading = log.readIntoAsync(location, target, 0)
  log.truncateTo(0)
  put(log, ['other'])
  const outdated = { code: 'OFFSET_OUT_OF_RANGE' }
  await assert.rejects(reading, outdated)
  device.takeReads()
  assert.throws(() => log.readInto(location, target, 0), outdated)
  await assert.rejects(log.readIntoAsync(location, target, 0), outdated)
  assert.deepEqual(device.takeReads(), [])
})

test('a prefetch succeeds only if the file supports it', async () => {
  const { log } = await segmentsOf([0])
  const location = locate(log, 0)
  assert.equal(await log.prefetch(location), false)
  log.state.active.file.prefetch = async (position, length) => position === 0 && length === location.length
  assert.equal(await log.prefetch(location), true)
})

test('a read leaves no descriptor of a deleted segment open, and closes none of another', async () => {
  const { log, device } = await segmentsOf([0, 0])
  const locations = [locate(log, 0), locate(log, 1)]
  log.deleteOldSegments(Infinity, 1)
  for (const location of locations) await log.readIntoAsync(location, Buffer.alloc(1000), 0)
  assert.deepEqual(
    device.openFiles.filter(name => name.includes('.log')),
    ['1.log'],
  )
})

test('a missing file is out of range if its segment was deleted or its log closed, and else a disk failure', async () => {
  const changes = {
    nothing: () => {},
    closed: (log: PartitionLog) => log.release(),
    deleted: (log: PartitionLog) => log.deleteOldSegments(Infinity, 1),
  }
  for (const [what, change] of Object.entries(changes)) {
    for (const code of ['ENOENT', 'EIO']) {
      const { log, device } = await segmentsOf([0, 0])
      const location = locate(log, 0)
      change(log)
      device.fail(/read/, diskError(code))
      const expected = code === 'ENOENT' && what !== 'nothing' ? { code: 'OFFSET_OUT_OF_RANGE' } : offline
      assert.throws(() => log.readInto(location, Buffer.alloc(1000), 0), expected, `${what} ${code}`)
    }
  }
})
