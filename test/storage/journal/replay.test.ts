import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import { stamp } from '#protocol/records/batch.js'
import { formatPartitionMetadata } from '#storage/checkpoints/checkpoint.js'
import { writeCleanShutdown } from '#storage/directory/clean-shutdown.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import { BLOCK_BYTES } from '#storage/journal/frame.js'
import type { SetAsideEntry } from '#storage/set-aside/entry.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { open } from '../integrity/support.js'
import { batchOf, configOf, load, put, startMs, values } from '../support.js'
import { acknowledge, JOURNAL, type JournalRig, journalRig, range, segmentPath } from './support.js'

const BATCH_BYTES = batchOf({ values: ['a'] }).length

/** A stopped machine whose first log has synced `a`. Only the journal has its `b` and `c`, and another log's `x`. */
async function afterCrash(): Promise<SimDisk> {
  const earlier = journalRig()
  await acknowledge(earlier.log(0), 'a')
  await earlier.directory.close(1, () => null)
  const { disk, log } = journalRig(earlier.disk)
  await acknowledge(log(0), 'b', 'c')
  await acknowledge(log(1), 'x')
  await settle()
  const next = disk.killed()
  next.corrupt(segmentPath(0), next.readFile(segmentPath(0)).subarray(0, BATCH_BYTES))
  next.corrupt(segmentPath(1), Buffer.alloc(0))
  return next
}

function storedBatch(value: string, offset: number, leaderEpoch = 1): Buffer {
  const batch = batchOf({ values: [value] })
  stamp(batch, 0, offset, leaderEpoch)
  return batch
}

function appendTo(disk: SimDisk, path: string, ...bytes: Buffer[]): void {
  disk.corrupt(path, Buffer.concat([disk.readFile(path), ...bytes]))
}

function outcomeOf({ directory, log }: JournalRig) {
  const setAside = directory.setAside.entries.map(({ partition, startOffset, endOffset, bytes }) => {
    return { partition, startOffset, endOffset, batches: bytes / BATCH_BYTES }
  })
  return { first: values(log(0)), second: values(log(1)), setAside, isWhole: directory.hasDurableWrites }
}

const RESTORED = { first: ['a', 'b', 'c'], second: ['x'], setAside: [], isWhole: true }
const B_AND_C = { partition: 0, startOffset: 1, endOffset: 3, batches: 2 }

const REPAIRED: Record<string, (disk: SimDisk) => void> = {
  'nothing else': () => {},
  'zeros before an intact batch': disk =>
    appendTo(disk, segmentPath(), Buffer.alloc(BATCH_BYTES), storedBatch('c', 2, 0)),
  garbage: disk => appendTo(disk, segmentPath(), Buffer.alloc(2 * BATCH_BYTES, 0xa5)),
  'a batch with a wrong leader epoch': disk => appendTo(disk, segmentPath(), storedBatch('b', 1, 64)),
  'no segment file': disk => disk.corrupt(segmentPath(1), null),
  'no topic id': disk => disk.corrupt('/data/events-1/partition.metadata', Buffer.alloc(0)),
  'a damaged header of the journal': disk => disk.corrupt(JOURNAL, disk.readFile(JOURNAL).fill(0, 0, BLOCK_BYTES)),
}

for (const [left, change] of Object.entries(REPAIRED))
  test(`a replay restores the acknowledged records if the crash has left ${left}`, async () => {
    const disk = await afterCrash()
    change(disk)
    const rig = journalRig(disk)
    assert.deepEqual(outcomeOf(rig), RESTORED)
    assert.deepEqual(rig.notes, [])
    assert.equal(disk.exists(JOURNAL), false)
    assert.deepEqual(outcomeOf(journalRig(disk.crashed(1))), RESTORED)
  })

const CHANGED: Record<string, [(disk: SimDisk) => void, string[]]> = {
  'appended its own batch': [disk => appendTo(disk, segmentPath(), storedBatch('k', 1)), ['a', 'k']],
  'compacted the segment': [disk => disk.corrupt(segmentPath(), storedBatch('k'.repeat(20), 0)), ['k'.repeat(20)]],
  'emptied the segment': [disk => disk.corrupt(segmentPath(), Buffer.alloc(0)), []],
  'deleted the segment': [disk => disk.corrupt(segmentPath(), null), []],
  'deleted the folder': [disk => disk.removeDirectory('/data/events-0'), []],
  'rolled the log': [disk => disk.replaceFile(segmentPath(0, 1), storedBatch('k', 1)), ['a', 'k']],
}

