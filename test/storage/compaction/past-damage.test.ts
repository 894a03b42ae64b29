/** The only replica goes on with compaction while a segment stays damaged. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { LogCleaner } from '#storage/directory/cleaner.js'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { damageOf, examineAll, flip, open, recover, reopen } from '../integrity/support.js'
import { fileOf } from '../log/support.js'
import { append, batchOf, marker, type Rig, startMs } from '../support.js'

const config = {
  cleanupPolicy: { delete: false, compact: true },
  minCleanableDirtyRatio: 0,
  deleteRetentionMs: 0,
  fileDeleteDelayMs: 0,
}

/** Writes values and tombstones of a few keys, some in transactions, and knows the result. */
class Writer {
  readonly table = new Map<string, string>()
  readonly #random: SeededRandom
  #count = 0

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
  }

  /** A transaction may span a roll. Each has a producer of its own, or goes on with the last one. */
  write({ log }: Rig, steps: number): void {
    const random = this.#random
    const producerId = ++this.#count
    for (let [step, baseSequence] = [0, 0]; step < steps; step++) {
      const outcome = random.pick([null, 'COMMIT', 'ABORT'] as const)
      const [key, value] = [`k${random.below(6)}`, random.below(3) === 0 ? null : `v${++this.#count}`]
      const producer = outcome && { producerId, producerEpoch: 0, baseSequence: baseSequence++, isTransactional: true }
      append(log, batchOf({ keys: [key], values: [value], ...producer }))
      if (random.below(3) === 0) log.roll(startMs)
      if (outcome !== null) marker(log, outcome, producerId)
      if (outcome !== 'ABORT' && value === null) this.table.delete(key)
      else if (outcome !== 'ABORT') this.table.set(key, value!)
    }
    log.roll(startMs)
  }
}

/** Returns what a `read_committed` consumer makes of the log. */
function readTable({ log, disk }: Rig): Map<string, string> {
  const aborted = log.abortedTransactions(0, log.logEndOffset)
  const table = new Map<string, string>()
  for (const { baseOffset } of log.segments) {
    const bytes = disk.readFile(fileOf(baseOffset, '.log'))
    for (const at of batch.batchPositions(bytes)) {
      const [offset, id] = [batch.baseOffset(bytes, at), batch.producerId(bytes, at)]
      const isAborted = aborted.some(
        one => one.producerId === id && one.firstOffset <= offset && offset < one.lastOffset,
      )
      if (isAborted || batch.isControl(bytes, at)) continue
      for (const { key, value } of readRecords(bytes, at)) {
        if (value === null) table.delete(String(key))
        else table.set(String(key), String(value))
      }
    }
  }
  return table
}

function cleanerOf({ directory }: Rig, isLeftDamaged = true): LogCleaner {
  return new LogCleaner({
    directory,
    lastStableOffsetOf: log => log.logEndOffset,
    createMap: () => new OffsetMap(1 << 16, 0.9),
    isLeftDamaged: () => isLeftDamaged,
  })
}

async function clean(made: Rig, nowMs: number, isLeftDamaged = true): Promise<boolean> {
  return (await cleanerOf(made, isLeftDamaged).clean(nowMs))?.result != null
}

/** Returns a log with one damaged segment, and the path and the right content of its file. */
async function withDamage(writer: Writer, random: SeededRandom) {
  const made = open(undefined, { config })
  writer.write(made, 12)
  if (random.below(2) === 0) await clean(made, startMs)
  writer.write(made, 6)
  await made.log.sync()
  const { baseOffset, size } = random.pick(made.log.segments.filter(({ size }) => size > 0))
  const path = fileOf(baseOffset, '.log')
  const content = Buffer.from(made.disk.readFile(path))
  flip(made.disk, path, size - 2, 3)
  await examineAll(made.log)
  return { made, path, content }
}

test('no deleted or aborted value returns when the file of a segment that compaction has passed is restored', async () => {
  for (let [seed, end] = [testSeed(), testSeed() + 60]; seed < end; seed++) {
    const writer = new Writer(seed)
    const { made, path, content } = await withDamage(writer, new SeededRandom(seed + 1))
    for (let round = 1; round <= 3; round++) {
      writer.write(made, 8)
      assert(await clean(made, startMs + round), `seed ${seed}: the log is not compacted`)
    }

    const healed = await reopen(made, disk => disk.writeFile(path, content))
    await examineAll(healed.log)
    for (const segment of healed.log.state.damagedSegments) await rebuildDerived(healed.log, segment)
    assert.deepEqual([damageOf(healed.log), readTable(healed)], [[], writer.table], `seed ${seed}`)
    for (let round = 4; round <= 6; round++) {
      writer.write(healed, 1)
      await clean(healed, startMs + round)
      assert.deepEqual(readTable(healed), writer.table, `seed ${seed}, round ${round}`)
    }
  }
})

test('a damaged log does not grow with its writes', async () => {
  const { made } = await withDamage(new Writer(1), new SeededRandom(1))
  const sizes: number[] = []
  for (let round = 1; round <= 2; round++) {
    for (let count = 0; count < 100; count++) append(made.log, batchOf({ keys: ['k'] }))
    made.log.roll(startMs)
    await clean(made, startMs + round)
    sizes.push(made.log.size)
  }
  assert(sizes[1]! <= sizes[0]!, String(sizes))
})

test('a round that has met new damage is tried again as soon as it can pass that', async () => {
  const made = open(undefined, { config })
  new Writer(1).write(made, 8)
  flip(made.disk, fileOf(0, '.log'), 65, 3)
  const cleaner = cleanerOf(made)
  assert.match((await cleaner.clean(startMs))?.uncleanable ?? '', /checksum/)
  assert.equal(await cleaner.clean(startMs), null)
  await examineAll(made.log)
  assert.notEqual((await cleaner.clean(startMs))?.result ?? null, null)
})

test('compaction waits for damage that may be repaired, or that may hide an abort', async () => {
  const writer = new Writer(1)
  const { made, path } = await withDamage(writer, new SeededRandom(1))
  writer.write(made, 8)
  assert.equal(await clean(made, startMs, false), false)

  const other = made.log.segments.find(one => one.size > 0 && fileOf(one.baseOffset, '.log') !== path)!
  await made.log.sync()
  const cut = await recover(made, disk => disk.writeFile(fileOf(other.baseOffset, '.log'), Buffer.alloc(1)))
  await examineAll(cut.log)
  assert.equal(await clean(cut, startMs), false)
})
