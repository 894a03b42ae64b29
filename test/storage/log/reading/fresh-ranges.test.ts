import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { FRESH_MS } from '#storage/log/reading/fresh-ranges.js'
import { LogFileRange } from '#storage/log/reading/log-range.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { compactFully, write } from '../../compaction/shapes.js'
import { examineAll, flip, open, suspectsOf } from '../../integrity/support.js'
import { type Rig, startMs } from '../../support.js'
import { batchOfSize, fileOf, follow } from '../support.js'

/** Twelve such batches take several chunks. */
const SIZE = 50_000
const FILE = fileOf(0, '.log')
const COMPACTED = { config: { cleanupPolicy: { compact: true, delete: false } } }

const batchAt = (baseOffset: number, size = SIZE) => batchOfSize(size, { baseOffset, partitionLeaderEpoch: 0 })

function filled(batches = Array.from({ length: 12 }, (_, offset) => batchAt(offset))): Rig {
  const made = open()
  follow(made.log, ...batches)
  return made
}

function slice(log: PartitionLog, offset: number, maxBytes = Infinity): ReadLocation {
  const location = readLocation()
  assert.ok(log.locate(offset, maxBytes, log.logEndOffset, true, location))
  return location
}

/** Checks a slice at the time `now`. Returns how many bytes may be sent, and how many the check has read. */
function check(t: Pick<Rig, 'log'>, offset: number, now: number, maxBytes = Infinity, skipsEmpty = false) {
  const location = slice(t.log, offset, maxBytes)
  const { file } = location.segment!
  const { readInto } = file
  let readBytes = 0
  file.readInto = (...call) => {
    readBytes += call[2]
    return readInto.apply(file, call)
  }
  const bytes = t.log.fresh.check(location, now, skipsEmpty)
  file.readInto = readInto
  return { bytes, readBytes }
}

test('readers share one check while the range is fresh, and then it is checked again', () => {
  const made = filled()
  const first = check(made, 0, 0)
  assert.equal(first.bytes, 12 * SIZE)
  assert.ok(first.readBytes < 13 * SIZE, 'little is read twice')
  assert.deepEqual(check(made, 3, FRESH_MS), { bytes: 9 * SIZE, readBytes: 0 })
  flip(made.disk, FILE, 5 * SIZE + 100)
  assert.deepEqual([check(made, 3, FRESH_MS + 1).bytes, suspectsOf(made)], [2 * SIZE, [0]])
  assert.equal(check(made, 5, FRESH_MS + 1).bytes, 0)
})

test('a range does not stay fresh because the batches after it are checked', () => {
  const made = filled()
  for (const offset of [0, 1, 2]) check(made, offset, (offset * FRESH_MS) / 3, SIZE)
  assert.equal(made.log.fresh.bytesOf(slice(made.log, 0), FRESH_MS), 3 * SIZE)
  assert.equal(made.log.fresh.bytesOf(slice(made.log, 0), FRESH_MS + 1), 0)
  assert.equal(made.log.fresh.bytesOf(slice(made.log, 2), FRESH_MS + 1), SIZE)
})

test('a slice ends within a batch only if that batch is fresh', () => {
  const made = filled()
  assert.equal(check(made, 0, 0, 2.5 * SIZE).bytes, 2 * SIZE)
  assert.deepEqual(check(made, 0, 0, 2.5 * SIZE), { bytes: 2 * SIZE, readBytes: 0 })
  check(made, 2, 0)
  assert.deepEqual(check(made, 0, 0, 2.5 * SIZE), { bytes: 2.5 * SIZE, readBytes: 0 })
})

test('a check reads nothing beyond its slice, which may not be cached', () => {
  assert.deepEqual(check(filled(), 0, 0, 2 * SIZE), { bytes: 2 * SIZE, readBytes: 2 * SIZE })
})

