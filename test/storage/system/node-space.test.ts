import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { type TestContext, test } from 'node:test'
import { nodeDisk } from '#storage/system/node-disk.js'

const MIB = 1024 * 1024

/** Lets Node.js report 100 blocks, 40 of them free, and expects that both ways to read the space use `unitBytes`. */
async function expectUnit(t: TestContext, sizes: object, unitBytes: number): Promise<void> {
  const stats = { blocks: 100, bavail: 40, ...sizes }
  t.mock.method(fs, 'statfsSync', () => stats)
  t.mock.method(fs, 'statfs', (_: string, done: (error: null, stats: object) => void) => done(null, stats))
  syncBuiltinESMExports()
  t.after(() => {
    t.mock.restoreAll()
    syncBuiltinESMExports()
  })

  const expected = { totalBytes: 100 * unitBytes, usableBytes: 40 * unitBytes }
  const disk = nodeDisk()
  assert.deepEqual(disk.space('.'), expected)
  const threads = disk.threads?.()
  if (threads) assert.deepEqual(await threads.space('.'), expected)
}

test('blocks are counted in fragments, not in the preferred size of a transfer', t =>
  expectUnit(t, { bsize: MIB, frsize: 512 }, 512))

test('if the system does not report the size of a fragment, the block size is the unit', t =>
  expectUnit(t, { bsize: MIB, frsize: 0 }, MIB))

test('Node.js reports the size of a fragment', () => {
  assert.ok(fs.statfsSync('.').frsize > 0)
})
