/**
 * `mirror.tar.gz` has the directories `source` and `target` of two brokers, as the first release with mirrors left them.
 * Each transaction writes to the topics `a` and `b`, and commits an offset of the group `g` in the topic `in`.
 *
 *   'whole'   is in the last checkpoint, with offset 1
 *   'half'    has offset 2. Its part in `a` is staged, with the record 'plain' after it. Its part in `b` has not arrived.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../src/cli/admin/run.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'

for (const hasSource of [true, false]) {
  test(`a mirror of the first release is promoted ${hasSource ? 'with' : 'without'} its source`, async context => {
    const path = unpackedFolder(context, 'test/releases/mirror.tar.gz')
    const options = { 'offsets.retention.minutes': 2 ** 31 - 1 }
    await using source = await startBroker({ dataDirectory: join(path, 'source'), options })
    await using target = await startBroker({ dataDirectory: join(path, 'target') })
    const { ok, run } = commandsFor(target)
    await assert.rejects(target.produce('a', 'early'), /mirror/)
    const flags = hasSource ? `--source ${source.bootstrapServers}` : '--no-wait'
    const { status, stdout } = await run(`mirror promote --yes --json ${flags}`)
    assert.deepEqual([status, JSON.parse(stdout).isCaughtUp], [hasSource ? 0 : 4, hasSource])
    await target.produce('a', 'new')
    const committed = hasSource ? 'whole\nhalf\n' : 'whole\n'
    assert.deepEqual([await ok('consume a'), await ok('consume b')], [`${committed}plain\nnew\n`, committed])
    assert.match(await ok('groups describe g'), new RegExp(`^in +0 +${hasSource ? 2 : 1} `, 'm'))
  })
}

// The sample has the record 'old' in the topic `a`. Its state identifies the source only by the cluster id.
test('a mirror of 0.15.0 recognizes its source, and catches up when it is promoted', async context => {
  const path = unpackedFolder(context, 'test/releases/mirror-0.15.0.tar.gz')
  await using source = await startBroker({ dataDirectory: join(path, 'source') })
  await using target = await startBroker({ dataDirectory: join(path, 'target') })
  const { ok, json } = commandsFor(target)
  await source.produce('a', 'new')
  assert.equal((await json(`mirror promote --yes --source ${source.bootstrapServers}`)).isCaughtUp, true)
  assert.equal(await ok('consume a'), 'old\nnew\n')
})
