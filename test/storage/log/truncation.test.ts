import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { checkLog } from '../check.js'
import { append, batchOf, marker, names, put, records, restarted, rig, startMs, values } from '../support.js'
import { tiered } from '../tiered-support.js'
import type { Watched } from './support.js'
import { epochsOf, reopened, replicate, segmentsOf, watched } from './support.js'

/** Where the batches begin and end. */
function shape(log: PartitionLog): number[][] {
  return log.state.segments.map(segment => [
    segment.baseOffset,
    ...records(log, Math.max(log.logStartOffset, segment.baseOffset))
      .map(record => record.offset)
      .filter(offset => offset >= segment.baseOffset && offset < segment.readEnd().endOffset),
  ])
}

test('only whole batches go: {[0,1] [2,4]} {[5,5] [6,8]} truncated to 7 is {[0,1] [2,4]} {[5,5]}', () => {
  const { log } = rig({ segmentBytes: 200 })
  put(log, ['a', 'b'])
  put(log, ['c', 'd', 'e'])
  put(log, ['f'])
  put(log, ['g', 'h', 'i'])
  log.truncateTo(6)
  assert.equal(log.logEndOffset, 6)
  assert.deepEqual(values(log), ['a', 'b', 'c', 'd', 'e', 'f'])
  checkLog(log)
  log.truncateTo(4)
  assert.deepEqual(values(log), ['a', 'b'])
  assert.equal(log.logEndOffset, 4)
  log.truncateTo(2)
  assert.equal(put(log, ['C']), 2)
  checkLog(log)
  assert.deepEqual(shape(log), [[0, 0, 1, 2]])
})

test('epochs, producers, aborted transactions and snapshots go with the records', async () => {
  const { disk, log } = rig({ segmentBytes: 1000 })
  const of = (baseSequence: number) => ({ producerId: 1, producerEpoch: 0, baseSequence, isTransactional: true })
  append(log, batchOf(of(0)), { leaderEpoch: 3 })
  marker(log, 'ABORT', 1, { leaderEpoch: 3 })
  append(log, batchOf(of(1)), { leaderEpoch: 4 })
  log.roll(startMs)
  marker(log, 'ABORT', 1, { leaderEpoch: 5 })
  await log.sync()
  log.truncateTo(3)
  checkLog(log)
  assert.equal(log.latestEpoch, 4)
  assert.equal(log.abortedTransactions(0, 10).length, 1)
  assert.equal(log.lastStableOffset(3), 2)
  assert.equal(log.recoveryPoint, 3)
  log.truncateTo(1)
  assert.equal(log.latestEpoch, 3)
  assert.deepEqual(log.abortedTransactions(0, 10), [])
  assert.equal(log.lastStableOffset(1), 0)
  assert.equal(log.recoveryPoint, 1)
  assert.deepEqual(
    names(disk, log.directoryPath).filter(name => name.endsWith('.snapshot')),
    [],
  )
  assert.match(disk.readFile(`${log.directoryPath}/leader-epoch-checkpoint`).toString(), /^0\n1\n3 0\n$/)
})

test('truncating to the end takes back an epoch that has no records', () => {
  const { log } = rig()
  put(log, ['a'], {}, 1)
  log.assignEpoch(4)
  assert.equal(log.latestEpoch, 4)
  log.truncateTo(1)
  assert.equal(log.latestEpoch, 1)
  assert.deepEqual(log.endOffsetOf(1), { epoch: 1, endOffset: 1 })
})

test('truncating below the first segment empties the log', () => {
  const { log } = rig({ segmentBytes: 100, retentionBytes: 0 })
  for (const value of ['a', 'b', 'c']) put(log, [value])
  log.deleteOldSegments(startMs, 2)
  assert.equal(log.logStartOffset, 2)
  log.truncateTo(1)
  assert.deepEqual([log.logStartOffset, log.logEndOffset, log.size, log.latestEpoch], [1, 1, 0, -1])
  assert.equal(put(log, ['x']), 1)
  checkLog(log)
})

test('a log that is emptied goes on elsewhere, after a restart too', async () => {
  let now = rig({ segmentBytes: 100 })
  for (const value of ['a', 'b', 'c']) put(now.log, [value], { producerId: 1, producerEpoch: 0, baseSequence: 0 }, 2)
  now.log.truncateFullyAndStartAt(100, 90)
  assert.deepEqual([now.log.logStartOffset, now.log.logEndOffset, now.log.recoveryPoint], [90, 100, 0])
  now.log.truncateFullyAndStartAt(100)
  assert.deepEqual(now.log.activeProducers(), [])
  assert.equal(now.log.latestEpoch, -1)
  assert.throws(() => now.log.read(5, 10, 200, true), { code: 'OFFSET_OUT_OF_RANGE' })
  assert.equal(put(now.log, ['d'], {}, 7), 100)
  now = await restarted(now)
  assert.deepEqual([now.log.logStartOffset, now.log.logEndOffset, now.log.latestEpoch], [100, 101, 7])
  assert.deepEqual(values(now.log), ['d'])
})

