import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import type { IoMode } from '#storage/directory-io.js'
import { offsetName } from '#storage/file-names.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import type { PartitionLog } from '#storage/log/log.js'
import { repairSnapshots } from '#storage/log/tiering/segment-copy.js'
import type { SegmentUpload } from '#storage/log/tiering/tiering-types.js'
import { wholeDamage } from '#storage/segment/damage.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { SlowDisk, whyNoSlowDisk } from '../../../support/slow/disk.js'
import { append, configOf, load, marker, put, type Rig, rig, startMs, topicId } from '../../support.js'
import { tiered } from '../../tiered-support.js'
import { batchOfSize, diskError, filesIn, follow, offline, reopened, segmentsOf, settled, watched } from '../support.js'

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

async function bytesOf(copy: SegmentUpload): Promise<Buffer> {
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
    const copy = await prepareUpload(log, 4)
    assert.deepEqual(copy.indexes, expectedIndexes(disk))
    assert.deepEqual(await bytesOf(copy), disk.readFile(pathOf(4, 'log')))
    assert.equal((await prepareUpload(log, 0)).indexes.transactionIndex, null)
    for (const offset of [5, 12]) await assert.rejects(prepareUpload(log, offset), { code: 'OFFSET_OUT_OF_RANGE' })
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
      assert.deepEqual((await prepareUpload(log, 4)).indexes, expected)
      await log.whenWritten()
      assert.deepEqual(disk.readFile(pathOf(8, 'snapshot')), expected.producerSnapshot)
    })
  }

  test(`damaged indexes are rebuilt before they are copied (${mode})`, async () => {
    for (const suffix of ['index', 'timeindex']) {
      const disk = await stopped()
      const { timeIndex } = expectedIndexes(disk)
      disk.writeFile(pathOf(4, suffix), Buffer.alloc(24, 0x7f))
      const { indexes, largestTimestamp } = await prepareUpload(opened(disk).log, 4)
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
      const copy = await prepareUpload(log, 4)
      const begun = [bytesOf(copy), prepareUpload(log, 4)]
      change(log)
      const refused = { code: 'OFFSET_OUT_OF_RANGE' }
      await Promise.all([...begun, bytesOf(copy)].map(reading => assert.rejects(reading, refused)))
      assert.deepEqual(failures, [])
    })
  }
}

