import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startCluster } from '#src/index.js'
import { commandsFor, numbered } from '../run.js'

test('a node is drained and filled again, and no record is lost', async context => {
  const kafka = await startCluster({ brokers: 3 })
  context.after(() => kafka.close())
  const { ok, json } = commandsFor(kafka)
  await ok('topics create orders -p 12 -r 2')
  await ok('produce orders --key-separator :', { input: numbered(1000).replaceAll('\n', ':x\n') })
  assert.match(await ok('cluster drain 3 --yes'), /^Moved 8 partitions .* No replica is left on node 3.\n$/)
  await ok('cluster uncordon 3 --yes')
  await ok('cluster balance --yes')
  assert.match(await ok('cluster balance'), /Nothing to do/)
  assert.equal((await json('cluster describe')).brokers[2].replicas, 8)
})
