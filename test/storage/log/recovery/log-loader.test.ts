import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { startMs } from '../../support.js'
import { basesOf, epochsOf, fileOf, filesIn, loadFolder, segmentFiles, withFiles } from '../support.js'

const clean = { isClean: true }
const epochs = { 'leader-epoch-checkpoint': '0\n1\n0 0\n' }
const logsIn = (disk: SimDisk) => filesIn(disk).filter(name => !/index|checkpoint/.test(name))

test('a clean start reads only the last segment, changes nothing, and leaves no file open', () => {
  const files = { ...segmentFiles(0, 0), ...segmentFiles(1, 1), ...segmentFiles(2, 2, 3) }
  const { log, recovery, yields, device } = loadFolder(withFiles(files), clean)
  assert.deepEqual([log.logEndOffset, log.recoveryPoint, recovery, yields], [4, 4, null, 2])
  assert.deepEqual([device.takeReads(), device.takeChanges(), device.openFiles], [['2.log'], [], []])
})

test('a folder without segments gets one at the log start offset', () => {
  const { log, recovery } = loadFolder(withFiles({}), { ...clean, logStartOffset: 7 })
  assert.deepEqual([basesOf(log), log.logEndOffset, recovery], [[7], 7, null])
})

test('a wrong end after a clean stop starts a recovery of the last segment, but a disk error does not', () => {
  for (const [last, note] of [
    [Buffer.alloc(30), /has no complete batch at byte 0/],
    [4, /has no complete batch at byte 0/],
  ] as const) {
    const { log, recovery } = loadFolder(withFiles({ ...segmentFiles(5, last), ...epochs }), clean)
    assert.deepEqual([log.logEndOffset, log.size], [5, 0])
    assert.match(recovery!.notes[0]!, note)
  }
  const made = withFiles(segmentFiles(0, 0))
  made.device.fail(/read 0.log/)
  assert.throws(() => loadFolder(made, clean), { code: 'EIO' })
})

test('a log that ends below its start offset is set aside, and starts anew durably without its old state', () => {
  const aborted = buildEndTransactionMarker({
    type: 'ABORT',
    producerId: 1,
    producerEpoch: 0,
    coordinatorEpoch: 0,
    timestamp: 0,
  })
  for (const isClean of [true, false]) {
    const made = withFiles({ ...segmentFiles(0, aborted), ...epochs, '1.snapshot': '', '9.snapshot': '' })
    made.directory.checkpointCleanerOffset(made.log, 20)
    const { log, recovery, directory, disk, device } = loadFolder(made, { isClean, logStartOffset: 9 })
    assert.deepEqual([logsIn(disk), directory.setAside.entries.length, recovery?.notes.length], [['9.log'], 1, 1])
    assert.deepEqual([log.recoveryPoint, log.state.cleanedOffset, epochsOf(log), log.activeProducers()], [9, 9, '', []])
    const changes = device.takeChanges()
    assert.ok(changes.lastIndexOf('sync folder') > changes.indexOf('create 9.log'))
  }
  const kept = loadFolder(withFiles(segmentFiles(0, 0)), { ...clean, logStartOffset: 1 })
  assert.deepEqual([kept.log.size, kept.recovery], [200, null])
})

test('temporary files go at once, other leftovers later, and files of others stay', async () => {
  const foreign = ['0-1.checkpoint.deleted', '0.other', 'notes.txt']
  const leftovers = ['0.index.tmp', 'a.tmp', '0.log.cleaned', '1.log.deleted', '2.log.swap']
  const made = withFiles({
    ...segmentFiles(0),
    ...Object.fromEntries([...foreign, ...leftovers].map(name => [name, ''])),
  })
  made.disk.makeDirectory(fileOf(5, '.log'))
  const { log, device, directory, disk } = loadFolder(made, clean)
  assert.deepEqual(device.takeChanges(), [
    'remove 0.index.tmp',
    'rename to 0.log.cleaned.deleted',
    'rename to 2.log.swap.deleted',
    'remove a.tmp',
  ])
  await directory.removals.removeDue(startMs)
  assert.deepEqual([logsIn(disk), basesOf(log)], [['0.log', '0.other', '5.log', 'notes.txt'], [0]])
  assert.ok(filesIn(disk).includes('0-1.checkpoint.deleted'))
})

test('a swap replaces exactly the segments that it covers, durably, unless its compaction was unfinished', () => {
  const old = { ...segmentFiles(0, 0), ...segmentFiles(1, 1), ...segmentFiles(2, 2), ...segmentFiles(3, 3) }
  const swap = { '1.log.swap': segmentFiles(1, 2)['1.log']!, '1.index.swap': '', '1.timeindex.swap': '' }
  for (const [cleaned, bases] of [
    [{}, [0, 1, 3]],
    [{ '3.index.cleaned': '' }, [0, 1, 3]],
    [{ '1.index.cleaned': '' }, [0, 1, 2, 3]],
  ] as const) {
    const { log, device, recovery } = loadFolder(withFiles({ ...old, ...swap, ...cleaned }), clean)
    const isSwapped = bases.length === 3
    assert.deepEqual([basesOf(log), device.openFiles], [bases, []])
    assert.deepEqual([device.takeChanges().at(-1) === 'sync folder', recovery !== null], [isSwapped, isSwapped])
  }
})

test('indexes without a segment are removed, and missing ones are created', () => {
  const orphans = { '7.index': '', '7.timeindex': '', '7.txnindex': '' }
  for (const kept of ['0.index', '0.timeindex']) {
    for (const batches of [[], [0]]) {
      const files = { '0.log': segmentFiles(0, ...batches)['0.log']!, [kept]: '', ...orphans }
      const { disk, recovery, restored } = loadFolder(withFiles(files), clean)
      assert.deepEqual([filesIn(disk), restored], [['0.index', '0.log', '0.timeindex'], []])
      assert.equal(recovery?.notes.length ?? 0, batches.length, 'only a rebuild from batches is reported')
    }
  }
})

test('only the snapshots at base offsets stay, and the newest one if it is in the active segment', () => {
  const segments = { ...segmentFiles(0, 0, 1), ...segmentFiles(2, 2, 3), ...segmentFiles(4, 4, 5) }
  for (const [found, kept] of [
    ['1 2 4 5 6', '2 4 6'],
    ['2 5', '2 5'],
    ['2 3', '2'],
    ['4 7', '4'],
  ] as const) {
    const snapshots = Object.fromEntries(found.split(' ').map(offset => [`${offset}.snapshot`, '']))
    const { disk } = loadFolder(withFiles({ ...segments, ...snapshots }), clean)
    const left = filesIn(disk).flatMap(name => /^(\d+)\.snapshot/.exec(name)?.[1] ?? [])
    assert.equal(left.join(' '), kept)
  }
})

test('a clean start lists the folder once, and leaves the preallocated indexes of an empty segment alone', context => {
  const made = withFiles({ ...segmentFiles(0), '0.index': Buffer.alloc(80) })
  const { mock } = context.mock.method(made.disk, 'list')
  assert.deepEqual([loadFolder(made, clean).device.takeChanges(), mock.callCount()], [[], 1])
})

test('a swap without aborted transactions removes the transaction index of the first segment that it replaces', () => {
  const files = { ...segmentFiles(0, 0), '0.txnindex': 'old', '0.log.swap': segmentFiles(0, 0)['0.log']! }
  assert.equal(loadFolder(withFiles(files), clean).disk.exists(fileOf(0, '.txnindex')), false)
})
