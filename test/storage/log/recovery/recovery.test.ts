import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import { buildControlBatch, buildEndTransactionMarker } from '#protocol/records/control.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { type BadTail, judgeTail, type PreviousRun, type Verdict } from '#storage/log/recovery/recovery-verdict.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { checkLog } from '../../check.js'
import { append, batchOf, marker, names, put, type Rig, records, rig, startMs, values } from '../../support.js'
import type { Watched } from '../support.js'
import {
  basesOf,
  batchOfSize,
  epochsOf,
  fileOf,
  filesIn,
  folder,
  inTransaction,
  legacyMessage,
  loadFolder,
  replicate,
  segmentFiles,
  watched,
  withFiles,
} from '../support.js'

const config: Partial<LogConfig> = { segmentBytes: 500, indexIntervalBytes: 100 }
const compacted = { cleanupPolicy: { delete: false, compact: true } }

/** Twelve batches in four segments, of which the first four were synced. */
async function filled(changes: Partial<LogConfig> = {}): Promise<Rig> {
  const made = rig({ ...config, ...changes })
  for (let index = 0; index < 4; index++) put(made.log, [`value ${index} ${'.'.repeat(50)}`], {}, 1)
  await made.log.sync()
  made.directory.checkpoint()
  for (let index = 4; index < 12; index++) put(made.log, [`value ${index} ${'.'.repeat(50)}`], {}, 2)
  return made
}

function spoil(disk: SimDisk, path: string, position: number): void {
  disk.open(path).writeAt(position, Buffer.from([0xff, 0xfe]))
}

test('a killed process loses nothing, and only what was not synced is checked', async () => {
  const { disk, log } = await filled()
  const { recoveryPoint } = log
  const next = rig(config, disk.killed())
  checkLog(next.log)
  assert.equal(records(next.log).length, 12)
  assert.equal(next.log.recoveryPoint, recoveryPoint)
  const [report] = next.report.recoveries
  assert.deepEqual([report?.topic, report?.partition, report?.truncated], ['events', 0, null])
  assert.ok(report!.scannedBytes < next.log.size)
})

test('the log ends at the first batch whose checksum is wrong; the report says what was cut and why', async () => {
  const { disk, log } = await filled()
  const [, second, third] = log.state.segments
  const size = second!.size
  const disk2 = disk.killed()
  spoil(disk2, fileOf(second!.baseOffset, '.log'), size - 20)
  const next = rig(config, disk2)
  checkLog(next.log)
  assert.equal(next.log.logEndOffset, third!.baseOffset - 1)
  const { truncated } = next.report.recoveries[0]!
  assert.equal(truncated?.segment, fileOf(second!.baseOffset, '.log'))
  assert.equal(truncated?.segments, log.segmentCount - 2)
  assert.match(truncated?.reason ?? '', /at byte \d+: the batch at offset 5 has a wrong checksum/)
  assert.deepEqual(
    names(disk2, folder).filter(name => name.endsWith('.log')),
    [0, second!.baseOffset].map(offset => `${String(offset).padStart(20, '0')}.log`),
  )
  put(next.log, ['goes on'], {}, 3)
  assert.equal(values(next.log).at(-1), 'goes on')
})

test('segments that recovery removed do not come back behind what is appended in their place', async () => {
  const folded = { segmentBytes: 300 }
  const { disk, log } = rig(folded)
  for (let offset = 0; offset < 12; offset++) replicate(log, offset, 1, `old ${offset}`)
  assert.deepEqual(basesOf(log), [0, 4, 8])
  await log.sync()
  const killed = disk.killed()
  spoil(killed, fileOf(4, '.log'), log.state.segments[1]!.size / 2 - 20)
  await killed.open(fileOf(4, '.log')).sync()
  const { log: cut } = rig(folded, killed)
  assert.equal(cut.logEndOffset, 5)
  for (let offset = 5; offset < 8; offset++) replicate(cut, offset, 3, `new ${offset}`)
  // The system has written the records in its own time, but not the folder.
  await killed.open(fileOf(4, '.log')).sync()
  for (let seed = 1; seed <= 100; seed++) {
    const { log: left } = rig(folded, killed.crashed(seed))
    assert.ok(left.logEndOffset <= 8, `seed ${seed}: ${values(left)}`)
  }
})

