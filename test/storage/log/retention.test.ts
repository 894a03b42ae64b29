import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogConfig } from '#storage/log/log-config.js'
import { planRetention } from '#storage/log/retention.js'
import { repairSnapshots } from '#storage/log/tiering/segment-copy.js'
import { checkLog } from '../check.js'
import { batchOf, configOf, marker, names, put, type Rig, rig, startMs, topicId, values } from '../support.js'
import { tiered } from '../tiered-support.js'
import {
  basesOf,
  epochsOf,
  fileOf,
  follow,
  inTransaction,
  offline,
  reopened,
  segmentsOf,
  takeOffline,
  watched,
} from './support.js'

const size = batchOf({ values: ['x'] }).length

/** Five segments of one record each, a second apart; the last is appended to. */
function five(changes: Partial<LogConfig>): Rig {
  const made = rig({ segmentBytes: size, fileDeleteDelayMs: 1000, ...changes })
  for (let index = 0; index < 5; index++) put(made.log, ['x'], { timestamp: startMs + index * 1000 })
  return made
}

test('segments whose last record is too old go, the oldest first', () => {
  const { log } = five({ retentionMs: 2000 })
  assert.deepEqual(log.deleteOldSegments(startMs + 2000, 5), [])
  assert.deepEqual(log.deleteOldSegments(startMs + 3001, 5), [
    { baseOffset: 0, bytes: size, reason: 'retention.ms' },
    { baseOffset: 1, bytes: size, reason: 'retention.ms' },
  ])
  assert.deepEqual([log.logStartOffset, log.size, log.segmentCount], [2, 3 * size, 3])
  checkLog(log)
})

test('the active segment goes too when it is too old, and another takes its place', () => {
  const { log } = five({ retentionMs: 10 })
  assert.equal(log.deleteOldSegments(startMs + 100_000, 5).length, 5)
  assert.deepEqual([log.logStartOffset, log.logEndOffset, log.size, log.segmentCount], [5, 5, 0, 1])
  assert.deepEqual(log.deleteOldSegments(startMs + 200_000, 5), [])
  assert.equal(put(log, ['y']), 5)
  checkLog(log)
})

test('segments by which the log is too large go', () => {
  const { log } = five({ retentionMs: -1, retentionBytes: 3 * size + 1 })
  assert.deepEqual(
    log.deleteOldSegments(startMs, 5).map(({ baseOffset, reason }) => [baseOffset, reason]),
    [[0, 'retention.bytes']],
  )
  assert.equal(log.size, 4 * size)
})

test('nothing beyond the high watermark goes', () => {
  const { log } = five({ retentionMs: 10 })
  assert.equal(log.deleteOldSegments(startMs + 100_000, 2).length, 2)
  assert.equal(log.logStartOffset, 2)
})

test('segments below the start of the log go whatever the policy', () => {
  for (const cleanupPolicy of [
    { delete: false, compact: true },
    { delete: false, compact: false },
    { delete: true, compact: false },
  ]) {
    const { log } = five({ cleanupPolicy, retentionMs: -1 })
    log.advanceStart(3)
    assert.deepEqual(
      log.deleteOldSegments(startMs + 1e12, 5).map(({ baseOffset, reason }) => [baseOffset, reason]),
      [0, 1, 2].map(baseOffset => [baseOffset, 'log start offset']),
    )
    assert.deepEqual(values(log).length, 2)
  }
})

test('the active segment goes if all its records were deleted on purpose', () => {
  for (const deletedBelow of [4, 5]) {
    const { log } = five({ retentionMs: -1 })
    log.advanceStart(5, deletedBelow)
    log.deleteOldSegments(startMs, 5)
    assert.deepEqual({ isEmpty: log.size === 0, end: log.logEndOffset }, { isEmpty: deletedBelow === 5, end: 5 })
  }
})

test('records without timestamps are as old as their file', () => {
  const { disk, log } = rig({ segmentBytes: size, retentionMs: 1000 })
  disk.nowMs = startMs
  put(log, ['x'], { timestamp: -1 })
  put(log, ['y'], { timestamp: -1 })
  assert.deepEqual(log.deleteOldSegments(startMs + 1000, 2), [])
  assert.equal(log.deleteOldSegments(startMs + 1001, 2).length, 2)
})

