import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type RemovalHost, Removals } from '#storage/removals.js'
import { SimDisk } from '../support/disks/sim-disk.js'
import { HeldThreads, queueOn } from './queue/support.js'

function removalsOn(disk: object): Removals {
  return new Removals({ disk, io: { mode: 'inline' }, failure: null, bytesRemoved: 0 } as unknown as RemovalHost)
}

test('files that wait for their removal follow each rename of their folder', async () => {
  const removed: string[] = []
  const disk = { removeAsync: async (path: string) => removed.push(path) }
  const removals = removalsOn(disk)
  removals.add('/data/a-1/first', 1, false)
  removals.add('/data/a-1/second', 2, false)
  removals.add('/data/a-10/other', 2, false)
  removals.follow('/data/a-1', '/data/b')
  await removals.removeDue(1)
  removals.follow('/data/b', '/data/c')
  await removals.removeDue(2)
  assert.deepEqual(removed, ['/data/b/first', '/data/c/second', '/data/a-10/other'])
})

test('removals wait for those of an earlier call, and follow a rename meanwhile', async () => {
  const begun: string[] = []
  const { promise: slow, resolve: finish } = Promise.withResolvers<void>()
  const disk = { removeAsync: (path: string) => (begun.push(path) === 1 ? slow : Promise.resolve()) }
  const removals = removalsOn(disk)
  removals.add('/data/a-1/first', 1, false)
  removals.add('/data/b-1/second', 2, false)
  const calls = [removals.removeDue(1), removals.removeDue(2)]
  removals.follow('/data/b-1', '/data/c')
  assert.deepEqual(begun, ['/data/a-1/first'])
  finish()
  await Promise.all(calls)
  assert.deepEqual(begun, ['/data/a-1/first', '/data/c/second'])
})

test('four files are removed at once, and a folder only after them', async () => {
  const running = new Set<string>()
  const counts: number[] = []
  const remove = async (path: string): Promise<void> => {
    counts.push(running.add(path).size)
    await new Promise(resolve => setImmediate(resolve))
    running.delete(path)
  }
  const disk = { removeAsync: remove, removeDirectoryAsync: remove }
  const removals = removalsOn(disk)
  removals.add('/data/a-1', 1, true)
  for (let index = 0; index < 6; index++) removals.add(`/data/a-1/${index}`, 1, false)
  await removals.removeDue(1)
  assert.deepEqual(counts, [1, 2, 3, 4, 4, 4, 1])
})

test('the files that fall due during a slow removal are then removed together', async () => {
  const started: string[] = []
  const ends: (() => void)[] = []
  const removeAsync = (path: string) => new Promise<void>(resolve => started.push(path) && ends.push(resolve))
  const removals = new Removals({ disk: { removeAsync }, io: { mode: 'inline' }, failure: null } as never)
  const calls = ['/a/0', '/b/0', '/c/0'].map(path => {
    removals.add(path, 0, false)
    return removals.removeDue(0)
  })
  assert.deepEqual(started, ['/a/0'])
  ends.shift()!()
  await new Promise(resolve => setImmediate(resolve))
  assert.deepEqual(started, ['/a/0', '/b/0', '/c/0'])
  for (const end of ends) end()
  await Promise.all(calls)
})

test('in a backlog, folders with a long write queue hold up no removal in another folder', async () => {
  const disk = new SimDisk('posix')
  const { io } = queueOn(disk)
  const removals = new Removals({ disk: io.disk, io, failure: null, bytesRemoved: 0 } as unknown as RemovalHost)
  for (const folder of ['/data/busy', '/data/calm']) io.disk.makeDirectory(folder)
  const paths = [...Array.from({ length: 63 }, (_, index) => `/data/busy/${index}`), '/data/calm/0']
  for (const path of paths) io.disk.open(path, { create: true }).close()
  await io.whenAllWritten()
  const threads = new HeldThreads(disk)
  threads.holds = path => path === '/data/busy/log'
  io.disk.open('/data/busy/log', { create: true })

  for (const path of paths) removals.add(path, 0, false)
  const removed = removals.removeDue(0)
  await new Promise(resolve => setImmediate(resolve))
  const left = () => paths.filter(path => disk.exists(path))
  assert.deepEqual(left(), paths.slice(0, 63))
  await threads.release()
  await removed
  assert.deepEqual(left(), [])
})

test('a removal that the closing of its directory ends is no failure', async () => {
  const removeAsync = () => Promise.reject(Object.assign(new Error('closed'), { code: 'EBADF' }))
  const fail = (action: string) => new Error(action)
  const removals = new Removals({
    disk: { removeAsync } as never,
    io: { mode: 'queued' },
    failure: null,
    bytesRemoved: 0,
    fail,
  })
  removals.add('/data/t-0/0.log.deleted', 0, false)
  await assert.doesNotReject(removals.removeDue(0))
})