test('a torn end and a tail of zeros are cut off', async () => {
  for (const [tail, reason] of [
    [batchOf({ baseOffset: 12 }).subarray(0, 40), /no complete batch in the last 40 bytes/],
    [Buffer.alloc(300), /the last 300 bytes begin with zeros/],
    [Buffer.from([1, 2, 3]), /no complete batch in the last 3 bytes/],
    [batchOf({ baseOffset: 3 }), /the batch at offset 12 has a wrong base offset/],
  ] as const) {
    const { disk, log } = await filled()
    const killed = disk.killed()
    killed.open(fileOf(log.activeBaseOffset, '.log')).append([tail])
    const next = rig(config, killed)
    checkLog(next.log)
    assert.equal(next.log.logEndOffset, 12)
    assert.equal(next.report.recoveries[0]?.truncated?.bytes, tail.length)
    assert.match(next.report.recoveries[0]?.truncated?.reason ?? '', reason)
  }
})

test('a segment that does not begin where the one before it ends goes, unless the topic is compacted', async () => {
  for (const changes of [{}, compacted]) {
    const { disk, log } = await filled(changes)
    const [, second, third] = log.state.segments
    const killed = disk.killed()
    killed.open(fileOf(second!.baseOffset, '.log')).truncate((second!.size / 3) * 2)
    const next = rig({ ...config, ...changes }, killed)
    checkLog(next.log, { isContiguous: changes !== compacted })
    if (changes === compacted) assert.equal(next.log.logEndOffset, 12)
    else {
      assert.ok(next.log.logEndOffset < third!.baseOffset)
      const reason = next.report.recoveries[0]?.truncated?.reason
      assert.match(reason ?? '', new RegExp(`the next segment begins at offset ${third!.baseOffset}, not at`))
    }
  }
})

test('what lies below the recovery point is not read again', async () => {
  const { disk, log } = await filled()
  await log.sync()
  const first = rig(config, disk.killed())
  first.directory.checkpoint()
  await first.log.sync()
  first.directory.checkpoint()
  const killed = first.disk.killed()
  spoil(killed, fileOf(0, '.log'), 70)
  const next = rig(config, killed)
  assert.equal(next.log.logEndOffset, 12)
  assert.equal(next.report.recoveries[0]?.truncated, null)
})

test('indexes that are gone are made anew, after a clean stop too', async () => {
  for (const isClean of [true, false]) {
    const made = await filled()
    const expected = new Map(
      names(made.disk, folder)
        .filter(name => name.endsWith('.log'))
        .map(name => [name, made.disk.readFile(`${folder}/${name}`)]),
    )
    if (isClean) await made.directory.close(1, log => log.logEndOffset)
    const disk = made.disk.killed()
    for (const name of names(disk, folder)) if (name.endsWith('index')) disk.remove(`${folder}/${name}`)
    const next = rig(config, disk)
    checkLog(next.log)
    assert.equal(next.report.recoveries.length, 1)
    for (const [name, content] of expected) assert.deepEqual(disk.readFile(`${folder}/${name}`), content)
  }
})

test('leftovers are removed: temporary files, indexes without batches, unfinished compaction', async () => {
  const made = await filled()
  await made.directory.close(1, log => log.logEndOffset)
  const disk = made.disk.killed()
  const before = names(disk, folder)
  for (const name of [
    '00000000000000000000.log.deleted',
    '00000000000000000003.index',
    '00000000000000000003.timeindex',
    '00000000000000000000.log.cleaned',
    '00000000000000000005.log.swap',
    '00000000000000000009.snapshot.tmp',
    'leader-epoch-checkpoint.tmp',
  ]) {
    disk.open(`${folder}/${name}`, { create: true })
  }
  const next = rig(config, disk)
  await next.directory.removals.removeDue(startMs)
  assert.deepEqual(names(disk, folder), before)
  checkLog(next.log)
  assert.deepEqual(next.report.recoveries, [])
})

