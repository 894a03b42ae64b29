import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ThreadShare } from '#storage/queue/thread-share.js'
import { FolderLane, WriteQueue } from '#storage/queue/write-queue.js'

/** A queue with one thread, and the names of its operations in the order in which they ran. */
function rig() {
  const ignore = () => {}
  const share = new ThreadShare(1, () => 0, ignore)
  const queue = new WriteQueue(ignore, ignore)
  const order: string[] = []
  const fill = (
    name: string,
    operations: number,
    lane = new FolderLane({ write: share, read: share, sync: share, removal: share }, false),
  ) => {
    for (let count = 0; count < operations; count++)
      queue.add(lane, { kind: 'write', run: async () => order.push(name) })
    return lane
  }
  return { queue, order, fill }
}

test('an append does not wait for an operation of each log that rolls, until the last roll has ended', async () => {
  const { queue, order, fill } = rig()
  const lane = fill('earlier roll', 8)
  await queue.whenWritten(lane)
  for (let log = 0; log < 100; log++) fill('roll', 8)
  let longestWait = 0
  while (order.filter(name => name === 'roll').length < 800) {
    const before = order.length
    await queue.whenWritten(fill('append', 2, lane))
    longestWait = Math.max(longestWait, order.length - before)
  }
  assert.ok(longestWait <= 8, `${longestWait} operations ran while an append waited`)
})

test('appends do not starve a log that rolls', async () => {
  const { queue, order, fill } = rig()
  for (let log = 0; log < 100; log++) fill('append', 1)
  await queue.whenWritten(fill('roll', 8))
  assert.ok(order.length <= 20, `the roll ended after ${order.length} operations`)
})

test('an append overtakes housekeeping, and every other operation waits for it', async () => {
  const ignore = () => {}
  const share = new ThreadShare(4, () => 0, ignore)
  const lane = new FolderLane({ write: share, read: share, sync: share, removal: share }, false)
  const queue = new WriteQueue(ignore, ignore)
  const order: string[] = []
  const named = (name: string) => ({ kind: 'write' as const, run: async () => order.push(name) })
  const slow = Promise.withResolvers<void>()
  queue.add(lane, named('create'))
  queue.addAside(lane, { kind: 'write', run: () => slow.promise.then(named('rename').run) })
  queue.add(lane, { ...named('append'), fitsGroup: () => false })
  const written = queue.whenWritten(lane).then(() => order.push('written'))
  await queue.whenAppended(lane)
  queue.add(lane, named('truncate'))
  queue.addAside(lane, named('second rename'))
  await new Promise(resolve => setImmediate(resolve))
  assert.deepEqual(order, ['create', 'append'])

  slow.resolve()
  await Promise.all([written, queue.whenAllWritten()])
  assert.deepEqual(
    order.slice(2).filter(name => name !== 'written'),
    ['rename', 'truncate', 'second rename'],
  )
})

test('thousands of new logs do not fill the queue, but as many operations of a few logs do', async () => {
  const { queue, fill } = rig()
  for (let log = 0; log < 2000; log++) fill('create', 10)
  assert.equal(queue.isFull, false)
  await queue.whenAllWritten()

  for (let log = 0; log < 10; log++) fill('roll', 2000)
  assert.equal(queue.isFull, true)
  await queue.whenRoom()
  assert.ok(queue.operations < 10_000)
})