test('batches that were appended since a recent fetch need no check', () => {
  const made = filled()
  check(made, 11, 0)
  follow(made.log, batchAt(12), batchAt(13))
  assert.deepEqual(check(made, 12, FRESH_MS), { bytes: 2 * SIZE, readBytes: 0 })
  assert.deepEqual(check(made, 12, FRESH_MS + 1), { bytes: 2 * SIZE, readBytes: 2 * SIZE })
})

const CHANGES: Record<string, (made: Rig) => unknown> = {
  'a truncation': ({ log }) => {
    log.truncateTo(1)
    follow(log, batchAt(1))
  },
  'a compaction': ({ log }) => compactFully(log),
  'a repair': async ({ log }) => {
    const { buffer } = log.read(0, Infinity, 2, true)!
    const repair = new SegmentRewrite(log, log.state.segments.slice(0, 1), startMs)
    await repair.add([buffer])
    await repair.finish({ kind: 'precaution', reason: 'a flipped bit', timeMs: startMs }, 0)
    repair.discard()
  },
}

for (const [name, change] of Object.entries(CHANGES)) {
  test(`${name} ends the freshness of a range`, async () => {
    const made = open(undefined, COMPACTED)
    write(made.log, ['a=1', 'b=1'])
    write(made.log, ['a=2'])
    made.log.roll(startMs)
    await made.log.sync()
    check(made, 0, 0)
    assert.ok(made.log.fresh.bytesOf(slice(made.log, 0), 0) > 0)
    await change(made)
    assert.equal(made.log.fresh.bytesOf(slice(made.log, 0), 0), 0)
  })
}

test('nothing of a segment with known damage is sent from its file', async () => {
  const made = filled()
  check(made, 0, 0)
  flip(made.disk, FILE, 5 * SIZE + 100)
  await examineAll(made.log)
  assert.deepEqual(check(made, 0, 0), { bytes: 0, readBytes: 0 })
})

