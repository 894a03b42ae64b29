import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { completeJob, jobSteps, type RunBatchJob } from '#protocol/records/jobs.js'
import { readRecords } from '#protocol/records/reader.js'
import { compact, UncleanableError } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { LogCleaner } from '#storage/directory/cleaner.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { LogError } from '#storage/log-error.js'
import { type Fault, SimDisk } from '../../support/disks/sim-disk.js'
import { SeededRandom } from '../../support/random.js'
import { checkLog } from '../check.js'
import { compactionDirectory } from '../fixtures.js'
import { inTransaction } from '../log/support.js'
import { append, batchOf, configOf, faultStep, marker, names, type Rig, records, rig, startMs } from '../support.js'

const compacted: Partial<LogConfig> = {
  segmentBytes: 900,
  indexIntervalBytes: 150,
  segmentIndexBytes: 4096,
  cleanupPolicy: { delete: false, compact: true },
  minCleanableDirtyRatio: 0.01,
  deleteRetentionMs: 1000,
  fileDeleteDelayMs: 0,
}

async function round(log: PartitionLog, nowMs = startMs, checkpoint?: number, dedupeBytes = 1 << 20): Promise<number> {
  const plan = planCompaction(log, checkpoint, log.lastStableOffset(log.logEndOffset), nowMs)
  return (await compact(log, plan, { nowMs, map: new OffsetMap(dedupeBytes, 0.9) })).endOffset
}

function cleanerOf(directory: Rig['directory'], options: { pace?: () => Promise<void> } = {}): LogCleaner {
  const lastStableOffsetOf = (log: PartitionLog) => log.lastStableOffset(log.logEndOffset)
  return new LogCleaner({ directory, lastStableOffsetOf, createMap: () => new OffsetMap(1 << 20, 0.9), ...options })
}

/** The records that are left, as key=value (nothing for a tombstone). */
function left(log: PartitionLog): string[] {
  return records(log).map(record => `${record.key}=${record.value ?? ''}`)
}

function put(log: PartitionLog, pairs: readonly string[], spec: Parameters<typeof batchOf>[0] = {}): number {
  const keys = pairs.map(pair => pair.split('=')[0]!)
  const values = pairs.map(pair => pair.split('=')[1]!)
  return append(log, keyed(keys, values, spec)).baseOffset
}

/** An empty value is a tombstone. */
function keyed(keys: readonly string[], values: readonly string[], spec: Parameters<typeof batchOf>[0] = {}): Buffer {
  return batchOf({ ...spec, keys, values: values.map(value => (value === '' ? null : value)) })
}

for (const which of ['first', 'second'] as const) {
  test(`the ${which} round leaves, byte for byte, what Kafka's leaves`, async () => {
    const config = configOf({ ...compacted, segmentBytes: 1500, indexIntervalBytes: 200, deleteRetentionMs: 3000 })
    const kafka = compactionDirectory(`after-${which}`)
    const { directory, disk } = rig(config, compactionDirectory(`before-${which}`))
    for (const topic of ['mixed', 'appendtime']) {
      const log = directory.get(topic, 0)!
      const folder = `/data/${topic}-0`
      const plan = planCompaction(
        log,
        directory.cleanerOffsets.get(`${topic}-0`),
        log.lastStableOffset(log.logEndOffset),
        startMs,
      )
      // The time of Kafka's round is in the batches that it gave a time to go.
      const nowMs = latestHorizonMs(kafka, folder) - config.deleteRetentionMs
      const { endOffset } = await compact(log, plan, { nowMs, map: new OffsetMap(1 << 20, 0.9) })
      assert.equal(endOffset, log.activeBaseOffset)
      checkLog(log, { isContiguous: false })
      const expected = names(kafka, folder).filter(name => /\.(log|index|timeindex|txnindex)$/.test(name))
      const found = names(disk, folder).filter(name => /\.(log|index|timeindex|txnindex)$/.test(name))
      assert.deepEqual(found, expected)
      for (const name of expected) {
        const isActive = name.startsWith(String(log.activeBaseOffset).padStart(20, '0'))
        if (isActive && name.endsWith('index')) continue
        assert.deepEqual(disk.readFile(`${folder}/${name}`), kafka.readFile(`${folder}/${name}`), `${topic} ${name}`)
      }
    }
  })
}