for (const [what, [change, first]] of Object.entries(CHANGED))
  test(`a replay sets records aside if another program has ${what}`, async () => {
    const disk = await afterCrash()
    change(disk)
    const rig = journalRig(disk)
    assert.deepEqual(outcomeOf(rig), { first, second: ['x'], setAside: [B_AND_C], isWhole: false })
    assert.match(rig.notes.join(), /another program has changed this directory.*ottla set-aside list/)
  })

test('a replay writes nothing into the log of another topic that has the same name', async () => {
  const disk = await afterCrash()
  disk.replaceFile('/data/events-1/partition.metadata', formatPartitionMetadata('AAAAAAAAAAAAAAAAAAAAAg'))
  const { directory } = journalRig(disk)
  assert.equal(directory.get('events', 1)!.logEndOffset, 0)
  assert.deepEqual(
    directory.setAside.entries.map(({ partition, kind }) => ({ partition, kind })),
    [{ partition: 1, kind: 'loss' }],
  )
})

test('the records of a deleted log do not return in a new log of the same topic and partition', async () => {
  const { disk, directory, log } = journalRig()
  await acknowledge(log(0), 'a', 'b')
  directory.deleteLog(log(0), startMs)
  await acknowledge(log(0), 'c')
  await settle()
  assert.deepEqual(outcomeOf(journalRig(disk.crashed(1))), { first: ['c'], second: [], setAside: [], isWhole: true })
})

test('after the clean stop of another broker, a replay writes nothing, and keeps what the logs lack', async () => {
  const disk = await afterCrash()
  writeCleanShutdown(disk, '/data', 7)
  const setAside = [B_AND_C, { partition: 1, startOffset: 0, endOffset: 1, batches: 1 }]
  assert.deepEqual(outcomeOf(journalRig(disk)), { first: ['a'], second: [], setAside, isWhole: false })
})

test('another broker that has found all records, as after a kill, causes no report', async () => {
  const { disk, log } = journalRig()
  await acknowledge(log(), 'a', 'b')
  const next = disk.killed()
  writeCleanShutdown(next, '/data', 7)
  assert.deepEqual(journalRig(next).notes, [])
})

test('a journal with a damaged frame is reported and kept, and its other frames are replayed', async () => {
  const disk = await afterCrash()
  const journal = disk.readFile(JOURNAL)
  const frameOfB = BLOCK_BYTES
  journal[frameOfB + 100]! ^= 1
  disk.corrupt(JOURNAL, journal)

  const rig = journalRig(disk)
  const setAside = [{ partition: 0, startOffset: 2, endOffset: 3, batches: 1 }]
  assert.deepEqual(outcomeOf(rig), { first: ['a'], second: ['x'], setAside, isWhole: false })
  assert.match(rig.notes.join(), /^The journal is damaged.*the journal lacks earlier records/)
  assert.deepEqual(disk.readFile('/data/journal.damaged'), journal)
})

test('opening a directory writes nothing, because it may belong to another node', async () => {
  const disk = await afterCrash()
  const directory = openLogDirectory({ disk, path: '/data' })
  assert.equal(disk.fileSize(segmentPath()), BATCH_BYTES)
  assert.equal(directory.hasDurableWrites, false)
  directory.replayJournal()
  assert.deepEqual([directory.wasReplayed, directory.hasDurableWrites], [true, true])
})

test('a replay on a full disk names the journal, and succeeds when there is space again', async () => {
  const disk = await afterCrash()
  const directory = openLogDirectory({ disk, path: '/data' })
  disk.failAt(1, 'ENOSPC')
  assert.throws(() => directory.replayJournal(), /\/data: writing the records of the file `journal` .*ENOSPC/)
  assert.deepEqual(outcomeOf(journalRig(disk.killed())), RESTORED)
})