test('a slice with an empty batch is not sent from its file to a reader that skips such batches', async () => {
  const made = open(undefined, COMPACTED)
  write(made.log, ['first=1'])
  write(made.log, ['a=old'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  write(made.log, ['a=new'])
  made.log.roll(startMs)
  await compactFully(made.log)
  assert.equal(check(made, 0, 0, Infinity, true).bytes, 0)
  assert.deepEqual(check(made, 0, 0), { bytes: slice(made.log, 0).length, readBytes: 0 })
  assert.equal(check(filled(), 0, 0, Infinity, true).bytes, 12 * SIZE)
})

test('a batch of 1 MiB is checked in the shared buffer, and a larger one is left to the caller', () => {
  const made = filled([batchAt(0, 1024 * 1024 + 12), batchAt(1, 1_100_000)])
  assert.deepEqual([check(made, 0, 0).bytes, check(made, 1, 0).bytes], [1024 * 1024 + 12, 0])
})

test('the next slice is known only for a reader that comes from a fresh range, and has not reached the end', () => {
  const made = filled()
  const after = (offset: number, now: number) => {
    check(made, offset, now, 2 * SIZE)
    const next = made.log.fresh.sliceAfter(slice(made.log, offset, 2 * SIZE), 3 * SIZE, now)
    return next && { offset: next.firstBatchOffset, position: next.position, length: next.length }
  }
  assert.equal(after(0, 0), null)
  assert.deepEqual(after(2, 0), { offset: 4, position: 4 * SIZE, length: 3 * SIZE + 61 })
  assert.equal(after(4, FRESH_MS + 1), null)
  after(6, FRESH_MS + 1)
  assert.deepEqual(after(8, FRESH_MS + 1), { offset: 10, position: 10 * SIZE, length: 2 * SIZE })
  assert.equal(after(10, FRESH_MS + 1), null)
})

test('a reader that follows another one needs no next slice, and the first one finds its next batch without a read', t => {
  const made = filled(Array.from({ length: 40 }, (_, offset) => batchAt(offset)))
  const { log } = made
  check(made, 0, 0, SIZE)
  check(made, 1, 0, 1.5 * SIZE)
  const next = log.fresh.sliceAfter(slice(log, 1, SIZE), 4 * SIZE, 0)!
  log.fresh.check(next, 0, false)
  const read = t.mock.method(log.state.active.file, 'readInto')
  assert.deepEqual([slice(log, 2).position, read.mock.callCount()], [2 * SIZE, 0])
  assert.equal(log.fresh.sliceAfter(slice(log, 2, SIZE), SIZE, 0), null)
})

/** Reads a consumer's range like a socket that takes `sentBytes` while it is fresh. Stops at the first error. */
async function readLate(range: LogFileRange, sentBytes: number): Promise<{ bytes: Buffer; error?: unknown }> {
  let bytes = Buffer.alloc(0)
  try {
    while (sentBytes + bytes.length < range.length) {
      const from = sentBytes + bytes.length
      bytes = Buffer.concat([bytes, await range.read(from, Math.min(30_000, range.length - from))])
    }
    return { bytes }
  } catch (error) {
    return { bytes, error }
  }
}

test('with any sizes, gaps and limits, a check and a late read end exactly before a flipped bit', async () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  for (let round = 0; round < 40; round++) {
    const step = random.pick([1, 10])
    const sizes = Array.from({ length: 8 }, () => random.pick([100, 5000, 65_536, 131_072, 140_000]))
    const batches = sizes.map((size, index) => batchAt(index * step, size))
    const made = filled(batches)
    const whole = slice(made.log, 0)
    assert.equal(check(made, 0, 0).bytes, whole.length, `seed ${seed}`)
    const cut = { ...whole, length: 1 + random.below(whole.length) }
    const sentBytes = random.below(cut.length)
    const late = await readLate(new LogFileRange(made.log, cut, () => false), sentBytes)
    assert.ok(late.bytes.equals(Buffer.concat(batches).subarray(sentBytes, cut.length)), `seed ${seed}`)

    // A base offset that moves within a gap cannot be found, so leave that field to the tests of the rule.
    const damaged = random.below(8)
    const intact = Buffer.concat(batches.slice(0, damaged))
    flip(
      made.disk,
      FILE,
      intact.length + 8 + random.below(random.pick([53, sizes[damaged]! - 8])),
      1 << random.below(8),
    )
    assert.equal(made.log.fresh.check(whole, FRESH_MS + 1, false), intact.length, `seed ${seed}`)
    const { bytes, error } = await readLate(new LogFileRange(made.log, whole, () => false), 0)
    assert.ok(bytes.equals(intact), `seed ${seed}`)
    await assert.rejects(Promise.reject(error), { name: 'DamageError' })
  }
})

test('a late read does not follow a damaged length into the rest of the segment', async t => {
  const made = filled(Array.from({ length: 100 }, (_, offset) => batchAt(offset)))
  const range = new LogFileRange(made.log, slice(made.log, 0, 4 * SIZE), () => false)
  flip(made.disk, FILE, SIZE + 9, 0x40)
  const read = t.mock.method(made.log, 'readIntoAsync')
  const { bytes, error } = await readLate(range, 0)
  assert.deepEqual([bytes.length, (error as Error).name], [SIZE, 'DamageError'])
  assert.equal(Math.max(...read.mock.calls.map(call => call.arguments[0].length)), SIZE)
})

test("a consumer's range uses the page cache only while it is fresh", () => {
  const { log } = filled()
  const { file } = log.state.active
  file.sendCached = (_socket, _position, length) => length
  file.readCached = (...call) => file.readInto(...call)
  let isFresh = true
  const range = new LogFileRange(log, slice(log, 0, SIZE), () => isFresh)
  assert.deepEqual([range.send(9, 0), range.readCached(0, 10)?.length], [SIZE, 10])
  isFresh = false
  assert.deepEqual([range.send(9, 0), range.readCached(0, 10)], [0, null])
})