function latestHorizonMs(disk: SimDisk, folder: string): number {
  let latest = 0
  for (const name of names(disk, folder).filter(candidate => candidate.endsWith('.log'))) {
    const content = disk.readFile(`${folder}/${name}`)
    for (const position of batch.batchPositions(content)) {
      latest = Math.max(latest, batch.deleteHorizonMs(content, position) ?? 0)
    }
  }
  return latest
}

test('the last record of each key stays, where it was', async () => {
  const { log } = rig(compacted)
  put(log, ['a=1', 'b=1', 'a=2'])
  put(log, ['c=1', 'b=2'])
  log.roll(startMs)
  put(log, ['a=9'])
  assert.equal(await round(log), 5)
  checkLog(log, { isContiguous: false })
  assert.deepEqual(left(log), ['a=2', 'c=1', 'b=2', 'a=9'])
  assert.deepEqual(
    records(log).map(record => record.offset),
    [2, 3, 4, 5],
  )
  // A key of the active segment is not seen before it is rolled.
  log.roll(startMs)
  assert.equal(await round(log, startMs, 5), 6)
  assert.deepEqual(left(log), ['c=1', 'b=2', 'a=9'])
  assert.equal(log.segmentCount, 2)
})

test('a tombstone stays for delete.retention.ms after the round that saw it first', async () => {
  const { log } = rig(compacted)
  put(log, ['a=1', 'b=1'])
  put(log, ['a='])
  put(log, ['end=1'])
  log.roll(startMs)
  put(log, ['x=1'])
  await round(log, startMs)
  assert.deepEqual(left(log), ['b=1', 'a=', 'end=1', 'x=1'])
  assert.equal(records(log)[1]?.timestamp, startMs)
  await round(log, startMs + 999)
  assert.deepEqual(left(log), ['b=1', 'a=', 'end=1', 'x=1'])
  await round(log, startMs + 1000)
  assert.deepEqual(left(log), ['b=1', 'end=1', 'x=1'])
  checkLog(log, { isContiguous: false })
})

test('of two clocks, the later sets the delete horizon, and the earlier must reach it', async () => {
  const { log, directory } = rig({ ...compacted, minCleanableDirtyRatio: 0 })
  const cleaner = cleanerOf(directory)
  const leftAt = async (nowMs: number): Promise<string[]> => {
    put(log, ['end=1'])
    log.roll(startMs)
    await cleaner.clean(nowMs, nowMs - 90_000)
    return left(log)
  }
  put(log, ['a='])
  await leftAt(startMs)
  assert.deepEqual(await leftAt(startMs + 90_999), ['a=', 'end=1'])
  assert.deepEqual(await leftAt(startMs + 91_000), ['end=1'])
})

test('the batch with the last sequence of a producer stays, without records', async () => {
  let now = rig(compacted)
  put(now.log, ['a=1'], { producerId: 7, producerEpoch: 2, baseSequence: 0 })
  put(now.log, ['a=2', 'a=3'], { producerId: 7, producerEpoch: 2, baseSequence: 1 })
  put(now.log, ['a=4'])
  put(now.log, ['end=1'])
  now.log.roll(startMs)
  await round(now.log)
  assert.deepEqual(left(now.log), ['a=4', 'end=1'])
  checkLog(now.log, { isContiguous: false })
  const first = now.log.read(0, 61, 100, true)!.buffer
  assert.deepEqual([batch.baseOffset(first, 0), batch.lastOffset(first, 0), batch.recordsCount(first, 0)], [1, 2, 0])
  assert.equal(batch.sizeInBytes(first, 0), 61)
  now = rig(compacted, now.disk.killed())
  const options = { producerId: 7, producerEpoch: 2 }
  assert.equal(append(now.log, batchOf({ ...options, values: ['x', 'y'], baseSequence: 1 })).isDuplicate, true)
  assert.equal(append(now.log, batchOf({ ...options, values: ['x'], baseSequence: 3 })).isDuplicate, false)
})