test('a compaction that was whole takes the place of what it was made of', async () => {
  const made = await filled()
  await made.directory.close(1, log => log.logEndOffset)
  const disk = made.disk.killed()
  const bases = basesOf(made.log)
  // The first two segments as one; the second is still there.
  const content = Buffer.concat([disk.readFile(fileOf(0, '.log')), disk.readFile(fileOf(bases[1]!, '.log'))])
  disk.open(fileOf(0, '.log.swap'), { create: true }).append([content])
  for (const kind of ['.index.swap', '.timeindex.swap']) disk.open(fileOf(0, kind), { create: true })
  const next = rig({ ...config, segmentBytes: 5000 }, disk)
  assert.deepEqual(basesOf(next.log), [0, ...bases.slice(2)])
  assert.equal(records(next.log).length, 12)
  assert.match(next.report.recoveries[0]?.notes[0] ?? '', /Completed an interrupted compaction/)
})

test('a log that ends below its start offset is emptied and begins there', async () => {
  const made = await filled()
  made.log.advanceStart(10)
  made.directory.checkpoint()
  const disk = made.disk.killed()
  for (const name of names(disk, folder)) {
    if (/^0+[69]\./.test(name)) disk.remove(`${folder}/${name}`)
  }
  const next = rig(config, disk)
  assert.deepEqual([next.log.logStartOffset, next.log.logEndOffset, next.log.size], [10, 10, 0])
  assert.match(next.report.recoveries[0]?.notes.at(-1) ?? '', /before its start offset 10/)
  assert.equal(put(next.log, ['first']), 10)
})

test('producers and aborted transactions are told anew', async () => {
  const made = rig(config)
  const of = (producerId: number, baseSequence: number) => ({ producerId, producerEpoch: 0, baseSequence })
  put(made.log, ['a'], { ...of(1, 0), isTransactional: true })
  put(made.log, ['b'], of(2, 0))
  marker(made.log, 'ABORT', 1)
  made.log.roll(startMs)
  put(made.log, ['c'], { ...of(1, 1), isTransactional: true })
  put(made.log, ['d'], of(2, 1))
  marker(made.log, 'ABORT', 1)
  put(made.log, ['e'], { ...of(1, 2), isTransactional: true })
  const expected = { producers: made.log.activeProducers(), aborted: made.log.abortedTransactions(0, 100) }
  const disk = made.disk.killed()
  for (const name of names(disk, folder)) if (name.endsWith('.txnindex')) disk.remove(`${folder}/${name}`)
  const next = rig(config, disk)
  checkLog(next.log)
  assert.deepEqual(next.log.abortedTransactions(0, 100), expected.aborted)
  assert.deepEqual(next.log.activeProducers(), expected.producers)
  assert.equal(next.log.lastStableOffset(100), 6)
})

for (const stop of ['a clean stop', 'a kill'])
  test(`the retry of a deleted batch is a duplicate after ${stop}`, async () => {
    const { log, directory, disk } = rig(config)
    const retried = () => batchOf({ producerId: 1, producerEpoch: 0, baseSequence: 0 })
    append(log, retried())
    log.advanceStart(1)
    await log.sync()
    directory.checkpoint()
    if (stop === 'a clean stop') await directory.close(1, () => 1)
    const next = rig(config, disk.killed()).log
    assert.deepEqual([next.logStartOffset, append(next, retried()).isDuplicate], [1, true])
  })

test('the retry of a deleted batch is a duplicate after retention has removed its segment', async () => {
  const { log, directory, disk } = rig(config)
  const retried = () => batchOf({ producerId: 1, producerEpoch: 0, baseSequence: 0 })
  append(log, retried())
  log.advanceStart(1)
  assert.equal(log.deleteOldSegments(startMs, 1).length, 1)
  await directory.close(1, () => 1)
  assert.equal(append(rig(config, disk).log, retried()).isDuplicate, true)
})

test('a damaged snapshot is passed over', async () => {
  let now = rig(config)
  put(now.log, ['a'], { producerId: 1, producerEpoch: 0, baseSequence: 0 })
  now.log.roll(startMs)
  put(now.log, ['b'], { producerId: 1, producerEpoch: 0, baseSequence: 1 })
  await now.directory.close(1, log => log.logEndOffset)
  spoil(now.disk, fileOf(2, '.snapshot'), 20)
  now = rig(config, now.disk)
  assert.equal(now.log.activeProducers()[0]?.lastSequence, 1)
  assert.ok(!names(now.disk, folder).includes('00000000000000000002.snapshot'))
})