/** Kills a process whose journal has 5 MB of one log, and loses them from the segment. */
async function afterLargeCrash(): Promise<{ disk: SimDisk; segment: Buffer }> {
  const disk = Object.assign(new SimDisk(), { space: () => ({ totalBytes: 2 ** 40, usableBytes: 2 ** 40 }) })
  const { log } = journalRig(disk, 'inline', { segmentBytes: 2 ** 30 }, 2 ** 23)
  for (const index of range(100)) await acknowledge(log(), String(index).padEnd(50_000, '-'))
  await settle()
  const next = disk.killed()
  const segment = next.readFile(segmentPath())
  next.corrupt(segmentPath(), Buffer.alloc(0))
  return { disk: next, segment }
}

/** Returns the size of the largest buffer that is allocated during `run`. */
function largestBuffer(t: TestContext, run: () => void): number {
  const spies = (['alloc', 'allocUnsafe', 'allocUnsafeSlow', 'concat', 'from'] as const).map(name =>
    t.mock.method(Buffer, name),
  )
  run()
  const sizes = spies.flatMap(({ mock }) => mock.calls.map(({ result }) => (result as Buffer).length))
  for (const { mock } of spies) mock.restore()
  return Math.max(...sizes)
}

test('a replay holds only a piece of a large journal at a time', async t => {
  const { disk, segment } = await afterLargeCrash()
  // With its bytes in place, the simulated file need not grow, which would allocate a buffer.
  disk.corrupt(segmentPath(), Buffer.alloc(segment.length))
  const directory = openLogDirectory({ disk, path: '/data' })
  const bytes = largestBuffer(t, () => directory.replayJournal())
  assert.ok(bytes < segment.length / 2, `${bytes} bytes`)
  assert.ok(disk.readFile(segmentPath()).equals(segment))
})

test('a replay overwrites garbage with more entries than it reads at once', async () => {
  const { disk, segment } = await afterLargeCrash()
  disk.corrupt(segmentPath(), Buffer.alloc(segment.length, 0xa5))
  assert.deepEqual(journalRig(disk).notes, [])
  assert.ok(disk.crashed(1).readFile(segmentPath()).equals(segment))
})

test('a replay sets aside more entries than it reads at once', async () => {
  const { disk, segment } = await afterLargeCrash()
  disk.removeDirectory('/data/events-0')
  const [{ path, startOffset, endOffset }] = journalRig(disk).directory.setAside.entries as [SetAsideEntry]
  assert.deepEqual({ startOffset, endOffset }, { startOffset: 0, endOffset: 100 })
  assert.ok(disk.readFile(`${path}/00000000000000000000.log`).equals(segment))
})

test('a start keeps the journal if the disk has lost the replayed records before their sync', async () => {
  const disk = await afterCrash()
  const directory = openLogDirectory({ disk, path: '/data' })
  directory.replayJournal()
  assert.equal(disk.failWriteBack(segmentPath(0), true), true)
  assert.throws(() => load(directory, configOf({})), /the disk has lost what was written/)
  assert.deepEqual(outcomeOf(journalRig(disk.killed())), RESTORED)
})

test('a batch that was damaged before it reached the journal does not prevent the start', async () => {
  const { disk, log } = journalRig()
  await acknowledge(log(), 'a')
  put(log(), ['b'])
  put(log(), ['c'])
  log().state.active.file.writeAt(3 * BATCH_BYTES - 2, Buffer.from('X'))
  await log().makeDurable()
  assert.deepEqual(values(journalRig(disk.killed()).log()), ['a', 'b'])
})

test('the only replica reports committed records that it lacks because the journal was removed', async () => {
  const notesOf = async (isOnlyReplica: boolean, keepsJournal: boolean) => {
    const disk = await afterCrash()
    disk.replaceFile('/data/replication-offset-checkpoint', Buffer.from('0\n1\nevents 0 3\n'))
    if (!keepsJournal) disk.remove(JOURNAL)
    return open(disk, { isOnlyReplica: () => isOnlyReplica }).report.notes.join()
  }
  assert.match(await notesOf(true, false), /Committed records are missing .* events-0 ends at offset 1 instead of 3/)
  assert.equal(await notesOf(true, true), '')
  assert.equal(await notesOf(false, false), '')
})
