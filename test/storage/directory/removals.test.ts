import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type RemovalHost, Removals } from '#storage/directory/removals.js'

test('files that wait for their removal follow each rename of their folder', async () => {
  const removed: string[] = []
  const disk = { removeAsync: async (path: string) => removed.push(path) }
  const removals = new Removals({ disk, failure: null, bytesRemoved: 0 } as unknown as RemovalHost)
  removals.add('/data/a-1/first', 1, false)
  removals.add('/data/a-1/second', 2, false)
  removals.add('/data/a-10/other', 2, false)
  removals.follow('/data/a-1', '/data/b')
  await removals.removeDue(1)
  removals.follow('/data/b', '/data/c')
  await removals.removeDue(2)
  assert.deepEqual(removed, ['/data/b/first', '/data/c/second', '/data/a-10/other'])
})

test('removals run one at a time, and follow a rename while they wait for their turn', async () => {
  const begun: string[] = []
  let finish = (): void => {}
  const slow = new Promise<void>(resolve => (finish = resolve))
  const disk = { removeAsync: (path: string) => (begun.push(path) === 1 ? slow : Promise.resolve()) }
  const removals = new Removals({ disk, failure: null, bytesRemoved: 0 } as unknown as RemovalHost)
  removals.add('/data/a-1/first', 1, false)
  removals.add('/data/b-1/second', 2, false)
  const calls = [removals.removeDue(1), removals.removeDue(2)]
  removals.follow('/data/b-1', '/data/c')
  assert.deepEqual(begun, ['/data/a-1/first'])
  finish()
  await Promise.all(calls)
  assert.deepEqual(begun, ['/data/a-1/first', '/data/c/second'])
})