test('aborted records go, and their marker after them', async () => {
  const { log } = rig(compacted)
  put(log, ['a=1', 'b=1'])
  put(log, ['a=2'], inTransaction(1))
  put(log, ['b=2'], inTransaction(2))
  marker(log, 'ABORT', 1)
  marker(log, 'COMMIT', 2)
  put(log, ['end=1'])
  log.roll(startMs)
  put(log, ['open=1'], inTransaction(3))
  log.roll(startMs)
  assert.equal(log.abortedTransactions(0, 100).length, 1)
  assert.equal(await round(log), 7)
  assert.deepEqual(left(log), ['a=1', 'b=2', 'end=1', 'open=1'])
  checkLog(log, { isContiguous: false })
  // The last batch of a producer stays, and with it its marker, until the producer is forgotten.
  assert.equal(log.abortedTransactions(0, 100).length, 1)
  log.expireProducers(startMs + 10, 10)
  await round(log, startMs + 1)
  await round(log, startMs + 5000)
  assert.deepEqual(left(log), ['a=1', 'b=2', 'end=1', 'open=1'])
  assert.deepEqual(log.abortedTransactions(0, 100), [])
  assert.equal(log.lastStableOffset(100), 7, 'an open transaction bounds compaction')
})

test('every codec is thinned out', async () => {
  const { log } = rig({ ...compacted, segmentBytes: 100_000 })
  const codecs: readonly CompressionType[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
  for (const compression of codecs) put(log, [`${compression}=1`, 'all=1', 'x=1'], { compression })
  put(log, ['all=2', 'x=2'])
  log.roll(startMs)
  await round(log)
  assert.deepEqual(left(log), [...codecs.map(codec => `${codec}=1`), 'all=2', 'x=2'])
  checkLog(log, { isContiguous: false })
})

test('a map that is too small takes several rounds', async () => {
  const { log } = rig({ ...compacted, segmentBytes: 4000 })
  const random = new SeededRandom(3)
  for (let index = 0; index < 300; index++) {
    put(
      log,
      Array.from({ length: 10 }, () => `key ${random.below(1400)}=${random.below(1e9)}`),
    )
  }
  log.roll(startMs)
  const expected = new Map(records(log).map(record => [String(record.key), String(record.value)]))
  let checkpoint = 0
  let rounds = 0
  while (checkpoint < log.activeBaseOffset) {
    const next = await round(log, startMs, checkpoint, 1)
    assert.ok(next > checkpoint)
    checkpoint = next
    rounds++
  }
  assert.ok(rounds > 1)
  assert.deepEqual(new Map(records(log).map(record => [String(record.key), String(record.value)])), expected)
  assert.equal(records(log).length, expected.size)
  checkLog(log, { isContiguous: false })
})

test('a batch with more keys than the map holds is compacted in several rounds, too', async () => {
  const { log } = rig({ ...compacted, segmentBytes: 1 << 20 })
  const keys = Array.from({ length: 1500 }, (_, index) => `key ${index}`)
  put(log, ['first=1'])
  for (const value of ['old', 'new']) append(log, keyed(keys, Array(keys.length).fill(value)))
  log.roll(startMs)
  put(log, ['end=1'])
  let checkpoint = 0
  while (checkpoint < log.activeBaseOffset) {
    const next = await round(log, startMs, checkpoint, 1)
    assert.ok(next > checkpoint, `${next} after ${checkpoint}`)
    checkpoint = next
  }
  assert.deepEqual(left(log), ['first=1', ...keys.map(key => `${key}=new`), 'end=1'])
  checkLog(log, { isContiguous: false })
})

test('a log with a record beyond max.decompressed.message.bytes cannot be compacted, as in Kafka', async () => {
  const { log } = rig({ ...compacted, maxDecompressedMessageBytes: 100 })
  put(log, [`k=${'x'.repeat(200)}`], { compression: 'gzip' })
  log.roll(startMs)
  await assert.rejects(round(log), UncleanableError)
})

test('a record that is too large no longer prevents compaction once it is deleted', async () => {
  const { log } = rig({ ...compacted, maxDecompressedMessageBytes: 100 })
  put(log, [`k=${'x'.repeat(200)}`], { compression: 'gzip' })
  put(log, ['a=1', 'a=2'])
  log.roll(startMs)
  log.advanceStart(1)
  await round(log)
  assert.deepEqual(left(log), ['a=2'])
})

test('a damaged batch makes a log uncleanable, and nothing is changed', async () => {
  const { log, disk } = rig(compacted)
  put(log, ['a=1'])
  put(log, ['a=2'])
  log.roll(startMs)
  const path = `${log.directoryPath}/00000000000000000000.log`
  disk.open(path).writeAt(65, Buffer.from('?'))
  const before = disk.readFile(path)
  await assert.rejects(round(log), UncleanableError)
  assert.deepEqual(disk.readFile(path), before)
  assert.deepEqual(
    names(disk, log.directoryPath).filter(name => name.endsWith('.cleaned')),
    [],
  )
})

test('the cleaner takes the dirtiest log first and remembers how far it came', async () => {
  const { directory, log } = rig(compacted)
  const other = directory.create({
    topic: 'other',
    partition: 3,
    topicId: 'AAAAAAAAAAAAAAAAAAAABA',
    config: log.config,
    nowMs: startMs,
  })
  for (const one of [log, other]) {
    put(one, ['a=1', 'a=2', 'a=3'])
    one.roll(startMs)
  }
  const cleaner = cleanerOf(directory)
  assert.equal((await cleaner.clean(startMs))?.log, log)
  assert.equal((await cleaner.clean(startMs))?.log, other)
  assert.equal(await cleaner.clean(startMs), null)
  put(log, ['b=1'])
  log.roll(startMs)
  const [first, second] = await Promise.all([cleaner.clean(startMs), cleaner.clean(startMs)])
  assert.deepEqual([first?.log, second], [log, null])
  assert.deepEqual(
    directory.cleanerOffsets,
    new Map([
      ['events-0', 4],
      ['other-3', 3],
    ]),
  )
  assert.deepEqual(left(log), ['a=3', 'b=1'])
})

test('rounds in quick succession do not plan all logs again, and later ones do', async () => {
  const { directory, log } = rig(compacted)
  for (let partition = 0; partition < 20; partition++) {
    const one = directory.create({
      topic: 'events',
      partition,
      topicId: log.topicId!,
      config: log.config,
      nowMs: startMs,
    })
    put(one, ['a=1', 'a=2'])
    one.roll(startMs)
  }
  let plans = 0
  const lastStableOffsetOf = ({ logEndOffset }: PartitionLog): number => {
    plans++
    return logEndOffset
  }
  const cleaner = new LogCleaner({ directory, lastStableOffsetOf, createMap: () => new OffsetMap(1 << 16, 0.9) })
  const plansOfRound = async (nowMs: number): Promise<number> => {
    plans = 0
    assert.notEqual(await cleaner.clean(nowMs), null)
    return plans
  }
  assert.equal(await plansOfRound(startMs), 21)
  assert.equal(await plansOfRound(startMs + 199), 1)
  assert.equal(await plansOfRound(startMs + 200), 21)
})

/**
 * Returns a cleaner, and a log in which a transaction has overwritten a value.
 * Only the COMMIT marker is not synced.
 */
async function withUnsyncedCommit() {
  const { directory, disk, log } = rig(compacted)
  put(log, ['a=1'])
  put(log, ['a=2'], inTransaction(1))
  log.roll(startMs)
  await log.sync()
  marker(log, 'COMMIT', 1)
  const cleaner = cleanerOf(directory)
  return { disk, log, cleaner }
}

test('a power failure after compaction does not take the COMMIT marker that made an old value obsolete', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { disk, log, cleaner } = await withUnsyncedCommit()
    await cleaner.clean(startMs)
    assert.deepEqual(committed(log), new Map([['a', '2']]))
    assert.deepEqual(committed(rig(compacted, disk.crashed(seed)).log), new Map([['a', '2']]), `seed ${seed}`)
  }
})

