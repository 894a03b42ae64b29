import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, posix, win32 } from 'node:path'
import { test } from 'node:test'
import type { Disk } from '#storage/disk.js'
import { absolutePath, makeDurableDirectory, parentOf } from '#storage/durable-directory.js'
import { nodeDisk } from '#storage/system/node-disk.js'

test('a path lies in the folder before its last slash, a name alone in the working directory', () => {
  const parents = ['/a/b', 'a/b', '/a', 'a', '.', '/'].map(path => [path, parentOf(path)])
  assert.deepEqual(parents, [
    ['/a/b', '/a'],
    ['a/b', 'a'],
    ['/a', '/'],
    ['a', '.'],
    ['.', '.'],
    ['/', '/'],
  ])
})

test('on Windows, both separators count, and drives and shares are roots', () => {
  const parents = {
    'C:\\data\\kafka': 'C:\\data',
    'C:\\data/orders-0': 'C:\\data',
    'C:/data': 'C:/',
    'C:\\': 'C:\\',
    'data\\node-1': 'data',
    '\\\\server\\share\\data': '\\\\server\\share\\',
    '\\\\server\\share\\': '\\\\server\\share\\',
  }
  for (const [path, parent] of Object.entries(parents)) assert.equal(parentOf(path, win32), parent)
  const absolute = {
    data: 'C:\\work\\data',
    'D:/kafka//data/': 'D:\\kafka\\data',
    '/tmp/kafka-logs': 'C:\\tmp\\kafka-logs',
    '//server/share/data': '\\\\server\\share\\data',
  }
  for (const [path, whole] of Object.entries(absolute)) assert.equal(absolutePath(path, 'C:\\work', win32), whole)
})

test('on other systems, a backslash is part of a name', () => {
  assert.equal(parentOf('/data/a\\b', posix), '/data')
  assert.equal(absolutePath('C:\\data', '/work', posix), '/work/C:\\data')
})

/** The disk of this machine, and which folders it was asked to sync. */
function watchedDisk(): { disk: Disk; synced: string[] } {
  const real = nodeDisk()
  const synced: string[] = []
  const disk = new Proxy(real, {
    get: (target, name: keyof Disk) => {
      if (name !== 'syncDirectory') return (target[name] as (...args: unknown[]) => unknown).bind(target)
      return (path: string) => {
        synced.push(path)
        target.syncDirectory(path)
      }
    },
  })
  return { disk, synced }
}

for (const [path, parents] of [
  ['data', ['.']],
  ['./data', ['.']],
  ['data/broker-1', ['data', '.']],
  ['data/a/b', ['data/a', 'data', '.']],
] as const) {
  test(`${path} is made under the working directory, with the folders that hold the new names synced`, context => {
    const before = process.cwd()
    const folder = mkdtempSync(join(tmpdir(), 'ottla-test-'))
    context.after(() => {
      process.chdir(before)
      rmSync(folder, { recursive: true, force: true })
    })
    process.chdir(folder)
    const { disk, synced } = watchedDisk()
    makeDurableDirectory(disk, path)
    assert.deepEqual(synced, parents)
    assert.ok(disk.exists(join(folder, path)))
  })
}
