import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { UnregisterBroker } from '#protocol/messages/unregister-broker.js'
import { UnregisterController } from '#protocol/messages/unregister-controller.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { startClusterFor } from '../../../../support/system/started-nodes.js'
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
