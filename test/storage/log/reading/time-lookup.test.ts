import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stampCrc } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { PartitionLog } from '#storage/log/log.js'
import { findInBatch } from '#storage/log/reading/time-lookup.js'
import { LogError } from '#storage/log-error.js'
import { heapTest, liveMemory } from '../../../support/heap.js'
import { append, batchOf, put, rig, startMs } from '../../support.js'
import type { Watched } from '../support.js'
import { diskError, offline, reopened, segmentsOf, watched } from '../support.js'

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

test('a timestamp is looked up in batches of every codec', async () => {
  const { log } = rig()
  for (const [index, compression] of codecs.entries()) {
    put(log, ['a', 'b'], { compression, timestamp: 1000 + index })
  }
  for (const index of codecs.keys()) {
    const expected = { timestamp: 1000 + index, offset: 2 * index, leaderEpoch: 0 }
    assert.deepEqual(await log.offsetForTime(1000 + index, 100), expected)
  }
  assert.deepEqual(await log.offsetOfMaxTimestamp(), { timestamp: 1004, offset: 8, leaderEpoch: 0 })
})

test('a lookup starts no read for the older segments, even if timestamps are out of order', async context => {
  const { log } = rig({ segmentBytes: 100 })
  for (let index = 0; index < 50; index++) put(log, ['a'], { timestamp: index === 20 ? 1030 : 1000 + index })
  assert.equal(log.state.segments.length, 50)
  const { mock } = context.mock.method(log.state.environment.io, 'read')
  assert.equal((await log.offsetForTime(1000, 100))?.offset, 0)
  const readsOfOneLookup = mock.callCount()
  assert.equal((await log.offsetForTime(1030, 100))?.offset, 20)
  assert.equal((await log.offsetForTime(1049, 100))?.offset, 49)
  assert.equal(mock.callCount(), 3 * readsOfOneLookup)
})

heapTest('a lookup needs little memory for a batch that inflates to 100 MiB', async () => {
  const { log } = rig({ maxMessageBytes: 10_000_000 })
  const values = Array<string>(100).fill('x'.repeat(1024 * 1024))
  append(log, batchOf({ values, compression: 'gzip' }))
  const before = liveMemory().arrayBuffers
  assert.equal((await log.offsetForTime(0, 1000))!.offset, 0)
  assert.ok(process.memoryUsage().arrayBuffers - before < 8 * 1024 * 1024)
})

test('a record beyond max.decompressed.message.bytes is refused as in Kafka, if it is compressed', async () => {
  for (const compression of codecs) {
    const { log } = rig({ maxDecompressedMessageBytes: 100 })
    put(log, ['x'.repeat(200)], { compression })
    const lookup = log.offsetForTime(0, 100)
    if (compression === 'none') assert.equal((await lookup)!.offset, 0)
    else await assert.rejects(lookup, error => error instanceof LogError && error.code === 'INVALID_RECORD')
  }
})

/** Appends one batch whose records have these timestamps. */
function putTimes(log: PartitionLog, ...timestamps: number[]): void {
  append(log, buildBatch({ records: timestamps.map(timestamp => ({ timestamp, key: null, value: null })) }))
}

async function offsetAt(log: PartitionLog, timestamp: number, maxOffset = Infinity): Promise<number | undefined> {
  return (await log.offsetForTime(timestamp, maxOffset))?.offset
}

test('a lookup finds only records from the log start on and below the limit', async () => {
  const { log } = rig()
  putTimes(log, 50, 10, 20)
  putTimes(log, 30)
  log.roll(startMs)
  putTimes(log, 60)
  assert.deepEqual(
    [await offsetAt(log, 40, 1), await offsetAt(log, 40, 0), await offsetAt(log, 61)],
    [0, undefined, undefined],
  )
  log.advanceStart(2)
  assert.deepEqual([await offsetAt(log, 5), await offsetAt(log, 25), await offsetAt(log, 40)], [2, 3, 4])
})

test('a lookup reads the records of no batch that is too old or below the log start', async () => {
  const { log } = rig()
  const unreadable = (timestamp: number) => {
    const bytes = batchOf({ timestamp }).fill(0xff, 61)
    stampCrc(bytes, 0)
    return bytes
  }
  for (const buffer of [unreadable(50), unreadable(10), batchOf({ timestamp: 60 })]) append(log, buffer)
  assert.equal((await log.offsetOfMaxTimestamp())?.offset, 2)
  await assert.rejects(offsetAt(log, 20), { name: 'LogError' })
  log.advanceStart(1)
  assert.deepEqual([await offsetAt(log, 20), log.failure], [2, null])
})