test('a malformed epoch checkpoint is told anew from the batches, and that is said', async () => {
  const made = await filled()
  await made.directory.close(1, log => log.logEndOffset)
  made.disk.replaceFile(`${folder}/leader-epoch-checkpoint`, Buffer.from('0\n2\n1 0\n2 '))
  const next = rig(config, made.disk)
  assert.equal(epochsOf(next.log), '1@0 2@4')
  assert.deepEqual(next.restored, [`${folder}/leader-epoch-checkpoint`])
})

test('an epoch whose first batches were compacted away still begins where it began', async () => {
  const compact = { ...config, cleanupPolicy: { delete: false, compact: true } }
  for (const [told, start] of [
    ['1 1', 1],
    ['1 2', 2],
    ['1 0', 3],
    ['1 5', 3],
    ['2 2', 3],
  ] as const) {
    const { disk, log } = rig(compact)
    put(log, ['a'])
    const later = { baseOffset: 3, partitionLeaderEpoch: 1 }
    append(log, batchOf(later), { origin: 'replication', leaderEpoch: 1 })
    const killed = disk.killed()
    killed.replaceFile(`${folder}/leader-epoch-checkpoint`, Buffer.from(`0\n1\n${told}\n`))
    assert.deepEqual(rig(compact, killed).log.state.epochs.entries().at(-1), [1, start], told)
  }
})

const MIB = 2 ** 20
const FAR = 2 ** 32

function damaged(baseOffset: number): Buffer {
  return batchOfSize(200, { baseOffset }).fill(1, 150, 151)
}

function inEpoch(baseOffset: number, partitionLeaderEpoch: number): Buffer {
  return batchOf({ baseOffset, partitionLeaderEpoch })
}

function abortAt(baseOffset: number): Buffer {
  const producer = { producerId: 1, producerEpoch: 0, coordinatorEpoch: 0 }
  return buildEndTransactionMarker({ type: 'ABORT', ...producer, baseOffset, timestamp: startMs })
}

test('recovery reports only if it has checked, cut or repaired something', () => {
  const empty = loadFolder(withFiles(segmentFiles(0)))
  assert.deepEqual(
    [empty.recovery, empty.log.state.isModified, empty.log.state.epochFile.isLoaded],
    [null, false, false],
  )
  const checked = loadFolder(withFiles({ ...segmentFiles(0, 0), ...segmentFiles(1, 1, 2), ...segmentFiles(3) }))
  const { scannedSegments, scannedBytes, logEndOffset } = checked.recovery!
  assert.deepEqual([scannedSegments, scannedBytes, logEndOffset, checked.log.state.isModified], [2, 600, 3, true])
  assert.equal(loadFolder(withFiles(segmentFiles(0, damaged(0)))).recovery?.truncated?.bytes, 200)
  assert.equal(loadFolder(withFiles({ '0.log.swap': '' })).recovery?.notes.length, 1)
})

test('recovery begins with the segment that ends at the recovery point, and the next sync covers all it checked', async () => {
  const files = { ...segmentFiles(0, 0), ...segmentFiles(1, 1), ...segmentFiles(2, 2) }
  const { log, recovery, device, disk } = loadFolder(withFiles(files), { recoveryPoint: 2 })
  const timeIndexBytes = [1, 2].map(offset => disk.fileSize(fileOf(offset, '.timeindex')))
  assert.deepEqual([recovery?.scannedSegments, timeIndexBytes], [2, [12, 0]])
  device.takeChanges()
  await log.sync()
  assert.deepEqual(
    device
      .takeChanges()
      .filter(change => /^sync \d/.test(change))
      .sort(),
    ['sync 1.index', 'sync 1.log', 'sync 1.timeindex', 'sync 2.log'],
  )
})

