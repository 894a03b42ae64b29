import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { waitFor } from '../../../support/wait.js'
import { testFolder } from '../../cli/admin/folder.js'
import { TieredNode } from '../../tiered/tasks/tiered-node.js'

const { path } = testFolder()

test('the first upload creates the folder, but no later one does while the objects are away', async t => {
  const folder = join(path, 'share', 'store')
  const options = { 'remote.log.storage.url': folder }
  const node = await TieredNode.start(t, options)
  const refused = () =>
    waitFor('an upload is refused', () =>
      /is its file system mounted/.test(node.tier.statusOf(node.partition)?.failure ?? ''),
    )
  await node.fill(2)
  await node.moved()

  node.broker.abandon()
  renameSync(folder, `${folder}-away`)
  await node.start(options)
  await node.fill(1)
  await refused()
  assert.equal(existsSync(folder), false)

  mkdirSync(folder)
  await node.crashAndStart(options)
  await refused()
  assert.deepEqual([readdirSync(folder), node.partition.log.localStartOffset], [[], 2])

  rmSync(folder, { recursive: true })
  renameSync(`${folder}-away`, folder)
  await node.moved()
  assert.equal(node.partition.log.logStartOffset, 0)
})

test('uploads go on after a person has given up the lost objects', async t => {
  const folder = join(path, 'lost')
  const options = { 'remote.log.storage.url': folder }
  const node = await TieredNode.start(t, options)
  await node.fill(1)
  await node.moved()
  node.broker.abandon()
  rmSync(folder, { recursive: true })
  mkdirSync(folder)
  writeFileSync(join(folder, 'new'), '')
  await node.start(options)
  await node.fill(1)
  await node.moved()
})