test('a copy leaves the page cache as it was', { skip: whyNoSlowDisk() ?? false }, async t => {
  const disk = await SlowDisk.create(128)
  const io = { mode: 'queued', after: () => {}, now: () => 0, wallTime: () => startMs } as const
  const directory = openLogDirectory({ disk: nodeDisk(), path: `${disk.path}/data`, io })
  t.after(async () => {
    await directory.close(1, () => null)
    await disk.close()
  })
  load(directory, configOf(config))
  const log = directory.create({ topic: 'events', partition: 0, topicId, config: configOf(config), nowMs: startMs })
  const copied = async (offset: number): Promise<number> => {
    const copy = await prepareUpload(log, offset)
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

const outdated = { code: 'OFFSET_OUT_OF_RANGE' }

test('a closed log lists no segments, and opens no file for that', async () => {
  const { log, device } = await segmentsOf([0, 0])
  log.release()
  assert.deepEqual([log.closedSegments(0), device.openFiles], [[], []])
})

test('snapshots are repaired only at the ends of uploaded segments, and only if they may be damaged', async () => {
  const { log, disk, device } = await reopened(await segmentsOf([0, 0, 0, 0], tiered()), 'inline', disk => {
    for (const offset of [1, 2, 3]) disk.remove(pathOf(offset, 'snapshot'))
  })
  log.noteUploaded(1)
  await repairSnapshots(log.state, () => assert.fail())
  assert.deepEqual(
    filesIn(disk).filter(name => name.endsWith('snapshot')),
    ['1.snapshot', '2.snapshot', '4.snapshot'],
  )
  device.takeReads()
  await repairSnapshots(log.state, () => assert.fail())
  assert.deepEqual(device.takeReads(), [])
})

test('the snapshot after a damaged segment comes from the object store, and the segment stays until then', async () => {
  const made = await segmentsOf([0, 0, 0], tiered({ localRetentionBytes: 0 }))
  const uploaded = made.disk.readFile(pathOf(1, 'snapshot'))
  const { log, disk } = await reopened(made, 'inline', disk => {
    for (const offset of [1, 2]) disk.remove(pathOf(offset, 'snapshot'))
  })
  const first = log.state.segments[0]!
  log.noteUploaded(1)
  new LogRepair(log).markDamaged(first, 'examine', wholeDamage(first, 1, 'batches', 'a flipped bit'))
  const snapshots = () => filesIn(disk).filter(name => name.endsWith('snapshot'))
  const retain = async () => log.sync().then(() => log.deleteOldSegments(startMs, 3).length)

  await repairSnapshots(log.state, async () => null)
  assert.deepEqual([snapshots(), await retain()], [['3.snapshot'], 0])

  const asked: number[] = []
  await repairSnapshots(log.state, async offset => (asked.push(offset) > 0 ? uploaded : null))
  assert.deepEqual([asked, snapshots(), await retain()], [[1], ['1.snapshot', '2.snapshot', '3.snapshot'], 2])
})

test('a read of a copy fails beyond the end of the file, after a disk error and in an offline directory', async () => {
  const { log, device } = await segmentsOf([0, 0])
  const copy = await prepareUpload(log, 0)
  await assert.rejects(copy.read(1, Buffer.alloc(copy.size)), { code: 'CORRUPT_MESSAGE' })
  device.fail(/read/)
  await assert.rejects(copy.read(0, Buffer.alloc(1)), offline)
  await assert.rejects(copy.read(0, Buffer.alloc(1)), offline)
})

test('a copy reads nothing of a closed log, and fails if the log is closed during a read', async () => {
  for (const isFailing of [false, true]) {
    const { log, device } = await segmentsOf([0, 0])
    const copy = await prepareUpload(log, 0)
    device.before(/read/, () => {
      log.release()
      if (isFailing) throw diskError('EBADF')
    })
    await assert.rejects(copy.read(0, Buffer.alloc(1)), outdated)
    await assert.rejects(copy.read(0, Buffer.alloc(1)), outdated)
    assert.deepEqual([device.openFiles, log.failure], [[], null])
  }
})

test('a copy fails if its segment has become active again, or has grown and been rolled again', async () => {
  for (const isRolled of [false, true]) {
    const { log } = rig()
    follow(log, { baseOffset: 0 }, { baseOffset: 9 })
    log.truncateTo(5)
    log.roll(startMs)
    const copy = await prepareUpload(log, 0)
    log.truncateTo(3)
    if (isRolled) {
      put(log, ['a'])
      log.roll(startMs)
    }
    await assert.rejects(copy.read(0, Buffer.alloc(1)), outdated)
  }
})

test('a copy fails if its segment was truncated and filled to the same size', async () => {
  const { log } = await segmentsOf([0, 0])
  const copy = await prepareUpload(log, 0)
  log.truncateTo(0)
  put(log, ['x'])
  log.roll(startMs)
  await assert.rejects(copy.read(0, Buffer.alloc(1)), outdated)
})

test('the beginning of a log with one segment can be read while that segment grows', async () => {
  const { log } = await segmentsOf([3])
  const reading = log.localBeginning()
  put(log, ['a'], {}, 3)
  assert.deepEqual((await reading).epochs, [[3, 0]])
})

test('a copy evicts what it reads only if the segment was synced and cold', async () => {
  for (const [isSynced, isCached, isEvicted] of [
    [true, false, true],
    [true, true, false],
    [false, false, false],
  ] as const) {
    const { log, device } = watched()
    if (!isSynced) device.hold('0.log')
    put(log, ['a'])
    log.roll(startMs)
    await settled()
    const dropped: number[][] = []
    const { file } = log.state.segments[0]!
    // `isCached` works only on an open file. Reading the last byte opens the file without triggering read-ahead.
    let isOpen = false
    file.readIntoAsync = async (target, at, length, position) => {
      await settled()
      isOpen ||= length === 1 && position === file.size - 1
      return file.readInto(target, at, length, position)
    }
    file.isCached = () => (isOpen ? isCached : null)
    file.dropCached = (...range) => dropped.push(range)
    await (await prepareUpload(log, 0)).read(10, Buffer.alloc(20))
    assert.deepEqual(dropped, isEvicted ? [[0, 30]] : [])
  }
})

test('an entry in the middle of an index that is out of order or out of range is found before the upload', async () => {
  // The segment has six batches of 200 bytes. Both indexes have entries for the offsets 1 to 5.
  for (const [suffix, at, value] of [
    ['index', 8, 1],
    ['index', 32, 6],
    ['index', 12, 200],
    ['index', 36, 1200],
    ['timeindex', 16, 101],
    ['timeindex', 20, 1],
    ['index', 8, 2],
  ] as const) {
    const old = watched({ indexIntervalBytes: 0 })
    for (let time = 100; time < 106; time++) append(old.log, batchOfSize(200, { timestamp: time }))
    old.log.roll(startMs)
    let isChanged = false
    const { log, restored } = await reopened(old, 'inline', disk => {
      const content = disk.readFile(pathOf(0, suffix))
      isChanged = content.readInt32BE(at) !== value
      content.writeInt32BE(value, at)
      disk.writeFile(pathOf(0, suffix), content)
    })
    const { offsetIndex } = (await prepareUpload(log, 0)).indexes
    assert.deepEqual([restored.length, offsetIndex.length], isChanged ? [1, 0] : [0, 40], `${suffix} ${at} ${value}`)
  }
})

test('an empty time index is no damage if no record has a timestamp', async () => {
  const { log, restored } = rig()
  put(log, ['a'], { timestamp: -1 })
  log.roll(startMs)
  assert.deepEqual([(await prepareUpload(log, 0)).indexes.timeIndex.length, restored.length], [0, 0])
})

test('an empty time index is rebuilt before the upload if a record has a timestamp', async () => {
  const empty = (disk: SimDisk) => disk.writeFile(pathOf(0, 'timeindex'), Buffer.alloc(0))
  const { log } = await reopened(await segmentsOf([0, 0]), 'inline', empty)
  assert.equal((await prepareUpload(log, 0)).indexes.timeIndex.length, 12)
})

test('an empty closed segment is copied without a read of its file, and gets no transaction index', async () => {
  const { log, disk } = rig()
  follow(log, { baseOffset: 9 })
  log.truncateTo(5)
  log.roll(startMs)
  await settled()
  log.state.segments[0]!.file.readIntoAsync = () => assert.fail('the file was read')
  assert.deepEqual([(await prepareUpload(log, 0)).size, disk.exists(pathOf(0, 'txnindex'))], [0, false])
})

test('a copy fails if an earlier segment, which its snapshot is rebuilt from, is deleted meanwhile', async () => {
  const { log, device } = await reopened(await segmentsOf([0, 0, 0]), 'inline', disk => {
    for (const offset of [1, 2]) disk.remove(pathOf(offset, 'snapshot'))
  })
  log.closedSegments(0)
  device.before(/read 0.log/, () => log.deleteOldSegments(Infinity, 1))
  await assert.rejects(prepareUpload(log, 1), outdated)
})

test('an index whose read ends inside an entry is rebuilt before the upload', async context => {
  for (const kind of ['offsets', 'times'] as const) {
    const { log, restored } = await segmentsOf([0, 0])
    const { file } = log.state.segments[0]!.indexes[kind]
    const bytes = kind === 'offsets' ? Buffer.alloc(4) : (await file.readAll()).subarray(0, 8)
    context.mock.method(file, 'readAll').mock.mockImplementationOnce(async () => bytes)
    await prepareUpload(log, 0)
    assert.equal(restored.length, 1, kind)
  }
})