test('a round ends quietly if its log is closed during the sync, and rejects if the disk fails', async () => {
  const closed = await withUnsyncedCommit()
  const sync = closed.log.sync.bind(closed.log)
  closed.log.sync = () => {
    closed.log.release()
    return sync()
  }
  assert.equal((await closed.cleaner.clean(startMs))!.result, null)

  const { disk, log, cleaner } = await withUnsyncedCommit()
  const failingSync = log.sync.bind(log)
  log.sync = () => {
    disk.failAt(1, 'EIO')
    return failingSync()
  }
  await assert.rejects(cleaner.clean(startMs), { code: 'KAFKA_STORAGE_ERROR' })
})

test('retention and truncation in the middle of a round end it', async () => {
  for (const disturb of [
    (log: PartitionLog) => log.truncateTo(2),
    (log: PartitionLog) => log.truncateFullyAndStartAt(50),
    (log: PartitionLog) => void (log.advanceStart(8) && log.deleteOldSegments(startMs, 100)),
    (log: PartitionLog) => log.release(),
  ]) {
    const { log, directory } = rig(compacted)
    for (let index = 0; index < 12; index++) {
      put(log, [`a=${index}`])
      if (index % 3 === 2) log.roll(startMs)
    }
    const plan = planCompaction(log, 0, 100, startMs)
    let calls = 0
    const pace = async () => {
      if (++calls === 5) disturb(log)
    }
    await assert.rejects(compact(log, plan, { nowMs: startMs, map: new OffsetMap(1000, 0.9), pace }), {
      name: 'CompactionAbortedError',
    })
    if (!log.isClosed) checkLog(log, { isContiguous: false })
    assert.equal(directory.offline, null)
  }
})

