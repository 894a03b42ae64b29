import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { nodeDisk } from '#storage/system/node-disk.js'
import { NodeGroupWriter } from '#storage/system/node-group-writer.js'
import { eventually } from '../../support/wait.js'

const skip = process.platform === 'win32'

async function setUp(t: TestContext, count: number) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-group-'))
  const disk = nodeDisk()
  const files = Array.from({ length: count }, (_, index) => disk.open(join(folder, String(index)), { create: true }))
  t.after(() => {
    for (const file of files) file.close()
    rmSync(folder, { recursive: true })
  })
  const writer = new NodeGroupWriter()
  for (let offer = 0; offer < 1000; offer++) assert.equal(writer.offer(), false)
  await eventually(async () => assert.ok(writer.offer()))
  return { disk, files, writer }
}

test('each file gets its own bytes, also if a group or an append exceeds the shared memory', { skip }, async t => {
  const { files, writer } = await setUp(t, 40)
  const contents = files.map((_, index) => randomBytes(index === 35 ? 5_000_000 : 1 + index * 9973))
  for (let round = 0; round < 2; round++) {
    const appends = contents.map((bytes, index) =>
      writer.append(files[index]!, [bytes.subarray(0, 3), bytes.subarray(3)]),
    )
    await Promise.all([...appends, writer.flush()])
  }
  for (const [index, bytes] of contents.entries()) {
    assert.ok(readFileSync(files[index]!.path).equals(Buffer.concat([bytes, bytes])), `file ${index}`)
  }
})

test('a failed write fails its group with the error of the system, and leaves no bytes behind', { skip }, async t => {
  const { disk, files, writer } = await setUp(t, 3)
  files[1]!.close()
  files[1] = disk.open(files[1]!.path, { readOnly: true })
  const refused = files.map(file => assert.rejects(writer.append(file, [Buffer.from('x')]), { code: 'EBADF' }))
  await Promise.all([...refused, writer.flush()])
  for (const file of files) assert.deepEqual([file.size, readFileSync(file.path).length], [0, 0])
})
