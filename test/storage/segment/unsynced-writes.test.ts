import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import type { PartitionLog } from '#storage/log/log.js'
import { UnsyncedWrites } from '#storage/segment/unsynced-writes.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { acknowledge, JOURNAL, type JournalRig, journalRig, segmentPath } from '../journal/support.js'
import { batchOf, put, startMs, values } from '../support.js'

/** The ways in which a log lets the journal forget its entries. */
const FREEINGS: Record<string, (rig: JournalRig, log: PartitionLog) => Promise<unknown>> = {
  'a sync': (_, log) => log.sync(),
  'a clean stop': ({ directory }) => directory.close(1, () => null),
  'a roll': (_, log) => {
    log.roll(startMs)
    return log.sync()
  },
  'a truncation of a later record': async (_, log) => {
    put(log, ['truncated'])
    log.truncateTo(2)
    await log.whenWritten()
  },
}

const CLOSINGS: Record<string, (rig: JournalRig) => void> = {
  'a shortage of descriptors': ({ disk }) => disk.closeDescriptors(segmentPath()),
  'the log': ({ log }) => log().state.active.close(),
}

function rewritesSince(disk: SimDisk, start: number): string[] {
  return disk.trace.slice(start).filter(line => line.startsWith('write') && line.endsWith(segmentPath()))
}

for (const mode of ['inline', 'adaptive'] as const) {
  for (const [closer, close] of Object.entries(CLOSINGS))
    for (const [freeing, free] of Object.entries(FREEINGS)) {
      const afterFailure = async (dropsPages: boolean) => {
        const rig = journalRig(new SimDisk(), mode)
        await acknowledge(rig.log(), 'a', 'b')
        close(rig)
        assert.equal(rig.disk.failWriteBack(segmentPath(), dropsPages), true)
        return rig
      }

      test(`${mode}: ${freeing} stores pages whose write-back failed after ${closer} had closed the file`, async () => {
        const rig = await afterFailure(false)
        await free(rig, rig.log())
        await settle()
        const next = rig.disk.crashed(1)
        next.remove(JOURNAL)
        assert.deepEqual(values(journalRig(next).log()).slice(0, 2), ['a', 'b'])
      })

      test(`${mode}: ${freeing} fails and keeps the journal if those pages are gone, after ${closer}`, async () => {
        const rig = await afterFailure(true)
        await assert.rejects(free(rig, rig.log()))
        await settle()
        assert.deepEqual(values(journalRig(rig.disk.killed()).log()).slice(0, 2), ['a', 'b'])
      })
    }

  test(`${mode}: a large append is not acknowledged if the disk has lost it unnoticed`, async () => {
    const { disk, log } = journalRig(new SimDisk(), mode)
    put(log(), ['x'.repeat(600)])
    await log().whenWritten()
    disk.closeDescriptors(segmentPath())
    disk.failWriteBack(segmentPath(), true)
    await assert.rejects(log().makeDurable(), /the disk has lost what was written at byte 0/)
  })

  test(`${mode}: a write during a sync is still guarded after that sync`, async () => {
    const { disk, log } = journalRig(new SimDisk(), mode)
    await acknowledge(log(), 'a')
    const release = disk.holdSyncs()
    const syncing = log().sync()
    await settle()
    put(log(), ['b'])
    release()
    await syncing
    disk.closeDescriptors(segmentPath())
    disk.failWriteBack(segmentPath())
    await log().sync()
    const next = disk.crashed(1)
    next.remove(JOURNAL)
    assert.deepEqual(values(journalRig(next).log()), ['a', 'b'])
  })

  test(`${mode}: a descriptor that was closed between two syncs without writes costs no rewrite`, async () => {
    const { disk, log } = journalRig(new SimDisk(), mode)
    await acknowledge(log(), 'a')
    await log().sync()
    disk.closeDescriptors(segmentPath())
    await acknowledge(log(), 'b')
    await log().whenWritten()
    const start = disk.trace.length
    await log().sync()
    assert.deepEqual(rewritesSince(disk, start), [])
  })

  test(`${mode}: a log that does not sync its writes is never rewritten`, async () => {
    const { disk, log } = journalRig(new SimDisk(), mode, { flushMessages: Infinity })
    put(log(), ['a'])
    await log().whenWritten()
    disk.closeDescriptors(segmentPath())
    const start = disk.trace.length
    await log().sync()
    assert.deepEqual(rewritesSince(disk, start), [])
  })
}

/** Returns a function that notes a write at a position, and one that tells where the unsynced writes begin. */
function tracked() {
  const [writes, file] = [new UnsyncedWrites(), new SimDisk().open('/segment', { create: true })]
  const write = (position: number): void => writes.note(file, position, batchOf(), 0)
  return { writes, write, oldest: () => writes.oldest?.position ?? null }
}

test('of two syncs that overlap, only the later one confirms writes', () => {
  const { writes, write, oldest } = tracked()
  write(0)
  const endFirst = writes.beginSync()
  write(100)
  const endSecond = writes.beginSync()
  write(200)
  write(300)
  endFirst()
  assert.equal(oldest(), 0)
  endSecond()
  assert.equal(oldest(), 200)
})

for (const [position, left] of [[101, 100] as const, [100, null] as const])
  test(`a truncation at byte ${position} ${left === null ? 'forgets' : 'keeps'} a write at byte 100`, () => {
    const before = tracked()
    before.write(100)
    before.writes.truncate(position)
    assert.equal(before.oldest(), left)

    const during = tracked()
    during.write(0)
    const endSync = during.writes.beginSync()
    during.write(100)
    during.writes.truncate(position)
    endSync()
    assert.equal(during.oldest(), left)
  })