test('a round does not go on with what it knows of records that were cut off meanwhile', async () => {
  const { directory, log } = rig(compacted)
  for (let index = 0; index < 12; index++) {
    put(log, [`${index < 9 ? `key ${index}` : 'key 0'}=old`])
    if (index % 3 === 2) log.roll(startMs)
  }
  let calls = 0
  const cleaner = cleanerOf(directory, {
    pace: async () => {
      // The map is made, and the first segment is gone through.
      if (++calls !== 5) return
      log.truncateTo(9)
      put(log, ['key 9=new'])
      log.roll(startMs)
    },
  })
  assert.equal((await cleaner.clean(startMs))?.result, null)
  assert.equal(directory.cleanerOffsets.get('events-0'), undefined)
  assert.deepEqual(left(log), [...Array.from({ length: 9 }, (_, index) => `key ${index}=old`), 'key 9=new'])
})

test('what comes in the place of records that recovery cut off is compacted, too', async () => {
  const { directory, disk, log } = rig(compacted)
  for (let index = 0; index < 8; index++) put(log, [`key ${index}=1`])
  await log.sync()
  log.roll(startMs)
  directory.checkpointCleanerOffset(log, 8)
  const killed = disk.killed()
  const name = `/data/events-0/${String(log.state.segments[0]!.baseOffset).padStart(20, '0')}.log`
  killed.open(name).writeAt(100, Buffer.from('spoilt'))
  const next = rig(compacted, killed)
  assert.equal(next.log.logEndOffset, 1)
  assert.ok((next.directory.cleanerOffsets.get('events-0') ?? 0) <= 1)
})

