/** Three nodes whose reads and writes are fast, while the syncs of some are slow. */

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { LONG_MAX_TEXT } from '#src/config/option.js'
import { demotionIn } from '#src/metadata/demotion.js'
import { StallingCluster } from './stalling-cluster.js'

/** Starts a cluster in which broker 3 leads the topic `t`, and node 1 is the active controller. */
async function begin(t: TestContext, options: Record<string, string> = {}) {
  const cluster = await StallingCluster.start(t, options)
  await cluster.createTopic('t', [[3, 2, 1]])
  assert.equal(await cluster.produce(3, 't'), ErrorCode.NONE)
  const demotedId = () => demotionIn(cluster.nodes[2].broker.parts!.image())?.brokerId ?? null
  return { cluster, two: cluster.nodes[1], demotedId }
}

test('a follower with slow syncs stays demoted while nobody writes, and returns when its syncs are fast', async t => {
  const { cluster, two, demotedId } = await begin(t)
  assert.equal(two.syncProbes, 0)
  two.syncMs = 3000
  assert.equal(await cluster.produce(3, 't', 0, 2900), ErrorCode.NONE)
  two.syncMs = 500
  await cluster.clock.advance(20_000)
  assert.deepEqual([cluster.state('t'), demotedId()], ['3: 1,3', 2])

  two.syncMs = 0
  await cluster.until(() => cluster.state('t') === '3: 1,2,3', 7000)
  const { syncProbes } = two
  await cluster.clock.advance(2000)
  assert.equal(two.syncProbes, syncProbes, 'the probes end with the demotion')
})

test('a demoted broker returns to an idle cluster whose other brokers sync as slowly as it does', async t => {
  const { cluster, two, demotedId } = await begin(t, { 'log.dirs': '/a' })
  two.syncMs = 3000
  await cluster.produce(3, 't')
  assert.equal(demotedId(), 2)
  for (const node of cluster.nodes) node.syncMs = 700
  await cluster.until(() => cluster.state('t') === '3: 1,2,3', 10_000)
})

test('a leader whose sync hangs hands over, and its directory is stalled', async t => {
  const { cluster, two } = await begin(t)
  await cluster.createTopic('led', [[2, 1, 3]])
  await cluster.produce(2, 'led')
  two.syncMs = 3_600_000
  await cluster.produce(2, 'led', 0, 8000)
  await cluster.until(() => cluster.state('led') === '1: 1,3', 1000)
  await cluster.until(() => two.broker.parts!.watches.isAnyStalled, 3000)
})

test('if writes are not synced, slow syncs do not keep a broker demoted', async t => {
  const { cluster, two, demotedId } = await begin(t, { 'log.flush.interval.messages': LONG_MAX_TEXT })
  for (const other of ['node1', 'node3']) cluster.network.cut('node2', other)
  await cluster.until(() => demotedId() === 2, 4000)
  two.syncMs = 1000
  cluster.network.heal()
  await cluster.until(() => demotedId() === null, 10_000)
  assert.equal(two.syncProbes, 0)
})
