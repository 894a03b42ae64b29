/**
 * `backup-chain.tar.gz` has the directory `data` of a broker, and two `backups` of it that the first release with backups
 * has made. They have what contents.ts writes, the compacted topic `table`, and `payments`:
 *
 *   first backup   0 'first'     second backup   1 'late', in an open transaction     only the broker   2 commit
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { commandsFor } from '../src/cli/admin/run.js'
import { checkContents } from './contents.js'

const alone = commandsFor(null)

function unpack(name: string) {
  const { path, remove } = makeTemporaryDirectory()
  execFileSync('tar', ['-xzf', `test/releases/${name}.tar.gz`, '-C', path])
  return { dataDirectory: join(path, 'data'), backups: join(path, 'backups'), [Symbol.asyncDispose]: remove }
}

test('a chain of the first release is continued incrementally, pruned and restored', async () => {
  await using sample = unpack('backup-chain')
  const { dataDirectory, backups } = sample
  await using source = await startBroker({ dataDirectory })
  const { ok, json } = commandsFor(source)
  await checkContents(source.bootstrapServers)
  await ok('produce payments', { input: 'new' })
  await ok('produce table --key-separator =', { input: 'a=2' })
  const third = await json(`backup ${backups}`)
  // The marker has 78 bytes, and the two new batches have 71 and 70.
  assert.equal(third.addedBytes, 219)

  await alone.ok(`backup prune ${backups} --keep 1ms --yes`)
  const [newest, ...others] = await alone.json(`backup list ${backups}`)
  assert.deepEqual([newest.id, others], [third.id, []])
  await alone.ok(`backup verify ${backups}`)
  await using restored = await startBroker({ restore: backups })
  await checkContents(restored.bootstrapServers)
  assert.equal(await commandsFor(restored).ok('consume payments'), 'first\nlate\nnew\n')
  assert.equal(await commandsFor(restored).ok('consume table --key-separator ='), 'a=1\nb=1\nc=1\nd=1\na=2\n')
})
