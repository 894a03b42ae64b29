/** The part `descriptions` of the suite `setups` compares these texts with those of Kafka's tools. */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBrokerFor, startClusterFor } from '../../../../support/system/started-nodes.js'
import { runScript } from './support.js'
import { startTroubledCluster } from './troubled-cluster.js'

const troubled = await startTroubledCluster({ after })
const STRICT = '\tTopic: strict\tPartition: 0\tLeader: 1\tReplicas: 1,3\tIsr: 1\tElr: 3\tLastKnownElr: \n'

async function run(line: string, address = troubled) {
  const [tool, ...words] = line.split(' ')
  const result = await runScript(tool!, ['--bootstrap-server', address, ...words])
  assert.equal(result.code, 0, result.stderr)
  return result
}

test('kafka-topics shows the eligible leader replicas', async () => {
  assert.equal((await run('topics --describe --topic strict')).stdout.replace(/.*\n/, ''), STRICT)
})

test('kafka-topics shows a reassignment, whose new replica is not counted', async () => {
  assert.match(
    (await run('topics --describe --topic moving')).stdout,
    /ReplicationFactor: 2\t.*\n.*\tIsr: 1,2\tAdding Replicas: 3\tRemoving Replicas: 2\tElr: \tLastKnownElr: \n$/,
  )
  assert.equal((await run('topics --describe --exclude-internal --under-replicated-partitions')).stdout, STRICT)
})

test('kafka-topics describes a topic while the cluster has no controller', async context => {
  const cluster = await startClusterFor(context, { brokers: 3, topics: { orders: {} } })
  for (const node of cluster.nodes.slice(1)) await node.kill()
  const { stdout, stderr } = await run('topics --describe --topic orders', cluster.nodes[0]!.bootstrapServers)
  assert.match(stdout, /\tElr: /)
  assert.match(stderr, /reassignments are not shown/)
})

test('kafka-topics describes a topic for a user who may not describe the cluster', async context => {
  const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true }
  const { bootstrapServers } = await startBrokerFor(context, { options, topics: { orders: {} } })
  const allowed = '--operation ClusterAction --operation Alter'
  await run(`acls --add --allow-principal User:ANONYMOUS ${allowed} --cluster`, bootstrapServers)
  await run('acls --add --deny-principal User:ANONYMOUS --operation Describe --cluster --force', bootstrapServers)
  const { stdout, stderr } = await run('topics --describe --topic orders', bootstrapServers)
  assert.match(stdout, /\tElr: \tLastKnownElr: \n$/)
  assert.equal(stderr, '')
})

test('kafka-topics warns of a name that could collide', async () => {
  assert.match((await run('topics --create --topic __consumer_offsets --if-not-exists')).stdout, /^WARNING: .*\n$/)
})

test('kafka-consumer-groups shows the instance ids of static members', async () => {
  for (const group of ['static', 'joining']) {
    const { stdout } = await run(`consumer-groups --describe --group ${group} --members`)
    assert.match(stdout, /CONSUMER-ID +GROUP-INSTANCE-ID HOST.*\n\w+ +\S+ +pod-\d {13}\//)
  }
})

test('kafka-consumer-groups warns of a rebalance, and has no row for a member without partitions', async () => {
  const { stdout, stderr } = await run('consumer-groups --describe --group joining')
  assert.deepEqual({ stdout, stderr }, { stdout: '', stderr: "\nWarning: Consumer group 'joining' is rebalancing.\n" })
})

test('kafka-broker-api-versions lists the APIs that a broker does not serve', async () => {
  assert.match((await run('broker-api-versions')).stdout, /\n\tPushTelemetry\(72\): UNSUPPORTED,\n/)
})
