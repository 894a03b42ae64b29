/**
 * `identities.tar.gz` is from 0.16.0, the first release that tells apart clusters with the same id. The brokers `first`
 * and `second` share their cluster id. Each has a topic of its own name with the record 'old', and a schema for it.
 *
 *   target   a broker with a mirror of each. Both have `origin.traits`, and the second has `origin.schemaLabel`
 *   backup   a backup of `first`, with `clusterTraits`
 *
 * Both brokers are older than the second mirror, so only its stored traits show that `first` is not its source.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../src/cli/admin/run.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'

function unpack(t: TestContext) {
  const path = unpackedFolder(t, 'test/releases/identities.tar.gz')
  const start = (name: string) => startBroker({ dataDirectory: join(path, name), registry: name === 'target' })
  return { backup: join(path, 'backup'), start }
}

test('a backup of 0.16.0 is continued only by its own cluster', async t => {
  const { backup, start } = unpack(t)
  await using first = await start('first')
  await using second = await start('second')
  assert.match((await commandsFor(second).run(`backup ${backup}`)).stderr, /another history/)
  assert.equal((await commandsFor(first).json(`backup ${backup}`)).addedBytes, 0)
})

test('a mirror of 0.16.0 refuses another source with the same id', async t => {
  const { start } = unpack(t)
  await using first = await start('first')
  await using target = await start('target')
  const { stderr } = await commandsFor(target).run(`mirror ${first.bootstrapServers} --name second`)
  assert.match(stderr, /another history/)
})

test("a mirror of 0.16.0 catches up, and keeps the other mirror's schemas", async t => {
  const { start } = unpack(t)
  await using second = await start('second')
  await using target = await start('target')
  const { ok } = commandsFor(target)
  await second.produce('second', 'new')
  await ok(`mirror promote --name second --yes --source ${second.bootstrapServers}`)
  assert.equal(await ok('consume second'), 'old\nnew\n')
  assert.deepEqual(await (await fetch(`${target.registryUrl}/subjects`)).json(), ['first-value', 'second-value'])
})