test('what comes in the place of records that were cut off is compacted, too', async () => {
  for (const cut of [(log: PartitionLog) => log.truncateTo(0), (log: PartitionLog) => log.truncateFullyAndStartAt(0)]) {
    const { directory, log } = rig(compacted)
    const cleaner = cleanerOf(directory)
    for (let index = 0; index < 8; index++) put(log, [`key ${index}=1`])
    log.roll(startMs)
    await cleaner.clean(startMs)
    assert.equal(directory.cleanerOffsets.get('events-0'), 8)
    cut(log)
    for (let index = 0; index < 8; index++) put(log, [`same=${index}`])
    log.roll(startMs)
    await cleaner.clean(startMs)
    assert.deepEqual(left(log), ['same=7'])
  }
})

test('what compaction left is not taken for damage by recovery once the topic is not compacted any more', async () => {
  const { directory, disk, log } = rig(compacted)
  for (let index = 0; index < 40; index++) put(log, [`key ${index % 4}=${index}`])
  await log.sync()
  const endOffset = await round(log)
  directory.checkpointCleanerOffset(log, endOffset)
  const [, second, third] = log.state.segments
  assert.ok(second!.readEnd().endOffset < third!.baseOffset)
  const expected = left(log)
  const kept = { ...compacted, cleanupPolicy: { delete: true, compact: false }, retentionMs: -1 }
  // Nothing was checkpointed: all segments are checked.
  const next = rig(kept, disk.killed())
  assert.equal(next.report.recoveries[0]?.truncated, null)
  checkLog(next.log, { isContiguous: false })
  assert.deepEqual(left(next.log), expected)
})

test('after a crash, a compacted log does not end in an empty segment behind its lost batches', async () => {
  const { disk, log } = rig(compacted)
  put(log, ['a=1'])
  await log.sync()
  const { file, size } = log.state.active
  put(log, ['b=1'])
  log.roll(startMs)
  const crashed = disk.killed()
  crashed.open(file.path).truncate(size)
  const next = rig(compacted, crashed).log
  assert.deepEqual([next.logEndOffset, put(next, ['c=1']), left(next)], [1, 1, ['a=1', 'c=1']])
})

test('a marker of a commit goes when all records of its transaction have been replaced', async () => {
  const { log } = rig(compacted)
  const markers = () => [...positionsOf(log)].filter(([bytes]) => batch.isControl(bytes, 0)).length
  put(log, ['a=1'], inTransaction(1))
  marker(log, 'COMMIT', 1)
  put(log, ['a=2'])
  put(log, ['end=1'])
  log.roll(startMs)
  put(log, ['x=1'])
  await round(log)
  assert.equal(markers(), 1, 'the transaction still had a record')
  log.expireProducers(startMs + 10, 10)
  await round(log, startMs + 1)
  await round(log, startMs + 2)
  assert.equal(markers(), 1)
  await round(log, startMs + 5000)
  assert.equal(markers(), 0)
  assert.deepEqual(left(log), ['a=2', 'end=1', 'x=1'])
})

test('an expired marker that ends the compacted range keeps its record, until later batches are compacted', async () => {
  const { log } = rig(compacted)
  const markerRecords = () =>
    [...positionsOf(log)].filter(([bytes]) => batch.isControl(bytes, 0)).map(([bytes]) => batch.recordsCount(bytes, 0))
  put(log, ['a=1'], inTransaction(1))
  marker(log, 'ABORT', 1)
  log.roll(startMs)
  log.expireProducers(startMs + 10, 10)
  for (const ms of [0, 1, 5000]) await round(log, startMs + ms)
  assert.deepEqual(markerRecords(), [1])

  put(log, ['b=1'])
  log.roll(startMs)
  await round(log, startMs + 5001)
  assert.deepEqual(markerRecords(), [])
})

