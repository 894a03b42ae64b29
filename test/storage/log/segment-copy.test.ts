import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import type { IoMode } from '#storage/directory-io.js'
import { offsetName } from '#storage/file-names.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { SegmentCopy } from '#storage/log/tiering-types.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { SlowDisk, whyNoSlowDisk } from '../../support/slow/disk.js'
import { configOf, load, marker, put, type Rig, rig, startMs, topicId } from '../support.js'
import { tiered } from '../tiered-support.js'

const config = tiered({ localRetentionBytes: 0 }, { indexIntervalBytes: 1 })
const pathOf = (offset: number, suffix: string): string => `/data/events-0/${offsetName(offset)}.${suffix}`

/** Segments at 0, 4 and 8, and an empty one at 12. A transaction that begins in each is aborted in the next. */
async function stopped(): Promise<SimDisk> {
  const { log, directory, disk } = rig(config, new SimDisk('posix'))
  for (let epoch = 0; epoch < 3; epoch++) {
    const producer = { producerEpoch: 0, timestamp: startMs + epoch + 1 }
    put(log, ['a', 'b'], { ...producer, producerId: 9, baseSequence: 2 * epoch }, epoch)
    put(log, ['c'], { ...producer, producerId: epoch + 1, baseSequence: 0, isTransactional: true }, epoch)
    marker(log, 'ABORT', epoch, { leaderEpoch: epoch })
    log.roll(startMs)
  }
  await directory.close(1, () => 12)
  return disk
}

function expectedIndexes(disk: SimDisk) {
  return {
    offsetIndex: disk.readFile(pathOf(4, 'index')),
    timeIndex: disk.readFile(pathOf(4, 'timeindex')),
    transactionIndex: disk.readFile(pathOf(4, 'txnindex')),
    producerSnapshot: disk.readFile(pathOf(8, 'snapshot')),
    leaderEpochs: Buffer.from('0\n2\n0 0\n1 4\n'),
  }
}

async function bytesOf(copy: SegmentCopy): Promise<Buffer> {
  const bytes = Buffer.alloc(copy.size)
  await copy.read(10, bytes.subarray(10))
  await copy.read(0, bytes.subarray(0, 10))
  return bytes
}

for (const mode of ['inline', 'queued'] satisfies IoMode[]) {
  const opened = (disk: SimDisk): Rig => rig(config, disk, startMs, mode)

  test(`a copy has the files of the segment, and the epochs and producers at its end (${mode})`, async () => {
    const disk = await stopped()
    const { log } = opened(disk)
    const closed = await log.io.read(() => log.closedSegments(5))
    const size = disk.fileSize(pathOf(4, 'log'))
    assert.deepEqual(closed[0], { baseOffset: 4, nextOffset: 8, size, largestTimestamp: startMs + 2 })
    assert.deepEqual([closed.length, log.closedSegments(12)], [2, []])
    const copy = await log.copyOf(4)
    assert.deepEqual(copy.indexes, expectedIndexes(disk))
    assert.deepEqual(await bytesOf(copy), disk.readFile(pathOf(4, 'log')))
    assert.equal((await log.copyOf(0)).indexes.transactionIndex, null)
    for (const offset of [5, 12]) await assert.rejects(log.copyOf(offset), { code: 'OFFSET_OUT_OF_RANGE' })
  })

  const padded = (bytes: Buffer): Buffer => Buffer.concat([bytes, Buffer.alloc(48)])
  const damages: Record<string, (disk: SimDisk) => void> = {
    'indexes with zeros at their end': disk => {
      for (const path of [pathOf(4, 'index'), pathOf(4, 'timeindex')]) disk.writeFile(path, padded(disk.readFile(path)))
    },
    'a missing snapshot': disk => disk.remove(pathOf(8, 'snapshot')),
    'a damaged snapshot': disk => disk.writeFile(pathOf(8, 'snapshot'), Buffer.from('damaged')),
    'no snapshots at all': disk => [4, 8].map(offset => disk.remove(pathOf(offset, 'snapshot'))),
  }
  for (const [what, damage] of Object.entries(damages)) {
    test(`a copy is the same with ${what} (${mode})`, async () => {
      const disk = await stopped()
      const expected = expectedIndexes(disk)
      damage(disk)
      const { log } = opened(disk)
      assert.deepEqual((await log.copyOf(4)).indexes, expected)
      await log.whenWritten()
      assert.deepEqual(disk.readFile(pathOf(8, 'snapshot')), expected.producerSnapshot)
    })
  }

  test(`damaged indexes are rebuilt before they are copied (${mode})`, async () => {
    for (const suffix of ['index', 'timeindex']) {
      const disk = await stopped()
      const { timeIndex } = expectedIndexes(disk)
      disk.writeFile(pathOf(4, suffix), Buffer.alloc(24, 0x7f))
      const { indexes, largestTimestamp } = await opened(disk).log.copyOf(4)
      assert.deepEqual([indexes.offsetIndex.length, indexes.timeIndex, largestTimestamp], [0, timeIndex, startMs + 2])
    }
  })

  const changes: Record<string, (log: PartitionLog) => void> = {
    truncated: log => log.truncateTo(6),
    deleted: log => {
      log.advanceStart(8)
      log.deleteOldSegments(startMs, 12)
    },
    closed: log => log.release(),
  }
  for (const [what, change] of Object.entries(changes)) {
    test(`a copy fails if its segment is ${what}, and the directory stays online (${mode})`, async () => {
      const { log, failures } = opened(await stopped())
      const copy = await log.copyOf(4)
      const begun = [bytesOf(copy), log.copyOf(4)]
      change(log)
      const refused = { code: 'OFFSET_OUT_OF_RANGE' }
      await Promise.all([...begun, bytesOf(copy)].map(reading => assert.rejects(reading, refused)))
      assert.deepEqual(failures, [])
    })
  }
}

test('a copy leaves the page cache as it was', { skip: whyNoSlowDisk() ?? false }, async t => {
  const disk = await SlowDisk.create(128)
  const io = { mode: 'queued', now: () => 0, wallTime: () => startMs } as const
  const directory = openLogDirectory({ disk: nodeDisk(), path: `${disk.path}/data`, io })
  t.after(async () => {
    await directory.close(1, () => null)
    await disk.close()
  })
  load(directory, configOf(config))
  const log = directory.create({ topic: 'events', partition: 0, topicId, config: configOf(config), nowMs: startMs })
  const copied = async (offset: number): Promise<number> => {
    const copy = await log.copyOf(offset)
    const piece = Buffer.alloc(1 << 20)
    for (let at = 0; at < copy.size; at += piece.length) await copy.read(at, piece.subarray(0, copy.size - at))
    const path = `${log.directoryPath}/${offsetName(offset)}.log`
    return Number(execFileSync('fincore', ['--bytes', '--noheadings', '--output=RES', path])) / copy.size
  }
  const addSegment = async (): Promise<void> => {
    for (let count = 0; count < 16; count++) put(log, ['x'.repeat(1_000_000)])
    log.roll(startMs)
    await log.sync()
  }
  await addSegment()
  // A file that was just appended to counts as cached until it is closed.
  log.state.segments[0]!.close()
  await disk.evict()
  const cold = await copied(0)
  // The system may drop fresh pages by itself, so up to three segments are tried.
  let fresh = 0
  for (let offset = 16; fresh < 1 && offset <= 48; offset += 16) {
    await addSegment()
    fresh = await copied(offset)
  }
  assert.ok(fresh >= 1 && cold < 0.25, `${fresh} of the fresh segment and ${cold} of the cold one are cached`)
})
