import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { EmbeddedCluster } from '#src/index.js'
import { withDirectoryIds } from '#src/kafka-client/admin/voters.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'
import { startClusterFor } from '../../../../support/system/started-nodes.js'
import { commandsFor } from '../run.js'

async function votersIn(kafka: EmbeddedCluster): Promise<number[]> {
  const rows: { node: number; role: string }[] = await commandsFor(kafka).json('cluster quorum')
  return rows.filter(({ role }) => role !== 'observer').map(({ node }) => node)
}

test('voters are added, replaced and removed by their ids', async context => {
  const kafka = await startClusterFor(context, { brokers: 3 })
  const { ok, fails, json } = commandsFor(kafka)
  const [, alone] = [await kafka.addNode({ roles: 'broker' }), await kafka.addNode({ roles: 'controller' })]
  await fails('cluster add-voter 4 --yes', 1, /node 4 is only a broker/)
  const plan = await ok('cluster add-voter 5 --dry-run')
  assert.match(plan, new RegExp(`CONTROLLER://${alone.bootstrapControllers}.*\nWarning: 4 voters`))
  for (const api of ['AddRaftVoter', 'RemoveRaftVoter'] as const) kafka.fault({ api, loseResponse: true, times: 1 })
  await ok('cluster add-voter 5 --yes')
  assert.equal(await ok('cluster add-voter 5'), 'Node 5 is a voter already.\n')

  const leader = kafka.activeControllerId
  assert.match(await ok(`cluster remove-voter ${leader} --yes`), /no longer a voter/)
  const voters = [1, 2, 3, 5].filter(id => id !== leader)
  assert.deepEqual(await votersIn(kafka), voters)
  assert.deepEqual(await json(`cluster remove-voter ${leader}`), { node: leader, voters, changed: false })

  const [broken, other] = kafka.nodes.filter(({ nodeId }) => voters.includes(nodeId))
  await broken!.stop()
  await fails(`cluster remove-voter ${other!.nodeId} --yes`, 1, /would have no majority: of 2 voters, node \d is down/)
  broken!.replaceDisk()
  await broken!.start()
  const { replaces, directoryId } = await json(`cluster add-voter ${broken!.nodeId} --yes`)
  assert.ok(replaces !== null && replaces !== directoryId)
  assert.match(
    await ok('cluster quorum --verbose'),
    new RegExp(`${broken!.nodeId} +(follower|leader) .* ${directoryId}`),
  )
})

test('a static quorum becomes dynamic, also when its leader is gone for good', async context => {
  const kafka = await startClusterFor(context, { brokers: 3, hasStaticVoters: true })
  const { ok, fails } = commandsFor(kafka)
  assert.match(await ok('cluster quorum --verbose'), /The quorum is static/)
  const lost = kafka.activeControllerId
  const others = kafka.nodes.filter(({ nodeId }) => nodeId !== lost)
  kafka.nodes[lost - 1]!.kill()
  await fails(`cluster remove-voter ${lost}`, 2, /Make the static quorum dynamic.*add --yes/s)
  await ok(`cluster remove-voter ${lost} --yes`)
  // The files still have the static list.
  await Promise.all(others.map(node => node.stop()))
  await Promise.all(kafka.nodes.map(node => node.start()))
  assert.deepEqual(
    await votersIn(kafka),
    others.map(({ nodeId }) => nodeId),
  )
  await ok(`cluster add-voter ${lost} --yes`)
  assert.deepEqual(await votersIn(kafka), [1, 2, 3])
})

test('an upgrade of kraft.version waits for the voters after an election, and names one that is down', async context => {
  const kafka = await startClusterFor(context, { brokers: 3, hasStaticVoters: true })
  const refusals = [new Failure('not all voters have reported', Status.FAILED, ErrorCode.INVALID_UPDATE_VERSION)]
  const upgrade = async () => (refusals.length > 0 ? Promise.reject(refusals.pop()) : 'upgraded')
  assert.equal(await withDirectoryIds(await clientFor(context, kafka.bootstrapServers), upgrade), 'upgraded')

  const old = kafka.activeControllerId
  await kafka.nodes[old - 1]!.stop()
  await commandsFor(kafka).fails('features upgrade kraft.version=1 --yes', 1, new RegExp(`Start or remove node ${old}`))
})

test('a voter that would join again by itself is not removed while it runs', async context => {
  const kafka = await startClusterFor(context, { brokers: 2, options: { 'controller.quorum.auto.join.enable': true } })
  await commandsFor(kafka).fails('cluster remove-voter 2 --yes', 1, /would make itself a voter again/)
})