test('the recovery point on the device is lowered before anything is cut', async () => {
  const { disk, directory, log } = rig()
  for (const value of ['a', 'b', 'c']) put(log, [value])
  await log.sync()
  directory.checkpoint()
  const point = () => disk.readFile('/data/recovery-point-offset-checkpoint').toString()
  assert.equal(point(), '0\n1\nevents 0 3\n')
  const before = disk.trace.length
  log.truncateTo(1)
  assert.equal(point(), '0\n1\nevents 0 1\n')
  const trace = disk.trace.slice(before)
  const lowered = trace.findIndex(name => name.startsWith('rename /data/recovery-point'))
  const cut = trace.findIndex(name => name.startsWith('truncate /data/events-0/00000000000000000000.log'))
  assert.ok(lowered >= 0 && lowered < cut)
})

test('what the leader does not have stays cut off when the power fails, whatever came in its place', async () => {
  const { disk, log } = rig({ segmentBytes: 150 })
  put(log, ['old'])
  await log.sync()
  log.truncateTo(0)
  for (let index = 0; index < 6; index++) put(log, [`new ${index}`], {}, 4)
  assert.ok(log.state.segments.length > 2)
  for (let seed = 1; seed <= 200; seed++) {
    const { log: left } = rig({ segmentBytes: 150 }, disk.crashed(seed))
    assert.ok(
      values(left).every(value => value?.startsWith('new')),
      `seed ${seed}: ${values(left)}`,
    )
  }
})

test('the end of an epoch that the leader does not have stays cut off, too, beneath segments that came after it', async () => {
  const { disk, log } = rig({ segmentBytes: 300 })
  for (let offset = 0; offset < 4; offset++) replicate(log, offset, 1, `old ${offset}`)
  await log.sync()
  log.truncateTo(2)
  for (let offset = 2; offset < 12; offset++) replicate(log, offset, 2, `new ${offset}`)
  assert.equal(log.state.segments[1]?.baseOffset, 4)
  for (let seed = 1; seed <= 200; seed++) {
    const { log: left } = rig({ segmentBytes: 300 }, disk.crashed(seed))
    const found = values(left)
    assert.ok(found[2] === undefined || found[2] === 'new 2' || found.length === 4, `seed ${seed}: ${found}`)
  }
})

test('nor does it come back when the process is killed first, and the next one goes on', async () => {
  for (const cut of [2, 0]) {
    const { disk, log } = rig({ segmentBytes: 300 })
    for (let offset = 0; offset < 4; offset++) replicate(log, offset, 1, `old ${offset}`)
    await log.sync()
    log.truncateTo(cut)
    const killed = disk.killed()
    const { log: next } = rig({ segmentBytes: 300 }, killed)
    for (let offset = cut; offset < 12; offset++) replicate(next, offset, 2, `new ${offset}`)
    for (let seed = 1; seed <= 200; seed++) {
      const found = values(rig({ segmentBytes: 300 }, killed.crashed(seed)).log)
      const isGone = found[cut] === undefined || found[cut] === `new ${cut}`
      assert.ok(isGone || found.length === 4, `cut at ${cut}, seed ${seed}: ${found}`)
    }
  }
})

test('the roll of a segment that was cut a while ago does not hold up everything until it is on the device', async () => {
  const { disk, log } = rig()
  put(log, ['a'])
  put(log, ['b'])
  const waits: string[] = []
  const { syncNodeNow } = disk
  disk.syncNodeNow = (node, path) => {
    if (path.endsWith('.log')) waits.push(path)
    syncNodeNow.call(disk, node, path)
  }
  log.truncateTo(1)
  await new Promise(resolve => setImmediate(resolve))
  put(log, ['c'])
  log.roll(startMs)
  assert.deepEqual(waits, [])
})

const cause = { kind: 'loss', reason: 'the leader does not have them', timeMs: startMs } as const
const isOfIndex = (change: string) => /index|\.tmp$/.test(change)

/** Returns the disk changes that `run` makes synchronously, except those of indexes and temporary files. */
function changesOf({ log, device }: Watched, run: (log: PartitionLog) => void): string[] {
  device.takeChanges()
  run(log)
  return device.takeChanges().filter(change => !isOfIndex(change))
}

