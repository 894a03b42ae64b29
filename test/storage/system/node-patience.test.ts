import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { type TestContext, test } from 'node:test'
import type { Disk } from '#storage/disk.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { watchFileCalls } from '#storage/system/node-patience.js'
import { closing } from '../../harness/checks.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const skip = process.platform === 'win32' && 'Windows has its own rules'
const bytes = Buffer.from('content')

/** Makes a system call fail `times` times, in its synchronous and its asynchronous form. Returns the failures so far. */
function failCall(t: TestContext, name: string, code: string, times = 1, path = /./): () => number {
  let failures = 0
  for (const form of [name, `${name}Sync`]) {
    const real = Reflect.get(fs, form)
    t.mock.method(fs, form as 'open', (...parameters: unknown[]) => {
      if (failures === times || !path.test(String(parameters[0]))) return real(...parameters)
      failures++
      throw Object.assign(new Error(`${code}: injected`), { code })
    })
  }
  syncBuiltinESMExports()
  t.after(() => {
    t.mock.restoreAll()
    syncBuiltinESMExports()
  })
  return () => failures
}

function setting(t: TestContext) {
  const folder = scratchFolder(t)
  const path = `${folder}/file`
  fs.writeFileSync(path, bytes)
  return { disk: nodeDisk(), folder, path }
}

type Use = (disk: Disk, path: string, folder: string) => unknown

/** The operations of the port, each with the system call that fails. */
const REPEATED: readonly [call: string, Use][] = [
  ['open', (disk, path) => disk.open(path).close()],
  ['open', (disk, path) => disk.open(`${path}2`, { create: true }).close()],
  ['open', async (disk, path) => (await disk.threads!()!.open(path)).close()],
  ['open', (disk, path) => disk.replaceFile(path, bytes)],
  ['open', (disk, path) => disk.replaceFileAsync(path, bytes)],
  ['open', (disk, _, folder) => disk.syncDirectory(folder)],
  ['open', (disk, _, folder) => disk.syncDirectoryAsync(folder)],
  ['readFile', (disk, path) => disk.readFile(path)],
  ['readdir', (disk, _, folder) => disk.list(folder)],
  ['readdir', (disk, _, folder) => disk.threads!()!.list(folder)],
  ['stat', (disk, path) => disk.fileSize(path)],
  ['stat', (disk, path) => disk.modifiedTime(path)],
  ['stat', (disk, path) => disk.threads!()!.stat(path)],
  ['statfs', (disk, _, folder) => disk.space(folder)],
  ['rename', (disk, path) => disk.rename(path, `${path}2`)],
  ['rename', (disk, path) => disk.threads!()!.rename(path, `${path}2`)],
  ['rename', (disk, path) => disk.replaceFileAsync(path, bytes)],
  ['unlink', (disk, path) => disk.remove(path)],
  ['unlink', (disk, path) => disk.removeAsync(path)],
  ['mkdir', (disk, path) => disk.makeDirectory(`${path}2`)],
  ['mkdir', (disk, path) => disk.threads!()!.makeDirectory(`${path}2`)],
  ['utimes', (disk, path) => disk.setModifiedTime(path, 1000)],
  ['read', async (disk, path) => using(disk, path, file => file.readIntoAsync(Buffer.alloc(1), 0, 1, 0))],
]

const NEVER_REPEATED: readonly [call: string, Use][] = [
  ['fdatasync', (disk, path) => using(disk, path, file => file.sync())],
  ['fdatasync', (disk, path) => using(disk, path, file => file.syncNow())],
  ['fsync', (disk, path) => disk.replaceFile(path, bytes)],
  ['fsync', (disk, path) => disk.replaceFileAsync(path, bytes)],
  ['fsync', (disk, _, folder) => disk.syncDirectory(folder)],
  ['fsync', (disk, _, folder) => disk.syncDirectoryAsync(folder)],
  ['writev', (disk, path) => using(disk, path, file => disk.threads!()!.append(file, [bytes]))],
  ['writev', (disk, path) => using(disk, path, file => disk.threads!()!.overwrite(file, 0, [bytes]))],
  ['ftruncate', (disk, path) => using(disk, path, file => disk.threads!()!.truncate(file, 0))],
]

async function using(disk: Disk, path: string, use: (file: ReturnType<Disk['open']>) => unknown): Promise<void> {
  using file = closing(disk.open(path))
  await use(file)
}

const warnings: string[] = []
watchFileCalls(message => warnings.push(message))