test('recovery begins at the last index entry below the recovery point that matches its batch', async () => {
  for (const [what, edit, scannedBatches] of [
    ['intact', (_: Buffer) => {}, 5],
    ['a position inside a batch', (index: Buffer) => index.writeInt32BE(1010, 36), 6],
    ['the position of another batch', (index: Buffer) => index.writeInt32BE(1200, 36), 6],
    ['no entries', (index: Buffer) => index.fill(0), 10],
  ] as const) {
    const made = watched({ indexIntervalBytes: 0 })
    for (const time of [1, 9, 2, 3, 4, 5, 6, 7, 8, 8]) append(made.log, batchOfSize(200, { timestamp: time }))
    await made.log.close()
    const index = made.disk.readFile(fileOf(0, '.index'))
    edit(index)
    made.disk.writeFile(fileOf(0, '.index'), index)
    made.disk.writeFile(fileOf(0, '.timeindex'), Buffer.alloc(what === 'intact' ? 0 : 12, 0x7f))
    const { log, recovery, restored } = loadFolder(made, { recoveryPoint: 6 })
    assert.deepEqual([recovery?.scannedBytes, log.logEndOffset, restored], [200 * scannedBatches, 10, []], what)
    checkLog(log)
  }
})

test('the indexes of a later segment are rebuilt, whatever they hold', () => {
  const wrong = { '1.index': Buffer.alloc(8, 1), '1.timeindex': Buffer.alloc(12, 1) }
  const { log, restored } = loadFolder(withFiles({ ...segmentFiles(0, 0), ...segmentFiles(1, 1, 2), ...wrong }))
  checkLog(log)
  assert.deepEqual(restored, [])
})

test('batches are checked across the ends of the reads, and other work runs after each 4 MiB', () => {
  const sizes = [MIB - 30, 200, MIB - 300, 200, MIB + 1000, MIB - 1070, 200]
  const batches = sizes.map((bytes, baseOffset) => batchOfSize(bytes, { baseOffset }))
  const { recovery, yields } = loadFolder(withFiles(segmentFiles(0, ...batches)))
  assert.deepEqual(
    [recovery?.logEndOffset, recovery?.scannedBytes, recovery?.truncated, yields],
    [7, 4 * MIB + 200, null, 1],
  )
})

test('each kind of damage ends the log, with its reason', () => {
  const backwards = batchOf({ baseOffset: 1 })
  backwards.writeInt32BE(-1, 23)
  batch.stampCrc(backwards, 0)
  const producer = { baseOffset: 1, producerId: 1, producerEpoch: 0, isTransactional: true }
  for (const [tail, reason] of [
    [backwards, 'the batch at offset 1 has a wrong base offset'],
    [batchOf({ baseOffset: 2 ** 31 }), 'offset 2147483648 is too far from the base offset of the segment'],
    [buildControlBatch([{ type: 'ABORT', value: Buffer.alloc(2) }], 0, producer), 'Found an end transaction marker'],
    [Buffer.alloc(100).fill(1, 61), 'the last 100 bytes begin with zeros'],
    [Buffer.alloc(100).fill(1, 60), 'no complete batch in the last 100 bytes'],
  ] as const) {
    const { log, recovery } = loadFolder(withFiles(segmentFiles(0, 0, tail)))
    assert.deepEqual([log.logEndOffset, log.size], [1, 200])
    assert.ok(recovery?.truncated?.reason.startsWith(`at byte 200: ${reason}`), recovery?.truncated?.reason)
  }
})

/**
 * Returns a segment with one batch followed by `tail`.
 * Its file reports `size` bytes, and reads past the real end return `fill`.
 */
function withClaimedSize(tail: Buffer, size: number, fill = 0): Watched {
  const made = withFiles(segmentFiles(0, 0, tail))
  const { disk } = made
  const [fileSize, open] = [disk.fileSize.bind(disk), disk.open.bind(disk)]
  disk.fileSize = path => (path === fileOf(0, '.log') ? size : fileSize(path))
  disk.open = (path, options) => {
    const file = open(path, options)
    const read = file.read.bind(file)
    file.read = (position, length) => (position > file.size ? Buffer.alloc(1, fill) : read(position, length))
    return file
  }
  return made
}

test('a file that is shorter than its size, and a batch above 256 MiB, are damage', () => {
  const short = loadFolder(withClaimedSize(Buffer.alloc(60), 1000))
  assert.equal(short.recovery?.truncated?.reason, 'at byte 200: the file ends after 60 of 800 bytes')
  const huge = batchOf({ baseOffset: 1 })
  huge.writeInt32BE(256 * MIB, 8)
  assert.match(loadFolder(withClaimedSize(huge, 300 * MIB)).recovery!.truncated!.reason, /no complete batch/)
})

