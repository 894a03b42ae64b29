import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import type { IoMode } from '#storage/directory-io.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { put, rig, values } from '../support.js'
import { acknowledge, JOURNAL, journalRig, range } from './support.js'

const KIB = 1024
const MIB = 1024 * KIB

/** A large volume on which other programs leave `room.bytes` to the journal and to new records. */
function volume(t: TestContext, bytes: number) {
  const [disk, room] = [new SimDisk(), { bytes }]
  const journalBytes = () => Math.max(0, disk.fileSize(JOURNAL))
  t.mock.method(disk, 'space', () => ({ totalBytes: 2 ** 40, usableBytes: Math.max(0, room.bytes - journalBytes()) }))
  return { disk, room, journalBytes }
}

async function busyRig(t: TestContext, mode: IoMode, roomBytes: number) {
  const { disk, room, journalBytes } = volume(t, roomBytes)
  const { directory, log } = journalRig(disk, mode, { segmentBytes: 2 ** 30 }, 8 * MIB)
  /** Writes records one by one to 200 logs, and returns the largest size of the journal. */
  const write = async (count: number): Promise<number> => {
    let largest = 0
    for (const index of range(count)) {
      await acknowledge(log(index % 200), 'small').then(settle)
      largest = Math.max(largest, journalBytes())
    }
    return largest
  }
  return { disk, room, journalBytes, directory, log, write }
}

test('the parts of the journal shrink with the free space', t => {
  const partKiB = [2 ** 40, 2 ** 31, 2 ** 31 - 1, 2 ** 26, 2 ** 24].map(
    bytes => (32 * rig({}, volume(t, bytes).disk).log.state.environment.journal.entryBytesMax) / KIB,
  )
  assert.deepEqual(partKiB, [8192, 8192, 4096, 256, 64])
})

test('a file system that does not tell its size gets a whole journal', t => {
  const disk = new SimDisk()
  t.mock.method(disk, 'space', () => ({ totalBytes: 0, usableBytes: 0 }))
  assert.equal(rig({}, disk).log.state.environment.journal.entryBytesMax, 256 * KIB)
})

for (const mode of ['inline', 'adaptive'] as const) {
  test(`${mode}: small writes to many logs take at most a sixteenth of the free space`, async t => {
    const { write } = await busyRig(t, mode, 40 * MIB)
    const largest = await write(700)
    assert.ok(largest > 0 && largest <= (40 * MIB) / 16, `${largest} bytes`)
  })

  test(`${mode}: the journal stops growing when another program fills the disk, and gives its space back`, async t => {
    const { room, journalBytes, write, disk } = await busyRig(t, mode, 2 ** 40)
    const before = await write(200)
    room.bytes = 8 * MIB
    assert.ok((await write(200)) <= before + 4 * KIB)
    assert.equal(journalBytes(), 0)
    assert.deepEqual(values(journalRig(disk.crashed(1)).log(199)), ['small', 'small'])
  })

  test(`${mode}: the journal gives its space back when records that bypass it fill the disk`, async t => {
    const { room, journalBytes, write, log } = await busyRig(t, mode, 2 ** 40)
    await write(10)
    room.bytes = 8 * MIB
    for (const _ of range(9)) put(log(), ['x'.repeat(500 * KIB)])
    await log().makeDurable().then(settle)
    assert.equal(journalBytes(), 0)
  })

  test(`${mode}: an idle journal gives its space back when another program fills the disk`, async t => {
    const { room, journalBytes, directory, write } = await busyRig(t, mode, 2 ** 40)
    await write(10)
    room.bytes = 8 * MIB
    directory.watchSpace()
    await settle()
    assert.equal(journalBytes(), 0)
  })

  test(`${mode}: the journal is used again when there is space again`, async t => {
    const { room, directory, write } = await busyRig(t, mode, 8 * MIB)
    assert.equal(await write(5), 0)
    room.bytes = 2 ** 40
    directory.watchSpace()
    await settle()
    assert.ok((await write(5)) > 0)
  })

  test(`${mode}: a replay on a full disk creates no file, and frees the journal before the logs are loaded`, async t => {
    const earlier = journalRig()
    await acknowledge(earlier.log(), 'a', 'b')
    const disk = earlier.disk.killed()
    t.mock.method(disk, 'space', () => ({ totalBytes: 2 ** 40, usableBytes: 0 }))
    openLogDirectory({
      disk,
      path: '/data',
      io: { mode, after: () => {}, now: () => 0, wallTime: () => 0 },
    }).replayJournal()
    const created = disk.trace.filter(line => line.startsWith('create'))
    assert.deepEqual({ created, hasJournal: disk.exists(JOURNAL) }, { created: [], hasJournal: false })
    assert.deepEqual(values(journalRig(disk.crashed(1)).log()), ['a', 'b'])
  })
}
