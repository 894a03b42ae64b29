import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import type { IoMode } from '#storage/directory-io.js'
import { runJobNow } from '#storage/file-job.js'
import { isSegmentName, listEntries, manifestName, type SetAsideCause, setAsideName } from '#storage/set-aside/entry.js'
import { setFolderAside } from '#storage/set-aside/write-entry.js'
import { SimDisk, type SimSystem } from '../../support/disks/sim-disk.js'
import { names, put, type Rig, rig, startMs, topicId, values } from '../support.js'

const cause: SetAsideCause = { kind: 'loss', reason: 'a test', timeMs: startMs }
const config = { segmentBytes: 250 }
const all = Array.from({ length: 18 }, (_, offset) => `v${offset}`)
const root = `/data/${setAsideName}`

/** Three segments, each with three batches of two records. */
function filled(mode: IoMode = 'inline', system: SimSystem = 'posix'): Rig {
  const made = rig(config, new SimDisk(system), startMs, mode)
  for (let offset = 0; offset < all.length; offset += 2) put(made.log, all.slice(offset, offset + 2))
  assert.equal(made.log.segmentCount, 3)
  return made
}

const entriesOn = (disk: SimDisk) => runJobNow(disk, calls => listEntries(calls, '/data'))

function valuesAside(disk: SimDisk): string[] {
  return entriesOn(disk)
    .flatMap(({ path }) =>
      names(disk, path)
        .filter(isSegmentName)
        .map(name => disk.readFile(`${path}/${name}`)),
    )
    .flatMap(bytes => [...batchPositions(bytes)].flatMap(at => [...readRecords(bytes, at)]))
    .map(({ value }) => String(value))
}

const drops: readonly (readonly [name: string, from: number, drop: (made: Rig) => void])[] = [
  ['a truncation within a batch', 8, ({ log }) => log.truncateTo(9, cause)],
  ['a truncation to the start of a segment', 6, ({ log }) => log.truncateTo(6, cause)],
  ['a truncation to 0', 0, ({ log }) => log.truncateTo(0, cause)],
  ['a restart', 0, ({ log }) => log.truncateFullyAndStartAt(50, 50, cause)],
  ['a deletion', 0, ({ log, directory }) => directory.deleteLog(log, startMs, cause)],
]
const settings = [
  ['inline', 'posix'],
  ['queued', 'posix'],
  ['inline', 'windows'],
] as const

for (const [name, from, drop] of drops) {
  for (const [mode, system] of settings) {
    test(`${name} keeps the dropped records, even unsynced ones (${mode}, ${system})`, async () => {
      const made = filled(mode, system)
      drop(made)
      if (!made.log.isClosed) put(made.log, ['later'], {}, 1)
      await made.directory.io.whenAllWritten()
      const disk = made.disk.crashed(1)
      assert.deepEqual(valuesAside(disk), all.slice(from))
      assert.deepEqual(entriesOn(disk), made.directory.setAside.entries)
      assert.deepEqual(
        entriesOn(disk).map(entry => [entry.startOffset, entry.endOffset, entry.topicId]),
        [[from, 18, topicId]],
      )
      assert.deepEqual(rig(config, disk).report.ignored, [])
    })

    test(`${name} loses nothing at any failing operation (${mode}, ${system})`, async () => {
      for (const fault of ['crash', 'ENOSPC'] as const) {
        for (let at = 1; ; at++) {
          const made = filled(mode, system)
          await made.log.sync()
          const faultAt = made.disk.ioCount + at
          made.disk.failAt(at, fault)
          try {
            drop(made)
            await made.directory.io.whenAllWritten()
          } catch {
            assert.equal(made.failures.length, 1)
          }
          for (const disk of [made.disk.crashed(at), made.disk.crashed(at + 1000), made.disk.killed()]) {
            const next = rig(config, disk)
            const kept = new Set([...values(next.log), ...valuesAside(disk)])
            assert.deepEqual([...kept], all, `${fault} at ${made.disk.trace[faultAt - 1]}`)
            await next.directory.setAside.refresh()
            await next.directory.setAside.removeIncomplete()
            assert.equal(disk.exists(root) ? names(disk, root).length : 0, entriesOn(disk).length)
          }
          if (made.disk.ioCount < faultAt) break
        }
      }
    })
  }
}

