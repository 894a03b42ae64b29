import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { after, type TestContext, test } from 'node:test'
import { nodeDisk } from '#storage/system/node-disk.js'
import type { NodeFile } from '#storage/system/node-file.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const root = scratchFolder({ after })

const bytes = (text: string): Buffer => Buffer.from(text)
const contentOf = (path: string): string => fs.readFileSync(path, 'utf8')
const newFolder = (): string => fs.mkdtempSync(join(root, 'case-'))

function restore(t: TestContext): void {
  t.mock.restoreAll()
  syncBuiltinESMExports()
}

/** Returns the list to which the names of all synchronous calls are added from now on. */
function watchBlockingCalls(t: TestContext): string[] {
  const calls: string[] = []
  for (const name of Object.keys(fs).filter(key => key.endsWith('Sync')) as 'openSync'[]) {
    const real = fs[name]
    if (typeof real !== 'function') continue
    t.mock.method(fs, name, (...parameters: Parameters<typeof real>) => {
      calls.push(name)
      return real(...parameters)
    })
  }
  syncBuiltinESMExports()
  t.after(() => restore(t))
  return calls
}

/** Holds back the next call of a function, as a busy thread pool does. Resolves with the function that lets it run. */
function holdNext(t: TestContext, name: 'open' | 'rename'): Promise<() => void> {
  const real = fs[name]
  return new Promise(resolve => {
    t.mock.method(fs, name, (...parameters: unknown[]) => {
      restore(t)
      resolve(() => Reflect.apply(real, fs, parameters))
    })
    syncBuiltinESMExports()
  })
}

test('no operation makes a system call on the event loop, even when descriptors are evicted', async t => {
  const path = join(newFolder(), 'a')
  // 240 stay open and 16 may wait to be closed. Fewer than 16 are evicted, so it does not matter how long a close takes.
  const disk = nodeDisk({ openFilesMax: 256 })
  const threads = disk.threads!()!
  const calls = watchBlockingCalls(t)
  await threads.makeDirectory(path)
  await assert.rejects(threads.makeDirectory(path), { code: 'EEXIST' })
  await assert.rejects(threads.open(`${path}/none`), { code: 'ENOENT' })
  const files: NodeFile[] = []
  while (files.length < 250) files.push((await threads.open(`${path}/${files.length}`, { create: true })) as NodeFile)
  const [file, other] = files.filter(open => open.isEvicted)
  assert.ok(file !== undefined && other !== undefined)
  await threads.append(file, [bytes('abc'), bytes(''), bytes('defg')])
  await threads.truncate(file, 5)
  const target = Buffer.alloc(8, '.')
  assert.equal(await file.readIntoAsync(target, 1, 7, 0), 5)
  assert.deepEqual([String(target), file.size], ['.abcde..', 5])
  await Promise.all([other.sync(), other.sync(), threads.close(other)])
  await assert.rejects(other.sync(), /is closed/)
  await threads.setModifiedTime(file.path, 1_700_000_000_123)
  assert.deepEqual(await threads.stat(file.path), { size: 5, modifiedMs: 1_700_000_000_123 })
  assert.ok((await threads.space(path)).totalBytes > 0)
  await Promise.all([threads.probe(file.path), threads.probe(`${path}/none`)])
  await disk.replaceFileAsync(`${path}/small`, bytes('one'))
  await disk.replaceFileAsync(`${path}/small`, bytes('two'), () => true)
  await disk.removeAsync(`${path}/small`)
  for (const open of files) await threads.close(open)
  await threads.makeDirectory(`${path}/below`)
  await threads.rename(path, `${path}2`)
  await disk.removeDirectoryAsync(`${path}2`)
  assert.equal(await threads.stat(`${path}2`), null)
  assert.deepEqual(calls, [])
})

test('evicted descriptors are closed at once when a sixteenth of the limit waits to be closed', t => {
  const path = newFolder()
  const disk = nodeDisk({ openFilesMax: 32 })
  const calls = watchBlockingCalls(t)
  const files = Array.from({ length: 35 }, (_, index) => disk.open(`${path}/${index}`, { create: true }))
  assert.equal(files.filter(file => (file as NodeFile).isEvicted).length, 5)
  assert.equal(calls.filter(name => name === 'closeSync').length, 3)
  for (const file of files) file.close()
})

test('a read finds its evicted file, although another file takes the name before the thread opens it', async t => {
  const path = newFolder()
  const disk = nodeDisk({ openFilesMax: 8 })
  const files = Array.from({ length: 30 }, (_, index) => {
    fs.writeFileSync(`${path}/${index}`, `${index % 10}`)
    return disk.open(`${path}/${index}`)
  })
  const held = holdNext(t, 'open')
  const target = Buffer.alloc(1)
  const read = files[0]!.readIntoAsync(target, 0, 1, 0)
  const resume = await held
  files[29]!.rename(`${path}/0`)
  resume()
  await read
  assert.equal(String(target), '0')
  for (const file of files) file.close()
})

test('a replacement whose rename comes late does not overwrite newer content', async t => {
  const path = join(newFolder(), 'a')
  const disk = nodeDisk()
  const held = holdNext(t, 'rename')
  const replaced = disk.replaceFileAsync(path, bytes('old'))
  const resume = await held
  disk.replaceFile(path, bytes('new'))
  resume()
  await replaced
  assert.equal(contentOf(path), 'new')
})

test('a new folder is not mistaken for the one whose name it has taken', async t => {
  const disk = nodeDisk()
  const replace = (path: string) => disk.replaceFileAsync(`${path}/a`, bytes('old'))
  for (const operation of [replace, (path: string) => disk.syncDirectoryAsync(path)]) {
    const path = newFolder()
    const held = holdNext(t, 'open')
    const running = operation(path)
    const resume = await held
    disk.rename(path, `${path}-delete`)
    disk.makeDirectory(path)
    resume()
    await assert.rejects(running, { code: 'ENOENT' })
    assert.equal(disk.exists(`${path}/a`), false)
  }
})

test('the removal of a folder does not follow links', async () => {
  const [path, other] = [newFolder(), newFolder()]
  fs.writeFileSync(`${other}/a`, 'kept')
  fs.symlinkSync(other, `${path}/link`)
  await nodeDisk().removeDirectoryAsync(path)
  assert.deepEqual([fs.existsSync(path), contentOf(`${other}/a`)], [false, 'kept'])
})

test('a file system is synced only through the lock of a directory, while that is held', async () => {
  const [disk, path] = [nodeDisk(), newFolder()]
  const threads = disk.threads!()!
  assert.equal(await threads.fileSystemSync!(path), null)

  const lock = disk.lock(`${path}/.lock`)!
  const syncAll = await threads.fileSystemSync!(path)
  const isSynced = await syncAll?.()
  lock.release()
  // `syncAll` is null if the operating system, kernel or file system cannot sync a whole file system at once.
  assert.deepEqual([isSynced, await syncAll?.()], syncAll === null ? [undefined, undefined] : [true, false])
})
