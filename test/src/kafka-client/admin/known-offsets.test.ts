import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { commandsFor } from '../../cli/admin/run.js'

test('topics are described while the metadata still names dead leaders', async context => {
  const kafka = await startClusterFor(context, { brokers: 3 })
  const [survivor, ...others] = kafka.nodes
  const { ok, run } = commandsFor(survivor!)
  await ok('topics create orders -p 3 -r 3')
  for (const node of others) node.kill()
  const { status, stdout, stderr } = await run('topics describe orders --json')
  assert.equal(status, 0, stderr)
  assert.match(stderr, /no leader tells the offsets of orders-\d/)
  for (const { leader, end } of JSON.parse(stdout)[0].partitions) {
    assert.equal(end, leader === survivor!.nodeId ? 0 : null)
  }
})
