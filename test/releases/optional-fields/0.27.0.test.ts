/**
 * `0.27.0.tar.gz` has two backups and the target of a mirror. Their source had the topic `framed`, whose five records
 * have the schema id 7 of an external registry. The source lost those records between the two backups.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { unpackedFolder } from '../../support/system/scratch-folder.js'

const unpacked = (t: TestContext, name: string) =>
  join(unpackedFolder(t, 'test/releases/optional-fields/0.27.0.tar.gz'), name)

test('a backup of 0.27.0 remembers which records its cluster has lost', async t => {
  const { run, json } = commandsFor(null)
  const backups = unpacked(t, 'backups')
  assert.deepEqual((await json(`backup verify ${backups} --all`)).faults, [])
  const { stderr } = await run(`backup prune ${backups} --keep 1s --yes`)
  assert.match(stderr, /Backup 1-\w+ stays, because later ones lack records of framed-0/)
})

test('a mirror of 0.27.0 remembers the schema ids that it has copied', async t => {
  await using target = await startBroker({ dataDirectory: unpacked(t, 'target') })
  const { status, stdout, stderr } = await commandsFor(target).run('mirror promote --yes --no-wait')
  assert.equal(status, 4)
  assert.match(stdout + stderr, /schema id 7/)
  assert.equal((await target.records('framed')).length, 5)
})
