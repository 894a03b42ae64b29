import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchOf } from '../../storage/support.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { Violation } from './history.js'
import { LogWatcher } from './logs.js'

type Written = { readonly value?: string; readonly folder?: string }

const disk = new SimDisk()

/** A node writes a batch of one record. Returns the path of its segment. */
function write(watcher: LogWatcher, nodeId: number, baseOffset: number, epoch: number, options: Written = {}): string {
  const { value = 'a', folder = '/data/topic-0' } = options
  const bytes = batchOf({ baseOffset, partitionLeaderEpoch: epoch, values: [value] })
  const path = `${folder}/${String(baseOffset).padStart(20, '0')}.log`
  watcher.changed(nodeId, disk, { kind: 'write', path, position: 0, bytes })
  return path
}

test('nodes may have equal batches, and different ones in different epochs', () => {
  const watcher = new LogWatcher()
  for (const node of [1, 2, 3]) write(watcher, node, 0, 5)
  write(watcher, 2, 1, 6)
  write(watcher, 1, 1, 6)
  assert.equal(watcher.log(1, 'topic-0')?.end, 2)
})

test('a different batch at the same offset and epoch is found', () => {
  const watcher = new LogWatcher()
  write(watcher, 1, 0, 5, { value: 'a' })
  assert.throws(() => write(watcher, 2, 0, 5, { value: 'b' }), /log matching: node 2/)
})

test('a batch may have the form that a compaction has given it, even before its segment is renamed', () => {
  const watcher = new LogWatcher()
  const folder = '/data/__consumer_offsets-0'
  const path = `${folder}/${'0'.repeat(20)}.log`
  const batchWith = (value: string) => batchOf({ partitionLeaderEpoch: 0, values: [value] })
  const append = (nodeId: number, value: string) => write(watcher, nodeId, 0, 0, { value, folder })
  append(1, 'whole')
  disk.makeDirectory(folder)
  disk.writeFile(`${path}.cleaned`, batchWith('thin'))
  watcher.changed(1, disk, { kind: 'sync', path: `${path}.cleaned`, size: batchWith('thin').length })
  append(2, 'thin')
  assert.throws(() => append(3, 'other'), /log matching: node 3/)
  assert.throws(() => watcher.served(1, '__consumer_offsets-0', batchWith('other')), /log matching: node 1/)
})

test('two leaders in one epoch are found', () => {
  const watcher = new LogWatcher()
  write(watcher, 1, 0, 5)
  assert.throws(() => write(watcher, 2, 1, 5), {
    name: new Violation('').name,
    message: /one leader per epoch: node 2/,
  })
})

const writeTo = (watcher: LogWatcher, folder: string, offset: number) => write(watcher, 1, offset, 1, { folder })

test('retention drops a lost segment before the deleted one, but hides no gap behind an intact segment', () => {
  const remainingAfterLossOf = (lostOffset: number) => {
    const watcher = new LogWatcher()
    const path = [0, 1, 2].map(offset => writeTo(watcher, '/one/topic-0', offset))[1]!
    const { files } = watcher.log(1, 'topic-0')!
    files.get(lostOffset)!.loss = 'deleted'
    watcher.changed(1, disk, { kind: 'rename', path, to: `${path}.deleted` })
    return [...files.keys()]
  }
  assert.deepEqual(remainingAfterLossOf(0), [2])
  assert.deepEqual(remainingAfterLossOf(1), [0, 2])
})

const FUTURE = '/two/topic-0.0000018bcfe571840000000000000008-future'

test('a future replica counts when it replaces the current one', () => {
  const watcher = new LogWatcher()
  for (const offset of [0, 1]) writeTo(watcher, '/one/topic-0', offset)
  writeTo(watcher, FUTURE, 0)
  assert.equal(watcher.log(1, 'topic-0')?.end, 2)
  watcher.changed(1, disk, { kind: 'rename', path: FUTURE, to: '/two/topic-0' })
  watcher.changed(1, disk, { kind: 'rename', path: '/one/topic-0', to: '/one/topic-0.00ff-delete' })
  assert.equal(watcher.log(1, 'topic-0')?.end, 1)
})

test('of two logs of a partition, the one that the controller knows counts', () => {
  const watcher = new LogWatcher()
  for (const offset of [0, 1]) writeTo(watcher, '/one/topic-0', offset)
  writeTo(watcher, '/two/topic-0', 0)
  for (const [directory, end] of [
    ['/one', 2],
    ['/two', 1],
  ] as const) {
    watcher.directoryOf = () => directory
    assert.equal(watcher.log(1, 'topic-0')?.end, end)
  }
})

test('a moved log counts as synced when its new name is synced', () => {
  const watcher = new LogWatcher()
  writeTo(watcher, '/one/topic-0', 0)
  const path = writeTo(watcher, FUTURE, 0)
  watcher.changed(1, disk, { kind: 'sync', path, size: 1000 })
  watcher.changed(1, disk, { kind: 'rename', path: FUTURE, to: '/two/topic-0' })
  watcher.directoryOf = () => '/two'
  assert.equal(watcher.log(1, 'topic-0')?.syncedEnd, 0)
  watcher.changed(1, disk, { kind: 'sync folder', path: '/two' })
  assert.equal(watcher.log(1, 'topic-0')?.syncedEnd, 1)
})
