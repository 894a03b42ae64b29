import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import type { File } from '#storage/disk.js'
import { BLOCK_BYTES } from '#storage/journal/frame.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { isPending } from '../log/support.js'
import { put, startMs, values } from '../support.js'
import { acknowledge, JOURNAL, journalRig, PART_BYTES, range, segmentPath } from './support.js'

function syncsSince(disk: SimDisk, start: number): string[] {
  return disk.trace.slice(start).filter(line => line.startsWith('sync'))
}

for (const mode of ['inline', 'adaptive'] as const) {
  test(`${mode}: appends to many logs share one sync`, async () => {
    const { disk, log } = journalRig(new SimDisk(), mode)
    const logs = range(20).map(log)
    await Promise.all(logs.map(one => acknowledge(one, 'first')))
    await settle()

    const start = disk.trace.length
    await Promise.all(logs.map(one => acknowledge(one, 'second')))
    assert.deepEqual(syncsSince(disk, start), [`sync ${JOURNAL}`])
    assert.deepEqual(new Set(logs.map(one => one.durableEnd)), new Set([2]))
    assert.deepEqual(new Set(logs.map(one => one.recoveryPoint)), new Set([0]))
  })

  test(`${mode}: appends go into the journal with one read, and are synced if that fails`, async t => {
    const { disk, log } = journalRig(new SimDisk(), mode)
    await acknowledge(log(), 'first')
    await log().sync()
    const read = t.mock.method(log().state.active.file as Required<File>, mode === 'inline' ? 'readInto' : 'readCached')
    const acknowledgeTogether = async (...texts: string[]) => {
      const start = disk.trace.length
      for (const text of texts) put(log(), [text])
      await log().makeDurable()
      return { reads: read.mock.callCount(), syncs: syncsSince(disk, start) }
    }

    assert.deepEqual(await acknowledgeTogether('a'), { reads: 1, syncs: [`sync ${JOURNAL}`] })
    assert.deepEqual(await acknowledgeTogether('b', 'c'), { reads: 2, syncs: [`sync ${JOURNAL}`] })
    read.mock.mockImplementation(() => assert.fail('EIO'))
    assert.deepEqual(await acknowledgeTogether('d', 'e'), { reads: 3, syncs: [`sync ${segmentPath()}`] })
  })
}

for (const event of ['the checkpoint advances', 'the journal stops']) {
  test(`entries that wait for the checkpoint go on when ${event}`, async () => {
    const { journal } = journalRig().log().state.environment
    const users = range(20).map(() => ({ syncInBackground: () => {} }))
    const key = Buffer.from('key')
    while (journal.whenRoom(key, 1) === null)
      await Promise.all(users.map(user => journal.add(user, key, 0, 1, () => true)))
    const room = journal.whenRoom(key, 1)
    assert.equal(await isPending(room), true)
    if (event === 'the journal stops') journal.stop(new Error('stopped'))
    else for (const user of users) journal.settle(user, Infinity)
    assert.equal(await isPending(room), false)
  })
}

test('an append is not durable before its frame is, and later appends share the next frame', async () => {
  const { disk, log } = journalRig()
  await acknowledge(log(0), 'a')
  await acknowledge(log(1), 'a')
  await settle()

  const [start, release] = [disk.trace.length, disk.holdSyncs()]
  const waiting = [acknowledge(log(0), 'b')]
  await settle()
  waiting.push(acknowledge(log(0), 'c'), acknowledge(log(1), 'b'), log(1).makeDurable())
  let ended = 0
  for (const one of waiting) void one.then(() => ended++)
  await settle()
  assert.deepEqual({ ended, durableEnd: log(0).durableEnd }, { ended: 0, durableEnd: 1 })
  assert.equal(log(0).needsSync, true)

  release()
  await Promise.all(waiting)
  assert.equal(log(0).needsSync, false)
  assert.deepEqual(syncsSince(disk, start), [`sync ${JOURNAL}`, `sync ${JOURNAL}`])
})

test('entries that exceed a frame wait for the next one, and sync no segment', async () => {
  const { disk, log } = journalRig()
  const logs = range(12).map(log)
  await Promise.all(logs.map(one => acknowledge(one, 'first')))
  await settle()
  const start = disk.trace.length
  await Promise.all(logs.map(one => acknowledge(one, 'x'.repeat(400))))
  assert.deepEqual(syncsSince(disk, start), [`sync ${JOURNAL}`, `sync ${JOURNAL}`])
})

test('a large append syncs its own file, and a small one that arrives meanwhile returns to the journal', async () => {
  const { disk, log } = journalRig()
  await acknowledge(log(), 'small')
  await log().sync()

  const start = disk.trace.length
  await Promise.all([acknowledge(log(), 'x'.repeat(600)), acknowledge(log(), 'small')])
  assert.deepEqual(syncsSince(disk, start), [`sync ${segmentPath()}`, `sync ${JOURNAL}`])
})

test('a steady load overwrites the same few parts', async () => {
  const { disk, log } = journalRig()
  for (const index of range(200)) await acknowledge(log(), `value ${index}`).then(settle)
  assert.ok(disk.fileSize(JOURNAL) <= BLOCK_BYTES + 3 * PART_BYTES, `${disk.fileSize(JOURNAL)} bytes`)
})