test('a tail that is too long to search is set aside, unless it ends in zeros', () => {
  for (const [tailBytes, fill, count] of [
    [64 * MIB, 1, 0],
    [64 * MIB + 1, 0, 0],
    [64 * MIB + 1, 1, 1],
  ] as const) {
    const { directory } = loadFolder(withClaimedSize(damaged(1), 200 + tailBytes, fill))
    assert.equal(directory.setAside.entries.length, count)
  }
})

test('damage before intact batches is set aside, or refused if the log was synced as a whole', () => {
  const withoutRecords = batchOf({ baseOffset: 2, lastOffset: 2, values: [] })
  const cases: [string, Record<string, Buffer | string>, boolean][] = [
    ['nothing', segmentFiles(0, 0, damaged(1)), true],
    ['a damaged batch', segmentFiles(0, 0, damaged(1), damaged(2)), true],
    ['a cut batch', segmentFiles(0, 0, damaged(1), batchOf({ baseOffset: 2 }).subarray(0, -1)), true],
    ['an older batch', segmentFiles(0, 0, damaged(1), 0), true],
    ['an old message', segmentFiles(0, 0, damaged(1), legacyMessage(2)), true],
    ['the next batch', segmentFiles(0, 0, damaged(1), 1, damaged(2)), false],
    ['a batch without records', segmentFiles(0, 0, damaged(1), withoutRecords), false],
    ['a segment', { ...segmentFiles(0, 0, damaged(1)), ...segmentFiles(2, 2) }, false],
  ]
  for (const [what, files, isEnd] of cases) {
    const { log, directory } = loadFolder(withFiles(files))
    assert.deepEqual([log.logEndOffset, directory.setAside.entries.length], [1, isEnd ? 0 : 1], what)
    const whole = withFiles(files)
    if (isEnd) assert.equal(loadFolder(whole, { isWhole: true }).log.logEndOffset, 1, what)
    else {
      assert.throws(() => loadFolder(whole, { isWhole: true }), /damaged at byte 200 .* later batches are intact/, what)
      assert.deepEqual(whole.disk.readFile(fileOf(0, '.log')), files['0.log'])
    }
  }
})

test('a damaged end is set aside if it was below the recovery point', () => {
  for (const recoveryPoint of [1, 2]) {
    const { directory, log } = loadFolder(withFiles(segmentFiles(0, 0, damaged(1))), { recoveryPoint })
    assert.deepEqual([directory.setAside.entries.length, log.recoveryPoint], [recoveryPoint - 1, 1])
  }
})

test('a cut lowers the cleaner checkpoint, and syncs the folder only if it removes segments', () => {
  const made = withFiles({
    ...segmentFiles(0, 0, damaged(1)),
    ...segmentFiles(2, 2),
    '1.snapshot': '',
    '2.snapshot': '',
  })
  made.directory.checkpointCleanerOffset(made.log, 2)
  const { log, recovery, disk } = loadFolder(made)
  assert.deepEqual([recovery?.truncated?.bytes, log.state.cleanedOffset], [400, 1])
  assert.deepEqual(filesIn(disk), ['0.index', '0.log', '0.timeindex', '1.snapshot'])
  assert.ok(made.device.takeChanges().includes('sync folder'))
  assert.ok(
    !loadFolder(withFiles(segmentFiles(0, 0, damaged(1))))
      .device.takeChanges()
      .includes('sync folder'),
  )
})

test('segments may have a gap up to the cleaner checkpoint, but may never overlap', () => {
  for (const [cleanedOffset, logEndOffset] of [
    [4, 1],
    [5, 6],
  ] as const) {
    const made = withFiles({ ...segmentFiles(0, 0), ...segmentFiles(5, 5) })
    made.directory.checkpointCleanerOffset(made.log, cleanedOffset)
    assert.equal(loadFolder(made).log.logEndOffset, logEndOffset)
  }
  const { log } = loadFolder(withFiles({ ...segmentFiles(0, 0, 1), ...segmentFiles(1, 1, 2) }, compacted))
  assert.deepEqual([basesOf(log), log.logEndOffset], [[0], 2])
})

