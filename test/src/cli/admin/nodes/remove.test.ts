import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { UnregisterBroker } from '#protocol/messages/unregister-broker.js'
import { UnregisterController } from '#protocol/messages/unregister-controller.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { startClusterFor } from '../../../../support/system/started-nodes.js'
import { eventually } from '../../../../support/wait.js'
import { createTopic, diagnose } from '../../doctor/setups.js'
import { commandsFor, numbered } from '../run.js'

const idsIn = ({ brokers }: { brokers: { broker: number }[] }) => brokers.map(({ broker }) => broker)

test('remove takes the active controller out of a static quorum, through that node', async context => {
  const kafka = await startClusterFor(context, { brokers: 3, hasStaticVoters: true })
  const id = kafka.activeControllerId
  const node = kafka.nodes[id - 1]!
  const { ok, run, fails, json } = commandsFor(node)
  await ok('topics create orders -p 3 -r 3')
  await ok('produce orders', { input: numbered(50) })
  await fails(`cluster remove ${id} --yes`, 1, /nothing was changed/)
  await fails('cluster remove 1 2 3 --yes', 1, /no running broker would be left/)
  await kafka.addNode()
  await ok(`configs set --broker ${id} log.cleaner.backoff.ms=77 --yes`)
  assert.match(await ok(`cluster remove ${id} --dry-run`), /dynamic.*It is the leader.*Unregister node \d/s)
  assert.match(await ok('cluster quorum --verbose'), /is static/)

  const { status, stderr } = await run(`cluster remove ${id} --yes`)
  assert.equal(status, 0, stderr)
  assert.match(stderr, new RegExp(`Stop node ${id} now`))
  assert.doesNotMatch(stderr, /Cannot cordon|registers as a controller|configs, they remain/)
  assert.ok(!idsIn(await json('cluster describe')).includes(id))
  assert.match(await ok(`cluster remove ${id}`), /Nothing to do/)
  assert.equal((await ok('consume orders')).length, numbered(50).length)

  await node.stop()
  const other = kafka.nodes[3]!.bootstrapServers
  const { errorCode } = await askAddress(other, UnregisterController, { controllerId: id })
  assert.equal(errorCode, ErrorCode.CONTROLLER_ID_NOT_REGISTERED)
  await node.start()
  assert.doesNotMatch(await ok(`configs list --broker ${id}`), /cordoned|backoff|throttled/)
})

test('remove replaces the replicas of a lost node, and finishes an interrupted run', async context => {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const { ok, json } = commandsFor(kafka.nodes[0]!)
  const lost = await kafka.addNode()
  await ok('topics create orders -p 2 -r 2')
  const [third] = [await kafka.addNode(), await kafka.addNode()]
  await ok('configs set --broker 2 log.cleaner.backoff.ms=77 --yes')
  lost.kill()
  // An earlier run has ended before it could delete the cordon of node 3.
  await ok('cluster drain 3 --yes')
  await askAddress(kafka.nodes[0]!.bootstrapServers, UnregisterBroker, { brokerId: 3 })
  await third.stop()

  assert.equal((await json('cluster remove 2 3 --yes')).result.moves, 2)
  assert.deepEqual(idsIn(await json('cluster describe')), [1, 4])
  await Promise.all([lost.start(), third.start()])
  for (const id of [2, 3]) assert.doesNotMatch(await ok(`configs list --broker ${id}`), /cordoned|backoff|throttled/)
})

/** Starts a node that is the only voter, and two more brokers. */
async function startThreeBrokers(context: TestContext) {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const [second, third] = [await kafka.addNode(), await kafka.addNode()]
  return { second, third, address: kafka.brokers[0]!, ...commandsFor(kafka.nodes[0]!) }
}

test('two of three brokers leave for good, with the command that the doctor names', async context => {
  const { second, third, address, ok, run, fails, json } = await startThreeBrokers(context)
  await ok('topics create old -p 3 -r 3')
  await createTopic(address, 'strict', [2, 3, 1], 2)
  await ok('produce old', { input: numbered(9) })
  await second.stop()
  await third.stop()
  await ok('topics create new -r 3')

  await fails('cluster remove 2 3 --yes', 1, /nothing was changed.*--lower-replication-factor/s)
  const command = 'cluster remove 2 3 --lower-replication-factor'
  await eventually(async () => {
    const { findings } = await diagnose(address)
    assert.deepEqual(findings.find(({ id }) => id === 'broker-down')?.commands, [`ottla ${command}`])
  })
  const { status, stderr } = await run(`${command} --yes`)
  assert.equal(status, 0, stderr)
  assert.match(stderr, /replication factor of new, old, strict falls to 1/)
  assert.match(stderr, /min.insync.replicas of strict/)

  assert.deepEqual(idsIn(await json('cluster describe')), [1])
  assert.equal((await ok('consume old')).length, numbered(9).length)
  for (const topic of ['old', 'new', 'strict']) await ok(`produce ${topic}`, { input: numbered(1) })
})

test('a lower replication factor never gives up the last copy of a record', async context => {
  const { second, third, address, ok, fails, json } = await startThreeBrokers(context)
  await createTopic(address, 'theirs', [2, 3])
  await ok('produce theirs', { input: numbered(5) })
  await second.stop()
  await third.stop()
  await fails('cluster remove 2 3 --lower-replication-factor --yes', 1, /nothing was changed. theirs-0.*no leader/)

  await third.start()
  await eventually(() => ok('cluster remove 2 3 --lower-replication-factor --yes'))
  assert.deepEqual((await json('topics describe theirs'))[0].partitions[0].replicas, [1])
  assert.equal(await ok('consume theirs'), numbered(5))
})

test('a broker that is down but stays keeps its replicas when the replication factor falls', async context => {
  const { second, third, address, ok, json } = await startThreeBrokers(context)
  await createTopic(address, 'orders', [1, 2, 3])
  await second.stop()
  await third.stop()
  const { moves } = await json('cluster remove 3 --lower-replication-factor --dry-run')
  assert.deepEqual(moves[0].to, [1, 2])
  await second.start()
  await ok('cluster remove 3 --lower-replication-factor --yes')
})

test('a running node gives up its broker, and stays the voter', async context => {
  const { second, address, ok, fails } = await startThreeBrokers(context)
  await createTopic(address, 'orders', [1, 2])
  await ok('produce orders', { input: numbered(5) })
  await fails('cluster remove 1 --yes', 1, /needs a voter.*--keep-voter/)

  const other = commandsFor(second)
  const { status, stderr } = await other.run('cluster remove 1 --keep-voter --yes')
  assert.equal(status, 0, stderr)
  assert.match(stderr, /Restart node 1 with process.roles=controller/)
  assert.deepEqual(idsIn(await other.json('cluster describe')), [2, 3])
  await other.ok('topics create later')
  assert.equal(await other.ok('consume orders'), numbered(5))
})