test('the journal stops growing while a log cannot sync, and appends then sync their own files', async t => {
  const { disk, log } = journalRig()
  await acknowledge(log(1), 'pins the first part')
  await settle()
  t.mock.method(log(1).state.active, 'sync', () => new Promise(() => {}))

  for (const index of range(200)) await acknowledge(log(0), `value ${index}`).then(settle)
  assert.ok(disk.fileSize(JOURNAL) <= BLOCK_BYTES + 16 * PART_BYTES, `${disk.fileSize(JOURNAL)} bytes`)
  assert.equal(log(0).recoveryPoint, 200)
  assert.deepEqual(values(journalRig(disk.crashed(1)).log(1)), ['pins the first part'])
})

test('tidying syncs the logs, and removes the journal once it is idle', async () => {
  const { disk, directory, log } = journalRig()
  await acknowledge(log(), 'a')
  directory.tidyJournal()
  await settle()
  assert.deepEqual({ synced: log().recoveryPoint, exists: disk.exists(JOURNAL) }, { synced: 1, exists: true })

  directory.tidyJournal()
  await settle()
  assert.equal(disk.exists(JOURNAL), false)
  await acknowledge(log(), 'b')
  assert.deepEqual(values(journalRig(disk.crashed(1)).log()), ['a', 'b'])
})

test('under light traffic, the copies of deleted records are gone after ten rounds of tidying', async () => {
  const { disk, directory, log } = journalRig()
  const exists: boolean[] = []
  for (const round of range(11)) {
    await acknowledge(log(), `value ${round}`).then(settle)
    directory.tidyJournal()
    await settle()
    exists.push(disk.exists(JOURNAL))
  }
  assert.deepEqual(exists, [...range(9).map(() => true), false, true])
})

test('a deleted log does not keep the journal alive', async () => {
  const { disk, directory, log } = journalRig()
  await acknowledge(log(), 'a')
  directory.deleteLog(log(), startMs)
  for (const _ of range(2)) await settle().then(() => directory.tidyJournal())
  await settle()
  assert.equal(disk.exists(JOURNAL), false)
})

for (const end of ['deleteLog', 'markStray'] as const)
  test(`an emptied log does not keep the journal alive after ${end}`, async () => {
    const { disk, directory, log } = journalRig()
    const events = log()
    await acknowledge(events, 'a')
    events.advanceStart(1)
    events.deleteOldSegments(startMs, 1)
    directory[end](events, startMs)
    for (const _ of range(2)) await settle().then(() => directory.tidyJournal())
    await settle()
    assert.equal(disk.exists(JOURNAL), false)
  })

test('the journal asserts that no closed log keeps its entries', async () => {
  const { directory, log } = journalRig()
  await acknowledge(log(), 'a')
  log().release()
  assert.throws(() => directory.tidyJournal(), /the end of a log releases its entries: events-0/)
})

test('a clean stop removes the journal for good', async () => {
  const { disk, directory, log } = journalRig()
  await acknowledge(log(), 'a')
  await directory.close(1, () => null)
  assert.equal(disk.crashed(1).exists(JOURNAL), false)
})

test('background work that a closed directory drops does not take it offline', async () => {
  const { directory, log } = journalRig(new SimDisk(), 'queued')
  put(log(), ['a'])
  const written = log().whenWritten()
  directory.abandon()
  await assert.rejects(written, { code: 'KAFKA_STORAGE_ERROR' })
  assert.equal(directory.offline, null)
})

test('a read in the removed folder of a deleted log does not take the directory offline', async () => {
  const { directory, log } = journalRig(new SimDisk(), 'queued')
  const events = log()
  directory.deleteLog(events, startMs)
  const { environment, place } = events.state
  await environment.disk.removeDirectoryAsync(place.path)
  assert.throws(() => environment.reading(place.path, () => environment.disk.list(place.path)), /was deleted/)
  assert.equal(directory.offline, null)
})

test('a failed write of the journal fails its appends, takes the directory offline, and is never retried', async () => {
  const { disk, directory, log } = journalRig()
  const events = log()
  await acknowledge(events, 'a')
  await settle()
  put(events, ['b'])
  disk.failAt(2, 'EIO')
  await assert.rejects(events.makeDurable(), { code: 'KAFKA_STORAGE_ERROR' })
  await assert.rejects(events.makeDurable(), { code: 'KAFKA_STORAGE_ERROR' })
  assert.match(directory.offline!.message, /writing the journal failed/)
  assert.equal(events.durableEnd, 1)
  assert.equal(disk.exists('/data/io-failed'), true)

  const next = journalRig(disk.killed())
  await settle()
  assert.equal(next.disk.exists('/data/io-failed'), false)
})

const FAILED_SYNCS = {
  'a log that syncs its writes, without the marker': { flushMessages: 1, isMarked: false },
  'a log that does not sync its writes': { flushMessages: Infinity, isMarked: true },
}

for (const [which, { flushMessages, isMarked }] of Object.entries(FAILED_SYNCS))
  test(`the next start stores the pages of a failed sync of ${which}`, async () => {
    const { disk, log } = journalRig(new SimDisk(), 'inline', { flushMessages })
    const events = log()
    put(events, ['synced'])
    await events.sync()
    put(events, ['doubtful'])
    disk.failAt(1, 'EIO')
    await assert.rejects(events.sync())

    const killed = disk.killed()
    if (!isMarked) killed.remove('/data/io-failed')
    const next = journalRig(killed, 'inline', { flushMessages }).log()
    put(next, ['later'])
    await next.sync()
    assert.deepEqual(values(journalRig(killed.crashed(1)).log()), ['synced', 'doubtful', 'later'])
  })
