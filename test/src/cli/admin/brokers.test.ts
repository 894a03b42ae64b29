import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor, numbered } from './run.js'

test('the commands show how a cluster loses a node and recovers', async context => {
  const kafka = await startClusterFor(context, { brokers: 3 })
  const { ok, fails, json } = commandsFor(kafka)
  const shows = (line: string, pattern: RegExp) => eventually(async () => assert.match(await ok(line), pattern), 60_000)
  await ok('topics create safe -p 3 -r 3 -c min.insync.replicas=2')
  await ok('topics create strict -p 1 -r 3 -c min.insync.replicas=3')
  await ok('topics create single -p 3 -r 1')
  const input = numbered(100).replaceAll('\n', ':x\n')
  await ok('produce safe --key-separator :', { input })
  assert.deepEqual((await ok('cluster quorum')).match(/leader|follower/g)?.sort(), ['follower', 'follower', 'leader'])
  assert.equal((await json('cluster log-dirs')).length, 3)

  const node = kafka.nodes.find(({ nodeId }) => nodeId !== kafka.activeControllerId)!
  await node.stop()
  await shows('cluster describe', /7 partitions: 1 offline, 1 under-min-isr, 3 under-replicated\n.* down +0 +5 /s)
  assert.match(await ok('topics'), /safe.*under-replicated\nsingle.*offline\nstrict.*under-min-isr/)
  assert.match(await ok('topics describe single --unhealthy'), /HEALTH\n.* - +- +offline\n$/)
  await fails('cluster elect-leaders safe', 1, /PREFERRED_LEADER_NOT_AVAILABLE/)
  await eventually(async () => {
    assert.deepEqual((await ok('consume safe --key-separator :')).split('\n').sort(), input.split('\n').sort())
  }, 60_000)

  const { partition, leader } = (await json('topics describe single'))[0].partitions.find(
    (one: { health: string }) => one.health === 'ok',
  )
  const topics = [{ name: 'single', partitions: [{ partitionIndex: partition, replicas: [node.nodeId] }] }]
  await askAddress(kafka.nodes[leader - 1]!.bootstrapServers, AlterPartitionReassignments, { topics })
  await shows(
    'cluster reassignments',
    new RegExp(`single +${partition} +\\d,\\d +${node.nodeId} +${leader} +0 B of 0 B\n`),
  )
  const [waited] = await Promise.all([ok('cluster reassignments --wait'), node.start()])
  assert.equal(waited, 'No partition is moving.\n')
  await shows('cluster describe', /all healthy/)
  assert.equal((await json('cluster elect-leaders safe'))[0].leader, node.nodeId)
  await shows('cluster elect-leaders safe', /All partitions have their preferred leader/)
})