test('an empty segment after a jump goes, unless the log is known to have reached it', () => {
  const files = { ...segmentFiles(0, 0), ...segmentFiles(FAR), 'leader-epoch-checkpoint': `0\n2\n0 0\n1 ${FAR}\n` }
  const undone = loadFolder(withFiles(files)).log
  assert.deepEqual([basesOf(undone), undone.logEndOffset, epochsOf(undone)], [[0], 1, '0@0'])

  const cleaned = withFiles(files)
  cleaned.directory.checkpointCleanerOffset(cleaned.log, FAR)
  const reached = [
    loadFolder(cleaned),
    loadFolder(withFiles(files), { recoveryPoint: FAR }),
    loadFolder(withFiles({ ...segmentFiles(FAR - 2 ** 31, FAR - 1), ...segmentFiles(FAR) })),
  ]
  for (const { log } of reached) assert.equal(log.logEndOffset, FAR)
})

test('a compacted log ends in a gap only if a checkpoint shows that no crash has made it', () => {
  const open = () => withFiles({ ...segmentFiles(FAR - 9, FAR - 9), ...segmentFiles(FAR) }, compacted)
  const cleaned = open()
  cleaned.directory.checkpointCleanerOffset(cleaned.log, FAR)
  const loaded = [loadFolder(cleaned), loadFolder(open(), { recoveryPoint: FAR }), loadFolder(open())]
  assert.deepEqual(
    loaded.map(({ log }) => log.logEndOffset),
    [FAR, FAR, FAR - 8],
  )
})

test('a compacted log that has rolled twice since its last stored batch ends after that batch', () => {
  const files = { ...segmentFiles(20, 20), ...segmentFiles(27), ...segmentFiles(31) }
  const { log } = loadFolder(withFiles(files, compacted))
  assert.deepEqual([basesOf(log), log.logEndOffset], [[20], 21])
})

test('a jump from an empty segment is undone with the epoch that began at it', () => {
  const files = { ...segmentFiles(0), ...segmentFiles(FAR), 'leader-epoch-checkpoint': '0\n1\n1 0\n' }
  const { log } = loadFolder(withFiles(files))
  assert.deepEqual([log.logEndOffset, epochsOf(log)], [0, ''])
})

test('recovered epochs are those of the batches from the log start on, and never go back', () => {
  const batches = [inEpoch(0, 1), inEpoch(1, 3), inEpoch(2, 3), inEpoch(3, 2)]
  const files = { ...segmentFiles(0, ...batches), 'leader-epoch-checkpoint': '0\n2\n1 0\n8 1\n' }
  assert.equal(epochsOf(loadFolder(withFiles(files), { logStartOffset: 2 }).log), '3@2')
})

test('an epoch keeps its known start in a later segment too', () => {
  const files = {
    ...segmentFiles(0, 0),
    ...segmentFiles(1, inEpoch(3, 1)),
    'leader-epoch-checkpoint': '0\n2\n0 0\n1 2\n',
  }
  assert.equal(epochsOf(loadFolder(withFiles(files, compacted)).log), '0@0 1@2')
})

test('recovery loads the producers only at a marker, and then keeps them', () => {
  const open = batchOf({ ...inTransaction(1), baseOffset: 0 })
  const plain = loadFolder(withFiles(segmentFiles(0, open, legacyMessage(1)))).log
  assert.deepEqual([plain.logEndOffset, plain.state.areProducersLoaded], [2, false])
  assert.equal(plain.state.abortedCheckpoint.hasAborted, false)

  const later = batchOf({ ...inTransaction(2), baseOffset: 2 })
  const { log, disk } = loadFolder(withFiles(segmentFiles(0, open, abortAt(1), later, 3, legacyMessage(4))))
  assert.equal(log.state.areProducersLoaded, true)
  assert.deepEqual([log.activeProducers().map(({ producerId }) => producerId), log.lastStableOffset(5)], [[1, 2], 2])
  assert.ok(filesIn(disk).includes('txnindex-checkpoint'))
})

test('a disk error while an abort is indexed is not mistaken for damage', () => {
  const made = withFiles(segmentFiles(0, batchOf(inTransaction(1)), abortAt(1)))
  made.device.fail(/write .*txnindex/)
  assert.throws(() => loadFolder(made), { code: 'EIO' })
})

