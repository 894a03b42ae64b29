import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KillableDisk } from '#src/testing/controls/lifecycle/killable-disk.js'
import type { Disk, File } from '#storage/disk.js'

test('disk operations of a killed node end before its next start, and no new ones begin', async () => {
  const log: string[] = []
  let finish: () => void = () => {}
  const disk = {
    exists: (path: string) => path === '/there',
    syncDirectoryAsync: () =>
      new Promise<void>(resolve => {
        finish = () => {
          log.push('synced')
          resolve()
        }
      }),
    replaceFileAsync: async (_path: string, _content: Uint8Array, isStale: () => boolean) => {
      await Promise.resolve()
      log.push(isStale() ? 'left as it was' : 'replaced')
    },
    removeAsync: () => Promise.reject(new Error('a test')),
  } as unknown as Disk
  const run = new KillableDisk(disk)
  assert.deepEqual([run.disk.exists('/there'), run.disk.exists('/elsewhere')], [true, false])
  await run.disk.replaceFileAsync('/there', Buffer.alloc(1))
  await assert.rejects(run.disk.removeAsync('/there'), /a test/)
  void run.disk.syncDirectoryAsync('/')
  void run.disk.replaceFileAsync('/there', Buffer.alloc(1))
  const killed = run.kill().then(() => log.push('killed'))
  await run.disk.removeAsync('/there')
  await run.disk.replaceFileAsync('/there', Buffer.alloc(1))
  finish()
  await killed
  assert.deepEqual(log, ['replaced', 'left as it was', 'synced', 'killed'])
})

test('a kill waits for the threads of the disk, and after it they only close files', async () => {
  const log: string[] = []
  let finish: () => void = () => {}
  const threads = {
    rename: () => new Promise<void>(resolve => (finish = resolve)).then(() => log.push('renamed')),
    close: async () => log.push('closed'),
  }
  const run = new KillableDisk({ threads: () => threads } as unknown as Disk)
  const watched = run.disk.threads!()!
  void watched.rename('/a', '/b')
  const killed = run.kill().then(() => log.push('killed'))
  await assert.rejects(watched.rename('/b', '/c'), { code: 'ECANCELED' })
  await watched.close({} as File)
  finish()
  await killed
  assert.deepEqual(log, ['closed', 'renamed', 'killed'])
  assert.equal(new KillableDisk({} as Disk).disk.threads!(), null)
})
