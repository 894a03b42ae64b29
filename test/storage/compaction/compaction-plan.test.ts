import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { LogCleaner, type LogCleanerOptions } from '#storage/directory/cleaner.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { checkLog } from '../check.js'
import { basesOf, fileOf, inTransaction } from '../log/support.js'
import { append, type BatchSpec, batchOf, marker, type Rig, records, restarted, rig, startMs } from '../support.js'

const LAG_MS = 5000
const RETENTION_MS = 60_000
const YEAR_MS = 365 * 86_400_000

const withDeadline: Partial<LogConfig> = {
  cleanupPolicy: { delete: false, compact: true },
  maxCompactionLagMs: LAG_MS,
  deleteRetentionMs: RETENTION_MS,
  minCleanableDirtyRatio: 1,
}

/** Appends one batch of `key=value` pairs. An empty value is a tombstone. */
function put(log: PartitionLog, pairs: readonly string[], spec: BatchSpec = {}): void {
  const split = pairs.map(pair => pair.split('='))
  append(log, batchOf({ ...spec, keys: split.map(([key]) => key!), values: split.map(([, value]) => value || null) }))
}

function left(log: PartitionLog): string[] {
  return records(log).map(record => `${record.key}=${record.value ?? ''}`)
}

/** Returns a function that runs the cleaner at a time after `startMs` until it is idle, and counts its rounds. */
function cleaning({ directory, disk }: Rig, options: Partial<LogCleanerOptions> = {}) {
  const cleaner = new LogCleaner({
    directory,
    lastStableOffsetOf: log => log.lastStableOffset(log.logEndOffset),
    createMap: () => new OffsetMap(1 << 20, 0.9),
    ...options,
  })
  const roundsAt = async (afterMs: number): Promise<number> => {
    disk.nowMs = startMs + afterMs
    let rounds = 0
    while ((await cleaner.clean(startMs + afterMs)) !== null) assert.ok(++rounds < 10, 'the cleaner does not rest')
    return rounds
  }
  return Object.assign(roundsAt, { cleaner })
}

/** Returns a log in which key `a` was erased at `startMs`. */
function erased(changes: Partial<LogConfig> = {}, spec: BatchSpec = {}): Rig {
  const made = rig({ ...withDeadline, ...changes })
  put(made.log, ['a=secret', 'b=1'], spec)
  put(made.log, ['a=', 'c=1'], spec)
  return made
}

const ALL = ['a=secret', 'b=1', 'a=', 'c=1']
const COMPACTED = ['b=1', 'a=', 'c=1']
const PURGED = ['b=1', 'c=1']

for (const [kind, timestamp] of Object.entries({ present: startMs, future: startMs + YEAR_MS, absent: -1 })) {
  test(`an idle log loses an erased value and then its tombstone on time, with ${kind} timestamps`, async () => {
    const made = erased({}, { timestamp })
    const roundsAt = cleaning(made)
    assert.equal(await roundsAt(LAG_MS - 1), 0)
    assert.deepEqual(basesOf(made.log), [0])
    assert.equal(await roundsAt(LAG_MS), 1)
    assert.deepEqual(left(made.log), COMPACTED)
    assert.equal(await roundsAt(LAG_MS + RETENTION_MS - 1), 0)
    assert.equal(await roundsAt(LAG_MS + RETENTION_MS), 1)
    assert.deepEqual(left(made.log), PURGED)
    assert.equal(await roundsAt(2 * YEAR_MS), 0)
    assert.deepEqual(basesOf(made.log), [0, 4])
    checkLog(made.log, { isContiguous: false })
  })

  test(`restarts neither put off the deadlines nor cause rounds, with ${kind} timestamps`, async () => {
    let made = erased({}, { timestamp })
    const roundsAfterRestartAt = async (afterMs: number): Promise<number> => {
      made = await restarted(made, withDeadline, startMs + afterMs)
      return cleaning(made)(afterMs)
    }
    assert.equal(await roundsAfterRestartAt(LAG_MS - 1), 0)
    assert.equal(await roundsAfterRestartAt(LAG_MS), 1)
    assert.equal(await roundsAfterRestartAt(LAG_MS + RETENTION_MS - 1), 0)
    assert.equal(await roundsAfterRestartAt(LAG_MS + RETENTION_MS), 1)
    assert.deepEqual(left(made.log), PURGED)
    assert.equal(await roundsAfterRestartAt(YEAR_MS), 0)
  })

  test(`min.compaction.lag.ms counts from the last record of a segment, with ${kind} timestamps`, async () => {
    const made = erased({ minCompactionLagMs: 4000 }, { timestamp })
    const roundsAt = cleaning(made)
    await roundsAt(3000)
    put(made.log, ['c=2'], { timestamp: timestamp === -1 ? -1 : timestamp + 3000 })
    assert.equal(await roundsAt(6999), 0)
    assert.equal(await roundsAt(7000), 1)
    assert.deepEqual(left(made.log), ['b=1', 'a=', 'c=2'])
  })
}

test('a log without max.compaction.lag.ms is left alone until it gets that config', async () => {
  const made = erased({ maxCompactionLagMs: Infinity, minCleanableDirtyRatio: 0 })
  const { log } = made
  const roundsAt = cleaning(made)
  log.roll(startMs)
  put(log, ['b=2'])
  assert.equal(await roundsAt(0), 1)
  assert.equal(await roundsAt(YEAR_MS), 0)
  assert.deepEqual(left(log), [...COMPACTED, 'b=2'])
  log.updateConfig({ ...log.config, maxCompactionLagMs: LAG_MS })
  assert.equal(await roundsAt(YEAR_MS), 1)
  assert.deepEqual(left(log), ['c=1', 'b=2'])
})

