import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ColdRead, type DirectoryIo } from '#storage/directory-io.js'
import type { Disk, File } from '#storage/disk.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { HeldThreads, queueOn } from './support.js'

const bytes = (text: string): Buffer => Buffer.from(text)

/** A queue with the open files /data/a/log, /data/b/log and /data/metadata/log, whose threads are held from now on. */
async function stalled(mode: 'adaptive' | 'queued' = 'queued') {
  const disk = new SimDisk('posix')
  const rig = queueOn(disk, mode)
  const [a, b, metadata] = ['a', 'b', 'metadata'].map(name => {
    rig.io.disk.makeDirectory(`/data/${name}`)
    return rig.io.disk.open(`/data/${name}/log`, { create: true })
  }) as [File, File, File]
  await rig.io.whenAllWritten()
  const stored = (name: string): string => disk.readFile(`/data/${name}/log`).toString()
  return { ...rig, disk, threads: new HeldThreads(disk), a, b, metadata, stored }
}

function readNow(io: DirectoryIo, file: File): string {
  return io.withoutWaiting(() => file.read(0, file.size)).toString()
}

test('a queued append can be read at once, and is written only when its thread has run', async () => {
  const { io, threads, a, stored } = await stalled()
  assert.equal(a.reserveInline!(true), false)
  a.append([bytes('one')])
  assert.deepEqual([readNow(io, a), stored('a'), io.isWritten('/data/a')], ['one', '', false])
  assert.equal(io.isWritten('/data/b'), true)
  await threads.step()
  assert.deepEqual([stored('a'), io.isWritten('/data/a')], ['one', true])
})

test('appends that wait for the same file share one system call', async () => {
  const { threads, a, stored } = await stalled()
  for (const text of ['1', '2', '3']) a.append([bytes(text)])
  await threads.step()
  assert.deepEqual([stored('a'), threads.waiting.length], ['123', 0])
})

test('the adaptive mode appends inline only while the directory is fast and the folder has nothing queued', async () => {
  const { io, threads, a, stored } = await stalled('adaptive')
  assert.equal(a.reserveInline!(true), true)
  // The reservation holds, because a response may already say that the record is written.
  io.device = 'doubtful'
  a.append([bytes('1')])
  assert.equal(stored('a'), '1')
  assert.equal(a.reserveInline!(true), false)
  a.append([bytes('2')])
  io.device = 'fast'
  assert.equal(a.reserveInline!(true), false)
  await threads.release()
  assert.deepEqual([stored('a'), a.reserveInline!(true)], ['12', true])
})

test('under steady load, a directory that is fast again returns to inline appends', async () => {
  const { io, threads, a, stored } = await stalled('adaptive')
  io.device = 'doubtful'
  a.append([bytes('1')])
  await threads.step(() => {
    // The next append arrives while the first one is on its thread.
    io.device = 'fast'
    assert.equal(a.reserveInline!(true), false)
    a.append([bytes('2')])
    return 0
  })
  assert.deepEqual([stored('a'), threads.waiting.length, a.reserveInline!(true)], ['12', 0, true])
})

test('appends are queued while the metadata log or a checkpoint is being synced', async () => {
  const { io, disk, threads, a, metadata } = await stalled('adaptive')
  await threads.release()
  for (const sync of [() => metadata.sync(), () => io.disk.replaceFileAsync('/data/checkpoint', bytes('x'))]) {
    const endSyncs = disk.holdSyncs()
    const synced = sync()
    await threads.step()
    assert.equal(a.reserveInline!(true), false)
    endSyncs()
    await synced
    await threads.step()
    assert.equal(a.reserveInline!(true), true)
  }
})

test('on a busy device, a sync of the metadata log queues no appends', async () => {
  const { io, disk, threads, a, metadata } = await stalled('adaptive')
  disk.holdSyncs()
  void metadata.sync()
  await threads.step()
  io.device = 'busy'
  assert.equal(a.reserveInline!(true), true)
})

test('appends are queued from the time at which a probe is overdue', async () => {
  const { io, time, a } = await stalled('adaptive')
  io.doubtfulFrom = time.now + 25
  time.now += 24
  assert.equal(a.reserveInline!(true), true)
  time.now += 1
  assert.equal(a.reserveInline!(true), false)
})

test('an inline append that takes long marks the directory as slow', async () => {
  const { io, disk, time, a } = await stalled('adaptive')
  const { writeNode } = disk
  disk.writeNode = (...parts) => {
    time.now += 60
    writeNode.apply(disk, parts)
  }
  a.reserveInline!(true)
  a.append([bytes('1')])
  assert.equal(io.device, 'doubtful')
})

