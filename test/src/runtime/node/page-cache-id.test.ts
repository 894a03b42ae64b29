import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { pageCacheId } from '#src/runtime/node/page-cache-id.js'
import { whyNoSlowDisk } from '../../../support/slow/disk.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

/** Mounting a file system needs the same privileges and programs as a slow disk. */
const skip = whyNoSlowDisk() ?? false

const run = (program: string, ...args: string[]): string => execFileSync(program, args, { encoding: 'utf8' }).trim()

/** Mounts a new ext4 file system that has the file `lock`. */
function mountVolume(context: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-volume-'))
  const [image, path] = [join(folder, 'image'), join(folder, 'mounted')]
  writeFileSync(image, '')
  truncateSync(image, 8 << 20)
  mkdirSync(path)
  run('mkfs.ext4', '-q', image)
  const device = run('losetup', '--find', '--show', image)
  run('mount', device, path)
  context.after(() => {
    run('umount', '--all-targets', device)
    run('losetup', '--detach', device)
    rmSync(folder, { recursive: true })
  })
  const lock = join(path, '.lock')
  writeFileSync(lock, '')
  return { folder, device, path, lock }
}

test('the id stays until a file is replaced by its copy, and is unknown without the file', context => {
  const folder = scratchFolder(context)
  const file = join(folder, '.lock')
  assert.equal(pageCacheId([file], 'mount'), null)
  writeFileSync(file, '')
  const id = pageCacheId([file], 'mount')
  assert.equal(pageCacheId([file], 'mount'), id)
  copyFileSync(file, `${file}.copy`)
  renameSync(`${file}.copy`, file)
  assert.notEqual(pageCacheId([file], 'mount'), id)
})

test('the id is unknown on a file system whose mounts cannot be told apart', () => {
  assert.equal(pageCacheId(['/proc/version']), null)
  assert.notEqual(pageCacheId(['/proc/version'], 'mount'), null)
})

test('the id changes when the file system is mounted again', { skip }, context => {
  const { device, path, lock } = mountVolume(context)
  const before = pageCacheId([lock])
  run('umount', path)
  run('mount', device, path)
  assert.notEqual(pageCacheId([lock]), before)
})

test('the id stays in a new bind mount, which a restarted container gets', { skip }, context => {
  const { folder, path, lock } = mountVolume(context)
  const bound = join(folder, 'bound')
  mkdirSync(bound)
  run('mount', '--bind', path, bound)
  assert.notEqual(pageCacheId([lock]), null)
  assert.equal(pageCacheId([join(bound, '.lock')]), pageCacheId([lock]))
})
