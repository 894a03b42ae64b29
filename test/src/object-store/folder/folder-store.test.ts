import assert from 'node:assert/strict'
import fs, { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openFolderStore } from '#src/object-store/folder/folder-store.js'
import { folderCallsEnded } from '#src/runtime/node/folder-calls.js'
import { keepProcessAlive } from '#src/runtime/node/real-time.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { offLoop } from '#storage/system/node-calls.js'
import { failsAs, keysIn } from '../../../support/stores/store-contract.js'
import { writeInto } from '../../../support/system/scratch-folder.js'
import { eventually } from '../../../support/wait.js'

const ONE = Buffer.from('1')

function newStore(context: TestContext, timeoutMs?: number) {
  const directory = makeTemporaryDirectory()
  const path = join(directory.path, 'store')
  const store = openFolderStore({ kind: 'folder', path, prefix: '' }, timeoutMs)
  context.after(() => store.close())
  context.after(directory.remove)
  return { store, path }
}

type Done = (error: unknown, result?: unknown) => void

/** Puts `around` in the place of an asynchronous function of node:fs. */
function wrap(
  context: TestContext,
  name: 'open' | 'fsync' | 'rename' | 'read' | 'writev' | 'stat',
  around: (parameters: unknown[], done: Done, real: (done: Done) => void) => void,
): void {
  const real = fs[name] as (...parameters: unknown[]) => void
  context.mock.method(fs, name, (...all: unknown[]) => {
    const parameters = all.slice(0, -1)
    around(parameters, all.at(-1) as Done, done => real(...parameters, done))
  })
}

test('a put syncs the file before it has its name, and then each folder that leads to it', async context => {
  const { store, path } = newStore(context)
  await store.put('first', ONE)
  const steps: string[] = []
  const names = new Map<unknown, string>()
  wrap(context, 'open', ([file], done, real) =>
    real((error, descriptor) => {
      names.set(descriptor, relative(path, file as string).replace(/\.\w{16}\./, '.'))
      done(error, descriptor)
    }),
  )
  wrap(context, 'fsync', ([descriptor], done, real) => void [steps.push(`sync ${names.get(descriptor)}`), real(done)])
  wrap(context, 'rename', (_, done, real) => void [steps.push('rename'), real(done)])
  await store.put('a/b/c', ONE)
  assert.deepEqual(steps, [`sync ${join('a/b/c.upload')}`, 'rename', `sync ${join('a/b')}`, 'sync a', 'sync '])
})

test('a deletion removes empty folders, and a put that races with it succeeds', async context => {
  const { store, path } = newStore(context)
  const churn = async (key: string): Promise<void> => {
    for (let round = 0; round < 10; round++) await store.put(key, ONE).then(() => store.delete([key]))
  }
  await Promise.all(['a/b/1', 'a/b/2', 'a/c/3', 'a/b/d/4'].map(churn))
  assert.deepEqual(readdirSync(path), [])
  let removals = 0
  wrap(context, 'open', (_, done, real) => {
    if (existsSync(join(path, 'a')) && removals++ < 3) rmdirSync(join(path, 'a'))
    real(done)
  })
  await store.put('a/b', ONE)
  assert.deepEqual(await keysIn(store), ['a/b'])
})

test('a full disk refuses a put, which leaves nothing', async context => {
  const { store, path } = newStore(context)
  wrap(context, 'writev', (_, done) => done(Object.assign(new Error('no space left'), { code: 'ENOSPC' })))
  await failsAs(store.put('a/b', ONE), 'full', /a\/b: no space left/)
  assert.deepEqual(readdirSync(path), [])
})

test('a folder over its quota is full, although Node.js has no name for that error', async context => {
  const { store } = newStore(context)
  const fields = process.platform === 'win32' ? { code: 'EDQUOT' } : { code: 'UNKNOWN', errno: -constants.errno.EDQUOT }
  wrap(context, 'writev', (_, done) => done(Object.assign(new Error('unknown error'), fields)))
  await failsAs(store.put('a', ONE), 'full', /quota/)
})

test('a folder that has vanished is unavailable, and is not made again', async context => {
  const { store, path } = newStore(context)
  await store.put('a', ONE)
  renameSync(path, `${path}-away`)
  const calls = [() => store.get('a', 1), () => keysIn(store), () => store.delete(['a']), () => store.put('b', ONE)]
  for (const call of calls) await failsAs(call(), 'unavailable', /vanished/)
  // An unmounted share leaves an empty folder on another device.
  mkdirSync(path)
  writeFileSync(join(path, '.DS_Store'), '')
  wrap(context, 'stat', (_, done, real) => real((error, found) => done(error, { ...(found as object), dev: -1 })))
  for (const call of calls) await failsAs(call(), 'unavailable', /vanished/)
  renameSync(join(`${path}-away`, 'a'), join(path, 'a'))
  await failsAs(store.get('b', 1), 'missing')
})

test('the files that systems leave are no objects', async context => {
  const { store, path } = newStore(context)
  await store.put('._topic/a', ONE)
  mkdirSync(join(path, '.Trashes'))
  for (const name of ['.DS_Store', '._topic/._a', '._topic/Thumbs.db', '.Trashes/a'])
    writeFileSync(join(path, name), '')
  assert.deepEqual(await keysIn(store), ['._topic/a'])
})

test('a mount that hangs times out, leaves threads for logs, and never writes to the buffer later', async context => {
  const { store, path } = newStore(context, 200)
  mkdirSync(path)
  writeFileSync(join(path, 'a'), 'late')
  // Unlike a real one, a call that is held here does not keep the process alive.
  context.after(keepProcessAlive())
  const held: (() => void)[] = []
  wrap(context, 'read', (_, done, real) => void held.push(() => real(done)))
  const target = Buffer.alloc(4)
  const reads = Array.from({ length: 8 }, () => store.read('a', 0, target))
  await Promise.all(reads.map(read => failsAs(read, 'unavailable', /has not answered for 200 ms/)))
  await offLoop('stat', dirname(path))
  context.mock.restoreAll()
  for (const release of held) release()
  await folderCallsEnded()
  // On a busy machine, even a healthy call may exceed the short timeout.
  await eventually(() => failsAs(store.get('b', 1), 'missing'))
  assert.deepEqual(target, Buffer.alloc(4))
})

test('a listing has all keys in order, on several pages, and does not follow links', async context => {
  const { store, path } = newStore(context)
  const keys = ['t-1/a', 't.x', 't/a', ...Array.from({ length: 1001 }, (_, at) => `u/${1000 + at}`)]
  for (const key of keys) {
    writeInto(path, key, '')
  }
  symlinkSync(dirname(path), join(path, 'link'), 'junction')
  assert.deepEqual(await keysIn(store), keys)
})

test('a file in the place of the folder is no empty store', async context => {
  const { store, path } = newStore(context)
  writeFileSync(path, '')
  for (const call of [() => keysIn(store), () => store.get('a', 1)]) await failsAs(call(), 'refused', /is not a folder/)
})