test('after a failed write no later one runs, and all who wait get the error', async () => {
  const { io, disk, threads, failures, a, stored } = await stalled()
  a.append([bytes('lost')])
  io.disk.writeFile('/data/a/other', bytes('x'))
  a.append([bytes('later')])
  const waiting = assert.rejects(io.whenWritten('/data/a'), { code: 'EIO' })
  disk.failAt(1, 'EIO')
  await threads.release()
  await waiting
  assert.deepEqual([stored('a'), disk.exists('/data/a/other'), failures.length], ['', false, 1])
  assert.equal(io.isWritten('/data/b'), false)
  assert.throws(() => a.append([bytes('more')]), { code: 'EIO' })
})

test('a checkpoint is written after all earlier changes and before all later ones, except for the metadata', async () => {
  const { io, disk, threads, a, b, metadata, stored } = await stalled()
  threads.holds = path => path.startsWith('/data/a/')
  a.append([bytes('earlier')])
  io.disk.replaceFile('/data/checkpoint', bytes('x'))
  b.append([bytes('later')])
  metadata.append([bytes('free')])
  await io.whenWritten('/data/metadata')
  assert.deepEqual([disk.exists('/data/checkpoint'), stored('b'), io.isWritten('/data')], [false, '', false])
  threads.holds = path => path.startsWith('/data/checkpoint')
  await threads.step()
  assert.deepEqual([stored('a'), disk.exists('/data/checkpoint'), stored('b')], ['earlier', false, ''])
  await threads.release()
  assert.deepEqual([disk.exists('/data/checkpoint'), stored('b'), io.isWritten('/data')], [true, 'later', true])
})

test('a checkpoint for one folder also holds up a second folder that relies on it, but no other', async () => {
  const { io, threads, a, b, metadata, stored } = await stalled()
  threads.holds = path => path.startsWith('/data/checkpoint')
  io.holdUpOnly('/data/a', () => io.disk.replaceFile('/data/checkpoint', bytes('x')))
  for (const file of [a, b]) file.append([bytes('1')])
  for (const folder of ['/data/b', '/data/metadata']) io.holdUpOnly(folder, () => {})
  for (const file of [b, metadata]) file.append([bytes('2')])
  await io.whenWritten('/data/metadata')
  await new Promise(resolve => setImmediate(resolve))
  assert.deepEqual({ a: stored('a'), b: stored('b') }, { a: '', b: '1' })
  await threads.release()
  assert.deepEqual({ a: stored('a'), b: stored('b') }, { a: '1', b: '12' })
})

test('stalled partitions use at most four threads, and the metadata log has its own', async () => {
  const { io, threads, metadata, stored } = await stalled()
  threads.holds = path => path.endsWith('/file')
  const folders = Array.from({ length: 20 }, (_, index) => `/data/p${index}`)
  for (const folder of folders) io.disk.makeDirectory(folder)
  await io.whenAllWritten()
  for (const folder of folders) io.disk.open(`${folder}/file`, { create: true })
  metadata.append([bytes('vote')])
  await metadata.sync()
  assert.deepEqual([stored('metadata'), threads.waiting.length], ['vote', 4])
})

test('the queue is full at 32 MiB, and has room again at half of that', async () => {
  const { io, threads, a, b } = await stalled()
  a.append([Buffer.alloc(17 << 20)])
  assert.equal(io.isFull, false)
  b.append([Buffer.alloc(15 << 20)])
  assert.deepEqual([io.isFull, io.load.bytes], [true, 32 << 20])
  const room = io.whenRoom()
  await threads.step()
  await room
  assert.deepEqual([io.isFull, io.load.bytes], [false, 15 << 20])
})

test('a read of an old file gives way, and succeeds after the file was read on a thread', async () => {
  const disk = new SimDisk('posix')
  const { io } = queueOn(disk)
  disk.writeFile('/data/old', bytes('cold'))
  const file = io.disk.open('/data/old')
  assert.throws(() => readNow(io, file), ColdRead)
  assert.equal((await io.read(() => file.read(0, 10))).toString(), 'cold')
  assert.equal(readNow(io, file), 'cold')
})

test('a cold read of the metadata log does not wait behind those of partitions', async () => {
  const disk = new SimDisk('posix')
  for (const folder of ['a', 'metadata']) {
    disk.makeDirectory(`/data/${folder}`)
    disk.writeFile(`/data/${folder}/old`, bytes(folder))
  }
  const { io } = queueOn(disk)
  new HeldThreads(disk).holds = path => path.startsWith('/data/a/')
  for (let count = 0; count < 100; count++) void io.read(() => io.disk.readFile('/data/a/old'))
  assert.equal((await io.read(() => io.disk.readFile('/data/metadata/old'))).toString(), 'metadata')
})