/** The batches of a log. */
function* positionsOf(log: PartitionLog): Generator<[bytes: Buffer, base: number], void, void> {
  for (const { file, size } of log.state.segments) {
    const content = file.read(0, size)
    for (const at of batch.batchPositions(content)) yield [content.subarray(at), batch.baseOffset(content, at)]
  }
}

/** What a read_committed consumer sees: the last value of each key. */
function committed(log: PartitionLog): Map<string, string> {
  const end = log.lastStableOffset(log.logEndOffset)
  const aborted = log.abortedTransactions(log.logStartOffset, end)
  const found = new Map<string, string>()
  for (const [bytes, base] of positionsOf(log)) {
    if (base >= end || batch.isControl(bytes, 0)) continue
    const producerId = batch.producerId(bytes, 0)
    const isAborted = aborted.some(
      each => each.producerId === producerId && base >= each.firstOffset && base < each.lastOffset,
    )
    if (isAborted) continue
    for (const { key, value } of readRecords(bytes, 0)) found.set(String(key), String(value))
  }
  return found
}

/** Committed, aborted and open transactions, and rounds that remove records and then markers. */
async function transactions(now: Rig, written: Map<string, string>): Promise<void> {
  const random = new SeededRandom(12)
  const sequences = [0, 0, 0]
  const { log } = now
  for (let index = 0; index < 14; index++) {
    const producerId = random.below(3)
    const isCommitted = random.below(2) === 0
    for (let count = 1 + random.below(2); count > 0; count--) {
      const key = `key ${random.below(5)}`
      const value = `${index}.${count}`
      const baseSequence = sequences[producerId]!++
      put(log, [`${key}=${value}`], { producerId, producerEpoch: 0, baseSequence, isTransactional: true })
      if (isCommitted) written.set(key, value)
    }
    marker(log, isCommitted ? 'COMMIT' : 'ABORT', producerId)
  }
  put(log, ['key 0=open'], inTransaction(9))
  log.roll(startMs)
  await log.sync()
  now.directory.checkpoint()
  const endOffset = await round(log)
  now.directory.checkpointCleanerOffset(log, endOffset)
  await now.directory.removals.removeDue(startMs)
  await round(log, startMs + 2000)
  log.expireProducers(startMs + 2000, 10)
  await round(log, startMs + 4000)
}

/** Values by key, as they were written. */
async function plain(now: Rig, written: Map<string, string>): Promise<void> {
  const random = new SeededRandom(11)
  for (let index = 0; index < 24; index++) {
    const key = `key ${random.below(5)}`
    written.set(key, `${index}`)
    put(now.log, [`${key}=${index}`])
  }
  await now.log.sync()
  now.directory.checkpoint()
  const endOffset = await round(now.log)
  now.directory.checkpointCleanerOffset(now.log, endOffset)
  await now.directory.removals.removeDue(startMs)
  await round(now.log, startMs + 1, endOffset)
}

const faults: readonly Fault[] = ['crash', 'EIO', 'ENOSPC']

for (const { story, fault } of [plain, transactions].flatMap(each =>
  faults.map(one => ({ story: each, fault: one })),
)) {
  test(`${fault} at I/O 1, 2, 3 … of a compaction (${story.name}) loses no key`, async () => {
    const whole = new SimDisk()
    await story(rig(compacted, whole), new Map())
    const start = whole.trace.findIndex(name => name.includes('.cleaned'))
    for (let number = start; number <= whole.ioCount + 1; number += faultStep()) {
      for (const restart of [(disk: SimDisk) => disk.killed(), (disk: SimDisk) => disk.crashed(number)]) {
        const disk = new SimDisk()
        disk.failAt(number, fault)
        const written = new Map<string, string>()
        try {
          await story(rig(compacted, disk), written)
        } catch (error) {
          assert.ok(error instanceof LogError && error.code === 'KAFKA_STORAGE_ERROR', String(error))
        }
        const { log, directory } = rig(compacted, restart(disk))
        const at = `I/O ${number}: ${disk.trace[number - 1]}`
        try {
          checkLog(log, { isContiguous: false })
          assert.deepEqual(committed(log), written)
        } catch (error) {
          throw new Error(`${at}: ${(error as Error).message}`, { cause: error })
        }
        await directory.close(1, one => one.logEndOffset)
      }
    }
  })
}

