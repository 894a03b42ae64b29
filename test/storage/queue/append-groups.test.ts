import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { simGroupWriter } from '../../support/sim-threads.js'
import { HeldThreads, queueOn } from './support.js'

const folders = Array.from({ length: 10 }, (_, index) => `/data/t-${index}`)

async function setUp(t: TestContext) {
  const disk = new SimDisk('posix')
  const threads = disk.threads()!
  const writer = simGroupWriter(threads)
  disk.threads = () => ({ ...threads, groupWriter: () => writer })
  const rig = queueOn(disk)
  const files = folders.map(folder => {
    rig.io.disk.makeDirectory(folder)
    return rig.io.disk.open(`${folder}/log`, { create: true })
  })
  await rig.io.whenAllWritten()
  const [flush, append] = [t.mock.method(writer, 'flush').mock, t.mock.method(writer, 'append').mock]
  return {
    ...rig,
    disk,
    files,
    counts: () => ({ groups: flush.callCount(), appends: append.callCount() }),
    stored: () => folders.map(folder => String(disk.readFile(`${folder}/log`))),
  }
}

test('the appends of one request form one group, except for a large one', async t => {
  const { io, files, counts, stored } = await setUp(t)
  const texts = folders.map((folder, index) => folder.repeat(index === 3 ? 50_000 : 1))
  for (const [index, file] of files.entries()) file.append([Buffer.from(texts[index]!)])
  await io.whenAllWritten()
  assert.deepEqual(counts(), { groups: 1, appends: 9 })
  assert.deepEqual(stored(), texts)
})

test('grouped appends keep their order with truncations and later appends', async t => {
  const { io, disk, files, stored } = await setUp(t)
  const threads = new HeldThreads(disk)
  for (const text of ['ab', 'cd', 'ef']) {
    for (const file of files) file.append([Buffer.from(text)])
    files[5]!.truncate(files[5]!.size - 1)
    await threads.step()
  }
  await threads.release()
  await io.whenAllWritten()
  assert.deepEqual(
    stored(),
    folders.map((_, index) => (index === 5 ? 'ace' : 'abcdef')),
  )
})

test('wherever a group fails, only written appends are confirmed, and the directory stops', async t => {
  for (const failing of folders.keys()) {
    const { io, disk, files, failures, stored } = await setUp(t)
    disk.failAt(failing + 1, 'EIO')
    for (const file of files) file.append([Buffer.from('x')])
    const results = await Promise.allSettled(folders.map(folder => io.whenWritten(folder)))
    assert.deepEqual(
      stored(),
      folders.map((_, index) => (index < failing ? 'x' : '')),
    )
    assert.ok(results.slice(failing).every(({ status }) => status === 'rejected'))
    assert.equal(failures.length, 1)
  }
})

test('while one writer is blocked, a second one takes the appends as soon as 128 wait', async () => {
  const disk = new SimDisk('posix')
  const threads = disk.threads()!
  disk.threads = () => ({ ...threads, groupWriter: () => simGroupWriter(threads) })
  const { io } = queueOn(disk)
  const paths = Array.from({ length: 132 }, (_, index) => `/data/t-${index}/log`)
  const files = paths.map(path => {
    io.disk.makeDirectory(path.slice(0, -'/log'.length))
    return io.disk.open(path, { create: true })
  })
  await io.whenAllWritten()
  const held = new HeldThreads(disk)
  held.holds = path => path === paths[0]
  const appendTo = async (from: number, to: number) => {
    for (const file of files.slice(from, to)) file.append([Buffer.from('x')])
    await new Promise(resolve => setImmediate(resolve))
    return paths.filter(path => disk.readFile(path).length > 0).length
  }

  assert.deepEqual([await appendTo(0, 4), await appendTo(4, 131), await appendTo(131, 132)], [0, 0, 128])
  await held.release()
  await io.whenAllWritten()
  assert.equal(await appendTo(0, 0), 132)
})
