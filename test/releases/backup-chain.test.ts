/**
 * `backup-chain.tar.gz` has the directory `data` of a broker, and two `backups` of it that the first release with backups
 * has made. They have what contents.ts writes, the compacted topic `table`, and `payments`:
 *
 *   first backup   0 'first'     second backup   1 'late', in an open transaction     only the broker   2 commit
 *
 * `backup-interrupted.tar.gz` has the same two folders, from the first release that continues interrupted backups:
 *
 *   backup 1     --full. `payments` has 'first'. The group `share` has acknowledged the ten `jobs`, except 3 and 4.
 *                It also has a default of the cluster, a client metrics subscription, and options of the group `planned`.
 *   backup 2     --topics jobs
 *   two runs     killed after the uploads of 'second' and 'third'; the later one continues the earlier one.
 *                Each has also saved large records of `filler`, because a small run writes no receipts.
 */

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { startBroker } from '#src/index.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { commandsFor } from '../src/cli/admin/run.js'
import { askAddress } from '../support/cluster-client.js'
import { heartbeatMember } from '../support/heartbeat-member.js'
import { until } from '../support/wait.js'
import { checkContents } from './contents.js'

const CLIENT_METRICS = 16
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

test('the last backup of the whole cluster is restored, with defaults, options and acknowledgements', async () => {
  await using sample = unpack('backup-interrupted')
  await alone.ok(`backup verify ${sample.backups} --all`)
  await using restored = await startBroker({ restore: sample.backups })
  const { ok } = commandsFor(restored)
  assert.equal(await ok('consume payments'), 'first\n')
  assert.match(await ok('configs list --cluster'), /message.max.bytes .* 3000000/)
  assert.match(await ok('configs list --group planned'), /share.auto.offset.reset .* earliest/)
  const resources = [{ resourceType: CLIENT_METRICS, resourceName: 'all', configurationKeys: ['interval.ms'] }]
  const { results } = await askAddress(restored.bootstrapServers, DescribeConfigs, { resources })
  assert.equal(results[0]!.configs[0]!.value, '60000')

  using member = await heartbeatMember(restored.bootstrapServers, 'share', 'jobs')
  await until(member.heartbeat, ({ assigned }) => Boolean(assigned?.length))
  const acquired = await until(member.acquire, ranges => ranges.length > 0)
  assert.deepEqual([acquired[0]!.firstOffset, acquired.at(-1)!.lastOffset], [3, 4])
})

test('the interrupted runs are continued', async () => {
  await using sample = unpack('backup-interrupted')
  await using source = await startBroker({ dataDirectory: sample.dataDirectory })
  assert.equal((await commandsFor(source).json(`backup ${sample.backups} --keep 1ms`)).addedBytes, 0)
  await using restored = await startBroker({ restore: sample.backups })
  assert.equal(await commandsFor(restored).ok('consume payments'), 'first\nsecond\nthird\n')
})
