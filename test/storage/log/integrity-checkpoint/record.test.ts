import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import type { PartitionLog } from '#storage/log/log.js'
import { succeeds } from '../../../support/assertions/outcomes.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import {
  BATCH_BYTES,
  batchAt,
  damageOf,
  examineAll,
  filled,
  flip,
  listed,
  open,
  recordPath,
  recover,
  reopen,
  stored,
  suspectsOf,
} from '../../integrity/support.js'
import { put, startMs, values } from '../../support.js'
import { basesOf, fileOf, follow, settled } from '../support.js'

test('a segment is listed only when it is closed and synced', async () => {
  const { log, disk } = await filled()
  const release = disk.holdSyncs()
  put(log, ['x'])
  log.roll(startMs)
  log.storeIntegrity()
  assert.deepEqual([listed(disk), log.state.integrity.isDirty], [[0, 4, 8], true])
  release()
  await log.sync()
  assert.deepEqual([listed(disk), log.state.integrity.isDirty], [[0, 4, 8, 12], false])
  const { ioCount } = disk
  log.state.integrity.noteChange()
  await log.recordIntegrity()
  assert.deepEqual([disk.ioCount, log.state.integrity.isDirty], [ioCount, false])
})

const CHANGES: Record<string, (log: PartitionLog) => unknown> = {
  retention: log => [log.advanceStart(9), log.deleteOldSegments(startMs, 16)],
  'retention with a write in the background': async log => [
    await log.recordIntegrity(8),
    log.advanceStart(8),
    log.deleteOldSegments(startMs, 16),
  ],
  'a truncation': log => [log.truncateTo(6), put(log, ['another value'])],
  'a restart at a later offset': log => [log.truncateFullyAndStartAt(20), put(log, ['x'])],
  'a restart at an earlier offset': log => [log.truncateFullyAndStartAt(2), put(log, ['x'])],
  'a roll': log => [put(log, ['x']), log.roll(startMs), put(log, ['y'])],
  'a gap': log => follow(log, batchAt(20)),
}

for (const [name, change] of Object.entries(CHANGES)) {
  test(`no power failure during ${name} causes a false alarm`, async () => {
    for (let step = 1, isDone = false; !isDone; step++) {
      const { log, disk } = await filled()
      disk.failAt(step, 'crash')
      isDone = await succeeds((async () => [await change(log), await log.sync()])())
      for (let seed = 0; seed < 3; seed++) {
        const after = open(disk.crashed(seed))
        assert.equal(after.log.state.integrity.isStartDoubted, false)
        assert.deepEqual([damageOf(after.log), await examineAll(after.log)], [[], []], `step ${step}, seed ${seed}`)
        values(after.log)
      }
    }
  })
}

test('segments that retention has released stay if a power failure comes before their deletion', async () => {
  const made = await filled()
  await made.log.recordIntegrity(8)
  assert.deepEqual(
    [listed(made.disk), made.log.state.integrity.listsBelow(8), made.log.state.integrity.listsBelow(9)],
    [[8], false, true],
  )
  assert.deepEqual(basesOf((await recover(made)).log), [0, 4, 8, 12])
})

test('facts are stored before they matter, survive a restart, and fall with a truncation', async () => {
  const made = await filled()
  const { integrity } = made.log.state
  integrity.notePurged(14)
  const { ioCount } = made.disk
  for (const offset of [3, 14]) integrity.notePurged(offset)
  assert.equal(made.disk.ioCount, ioCount)
  assert.equal(stored(made.disk).purgedBelow, 14)
  follow(made.log, batchAt(20))
  assert.equal(stored(made.disk).gapsBelow, 20)
  await made.log.sync()
  made.log.advanceStart(2)
  integrity.noteDeleted(1)
  await made.log.sync()
  const { log, disk } = await reopen(made)
  const facts = () =>
    (({ deletedBelow, purgedBelow, gapsBelow }) => [deletedBelow, purgedBelow, gapsBelow])(log.state.integrity)
  assert.deepEqual(facts(), [2, 14, 20])
  log.state.integrity.compactedBelow = 14
  log.truncateTo(13)
  assert.deepEqual([facts(), stored(disk).compactedBelow], [[2, 13, 20], 13])
})

