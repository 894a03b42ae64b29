/**
 * A program for node-calls.test.ts. It stalls more calls of one log directory than the thread pool has threads, and then
 * uses another directory, the metadata log of the stalled one, and crypto. Opening a named pipe stands in for the stall.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { pbkdf2, randomBytes } from 'node:crypto'
import { mkdirSync, openSync, readFileSync, statfsSync } from 'node:fs'
import { promisify } from 'node:util'
import { type FileSystemStats, offLoop } from '#storage/system/node-calls.js'
import { nodeDisk } from '#storage/system/node-disk.js'

const disk = nodeDisk()
const threads = disk.threads!()!
const [stalled, healthy] = ['data-1', 'data-10'].map(name => {
  const path = `${process.argv[2]}/${name}`
  mkdirSync(path)
  disk.lock(`${path}/.lock`)
  return path
})
execFileSync('mkfifo', [`${stalled}/pipe`])
const stuck = Array.from({ length: 17 }, () => threads.open(`${stalled}/pipe`, { readOnly: true }))

for (const folder of [`${healthy}/orders-0`, `${stalled}/__cluster_metadata-0`]) {
  await threads.makeDirectory(folder)
  await assert.rejects(threads.makeDirectory(folder), { code: 'EEXIST', message: new RegExp(folder) })
  const file = await threads.open(`${folder}/a`, { create: true })
  const content = randomBytes(2_500_000)
  await threads.append(file, [content.subarray(0, 7), content.subarray(7, 1_500_000), content.subarray(1_500_000)])
  await threads.truncate(file, 2_400_000)
  await file.sync()
  const target = Buffer.alloc(2_500_000)
  assert.equal(await file.readIntoAsync(target, 5, 2_450_000, 10), 2_399_990)
  assert.ok(target.subarray(5, 2_399_995).equals(content.subarray(10, 2_400_000)))
  if (process.platform === 'linux') assert.equal(await file.prefetch!(10, 2_000_000), true)
  await threads.setModifiedTime(file.path, 1_700_000_000_123)
  assert.deepEqual(await threads.stat(file.path), { size: 2_400_000, modifiedMs: 1_700_000_000_123 })
  assert.ok((await threads.space(folder)).totalBytes > 0)
  const stats = await offLoop('statfs', folder)
  const expected: FileSystemStats = statfsSync(folder)
  assert.deepEqual([stats.type, stats.frsize], [expected.type, expected.frsize])
  await threads.probe(file.path)
  await threads.close(file)
  // A descriptor that was opened on the event loop belongs to the lanes of its directory, too.
  const inline = disk.open(file.path)
  await threads.append(inline, [Buffer.from('x')])
  inline.close()
  await disk.replaceFileAsync(`${folder}/small`, Buffer.from('one'))
  assert.equal(readFileSync(`${folder}/small`, 'utf8'), 'one')
  await disk.removeDirectoryAsync(folder)
  assert.equal(await threads.stat(folder), null)
}
await promisify(pbkdf2)('password', 'salt', 1, 32, 'sha256')

openSync(`${stalled}/pipe`, 'r+')
for (const file of await Promise.all(stuck)) await threads.close(file)
process.stdout.write('done')
