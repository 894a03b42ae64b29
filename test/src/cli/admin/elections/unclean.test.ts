import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { mostCompleteFirst } from '#src/kafka-client/admin/unclean-election.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { startClusterFor } from '../../../../support/system/started-nodes.js'
import { eventually } from '../../../../support/wait.js'
import { createTopic } from '../../doctor/setups.js'
import { commandsFor, numbered } from '../run.js'
import { agreeingAfter } from '../transactions/cases.js'
import { checkUncleanElection } from './unclean-case.js'

/** Node 1 is the only voter, and has the groups. */
async function fourNodes(context: TestContext) {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const bootstrapServers = kafka.brokers[0]!
  const { ok } = commandsFor({ bootstrapServers })
  await ok('topics create first')
  await ok('groups reset-offsets first --topic first --to 0 --yes')
  for (let count = 0; count < 3; count++) await kafka.addNode()
  const stop = (id: number) => kafka.nodes[id - 1]!.stop()
  return { bootstrapServers, ids: [2, 3, 4] as const, stop, start: (id: number) => kafka.nodes[id - 1]!.start() }
}

test('an unclean election states its loss, and takes the longest log', async context => {
  await checkUncleanElection(await fourNodes(context))
})

test('a move survives the election, and a replica that returns while the user is asked prevents it', async context => {
  const brokers = await fourNodes(context)
  const { ok, fails, json } = commandsFor(brokers)
  const state = async () => (await json('topics describe moving'))[0].partitions[0]
  const leaveBehind = async (behind: number, last: number) => {
    await eventually(async () => assert.equal((await state()).isr.length, 2))
    await ok('produce moving', { input: numbered(5) })
    await brokers.stop(behind)
    await ok('produce moving', { input: numbered(5) })
    await brokers.stop(last)
    await brokers.start(behind)
    await eventually(async () => assert.match(await ok('cluster elect-leaders --unclean --dry-run'), /ends at \d/))
  }
  await createTopic(brokers.bootstrapServers, 'moving', [2, 3])
  await leaveBehind(2, 3)
  const returns = () => brokers.start(3).then(() => eventually(async () => assert.equal((await state()).leader, 3)))
  await fails('cluster elect-leaders --unclean', 1, /have changed meanwhile/, agreeingAfter(returns))
  assert.equal((await state()).end, 10)

  await leaveBehind(2, 3)
  const topics = [{ name: 'moving', partitions: [{ partitionIndex: 0, replicas: [4] }] }]
  await askAddress(brokers.bootstrapServers, AlterPartitionReassignments, { topics })
  await eventually(async () => assert.match(await ok('cluster elect-leaders --unclean --dry-run'), /node 4 ends at 0/))
  await ok('cluster elect-leaders --unclean --yes')
  await eventually(async () => {
    const { replicas, end } = await state()
    assert.deepEqual([replicas, end], [[4], 15])
  })
})

test('a later epoch counts before a longer log, unless an epoch is not known', () => {
  const orderOf = (...logs: [end: number | null, newestEpoch: number | null][]) =>
    mostCompleteFirst(logs.map(([end, newestEpoch], node) => ({ node, end, newestEpoch, newestTimestamp: 0 }))).map(
      ({ node }) => node,
    )
  assert.deepEqual(orderOf([null, null], [0, null], [50, 1], [40, 2], [40, 2]), [3, 4, 2, 1, 0])
  assert.deepEqual(orderOf([40, 2], [50, null]), [1, 0])
})