test('held segments are not listed, and a write in the background cannot undo that', async () => {
  const { log, disk } = await filled()
  const { integrity } = log.state
  integrity.noteDeleted(1)
  const release = disk.holdSyncs()
  const writing = log.recordIntegrity()
  await settled()
  integrity.hold(4, 8)
  release()
  await writing
  assert.deepEqual([listed(disk), integrity.isDirty], [[0, 8], true])
  await log.sync()
  integrity.resume()
  await Promise.all([log.recordIntegrity(), log.recordIntegrity()])
  assert.deepEqual(listed(disk), [0, 4, 8])
})

test('a single fact is reason enough for a record', async () => {
  for (const facts of [
    { deletedBelow: 1 },
    { purgedBelow: 1 },
    { compactedBelow: 1 },
    { gapsBelow: 1 },
    { doubtedStart: 0 },
  ]) {
    const { log, disk } = open(new SimDisk())
    log.state.integrity.copyFacts({
      deletedBelow: 0,
      purgedBelow: 0,
      compactedBelow: 0,
      gapsBelow: 0,
      doubtedStart: -1,
      ...facts,
    })
    await log.sync()
    assert.equal(disk.exists(recordPath), true)
  }
})

test('records below a log start offset that nobody has asked for are set aside, unless they have expired', async () => {
  const cases = [
    [0, {}, 1],
    [4, {}, 1],
    [8, {}, 0],
    [0, { retentionMs: 10 }, 0],
    [0, { retentionBytes: 10 }, 0],
  ] as const
  for (const [deletedBelow, config, count] of cases) {
    const { log, directory } = await filled({ config })
    log.advanceStart(8, deletedBelow)
    log.deleteOldSegments(startMs + 20, 8)
    await directory.setAside.refresh()
    assert.deepEqual([log.logStartOffset, directory.setAside.entries.length], [8, count])
  }
})

test('retention believes neither a damaged time index nor a clock that is in doubt', async () => {
  const path = fileOf(0, '.timeindex')
  const made = await filled({ config: { retentionMs: 1000 } })
  const { log } = await reopen(made, disk => flip(disk, path, disk.fileSize(path) - 10))
  assert.deepEqual(log.deleteOldSegments(startMs + 100, 16), [])
  assert.deepEqual(log.deleteOldSegments(startMs + 1e6, 16, -Infinity), [])
  assert.equal(log.deleteOldSegments(startMs + 1e6, 16).length, 4)
})

test('a log with many gaps seldom writes its record', context => {
  const { log } = open()
  const { mock } = context.mock.method(log.state.integrity, 'store')
  for (let offset = 2; offset <= 2000; offset += 2) follow(log, batchAt(offset))
  assert.ok(mock.callCount() < 10 && log.state.integrity.gapsBelow >= 2000, String(mock.callCount()))
})

test('a log gets a record before it first loses its beginning, so that only a lost record is in doubt', async () => {
  for (const change of [CHANGES.retention!, CHANGES['a restart at a later offset']!]) {
    const { log, disk } = open()
    disk.holdSyncs()
    put(log, Array(9).fill('x'))
    log.roll(startMs)
    change(log)
    const killed = disk.killed()
    assert.equal(open(killed).log.state.integrity.isStartDoubted, false)
    const again = killed.killed()
    again.remove(recordPath)
    const made = open(again)
    assert.deepEqual([made.log.state.integrity.isStartDoubted, suspectsOf(made).length], [true, 1])
    await made.log.sync()
    assert.equal((await reopen(made)).log.state.integrity.isStartDoubted, true)
  }
})

test('a truncation below deleted offsets is stored at once, because they would hide the new records', async () => {
  const { log, disk } = open()
  put(log, ['a', 'b', 'c'])
  log.advanceStart(2)
  await log.sync()
  log.truncateTo(0)
  assert.equal(stored(disk).deletedBelow, 0)
})

test('segments stay listed while compaction reads them', async () => {
  const { log, disk } = await filled({ config: { segmentBytes: 4 * BATCH_BYTES } })
  const lists = new Set<string>()
  const pace = async () => void lists.add(listed(disk).join())
  await compact(log, planCompaction(log, 0, 16, startMs), { nowMs: startMs, map: new OffsetMap(4096, 0.9), pace })
  await pace()
  assert.deepEqual([...lists], ['0,4,8'])
})