test('files are renamed at once and removed after their delay', async () => {
  const { disk, directory, log } = five({ retentionMs: 2000 })
  log.deleteOldSegments(startMs + 2001, 5)
  const gone = () => names(disk, log.directoryPath).filter(name => name.startsWith('00000000000000000000'))
  assert.deepEqual(gone(), [
    '00000000000000000000.index.deleted',
    '00000000000000000000.log.deleted',
    '00000000000000000000.timeindex.deleted',
  ])
  assert.equal(directory.removals.nextDueMs, startMs + 3001)
  await directory.removals.removeDue(startMs + 3000)
  assert.equal(gone().length, 3)
  await directory.removals.removeDue(startMs + 3001)
  assert.deepEqual(gone(), [])
  assert.equal(directory.removals.nextDueMs, Infinity)
})

test('so are the snapshots of producers, of which one may be missing', async () => {
  const { disk, directory, log } = five({ retentionMs: 2000 })
  const snapshots = () => names(disk, log.directoryPath).filter(name => name.includes('.snapshot'))
  assert.deepEqual(
    snapshots(),
    [1, 2, 3, 4].map(offset => `0000000000000000000${offset}.snapshot`),
  )
  disk.remove(`${log.directoryPath}/00000000000000000001.snapshot`)
  log.deleteOldSegments(startMs + 5001, 5)
  assert.deepEqual(snapshots(), [
    '00000000000000000002.snapshot.deleted',
    '00000000000000000003.snapshot.deleted',
    '00000000000000000004.snapshot',
  ])
  await directory.removals.removeDue(startMs + 6001)
  assert.deepEqual(snapshots(), ['00000000000000000004.snapshot'])
  checkLog(log)
})

test('epochs begin where the log begins', () => {
  const { log } = rig({ segmentBytes: size, retentionBytes: 0 })
  for (let epoch = 0; epoch < 4; epoch++) put(log, ['x'], {}, epoch)
  log.deleteOldSegments(startMs, 2)
  assert.deepEqual(log.endOffsetOf(0), { epoch: 0, endOffset: 2 })
  assert.equal(log.epochOf(1), -1)
  assert.equal(epochsOf(log), '2@2 3@3')
})

const allLocal = tiered({ localRetentionBytes: 0 })

test('a plan lists the runs of segments with their reasons, and rolls only if all segments go', () => {
  const { log } = five({ retentionBytes: 3 * size, retentionMs: 0 })
  log.advanceStart(1)
  const plain = { needsSync: false, doubted: [] }
  const sweeps = [
    { reason: 'log start offset', count: 1 },
    { reason: 'retention.bytes', count: 1 },
  ]
  assert.deepEqual(planRetention(log.state, startMs, 5), { ...plain, sweeps, count: 2, rolls: false })
  assert.deepEqual(planRetention(log.state, startMs + 4001, 5), {
    ...plain,
    sweeps: [...sweeps, { reason: 'retention.ms', count: 3 }],
    count: 5,
    rolls: true,
  })
})

test('retention deletes nothing without cleanup.policy=delete, or with an unlimited retention.ms', async () => {
  for (const config of [{ cleanupPolicy: { delete: false, compact: true } }, { retentionMs: Infinity }]) {
    const { log, device } = await reopened(await segmentsOf([0, 0], config))
    assert.deepEqual([log.deleteOldSegments(startMs + 1e12, 2), device.takeReads()], [[], []])
  }
})

test('the only segment goes if it is old, but an empty active segment stays', async () => {
  const { log } = await segmentsOf([0], { retentionMs: 0 })
  assert.equal(log.deleteOldSegments(startMs + 1, 1).length, 1)
  put(log, ['a'])
  log.roll(startMs)
  const plan = planRetention(log.state, startMs + 1, 2)
  assert.deepEqual([plan.count, plan.rolls], [1, false])
  takeOffline(log)
  assert.throws(() => log.deleteOldSegments(startMs, 2), offline)
})

test('retention does not look at an empty log', () => {
  const { log } = rig()
  takeOffline(log)
  assert.deepEqual(log.deleteOldSegments(startMs, 0), [])
})

test('timestamps in the future keep a segment that is not tiered', async () => {
  const { log, disk } = rig({ retentionMs: 10 })
  disk.nowMs = 0
  put(log, ['a'])
  assert.deepEqual(log.deleteOldSegments(startMs - 1, 1), [])
})

test('a tiered segment is as old as its records, unless they are from the future', async () => {
  const { log, disk } = await segmentsOf([0, 0], tiered({ localRetentionMs: 10 }))
  log.noteUploaded(0)
  disk.setModifiedTime(fileOf(0, '.log'), 0)
  const counts = [-1, 0, 10, 11].map(ms => planRetention(log.state, startMs + ms, 2).count)
  assert.deepEqual(counts, [1, 0, 0, 1])
})