test('the offset in a damaged first batch does not move the log end', () => {
  assert.equal(loadFolder(withFiles(segmentFiles(0, damaged(7)))).log.logEndOffset, 0)
})

test('messages of an old format get no epoch', () => {
  assert.equal(epochsOf(loadFolder(withFiles(segmentFiles(0, legacyMessage(0), 1))).log), '0@1')
})

test('other work runs after exactly 4 MiB, and a small first segment does not make the reads small', () => {
  const large = [1, 2, 3].map(baseOffset => batchOfSize(MIB, { baseOffset }))
  const small = Array.from({ length: 255 }, (_, index) => batchOfSize(4096, { baseOffset: 4 + index }))
  const made = withFiles({ ...segmentFiles(0, batchOfSize(4096)), ...segmentFiles(1, ...large, ...small) })
  let reads = 0
  made.device.beforeRead = () => void reads++
  // One of the two yields happens between opening the first segment and opening the second.
  assert.deepEqual([loadFolder(made).yields, reads], [2, 5])
})

/** Returns a closed log of ten batches of 200 bytes. Both indexes have entries for the offsets 1 to 9. */
async function indexed(): Promise<Watched> {
  const made = watched({ indexIntervalBytes: 0 })
  for (let timestamp = 100; timestamp < 110; timestamp++) append(made.log, batchOfSize(200, { timestamp }))
  await made.log.close()
  return made
}

test('recovery trusts the first index entry too, but not that of a batch that is cut', async () => {
  assert.equal(loadFolder(await indexed(), { recoveryPoint: 2 }).recovery?.scannedBytes, 1800)
  const made = await indexed()
  made.disk.open(fileOf(0, '.log')).truncate(1100)
  const { recovery } = loadFolder(made, { recoveryPoint: 6 })
  assert.deepEqual([recovery?.scannedBytes, recovery?.logEndOffset], [200, 5])
})

test('entries of the time index beyond the recovery point are rebuilt, even if the last one is right', async () => {
  const made = await indexed()
  made.disk.open(fileOf(0, '.timeindex')).writeAt(6 * 12 + 7, Buffer.from([50]))
  checkLog(loadFolder(made, { recoveryPoint: 4 }).log)
})

test('a jump is undone even if a lost segment end follows it', () => {
  const files = { ...segmentFiles(0, 0), ...segmentFiles(FAR), ...segmentFiles(FAR + 5, FAR + 5) }
  assert.equal(loadFolder(withFiles(files)).log.logEndOffset, 1)
})

const LAST_WRITE: BadTail = { offset: 10, isEnd: true, isSearched: true }
const POWER_FAILURE: PreviousRun = { recoveryPoint: 10, isWhole: false, wasKilled: false }

type Case = [name: string, tail: Partial<BadTail> | null, run: Partial<PreviousRun>, Verdict['kind'], isLoss: boolean]

const VERDICTS: readonly Case[] = [
  ['no bad batch', null, {}, 'intact', false],
  ['no bad batch after a kill', null, { wasKilled: true, isWhole: true }, 'intact', false],
  ['a bad last write at the recovery point', {}, {}, 'torn tail', false],
  ['a bad last write after a kill', {}, { wasKilled: true }, 'torn tail', true],
  ['a bad last write below the recovery point', { offset: 9 }, {}, 'damage', true],
  ['a bad batch before intact ones', { isEnd: false }, {}, 'damage', true],
  ['a bad tail that is too long to search', { isSearched: false }, {}, 'damage', true],
  ['a bad last write of a synced log', {}, { isWhole: true }, 'torn tail', false],
  ['a long bad tail of a synced log', { isSearched: false }, { isWhole: true }, 'damage', true],
  ['a bad batch before intact ones in a synced log', { isEnd: false }, { isWhole: true }, 'fatal damage', true],
]

for (const [name, tail, run, kind, isLoss] of VERDICTS) {
  test(`the verdict on ${name} is "${kind}"`, () => {
    assert.deepEqual(judgeTail(tail && { ...LAST_WRITE, ...tail }, { ...POWER_FAILURE, ...run }), { kind, isLoss })
  })
}
