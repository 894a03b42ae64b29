import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { nodeDisk } from '#storage/system/node-disk.js'
import { SlowDisk, whyNoSlowDisk } from '../../support/slow/disk.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const skip = process.platform !== 'linux'
const content = randomBytes(8 << 20)

function writtenIn(t: TestContext, parent: string): string {
  const folder = scratchFolder(t, join(parent, 'ottla-cached-'))
  writeFileSync(join(folder, 'file'), content)
  return join(folder, 'file')
}

for (const parent of [tmpdir(), '/dev/shm']) {
  test(`what another handle wrote in ${parent} is read from the page cache`, {
    skip: skip || !existsSync(parent),
  }, t => {
    const file = nodeDisk().open(writtenIn(t, parent))
    const target = Buffer.alloc(6 << 20)
    for (const [position, length] of [
      [0, 1],
      [4095, 2],
      [12_345, 5 << 20],
      [content.length - 7, 100],
    ] as const) {
      const expected = content.subarray(position, position + length)
      assert.equal(file.readCached!(target, 3, length, position), expected.length)
      assert.ok(target.subarray(3, 3 + expected.length).equals(expected))
    }
    assert.equal(file.readCached!(target, 0, 10, content.length), 0)
    file.close()
  })
}

const withDevice = { skip: whyNoSlowDisk() ?? false }

test('a cached read starts no read-ahead, also near the end of what is cached', withDevice, async t => {
  const disk = await SlowDisk.create(64)
  const path = join(disk.path, 'file')
  writeFileSync(path, content)
  const file = nodeDisk().open(path)
  t.after(() => {
    file.close()
    return disk.close()
  })
  await disk.evict()
  const target = Buffer.alloc(content.length)
  const cold = await disk.counts()
  assert.equal(file.isCached!(0, 4096), false)
  assert.equal(file.readCached!(target, 0, 4096, 0), 0)
  assert.deepEqual(await disk.counts(), cold)

  // Sequential reads make the kernel read ahead, and mark the page at which it continues.
  for (let at = 0; at < 1 << 20; at += 65_536) await file.readIntoAsync(target, at, 65_536, at)
  for (let at = 1 << 20; at < 2 << 20; at += 4096) assert.equal(file.readCached!(target, at, 4096, at), 0)

  await file.readIntoAsync(target, 0, content.length, 0)
  assert.equal(file.readCached!(target.fill(0), 0, content.length, 0), content.length)
  assert.ok(target.equals(content))
  await disk.evict()
  assert.equal(file.readCached!(target, 0, 4096, 4 << 20), 0, 'the page was evicted after it had been confirmed')
})

test('prefetches grow ahead of a sequential reader, and reads of what they cover cause no I/O', withDevice, async t => {
  const disk = await SlowDisk.create(64)
  const path = join(disk.path, 'file')
  const long = Buffer.concat([content, content, content, content])
  writeFileSync(path, long)
  const file = nodeDisk().open(path)
  t.after(() => {
    file.close()
    return disk.close()
  })
  await disk.evict()
  // The kernel charges read-ahead to the thread that starts it.
  const readByThisThread = () => /^read_bytes.*/m.exec(readFileSync('/proc/thread-self/io', 'utf8'))![0]
  const target = Buffer.alloc(65_536)
  let [prefetches, deviceReads] = [0, 0]
  for (let at = 0; at < content.length; at += target.length) {
    if (!file.isCached!(at, target.length)) {
      assert.equal(await file.prefetch!(at, target.length), true)
      prefetches++
    }
    const before = readByThisThread()
    assert.equal(file.readCached!(target, 0, target.length, at), target.length)
    if (readByThisThread() !== before) deviceReads++
    assert.ok(target.equals(long.subarray(at, at + target.length)))
  }
  assert.equal(deviceReads, 0)
  assert.ok(prefetches >= 2 && prefetches <= 64, `${prefetches} prefetches for 128 reads`)
})

test('a prefetch of a file that another program has shortened fails without an error', { skip }, async t => {
  const path = writtenIn(t, tmpdir())
  const file = nodeDisk().open(path)
  truncateSync(path, 1000)
  assert.equal(await file.prefetch!(0, 100_000), false)
  file.close()
})

test('without the native package, only bytes that were just appended count as cached', { skip }, t => {
  const script = `
    import Module from 'node:module'
    const load = Module._load
    const asked = []
    Module._load = (id, ...rest) => {
      if (!id.startsWith('@koromix')) return load(id, ...rest)
      asked.push(id)
      throw new Error('not installed')
    }
    const { nodeDisk } = await import(${JSON.stringify(new URL('../../../storage/system/node-disk.js', import.meta.url).href)})
    const file = nodeDisk().open(process.argv[1])
    const [target, end] = [Buffer.alloc(3), file.size]
    file.append([Buffer.from('new')])
    const fresh = [file.readCached(target, 0, 3, end), String(target), asked.length]
    const old = [file.readCached(target, 0, 3, 0), file.isCached(0, 3), file.sendCached(1, 0, 3)]
    console.log(JSON.stringify([...fresh, ...old]))`
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', script, writtenIn(t, tmpdir())])
  assert.deepEqual(JSON.parse(String(output)), [3, 'new', 0, -1, null, 0])
})

test('FUSE counts as a network file system, and ext4 does not', withDevice, async t => {
  const disk = await SlowDisk.create(64)
  t.after(() => disk.close())
  const threads = nodeDisk().threads!()!
  assert.equal(await threads.isRemote!(join(disk.path, '../fuse')), true)
  assert.equal(await threads.isRemote!(disk.path), false)
})
