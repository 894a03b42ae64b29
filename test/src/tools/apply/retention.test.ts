/** What `apply` must know about a cluster whose nodes differ, fail or move replicas. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { reassign } from '#src/kafka-client/admin/reassignments.js'
import { claimValue, RATE_OPTIONS } from '#src/planner/throttles.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { produceBatch } from '../../../support/clients/partition-requests.js'
import { peerFor } from '../../../support/cluster-client.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { batchOf } from '../../handlers/replica-support.js'

const OLD = { value: 'x', timestamp: Date.now() - 3 * 86_400_000 }

/**
 * Starts three nodes, and a fourth that keeps records for one day. Each topic has one partition with these replicas.
 */
async function clusterWith(t: TestContext, replicas: Record<string, number[]>) {
  const cluster = await startClusterFor(t)
  const fourth = await cluster.addNode({ options: { 'log.retention.hours': 24 } })
  const client = await clientFor(t, cluster.nodes[0]!.bootstrapServers!)
  const topics = Object.entries(replicas).map(([name, brokerIds]) => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds }],
    configs: [{ name: 'retention.ms', value: '-1' }],
  }))
  await client.toController('topics', CreateTopics, { topics, timeoutMs: 30_000 }, response => response.topics)
  const folder = scratchFolder(t)
  const commands = commandsFor(cluster.nodes[0] as { bootstrapServers: string })
  const apply = (text: string, flags: string) => commands.run(`apply ${writeInto(folder, 'f.yaml', text)} ${flags}`)
  return { cluster, fourth, client, apply, ...commands }
}

test('a pruned config is judged by the default of each broker that has a replica', async t => {
  const { cluster, fourth, apply } = await clusterWith(t, { near: [1, 2], far: [1, 4] })
  for (const topic of ['near', 'far']) await cluster.produce(topic, [OLD])
  const plan = async () => (await apply("owns: { topics: '*' }\ntopics: [near, far]", '--prune -y')).stderr
  assert.match(await plan(), /add --allow-data-loss far$/m)
  assert.match((await apply('owns: { topics: far }\ntopics: [far]', '--prune -y')).stdout, /DATA LOSS\. On node 4: /)
  await fourth.stop()
  assert.match(await plan(), /add --allow-data-loss far$/m)
})

test('records above the high watermark count', async t => {
  const { cluster, fourth, apply, ok } = await clusterWith(t, { t: [1, 4] })
  await ok('configs set --topic t min.insync.replicas=2 --yes')
  await fourth.stop()
  const peer = await peerFor(t, cluster.nodes[0]!.bootstrapServers!)
  assert.equal((await produceBatch(peer, ['t', 0], batchOf(['x'], OLD), { acks: 1 })).errorCode, 0)
  assert.equal(await ok('consume t'), '')
  const shorter = await apply('topics: { t: { config: { retention.ms: 1d } } }', '-y')
  assert.match(shorter.stdout, /DATA LOSS.*up to 1 record/)
  assert.match((await apply('owns: { topics: t }\ntopics: {}', '--prune -y')).stdout, /DATA LOSS\. Deletes 1 record/)
})

test('during a move, no partition is added, and the throttle is neither exported nor pruned', async t => {
  const { fourth, client, apply, ok, fails } = await clusterWith(t, { t: [1, 2] })
  await fourth.stop()
  await ok(`configs set --cluster ${RATE_OPTIONS[0]}=${claimValue(1)} --yes`)
  await reassign(client, [{ topic: 't', partition: 0, replicas: [1, 4] }])
  await eventually(async () => assert.match(await ok('topics describe t'), /1,4,2/))
  assert.match((await apply('topics: { t: 2 }', '-y')).stderr, /is being reassigned/)
  await fails('topics alter t --partitions 2 -y', 1, /is being reassigned/)
  assert.doesNotMatch(await ok('export --only config'), /bytes\.per\.second/)
  await ok('configs set --cluster min.insync.replicas=2 --yes')
  assert.match((await apply("owns: { config: '*' }\nconfig: {}", '--prune -y')).stdout, /No changes/)
})