test('a truncation keeps the loaded bytes before it, and none after it', async () => {
  const disk = new SimDisk('posix')
  disk.makeDirectory('/data/a')
  disk.writeFile('/data/a/log', bytes('abcdef'))
  const { io } = queueOn(disk)
  const file = await io.read(() => io.disk.open('/data/a/log'))
  const read = () => {
    const target = Buffer.alloc(6)
    return target.toString('utf8', 0, file.readInto(target, 0, 6, 0))
  }
  assert.equal(await io.read(read), 'abcdef')
  file.truncate(3)
  assert.equal(io.withoutWaiting(read), 'abc')
  file.append([bytes('xyz')])
  await io.whenAllWritten()
  assert.equal(await io.read(read), 'abcxyz')
})

test('a read prefers the page cache to a block that was loaded earlier', async () => {
  const disk = new SimDisk('posix')
  disk.makeDirectory('/data/a')
  disk.writeFile('/data/a/log', bytes('old'))
  let cached = ''
  const open = disk.open.bind(disk)
  disk.open = (...call) => Object.assign(open(...call), { readCached: (target: Buffer) => target.write(cached) })
  const { io } = queueOn(disk)
  const file = await io.read(() => io.disk.open('/data/a/log'))
  const read = () => file.read(0, 3).toString()
  assert.equal(await io.read(read), 'old')
  cached = 'n'
  assert.equal(io.withoutWaiting(read), 'old')
  cached = 'new'
  assert.equal(io.withoutWaiting(read), 'new')
})

test('a truncation drops a loaded block that lies wholly after it', async () => {
  const disk = new SimDisk('posix')
  disk.makeDirectory('/data/a')
  disk.writeFile('/data/a/log', bytes('o'.repeat(40_000)))
  const { io } = queueOn(disk)
  const file = await io.read(() => io.disk.open('/data/a/log'))
  const read = () => {
    const target = Buffer.alloc(3)
    return target.toString('utf8', 0, file.readInto(target, 0, 3, 21_000))
  }
  assert.equal(await io.read(read), 'ooo')
  file.truncate(20_000)
  file.append([bytes('n'.repeat(2000))])
  await io.whenAllWritten()
  assert.equal(await io.read(read), 'nnn')
})

test('a folder that another program has created is not written into', async () => {
  const { io, disk, threads, failures } = await stalled()
  disk.makeDirectory('/data/copied')
  disk.writeFile('/data/copied/log', bytes('records'))
  io.disk.makeDirectory('/data/copied')
  io.disk.open('/data/copied/log', { create: true })
  await threads.release()
  assert.match(failures[0]!.message, /EEXIST/)
  assert.equal(disk.readFile('/data/copied/log').toString(), 'records')
})

test('names that differ only in case are one name if the file system says so', () => {
  const { io } = queueOn(new SimDisk('posix'), 'queued', true)
  io.disk.makeDirectory('/data/Orders-0')
  assert.equal(io.disk.exists('/data/orders-0'), true)
  assert.deepEqual(io.disk.list('/data'), [{ name: 'Orders-0', isDirectory: true }])
})

test('a sync probe counts as a running sync, is not repeated meanwhile, and leaves no file', async () => {
  const { io, disk, threads } = await stalled()
  const probes = [io.probeSync(), io.probeSync()]
  await threads.step()
  assert.deepEqual([io.load.syncingSince, threads.waiting.length, disk.exists('/data/sync-probe')], [0, 1, true])
  await threads.release()
  await Promise.all(probes)
  assert.deepEqual([io.load.syncingSince, disk.exists('/data/sync-probe')], [Infinity, false])
})

test('an abandoned directory starts no more operations', async () => {
  const { io, disk, threads, failures } = await stalled()
  io.disk.writeFile('/data/a/other', bytes('x'))
  io.abandon()
  await threads.release()
  assert.deepEqual([disk.exists('/data/a/other.tmp'), failures], [false, []])
})

test('a file without the permission to write can be read, on and off the event loop', async () => {
  const disk = new SimDisk('posix')
  const { io } = queueOn(disk, 'queued')
  const paths = ['now', 'later', 'log'].map(name => `/data/${name}`)
  for (const path of paths) io.disk.writeFile(path, bytes('snapshot'))
  await io.whenAllWritten()
  const open = disk.open.bind(disk)
  disk.open = (path, options) => {
    if (options?.readOnly !== true) throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' })
    return open(path, options)
  }
  assert.equal(io.disk.readFile('/data/now').toString(), 'snapshot')
  assert.equal(await io.disk.open('/data/later', { readOnly: true }).readIntoAsync(Buffer.alloc(8), 0, 8, 0), 8)
  assert.throws(() => io.disk.open('/data/log').read(0, 8), /EACCES/)
})

