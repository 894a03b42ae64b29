import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ConfigListing } from '#src/services/console/api/configs/types.js'
import type { GroupListing } from '#src/services/console/api/groups/types.js'
import type { BrokerListing, MoveListing, MovePlan, Quorum } from '#src/services/console/api/nodes/types.js'
import { startClusterFor } from '../../../../../support/system/started-nodes.js'
import { eventually } from '../../../../../support/wait.js'
import { callerOf, logIn, startGuarded } from '../callers.js'

const guarded = await startGuarded([{ allow: 'describe', topic: 'jobs' }])

test('the routes follow a cluster that loses a node, moves partitions, recovers, and loses its quorum', async context => {
  const kafka = await startClusterFor(context, { brokers: 3, console: true })
  await kafka.createTopics({
    jobs: { partitions: 3, replicationFactor: 3 },
    single: { partitions: 1, replicationFactor: 1 },
  })
  await kafka.produce('single', [{ value: 'x' }])
  const own = kafka.nodes.find(({ nodeId }) => nodeId === kafka.activeControllerId)!
  const others = kafka.nodes.filter(node => node !== own)
  const lost = others[0]!
  const { ok, fails } = callerOf(own.consoleUrl!)
  const becomes = (read: () => Promise<unknown>, expected: unknown) =>
    eventually(async () => assert.deepEqual(await read(), expected), 60_000)
  const listing = () => ok<BrokerListing>('nodes/brokers')
  const lostBroker = async () => {
    const { state, leaders, replicas, outOfSync, disks } = (await listing()).brokers[lost.nodeId - 1]!
    return [state, leaders, replicas, outOfSync, disks?.length]
  }
  const moves = async () => (await ok<MoveListing>('nodes/reassignments')).moves
  const toOwn = { topic: 'single', brokers: [own.nodeId] }
  const preview = () => ok<MovePlan>('nodes/reassignments/preview', toOwn)
  const isAtOwn = () => becomes(async () => (await preview()).partitions[0]!.previous, [own.nodeId])

  await fails(400, /needs 3 brokers/, 'nodes/reassignments/preview', { ...toOwn, topic: 'jobs' })
  await ok('nodes/reassignments', await preview())
  await isAtOwn()
  await becomes(lostBroker, ['up', 1, 3, 0, 1])
  const fault = kafka.fault({ nodeId: lost.nodeId, disconnect: true })
  await becomes(lostBroker, ['unreachable', 1, 3, 0, undefined])
  await becomes(async () => (await ok<GroupListing>('groups')).gaps, [`Node ${lost.nodeId} does not respond.`])
  await eventually(async () => assert.ok((await ok<ConfigListing>('configs?type=cluster')).options.length > 0), 60_000)
  assert.deepEqual([await ok('access/users'), await ok('access/quotas')], [[], []])
  fault.remove()
  await lost.stop()
  await becomes(lostBroker, ['fenced', 0, 3, 3, undefined])

  const single = { topic: 'single', partition: 0 }
  const stuck = { ...single, previous: [own.nodeId], replicas: [lost.nodeId, others[1]!.nodeId] }
  await fails(400, /INVALID_REPLICA_ASSIGNMENT/, 'nodes/reassignments', { partitions: [{ ...stuck, replicas: [9] }] })
  await fails(409, /have changed/, 'nodes/reassignments', { partitions: [{ ...stuck, previous: [9] }] })
  await ok('nodes/reassignments', { partitions: [stuck] })
  await becomes(
    async () => (await moves()).map(one => [one.waitingFor, one.copiedBytes, one.totalBytes]),
    [[[lost.nodeId], 69, 138]],
  )
  await fails(409, /moving already/, 'nodes/reassignments/preview', toOwn)
  await becomes(async () => (await ok<Quorum>('nodes/quorum')).nodes[lost.nodeId - 1]!.lag! > 0, true)
  await fails(400, /Changed 1 of 2 partitions. jobs-0: NO_REASSIGNMENT/, 'nodes/reassignments/cancel', {
    partitions: [single, { topic: 'jobs', partition: 0 }],
  })
  await isAtOwn()

  await lost.start()
  await becomes(async () => (await listing()).electable, 1)
  assert.deepEqual(await ok('nodes/elect-leaders', {}), { elected: 1 })
  await becomes(lostBroker, ['up', 1, 3, 0, 1])

  for (const node of others) node.kill()
  await eventually(() => fails(503, /No active controller/, 'nodes/quorum'), 60_000)
  await becomes(
    async () => (await listing()).brokers.map(({ state }) => state).sort(),
    ['unreachable', 'unreachable', 'up'],
  )
})

test('without a permission on the cluster, a user sees only the brokers', async () => {
  const { kafka, guest } = guarded
  await kafka.createTopics({ jobs: 1 })
  const { brokers, gaps } = await guest.ok<BrokerListing>('nodes/brokers')
  assert.deepEqual([brokers[0]!.state, brokers[0]!.disks], ['up', null])
  assert.match(gaps.join(), /permission Describe/)
  const partition = { topic: 'jobs', partition: 0 }
  await guest.fails(403, /CLUSTER_AUTH/, 'nodes/quorum')
  await guest.fails(403, /CLUSTER_AUTH/, 'nodes/reassignments')
  await guest.fails(403, /CLUSTER_AUTH/, 'nodes/reassignments', {
    partitions: [{ ...partition, previous: [1], replicas: [1] }],
  })
  await guest.fails(403, /CLUSTER_AUTH/, 'nodes/reassignments/cancel', { partitions: [partition] })
})

test('an election needs the permission Alter on the cluster', async context => {
  const password = 'secret'
  const kafka = await startClusterFor(context, {
    brokers: 2,
    console: true,
    users: { admin: password, guest: password },
    superUsers: ['admin'],
    acls: [{ user: 'guest', allow: 'describe', topic: 'jobs' }],
  })
  await kafka.createTopics({ jobs: { partitions: 1, replicationFactor: 2 } })
  const admin = await logIn(kafka.consoleUrl!, 'admin', password)
  const guest = await logIn(kafka.consoleUrl!, 'guest', password)
  const plan = await admin.ok<MovePlan>('nodes/reassignments/preview', { topic: 'jobs', brokers: [1, 2] })
  const partitions = plan.partitions.map(one => ({ ...one, replicas: [...one.previous].reverse() }))
  await admin.ok('nodes/reassignments', { partitions })
  await eventually(async () => assert.equal((await guest.ok<BrokerListing>('nodes/brokers')).electable, 1), 60_000)
  await guest.fails(403, /CLUSTER_AUTH/, 'nodes/elect-leaders', {})
  assert.deepEqual(await admin.ok('nodes/elect-leaders', {}), { elected: 1 })
})
