/** Random calls on a queued disk and on a plain one beside it, while the operations complete in a random order. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DirectoryIo } from '#storage/directory-io.js'
import type { Disk, File } from '#storage/disk.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { SeededRandom } from '../../support/random.js'
import { HeldThreads, queueOn } from './support.js'

const seeds = Number(process.env.STORAGE_SEEDS ?? 40)
const FOLDERS = ['/data/a', '/data/b', '/data/metadata']
const NAMES = ['one', 'two', 'three', 'four.deleted']

/** All files below a folder, with their content in hex. */
function contentOf(disk: Disk, folder = '/data'): unknown {
  return disk.list(folder).map(({ name, isDirectory }) => {
    const path = `${folder}/${name}`
    return [name, isDirectory ? contentOf(disk, path) : disk.readFile(path).toString('hex')]
  })
}

class Twins {
  readonly system = new SimDisk('posix')
  readonly plain = new SimDisk('posix')
  readonly threads = new HeldThreads(this.system)
  readonly io: DirectoryIo
  readonly failures: Error[]
  readonly random: SeededRandom
  readonly #time: { now: number }
  /** Handles that stay open, as that of an active segment does. */
  readonly #handles = new Map<string, File>()

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
    const old = this.#bytes()
    for (const disk of [this.system, this.plain]) {
      disk.makeDirectory('/data/a')
      disk.writeFile('/data/a/one', old)
    }
    const rig = queueOn(this.system, seed % 2 === 0 ? 'adaptive' : 'queued')
    this.io = rig.io
    this.failures = rig.failures
    this.#time = rig.time
  }

  #bytes(): Buffer {
    return Buffer.alloc(1 + this.random.below(this.random.pick([10, 30_000])), this.random.below(256))
  }

  #both(call: (disk: Disk) => void): void {
    call(this.plain)
    call(this.io.disk)
  }

  #handle(path: string): File {
    if (!this.#handles.has(path)) this.#handles.set(path, this.io.disk.open(path, { create: true }))
    return this.#handles.get(path)!
  }

  #close(prefix: string): void {
    for (const [path, file] of this.#handles) {
      if (!path.startsWith(prefix)) continue
      file.close()
      this.#handles.delete(path)
    }
  }

  async step(): Promise<void> {
    const { random, plain } = this
    this.#time.now += random.below(3000)
    const folder = random.pick(FOLDERS)
    const path = `${folder}/${random.pick(NAMES)}`
    if (!plain.exists(folder)) this.#both(disk => disk.makeDirectory(folder))
    else if (random.below(3) > 0 || !plain.exists(path)) this.#change(folder, path)
    else await this.#read(path)
    for (let count = random.below(5); count > 0; count--) await this.threads.step(size => random.below(size))
  }

  #change(folder: string, path: string): void {
    const { random, plain } = this
    const bytes = this.#bytes()
    const other = `${folder}/${random.pick(NAMES)}`
    const choice = random.below(14)
    if (choice < 6) {
      plain.open(path, { create: true }).append([bytes])
      if (choice < 3) this.#handle(path).reserveInline?.(true)
      this.#handle(path).appendFrom(bytes, 0, bytes.length)
      bytes.fill(0)
    } else if (choice < 8 && plain.exists(path)) {
      const size = random.below(plain.fileSize(path) + 1)
      plain.open(path).truncate(size)
      this.#handle(path).truncate(size)
    } else if (choice === 8) this.#both(disk => disk.replaceFile('/data/checkpoint', bytes))
    else if (choice === 9) {
      const to = random.pick(FOLDERS)
      this.#close(folder)
      if (to === folder) this.#both(disk => disk.removeDirectory(folder))
      else if (!plain.exists(to)) this.#both(disk => disk.rename(folder, to))
    } else {
      this.#close(path)
      this.#close(other)
      if (choice === 10) this.#both(disk => disk.remove(path))
      else if (choice === 11) this.#both(disk => disk.writeFile(path, bytes))
      else if (choice === 12) this.#both(disk => disk.replaceFile(path, bytes))
      else if (plain.exists(path) && other !== path) this.#both(disk => disk.rename(path, other))
    }
  }

  async #read(path: string): Promise<void> {
    const { random, io } = this
    const whole = this.plain.readFile(path)
    const position = random.below(whole.length + 1)
    const expected = whole.subarray(position, position + random.below(40_000))
    const file = this.#handle(path)
    const target = Buffer.alloc(expected.length)
    const choice = random.below(4)
    if (choice === 0) assert.deepEqual(contentOf(io.disk), contentOf(this.plain))
    else if (choice === 1) {
      const count = file.readCached!(target, 0, target.length, position)
      assert.deepEqual(target.subarray(0, count), expected.subarray(0, count))
    } else {
      const reading =
        choice === 2
          ? io.read(() => file.readInto(target, 0, target.length, position))
          : file.readIntoAsync(target, 0, target.length, position)
      let isOver = false
      void reading.finally(() => {
        isOver = true
      })
      // Earlier renames and writes complete during the read.
      while (!isOver) await this.threads.step(size => random.below(size))
      assert.equal(await reading, expected.length)
      assert.deepEqual(target, expected)
    }
  }
}

test('a queued disk shows what a plain disk would show, and stores the same files in the end', async () => {
  for (let seed = 1; seed <= seeds; seed++) {
    const twins = new Twins(seed)
    try {
      for (let step = 0; step < 120; step++) await twins.step()
      await twins.threads.release()
      await twins.io.whenAllWritten()
      assert.deepEqual(twins.failures, [])
      assert.deepEqual(contentOf(twins.system), contentOf(twins.plain))
      assert.deepEqual([twins.io.load.operations, twins.io.load.bytes], [0, 0])
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error })
    }
  }
})

test('a file that another program has deleted or cut counts as missing when it is read', async () => {
  for (const content of [null, Buffer.from('on')]) {
    const system = new SimDisk('posix')
    const { io, failures } = queueOn(system)
    const { disk } = io
    disk.makeDirectory('/data/a')
    disk.writeFile('/data/a/one', Buffer.from('one'))
    await io.whenWritten('/data/a')
    system.corrupt('/data/a/one', content)
    const read = () => (disk.exists('/data/a/one') ? disk.readFile('/data/a/one') : null)
    assert.deepEqual([await io.read(read), failures], [null, []])
  }
})

/** Appends 'two' to a file in which another program has replaced 'one' with `content`. */
async function appendAfterChange(suffix: string, content: string) {
  const system = new SimDisk('posix')
  const { io, failures } = queueOn(system)
  const path = `/data/a/00000000000000000000${suffix}`
  io.disk.makeDirectory('/data/a')
  io.disk.writeFile(path, Buffer.from('one'))
  await io.whenWritten('/data/a')
  system.corrupt(path, Buffer.from(content))
  io.disk.open(path).append([Buffer.from('two')])
  await io.whenWritten('/data/a').catch(() => assert.notDeepEqual(failures, []))
  return `${system.readFile(path)} ${failures.length}`
}

test('an append to a segment that another program has cut leaves a hole', async () => {
  assert.equal(await appendAfterChange('.log', 'o'), 'o\0\0two 0')
})

test('an index or a segment that another program has lengthened is cut, but no other file is', async () => {
  for (const suffix of ['.timeindex', '.log']) assert.equal(await appendAfterChange(suffix, 'longer'), 'lontwo 0')
  assert.equal(await appendAfterChange('.checkpoint', 'longer'), 'longer 1')
})