test('retention loads and stores the epochs only if it deletes segments that are uploaded', async () => {
  for (const [config, highestRemoteOffset, isUsed] of [
    [{ retentionBytes: 0 }, -1, false],
    [allLocal, -1, false],
    [allLocal, 0, true],
  ] as const) {
    const { log } = await reopened(await segmentsOf([0, 1], config))
    log.noteUploaded(highestRemoteOffset)
    await repairSnapshots(log.state, () => assert.fail())
    planRetention(log.state, startMs, 1)
    assert.equal(log.state.epochFile.isLoaded, isUsed)
    log.assignEpoch(2)
    log.deleteOldSegments(startMs, 1)
    assert.equal(log.state.epochFile.isDurable, isUsed)
  }
})

test('local retention only renames files if the epochs are durable and the log start stays', async () => {
  const { log, device } = await segmentsOf([0, 1], allLocal)
  log.noteUploaded(0)
  log.deleteOldSegments(startMs, 1)
  const renames = ['log', 'index', 'timeindex'].map(kind => `rename to 0.${kind}.deleted`)
  assert.deepEqual([device.takeChanges(), device.openFiles.filter(name => name.startsWith('0'))], [renames, []])
  await log.sync()
  assert.deepEqual(device.takeChanges(), ['sync folder'])
})

test('a roll for the upload of the active segment does not store the epochs', async () => {
  const { log, device } = await segmentsOf([0], allLocal)
  log.assignEpoch(1)
  log.deleteOldSegments(startMs, 1)
  assert.deepEqual([basesOf(log), device.blockingSyncs], [[0, 1], 0])
})

test('a tiered log checkpoints its start before it deletes the segments below it, and no other log does', async () => {
  for (const [config, isFuture, isCheckpointed] of [
    [tiered(), false, true],
    [tiered(), true, false],
    [{}, false, false],
  ] as const) {
    const { directory, device } = watched()
    const options = { topic: 'other', partition: 0, topicId, config: configOf(config), nowMs: startMs, isFuture }
    const log = directory.create(options)
    put(log, ['a'])
    log.roll(startMs)
    log.advanceStart(1)
    log.deleteOldSegments(startMs, 1)
    const steps = device.takeChanges().filter(change => /^replace log-start|\.log\.deleted/.test(change))
    assert.deepEqual(
      steps.map(step => step.split(' ')[0]),
      isCheckpointed ? ['replace', 'rename'] : ['rename'],
    )
  }
})

test('deleting segments never lowers the log start', async () => {
  const { log } = await segmentsOf([0, 0])
  put(log, ['a'])
  log.advanceStart(2)
  assert.deepEqual([log.deleteOldSegments(startMs, 3).length, log.logStartOffset], [1, 2])
})

test('a new log start loads neither epochs nor producers, but is written at the next stop', async () => {
  const { log, device } = await reopened(await segmentsOf([0, 1]))
  log.advanceStart(1)
  assert.deepEqual([device.takeReads(), log.state.isModified], [[], true])
})

test('a transaction that ended below the log start no longer holds back the stable offset', () => {
  const { log } = rig()
  put(log, ['a'], inTransaction(1))
  marker(log, 'COMMIT', 1)
  assert.equal(log.state.producers.firstUnstableOffset(1), 0)
  log.advanceStart(2)
  assert.equal(log.state.producers.firstUnstableOffset(1), Infinity)
})

test('unchanged epochs that are not synced are stored before uploaded segments go', async () => {
  const { log } = await segmentsOf([0, 1], allLocal)
  log.noteUploaded(0)
  log.state.epochFile.markUnsynced()
  log.deleteOldSegments(startMs, 1)
  assert.equal(log.state.epochFile.isDurable, true)
})

test('deleting the segments below the log start leaves nothing to write at the next stop', async () => {
  const old = await segmentsOf([0, 0])
  old.log.advanceStart(1)
  const { log } = await reopened(old)
  assert.deepEqual([log.deleteOldSegments(startMs, 2).length, log.state.isModified], [1, false])
})

test('an empty closed segment does not stop retention', () => {
  const { log } = rig({ retentionBytes: 0 })
  follow(log, { baseOffset: 9 })
  log.truncateTo(5)
  log.roll(startMs)
  put(log, ['a'])
  assert.equal(log.deleteOldSegments(startMs, 6).length, 2)
})

test('an empty segment expires with the next records, so that it takes no remote records with it', () => {
  const { log } = five(tiered({ isCopyDisabled: true }, { retentionMs: 2000 }))
  for (const segment of log.state.segments.slice(0, 2)) segment.truncate(0, segment.baseOffset)
  assert.deepEqual([log.deleteOldSegments(startMs + 4000, 5), log.logStartOffset], [[], 0])
  assert.deepEqual([log.deleteOldSegments(startMs + 4001, 5).length, log.logStartOffset], [3, 3])
})
