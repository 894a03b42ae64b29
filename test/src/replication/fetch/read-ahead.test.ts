import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions, lastOffset } from '#protocol/records/batch.js'
import { ReadAhead } from '#src/replication/fetch/read-ahead.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { readLocation } from '#storage/log/reader.js'
import { LogError } from '#storage/log-error.js'
import { put, type Rig, rig } from '../../../storage/support.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

/** A consumer with a ReadAhead. */
class Consumer {
  readonly rig: Rig
  readonly clock = new VirtualClock()
  /** Unexpected errors. */
  readonly bugs: unknown[] = []
  readonly ahead = new ReadAhead(this.clock, error => this.bugs.push(error))
  /** Positions of the reads from the log. */
  readonly reads: number[] = []
  /** The error that the next read throws. */
  failure: Error | null = null
  readonly #log: PartitionLog

  constructor(config: Partial<LogConfig> = {}) {
    this.rig = rig(config)
    const { log } = this.rig
    this.#log = Object.create(log, {
      readInto: {
        value: (...args: Parameters<PartitionLog['readInto']>) => {
          this.reads.push(args[0].position)
          if (this.failure !== null) throw this.failure
          return log.readInto(...args)
        },
      },
    })
  }

  /** Fetches at most `maxBytes`, of which the last batch may be incomplete. Checks the records against the log. */
  fetch(offset: number, maxBytes: number): { wasAhead: boolean; next: number } {
    const { log } = this.rig
    const location = readLocation()
    if (!log.locate(offset, maxBytes, log.logEndOffset, true, location)) return { wasAhead: false, next: offset }
    const buffer = Buffer.alloc(location.length + 7)
    const wasAhead = this.ahead.take(location, buffer, 7)
    if (!wasAhead) this.#log.readInto(location, buffer, 7)
    const answer = buffer.subarray(7)
    assert.deepEqual(answer, log.read(offset, maxBytes, log.logEndOffset, true)!.buffer)
    this.ahead.follow(this.#log, location, answer)
    return { wasAhead, next: Math.max(offset, ...[...batchPositions(answer)].map(at => lastOffset(answer, at) + 1)) }
  }

  /** Fetches `count` times from `offset` on. Returns which responses were read ahead. */
  async run(offset: number, maxBytes: number, count: number): Promise<boolean[]> {
    const found: boolean[] = []
    for (let next = offset; found.length < count;) {
      const result = this.fetch(next, maxBytes)
      await this.clock.settle()
      found.push(result.wasAhead)
      next = result.next
    }
    return found
  }
}

function filled(count: number, config: Partial<LogConfig> = {}): Consumer {
  const consumer = new Consumer(config)
  for (let i = 0; i < count; i++) put(consumer.rig.log, [`value ${i}`])
  return consumer
}

test('the next batches are read after the response, and copied when the consumer fetches them', async () => {
  const consumer = filled(100)
  assert.deepEqual(await consumer.run(0, 500, 6), [false, true, true, true, true, true])
  assert.equal(consumer.reads.length, 7)
  assert.deepEqual(new Set(consumer.reads).size, 7, 'no position is read twice')
})

test('a fetch from another offset, or of more bytes, reads from the log', async () => {
  const consumer = filled(100)
  const { next } = consumer.fetch(0, 500)
  await consumer.clock.settle()
  for (const offset of [0, 50, 0]) assert.deepEqual(await consumer.run(offset, 500, 1), [false])
  assert.equal(consumer.fetch(next, 600).wasAhead, false)
})

test('nothing is read ahead before the response, beyond 128 KiB, or after the log end offset', async () => {
  const consumer = filled(3000)
  const { next } = consumer.fetch(0, 500)
  assert.equal(consumer.fetch(next, 500).wasAhead, false)
  assert.equal(consumer.reads.length, 2)
  await consumer.clock.settle()
  assert.equal(consumer.reads.length, 3)
  assert.deepEqual(await consumer.run(0, 131_073, 1), [false])
  assert.equal(consumer.reads.length, 4)
  assert.deepEqual(await consumer.run(2999, 500, 2), [false, false])
  assert.equal(consumer.reads.length, 5)
})