test('a folder that is being removed refuses changes, and the directory stays online', async () => {
  const disk = new SimDisk('posix')
  const { io, failures } = queueOn(disk)
  io.disk.makeDirectory('/data/a')
  await io.whenAllWritten()
  let finish = (): void => {}
  disk.removeDirectoryAsync = path => new Promise<void>(resolve => (finish = resolve)).then(() => disk.remove(path))
  const replaced = io.disk.replaceFileAsync('/data/a/early', bytes('one'))
  const removed = io.disk.removeDirectoryAsync('/data/a')
  await assert.rejects(replaced, { code: 'ENOENT' })
  assert.throws(() => io.disk.writeFile('/data/a/late', bytes('two')), { code: 'ENOENT' })
  await io.whenAllWritten()
  finish()
  await removed
  assert.deepEqual([failures, disk.exists('/data/a'), io.disk.exists('/data/a')], [[], false, false])
})

test('the removal of a busy folder can be repeated', async context => {
  const disk = new SimDisk('posix')
  const { io } = queueOn(disk)
  io.disk.makeDirectory('/data/a')
  const busy = Object.assign(new Error('busy'), { code: 'EBUSY' })
  context.mock.method(disk, 'removeDirectoryAsync', () => Promise.reject(busy), { times: 1 })
  await assert.rejects(io.disk.removeDirectoryAsync('/data/a'), busy)
  await io.disk.removeDirectoryAsync('/data/a')
  assert.equal(disk.exists('/data/a'), false)
})

const LOOKUPS: Record<string, (disk: Disk, path: string) => unknown> = {
  size: (disk, path) => disk.fileSize(path),
  time: (disk, path) => disk.modifiedTime(path),
  content: (disk, path) => disk.readFile(path),
}

for (const [what, lookUp] of Object.entries(LOOKUPS)) {
  test(`a cold read of the ${what} of a file that is removed meanwhile finds it gone, or fails`, async () => {
    for (const remover of ['file', 'folder', 'other']) {
      const disk = new SimDisk('posix')
      disk.makeDirectory('/data/a')
      disk.writeFile('/data/a/old', bytes('cold'))
      const { io } = queueOn(disk)
      if (what === 'content') io.disk.fileSize('/data/a/old')
      const threads = new HeldThreads(disk)
      const read = io.read(() => (io.disk.exists('/data/a/old') ? lookUp(io.disk, '/data/a/old') : 'gone'))
      const result = read.catch(error => error.code)
      while (threads.waiting.length === 0) await new Promise(setImmediate)
      threads.holds = () => false
      if (remover === 'file') await io.disk.removeAsync('/data/a/old')
      else if (remover === 'folder') await io.disk.removeDirectoryAsync('/data/a')
      else disk.remove('/data/a/old')
      await threads.release()
      // Reading a removed snapshot or checkpoint is not an error, no matter who removed the file, because these files
      // can be rebuilt.
      assert.equal(await result, remover === 'other' && what !== 'content' ? 'ENOENT' : 'gone')
    }
  })
}

test('in the mode queued, the event loop makes no call on a file of a network file system', async () => {
  const callsIn = async (mode: 'adaptive' | 'queued', isRemote: boolean): Promise<string[]> => {
    const disk = new SimDisk('posix')
    const calls: string[] = []
    const [open, threads] = [disk.open.bind(disk), disk.threads()!]
    disk.threads = () => ({ ...threads, isRemote: async () => isRemote })
    disk.open = (path, options) => {
      const file = open(path, options)
      const read = file.readInto.bind(file)
      const noted = <T>(name: string, result: T): T => {
        calls.push(name)
        return result
      }
      file.readIntoAsync = async (...range) => read(...range)
      file.readInto = (...range) => noted('readInto', read(...range))
      file.readCached = (...range) => noted('readCached', read(...range))
      file.isCached = () => noted('isCached', true)
      file.sendCached = () => noted('sendCached', 0)
      file.prefetch = async () => noted('prefetch', true)
      file.dropCached = () => noted('dropCached', undefined)
      return file
    }
    const { io } = queueOn(disk, mode)
    io.disk.makeDirectory('/data/a')
    const file = io.disk.open('/data/a/log', { create: true })
    file.append([bytes('one')])
    await io.whenAllWritten()
    file.isCached!(0, 3)
    file.sendCached!(1, 0, 3)
    await file.prefetch!(0, 3)
    file.dropCached!(0, 3)
    assert.equal((await io.read(() => file.read(0, 3))).toString(), 'one')
    return calls
  }
  const all = ['isCached', 'sendCached', 'prefetch', 'dropCached', 'readCached']
  assert.deepEqual(await callsIn('queued', false), all)
  assert.deepEqual(await callsIn('adaptive', true), all)
  assert.deepEqual(await callsIn('queued', true), [])
})