test('without max.compaction.lag.ms, min.compaction.lag.ms waits for future timestamps, as in Kafka', async () => {
  const config = { maxCompactionLagMs: Infinity, minCompactionLagMs: 1, minCleanableDirtyRatio: 0 }
  const made = erased(config, { timestamp: startMs + YEAR_MS })
  made.log.roll(startMs)
  assert.equal(await cleaning(made)(LAG_MS), 0)
})

test('the cleaner does not read an idle log again to find its tombstones', async () => {
  const made = erased()
  let bytesRead = 0
  const roundsAt = cleaning(made, { pace: async bytes => void (bytesRead += bytes) })
  await roundsAt(LAG_MS)
  bytesRead = 0
  await roundsAt(2 * LAG_MS)
  assert.equal(bytesRead, 0)
})

test('max.compaction.lag.ms does not roll a log that is not compacted', async () => {
  const made = erased({ cleanupPolicy: { delete: true, compact: false } })
  assert.equal(await cleaning(made)(YEAR_MS), 0)
  assert.deepEqual(basesOf(made.log), [0])
})

test('records with old timestamps cause one round per max.compaction.lag.ms', async () => {
  const made = erased({}, { timestamp: startMs - YEAR_MS })
  const roundsAt = cleaning(made)
  assert.equal(await roundsAt(0), 1)
  put(made.log, ['b=2'], { timestamp: startMs - YEAR_MS })
  assert.equal(await roundsAt(LAG_MS - 1), 0)
  assert.equal(await roundsAt(LAG_MS), 1)
})

test('later writes with future timestamps do not put off the deadline', async () => {
  const made = erased({}, { timestamp: startMs + YEAR_MS })
  const roundsAt = cleaning(made)
  await roundsAt(LAG_MS - 1)
  put(made.log, ['d=1'], { timestamp: startMs + YEAR_MS })
  assert.equal(await roundsAt(LAG_MS), 1)
})

test('an open transaction holds the deadline back until it ends', async () => {
  const made = rig(withDeadline)
  const roundsAt = cleaning(made)
  put(made.log, ['a=secret', 'a='], inTransaction(1))
  assert.equal(await roundsAt(LAG_MS), 0)
  assert.deepEqual(basesOf(made.log), [0])
  marker(made.log, 'COMMIT', 1)
  assert.equal(await roundsAt(LAG_MS), 1)
  assert.deepEqual(left(made.log), ['a='])
})

test('held tombstones cause no rounds, and leave when the hold ends', async () => {
  const made = erased()
  let holdMs = YEAR_MS
  const roundsAt = cleaning(made, { holdMsOf: () => holdMs })
  await roundsAt(LAG_MS)
  assert.equal(await roundsAt(10 * RETENTION_MS), 0)
  holdMs = 0
  assert.equal(await roundsAt(10 * RETENTION_MS), 1)
  assert.deepEqual(left(made.log), PURGED)
})

test('expired tombstones stay while the last stable offset is below them', async () => {
  const made = erased()
  await cleaning(made)(LAG_MS)
  assert.equal(await cleaning(made, { lastStableOffsetOf: () => 3 })(YEAR_MS), 0)
})

test('a damaged batch among the tombstones makes the log uncleanable once', async () => {
  const made = erased()
  await cleaning(made)(LAG_MS)
  made.disk.open(fileOf(0, '.log')).writeAt(65, Buffer.of(0xff))
  const roundsAt = cleaning(made)
  assert.equal(await roundsAt(YEAR_MS), 1)
  assert.equal(roundsAt.cleaner.uncleanableLogs().length, 1)
})

test('a log that is always dirtier does not keep another from its deadline', async () => {
  const made = erased()
  const { log, directory } = made
  const { cleaner } = cleaning(made)
  await cleaner.clean(startMs + LAG_MS)
  const config = { ...log.config, maxCompactionLagMs: Infinity, minCleanableDirtyRatio: 0 }
  const busy = directory.create({ topic: 'busy', partition: 0, topicId: 'AAAAAAAAAAAAAAAAAAAABA', config, nowMs: 0 })
  for (let round = 0; round < 2; round++) {
    put(busy, ['x=1'])
    busy.roll(startMs)
    await cleaner.clean(startMs + YEAR_MS)
  }
  assert.deepEqual(left(log), PURGED)
})

test('after a power failure at any step, no value returns and the deadlines still hold', async () => {
  for (let step = 1, hasFailed = true; hasFailed; step++) {
    const made = erased()
    await made.log.sync()
    const roundsAt = cleaning(made)
    made.disk.failAt(step, 'EIO')
    await roundsAt(LAG_MS)
      .then(() => roundsAt(LAG_MS + RETENTION_MS))
      .catch(error => assert.equal(error.code, 'KAFKA_STORAGE_ERROR'))
    hasFailed = made.failures.length > 0
    made.directory.abandon()

    const again = rig(withDeadline, made.disk.crashed(step))
    assert.ok([ALL, COMPACTED, PURGED].map(String).includes(String(left(again.log))), `step ${step}`)
    const roundsAgainAt = cleaning(again)
    await roundsAgainAt(YEAR_MS)
    await roundsAgainAt(YEAR_MS + RETENTION_MS)
    assert.deepEqual(left(again.log), PURGED, `step ${step}`)
  }
})