test('after a restart, a segment is searched only if its greatest timestamp is high enough', async context => {
  const { log } = await reopened(await segmentsOf([0, 0, 0]))
  const { mock } = context.mock.method(log.state.segments[0]!.file, 'readIntoAsync')
  assert.deepEqual([await offsetAt(log, startMs + 1), mock.callCount()], [1, 0])
})

test('the greatest timestamp is that of the first record that has it, and an empty log has none', async () => {
  const { log } = rig()
  assert.equal(await log.offsetOfMaxTimestamp(), null)
  for (const timestamps of [[10], [20, 70, 70], [70], [30]]) {
    putTimes(log, ...timestamps)
    log.roll(startMs)
  }
  assert.deepEqual(await log.offsetOfMaxTimestamp(), { timestamp: 70, offset: 2, leaderEpoch: 0 })
})

const lookups: Record<string, (log: PartitionLog) => Promise<{ offset: number } | null>> = {
  'for a time': log => log.offsetForTime(0, Infinity),
  'for the greatest timestamp': log => log.offsetOfMaxTimestamp(),
}

/**
 * Returns three segments with descending timestamps.
 * Lookups by time and by max timestamp both find the first record.
 */
function descending(): Watched {
  const made = watched()
  for (const timestamp of [30, 20, 10]) {
    made.log.roll(startMs)
    putTimes(made.log, timestamp)
  }
  return made
}

for (const [name, search] of Object.entries(lookups)) {
  test(`a lookup ${name} survives the deletion or the close of its segment at any point`, async () => {
    for (const isClosed of [false, true]) {
      for (let steps = 0; ; steps++) {
        const { log, device } = await reopened(descending())
        let isDone = false
        const looking = search(log).finally(() => (isDone = true))
        for (let step = 0; step < steps; step++) await null
        if (isDone) break
        if (isClosed) log.release()
        else {
          log.advanceStart(2)
          log.deleteOldSegments(0, 2)
        }
        device.takeReads()

        // A lookup that has read its batch already may still return the first record.
        const found = (await looking)?.offset
        assert.ok(found === (isClosed ? undefined : 2) || (found === 0 && steps > 3), `${found} after ${steps} steps`)
        const touched = [...device.takeReads(), ...device.openFiles].filter(file =>
          (isClosed ? /log/ : /[01].log/).test(file),
        )
        assert.deepEqual(touched, [], `after ${steps} steps`)
      }
    }
  })

  test(`a lookup ${name} fails at a batch that the file no longer has in full`, async () => {
    const { log, device } = descending()
    device.before(/read 0.log/, () => log.state.segments[0]!.file.truncate(62))
    await assert.rejects(search(log), { code: 'CORRUPT_MESSAGE' })
  })

  test(`a lookup ${name} finds nothing in a missing file, and fails at other disk errors`, async () => {
    const { log, device } = descending()
    device.fail(/read 0.log/, diskError('ENOENT'))
    assert.deepEqual([await search(log), log.failure], [null, null])
    device.fail(/read 0.log/)
    await assert.rejects(search(log), offline)
    await assert.rejects(search(log), offline)
  })

  test(`a lookup ${name} does not return a record that is truncated during its read`, async () => {
    const { log, device } = await segmentsOf([0])
    device.before(/read 0.log/, () => queueMicrotask(() => log.truncateTo(0)))
    assert.equal(await search(log), null)
  })
}

test('a lookup gives up after three attempts that each lost a segment', async () => {
  const { log } = await segmentsOf([0, 0, 0, 0, 0])
  for (const segment of log.state.segments) {
    segment.indexes.positionForTime = () => {
      log.deleteOldSegments(Infinity, segment.baseOffset + 1)
      throw diskError('ENOENT')
    }
  }
  assert.deepEqual([await offsetAt(log, 0), log.logStartOffset], [undefined, 3])
})

test('a batch that cannot be decompressed is corrupt', async () => {
  const { log } = rig()
  append(log, batchOf({ compression: 'lz4' }).fill(0xff, 61))
  await assert.rejects(offsetAt(log, 0), { name: 'LogError', code: 'CORRUPT_MESSAGE' })
})

test('only a long search goes to a job, and only if there is a way to run one', async () => {
  const query = { timestamp: 0, isExact: false, offsetMin: 1, recordBytesMax: Infinity }
  const fromJob = { timestamp: 1, offset: 99 }
  const runJob = (async () => fromJob) as RunBatchJob
  const [small, large] = [10, 300_000].map(length => batchOf({ values: ['x'.repeat(length), 'y'] }))
  const found = { timestamp: startMs, offset: 1 }
  assert.deepEqual([await findInBatch(small!, query, runJob), await findInBatch(large!, query)], [found, found])
  assert.equal(await findInBatch(large!, query, runJob), fromJob)
  await assert.rejects(findInBatch(small!.fill(0xff, 61), query, runJob), InvalidRecordError)
})