for (const code of ['EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN', 'EINTR', 'ENOLCK', 'EBUSY', 'ETXTBSY']) {
  test(`calls without an effect are repeated after ${code}, with one warning`, { skip }, async parent => {
    for (const [call, use] of REPEATED) {
      await parent.test(String(use), async t => {
        const { disk, path, folder } = setting(t)
        const failures = failCall(t, call, code, 2)
        await use(disk, path, folder)
        assert.equal(failures(), 2)
      })
    }
    assert.equal(warnings.filter(message => message.includes(code)).length, 1)
  })
}

for (const [what, code, uses] of [
  ['no write and no sync', 'EINTR', NEVER_REPEATED],
  ['no call', 'EIO', REPEATED],
] as const) {
  test(`${what} is repeated after ${code}`, { skip }, async parent => {
    for (const [call, use] of uses) {
      await parent.test(String(use), async t => {
        const { disk, path, folder } = setting(t)
        failCall(t, call, code)
        await assert.rejects(async () => use(disk, path, folder), { code })
      })
    }
  })
}

test('a synchronous call gives up after about two seconds', { skip }, t => {
  const { disk, path } = setting(t)
  const { mock } = t.mock.method(Atomics, 'wait', () => 'timed-out')
  failCall(t, 'rename', 'EBUSY', Infinity)
  assert.throws(() => disk.rename(path, `${path}2`), { code: 'EBUSY' })
  assert.equal(Math.round(mock.calls.reduce((sum, call) => sum + Number(call.arguments[3]), 0) / 1000), 2)
})

test('a call off the event loop gives up on a busy file, but outlasts a shortage', { skip }, async t => {
  const { disk, path } = setting(t)
  t.mock.method(Atomics as unknown as { waitAsync(): object }, 'waitAsync', () => ({ value: Promise.resolve() }))
  failCall(t, 'rename', 'EBUSY', 1000)
  await assert.rejects(disk.threads!()!.rename(path, `${path}2`), { code: 'EBUSY' })
  failCall(t, 'unlink', 'ENOMEM', 1000)
  await disk.removeAsync(path)
})

test('an idle file gives up its descriptor when the process has none left, and opens again', { skip }, t => {
  const { disk, path } = setting(t)
  const [first, second] = [disk.open(path), disk.open(path)]
  failCall(t, 'readFile', 'EMFILE')
  disk.readFile(path)
  assert.equal([first, second].filter(file => file.isEvicted).length, 1)
  for (const file of [first, second]) {
    assert.deepEqual(file.read(0, 100), bytes)
    file.close()
  }
})

for (const code of ['EINVAL', 'ENOTSUP', 'ENOSYS']) {
  test(`a file system that answers ${code} needs no folder syncs, times or sizes, but file syncs`, {
    skip,
  }, async t => {
    const { disk, path, folder } = setting(t)
    for (const call of ['fsync', 'utimes', 'statfs']) failCall(t, call, code, Infinity)
    disk.syncDirectory(folder)
    await disk.syncDirectoryAsync(folder)
    disk.setModifiedTime(path, 1000)
    await disk.threads!()!.setModifiedTime(path, 1000)
    assert.deepEqual(disk.space(folder), { totalBytes: -1, usableBytes: -1 })
    assert.throws(() => disk.replaceFile(path, bytes), { code })
    assert.equal(warnings.filter(message => message.includes('cannot sync folders')).length, 1)
  })
}

test('the removal of a folder does not wait for a busy file, and removes all others', { skip }, async t => {
  const { disk, folder } = setting(t)
  for (const name of ['a.deleted', 'z']) fs.writeFileSync(`${folder}/${name}`, bytes)
  failCall(t, 'unlink', 'EBUSY', 3, /a\.deleted$/)
  assert.throws(() => disk.remove(`${folder}/a.deleted`), { code: 'EBUSY' })
  await assert.rejects(disk.removeAsync(`${folder}/a.deleted`), { code: 'EBUSY' })
  await assert.rejects(disk.removeDirectoryAsync(folder), { code: 'EBUSY' })
  assert.deepEqual(fs.readdirSync(folder), ['a.deleted'])
})

test("a file server's read-only entry is no sign of a failed disk", { skip }, async t => {
  const { disk, folder } = setting(t)
  fs.writeFileSync(`${folder}/.snapshot`, bytes)
  failCall(t, 'unlink', 'EROFS', 1, /\.snapshot$/)
  await assert.rejects(disk.removeDirectoryAsync(folder), { code: 'ENOTEMPTY' })
})