test('a log that drops everything copies no record', () => {
  const { disk, log } = filled()
  const inode = disk.inodeOf('/data/events-0/00000000000000000000.log')
  log.truncateTo(0, cause)
  assert.equal(disk.inodeOf(`${entriesOn(disk)[0]!.path}/00000000000000000000.log`), inode)
})

test('truncations in the same millisecond get their own entries, which outlast the partition', async () => {
  const { disk, log, directory } = filled('queued')
  log.truncateTo(16, cause)
  log.truncateTo(14, cause)
  log.truncateTo(14, cause)
  directory.deleteLog(log, startMs)
  await directory.removals.removeDue(Infinity)
  assert.deepEqual(valuesAside(disk), ['v16', 'v17', 'v14', 'v15'])
})

test('the copy of a folder does not change with its log', () => {
  const { disk, log } = filled()
  setFolderAside(disk, log.directoryPath, {
    ...cause,
    topic: 'events',
    partition: 0,
    topicId,
    startOffset: 0,
    endOffset: 18,
  })
  log.truncateTo(2)
  assert.deepEqual(valuesAside(disk.crashed(1)), all)
})

test('stray folders and entries with a damaged manifest are listed as strays', () => {
  const { disk, log, directory } = filled()
  log.truncateTo(12, cause)
  disk.writeFile(`${entriesOn(disk)[0]!.path}/${manifestName}`, Buffer.from('null'))
  directory.markStray(log, startMs)
  const listed = entriesOn(disk).map(({ kind, topic, startOffset }) => `${kind} ${topic} ${startOffset}`)
  assert.deepEqual(listed, ['stray events 0', 'stray events 12'])
})

for (const mode of ['inline', 'queued'] as const) {
  test(`a segment that somebody has deleted is left out, and the directory stays online (${mode})`, async () => {
    const { log, disk, directory, failures } = filled(mode)
    await log.sync()
    disk.remove('/data/events-0/00000000000000000006.log')
    log.truncateTo(2, cause)
    await directory.io.whenAllWritten()
    assert.deepEqual([failures, valuesAside(disk)], [[], [...all.slice(2, 6), ...all.slice(12)]])
  })
}

/** Truncates a log on a disk with little free space. Returns the number of entries and of skipped ones. */
function truncateWithSpace(kind: SetAsideCause['kind'], spareBytes: number, totalBytes = 2 ** 30) {
  const { log, disk, directory } = filled()
  const copiedBytes = log.read(14, 1000, 18, true)!.buffer.length
  disk.space = () => ({ totalBytes, usableBytes: 2 * (64 * 1024 + copiedBytes) + spareBytes })
  let skipped = 0
  directory.setAside.onSkipped = () => skipped++
  log.truncateTo(14, { ...cause, kind })
  assert.equal(log.logEndOffset, 14)
  return { entries: entriesOn(disk).length, skipped }
}

test('a precaution is skipped if it would take more than half of the free space', () => {
  assert.deepEqual(truncateWithSpace('precaution', 0), { entries: 1, skipped: 0 })
  assert.deepEqual(truncateWithSpace('precaution', -1), { entries: 0, skipped: 1 })
})

test('a loss is never skipped, nor a precaution on a disk of unknown size', () => {
  assert.deepEqual(truncateWithSpace('loss', -1), { entries: 1, skipped: 0 })
  assert.deepEqual(truncateWithSpace('precaution', -1, 0), { entries: 1, skipped: 0 })
})