test('a large batch is compacted in slices and by jobs, with the same result', async () => {
  const keys = Array.from({ length: 6000 }, (_, index) => `key ${index % 5000}`)
  const bytes = batchOf({ keys, values: keys.map(key => key.padEnd(800, '.')), compression: 'gzip' })
  const jobs: string[] = []
  const runJob: RunBatchJob = job =>
    completeJob(job, async (each, isHuge) => {
      jobs.push(each.kind)
      return jobSteps(each, isHuge).next().value!
    })
  const results: Buffer[] = []
  for (const options of [{}, { runJob }]) {
    const { log } = rig({ ...compacted, segmentBytes: 1 << 20 })
    append(log, Buffer.from(bytes))
    log.roll(startMs)
    const map = new OffsetMap(1 << 20, 0.9)
    let [keysSinceSlice, keysPerSliceMax] = [0, 0]
    const [put, get] = [map.put.bind(map), map.get.bind(map)]
    const counted = <T>(result: T): T => {
      keysPerSliceMax = Math.max(keysPerSliceMax, ++keysSinceSlice)
      return result
    }
    map.put = (key, offset) => counted(put(key, offset))
    map.get = key => counted(get(key))
    const pace = async () => {
      keysSinceSlice = 0
    }
    await compact(log, planCompaction(log, 0, 6000, startMs), { nowMs: startMs, map, pace, ...options })
    assert.ok(keysPerSliceMax < 2000, `${keysPerSliceMax} keys in one slice`)
    assert.equal(records(log).length, 5000)
    results.push(log.read(0, 1 << 20, 6000, true)!.buffer)
  }
  assert.deepEqual(jobs, ['inflate', 'inflate', 'deflate'])
  assert.ok(results[0]!.equals(results[1]!))
})

test('the map of keys grows in steps and keeps every offset', () => {
  const map = new OffsetMap(1 << 22, 0.9)
  let steps = 0
  for (let offset = 0; offset < 25_000; offset++) {
    if (map.mustGrow) steps = [...map.grow()].length
    map.put(Buffer.from(`key ${offset}`), offset)
  }
  assert.ok(steps > 1)
  for (const offset of [0, 1, 12_345, 24_999]) assert.equal(map.get(Buffer.from(`key ${offset}`)), offset)
  assert.equal(map.get(Buffer.from('other')), -1)
})

test('a plan from before a truncation is not carried out', async () => {
  const { log } = rig(compacted)
  for (let index = 0; index < 3; index++) {
    put(log, [`a=${index}`])
    log.roll(startMs)
  }
  const plan = planCompaction(log, 0, 100, startMs)
  log.truncateTo(2)
  put(log, ['a=not committed'])
  log.roll(startMs)
  await assert.rejects(compact(log, plan, { nowMs: startMs, map: new OffsetMap(1000, 0.9) }), {
    name: 'CompactionAbortedError',
  })
})

test('any load factor leaves the key map room for one key, and a free slot that ends each search', () => {
  const keysOf = (loadFactor: number): number => {
    const map = new OffsetMap(1, loadFactor)
    let keys = 0
    for (; !map.isFull && keys < 1024; keys++) map.put(Buffer.from(`${keys}`), keys)
    return keys
  }
  assert.deepEqual([-1, 0, 0.5, 1, 7].map(keysOf), [1, 1, 512, 1013, 1013])
})