test('a truncation at the log end changes only epochs without records', async () => {
  const made = await segmentsOf([0])
  assert.deepEqual([changesOf(made, log => log.truncateTo(1)), made.log.state.truncations], [[], 0])
  made.log.assignEpoch(1)
  assert.deepEqual(
    changesOf(made, log => log.truncateTo(5)),
    ['replace leader-epoch-checkpoint'],
  )
})

test('a truncation removes the newest segment first, and syncs before it forgets an epoch', async () => {
  const made = await segmentsOf([0, 1, 1, 1])
  assert.deepEqual(
    changesOf(made, log => log.truncateTo(1)),
    [
      ...['remove 3.log', 'remove 2.log', 'remove 2.snapshot', 'remove 3.snapshot', 'sync folder'],
      ...['truncate 1.log', 'sync 1.log', 'replace leader-epoch-checkpoint'],
    ],
  )
})

test('a truncation syncs the folder only if it has removed a segment or a snapshot', async () => {
  const old = await segmentsOf([0])
  for (const value of ['a', 'b']) put(old.log, [value])
  const made = await reopened(old)
  const truncated = (offset: number) => changesOf(made, log => log.truncateTo(offset))
  const lowered = ['replace recovery-point-offset-checkpoint', 'sync /data']
  assert.deepEqual(truncated(2), [...lowered, 'remove 3.snapshot', 'sync folder', 'truncate 0.log'])
  assert.equal(made.log.state.isModified, true)
  put(made.log, ['c'])
  assert.deepEqual(truncated(2), ['truncate 0.log'], 'the checkpoint is not above the offset')
  put(made.log, ['d'])
  made.log.roll(startMs)
  made.log.state.snapshots.remove(() => true)
  assert.deepEqual(truncated(2), ['remove 3.log', 'sync folder', 'truncate 0.log'])
  assert.equal(made.log.state.abortedCheckpoint.hasAborted, false)
})

test('a truncation in a gap after the last batch leaves located slices valid', () => {
  const { log } = rig()
  for (const baseOffset of [0, 9]) append(log, batchOf({ baseOffset }), { origin: 'replication' })
  log.truncateTo(5)
  const location = readLocation()
  log.locate(0, 1000, 1, true, location)
  log.truncateTo(3)
  assert.deepEqual([log.logEndOffset, log.readInto(location, Buffer.alloc(1000), 0)], [3, log.size])
})

test('records are set aside only with a cause, from the first offset of the first removed batch', async () => {
  for (const [offset, why, ranges, change] of [
    [0, null, [], 'truncate 0.log'],
    [0, cause, [[0, 3]], 'remove 0.log'],
    [2, cause, [[1, 3]], 'truncate 0.log'],
  ] as const) {
    const made = await segmentsOf([0])
    put(made.log, ['a', 'b'])
    assert.ok(changesOf(made, log => log.truncateTo(offset, why)).includes(change), change)
    assert.deepEqual(
      made.directory.setAside.entries.map(({ startOffset, endOffset }) => [startOffset, endOffset]),
      ranges,
    )
  }
})

test('a restart removes the old files, and makes the new state durable before it creates the segment', async () => {
  const { producerSnapshot } = await rig().log.localBeginning()
  const made = await segmentsOf([0, 1], tiered())
  made.directory.checkpoint()
  const epochs = [
    [2, 0],
    [3, 4],
    [4, 9],
  ] as const
  assert.deepEqual(
    changesOf(made, log => log.restartAt({ offset: 9, logStartOffset: 5, epochs, producerSnapshot })),
    [
      ...['remove 1.log', 'remove 0.log', 'remove 1.snapshot', 'sync folder'],
      ...['replace 9.snapshot', 'sync folder', 'replace leader-epoch-checkpoint', 'sync folder'],
      ...['create 9.log', 'sync folder'],
    ],
  )
  assert.equal(epochsOf(made.log), '3@5')
})

test('a full truncation lowers the recovery point first, and writes the epochs only if there were some', async () => {
  const made = await segmentsOf([0])
  made.directory.checkpoint()
  const replaced = ['remove 0.log', 'sync folder', 'create 0.log']
  assert.deepEqual(
    changesOf(made, log => log.truncateFullyAndStartAt(0)),
    [
      'replace recovery-point-offset-checkpoint',
      'sync /data',
      ...replaced,
      'replace leader-epoch-checkpoint',
      'sync folder',
    ],
  )
  assert.deepEqual(
    changesOf(watched(), log => log.truncateFullyAndStartAt(0)),
    [...replaced, 'sync folder'],
  )
})

test('a log that is not tiered has no remote offsets after a full truncation', () => {
  const { log } = rig()
  log.truncateFullyAndStartAt(9, 5)
  assert.equal(log.highestRemoteOffset, -1)
})