test('records that were truncated and written again are not served from memory', async () => {
  const consumer = new Consumer()
  const { log } = consumer.rig
  for (let i = 0; i < 10; i++) put(log, ['old'])
  const { next } = consumer.fetch(0, 200)
  await consumer.clock.settle()
  log.truncateTo(next)
  for (let i = next; i < 10; i++) put(log, ['new'], {}, 1)
  assert.equal(consumer.fetch(next, 200).wasAhead, false)
})

test('reading ahead pauses when several consumers take turns', async () => {
  const consumer = filled(2000)
  let left = 0
  let right = 1000
  for (let round = 0; round < 3; round++) {
    left = consumer.fetch(left, 500).next
    await consumer.clock.settle()
    right = consumer.fetch(right, 500).next
    await consumer.clock.settle()
  }
  const before = consumer.reads.length
  const found = await consumer.run(0, 300, 70)
  assert.equal(found.indexOf(true), 64)
  assert.deepEqual([before, consumer.reads.length - before], [6 + 4, 64 + 7])
})

test('a disk error while reading ahead is reported to the next fetch', async () => {
  const consumer = filled(100)
  const { next } = consumer.fetch(0, 500)
  consumer.failure = new LogError('KAFKA_STORAGE_ERROR', 'The log directory is offline')
  await consumer.clock.settle()
  assert.equal(consumer.reads.length, 2)
  assert.throws(() => consumer.fetch(next, 500), consumer.failure)
  assert.deepEqual(consumer.bugs, [])
})

test('an unexpected error while reading ahead is reported and has no other effect', async () => {
  const consumer = filled(100)
  const { next } = consumer.fetch(0, 500)
  consumer.failure = new RangeError('a bug')
  await consumer.clock.settle()
  assert.deepEqual(consumer.bugs, [consumer.failure])
  consumer.failure = null
  assert.equal(consumer.fetch(next, 500).wasAhead, false)
})

test('reading ahead does not reopen the files of closed logs and deleted segments', async () => {
  const closed = filled(100)
  closed.fetch(0, 500)
  closed.rig.log.release()
  await closed.clock.settle()
  assert.equal(closed.reads.length, 1)
  const removed = filled(100, { segmentBytes: 2000 })
  removed.fetch(0, 500)
  removed.rig.log.truncateFullyAndStartAt(0)
  await removed.clock.settle()
  assert.equal(removed.reads.length, 1)
})

test('records that were read ahead always equal those in the log', async t => {
  const random = new SeededRandom(testSeed())
  t.diagnostic(`seed ${random.seed}`)
  let hits = 0
  for (let round = 0; round < 40; round++) {
    const consumer = new Consumer({ segmentBytes: 2000 })
    const { log } = consumer.rig
    let offset = 0
    for (let step = 0; step < 150; step++) {
      const what = random.below(20)
      if (what < 6) put(log, [`${step} ${'x'.repeat(random.below(60))}`], {}, Math.max(0, log.latestEpoch))
      else if (what === 6) {
        log.truncateTo(Math.max(log.logStartOffset, log.logEndOffset - random.below(4)))
        log.assignEpoch(log.latestEpoch + 1)
      } else if (what === 7 && step % 5 === 0) log.truncateFullyAndStartAt(log.logEndOffset)
      else if (what === 8) await consumer.clock.settle()
      else {
        if (offset < log.logStartOffset || offset > log.logEndOffset) offset = log.logStartOffset
        const { wasAhead, next } = consumer.fetch(offset, 100 + random.below(2) * 100)
        if (wasAhead) hits++
        offset = next
        await consumer.clock.settle()
      }
    }
  }
  assert.ok(hits > 100, `${hits} were read ahead`)
})
