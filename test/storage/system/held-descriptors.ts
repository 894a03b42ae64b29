/**
 * A program for node-limits.test.ts, which runs it with a low limit of open files. It takes all but six descriptors,
 * and starts syncs of more files than that. The syncs cannot end before the scenario yields to the event loop.
 */
import assert from 'node:assert/strict'
import { openSync } from 'node:fs'
import { devNull } from 'node:os'
import { nodeDisk } from '#storage/system/node-disk.js'

const [root, scenario] = process.argv.slice(2) as [string, keyof typeof SCENARIOS]
const disk = nodeDisk()
disk.lock(`${root}/.lock`)
disk.makeDirectory(`${root}/log`)
await disk.syncDirectoryAsync(root)
const { stdout } = process

function create(name: string) {
  const file = disk.open(`${root}/log/${name}`, { create: true })
  file.append([Buffer.from(name)])
  return file
}

const idle = Array.from({ length: 6 }, (_, index) => create(`idle-${index}`))
assert.throws(
  () => {
    for (;;) openSync(devNull, 'r')
  },
  { code: 'EMFILE' },
)
for (const file of idle) file.close()

const syncs: Promise<void>[] = []
const files = Array.from({ length: 20 }, (_, index) => {
  const file = create(`segment-${index}`)
  syncs.push(file.sync())
  return file
})
const last = files.at(-1)!

function readLast(): Promise<string> {
  const target = Buffer.alloc(last.size)
  return last.readIntoAsync(target, 0, target.length, 0).then(() => String(target))
}

const SCENARIOS = {
  async calls() {
    for (const file of files) file.append([Buffer.from('!')])
    disk.replaceFile(`${root}/checkpoint`, Buffer.from('content'))
    assert.equal(String(disk.readFile(`${root}/checkpoint`)), 'content')
    assert.equal(disk.list(`${root}/log`).length, idle.length + files.length)
    disk.makeDirectory(`${root}/tree/branch`)
    disk.removeDirectory(`${root}/tree`)
    assert.equal(await readLast(), 'segment-19!')
    await Promise.all(syncs)
  },

  /** Waiting operations follow their files, even those that are closed. */
  async rename() {
    const read = readLast()
    for (const file of files) file.rename(`${file.path}.deleted`)
    for (const file of files) file.close()
    disk.rename(`${root}/log`, `${root}/moved`)
    disk.makeDirectory(`${root}/log`)
    create('segment-19').writeAt(0, Buffer.from('other'))
    assert.equal(await read, 'segment-19')
    await Promise.all(syncs)
  },

  /** A waiting operation never gets the file that has replaced its own. */
  async replace() {
    const read = readLast()
    disk.replaceFile(last.path, Buffer.from('other file'))
    await Promise.all([assert.rejects(read, { code: 'ENOENT' }), assert.rejects(syncs.pop()!, { code: 'ENOENT' })])
    await Promise.all(syncs)
  },
}

await SCENARIOS[scenario]()
stdout.write('done')
