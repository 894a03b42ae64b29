import assert from 'node:assert/strict'
import { check } from '../../harness/checks.js'
import type { TestNode } from '../../harness/node.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from '../mixed/mixed-cluster.js'
import { rows, votersIn } from '../suites/tools/tools.js'
import type { ToolCluster } from './checks.js'

/** Checks metadata-quorum: describe, add-controller and remove-controller. */
export async function quorumChecks(checks: ToolCluster): Promise<void> {
  await check(checks, 'metadata-quorum: describe, through brokers and controllers', () => describe(checks))
  await check(checks, 'metadata-quorum: add-controller adds a fourth voter', () => add(checks))
  await check(checks, 'metadata-quorum: remove-controller removes a follower', () =>
    remove(checks, checks.cluster.node(4)),
  )
  await check(checks, 'metadata-quorum: remove-controller removes the leader, and add-controller adds it again', () =>
    removeLeader(checks),
  )
}

async function voters({ controllerTools, tools }: ToolCluster) {
  const atController = votersIn(await controllerTools().succeed('metadata-quorum', ['describe', '--status']))
  assert.deepEqual(votersIn(await tools().succeed('metadata-quorum', ['describe', '--status'])), atController)
  return atController.toSorted((a, b) => a.id - b.id)
}

async function describe(checks: ToolCluster): Promise<void> {
  const { cluster, tools, controllerTools } = checks
  const leader = await cluster.quorumLeader()
  for (const through of [tools, controllerTools]) {
    const status = await through().succeed('metadata-quorum', ['describe', '--status'])
    assert.match(status, new RegExp(`^LeaderId:\\s+${leader.id}$`, 'm'))
    assert.match(status, /^MaxFollowerLag:\s+\d+$/m)
    assert.match(status, /^MaxFollowerLagTimeMs:\s+\d+$/m)
    const replication = await through().succeed('metadata-quorum', ['describe', '--replication', '--human-readable'])
    assert.match(replication, /ms ago/)
    const [, ...members] = rows(replication)
    assert.deepEqual(members.map(row => row.at(-1)).sort(), ['Follower', 'Follower', 'Leader'], replication)
  }
  const three = [1, 2, 3].map(id => cluster.node(id))
  const expected = three.map(node => ({
    id: node.id,
    directoryId: node.readMeta('directory.id'),
    endpoints: [`CONTROLLER://${node.controllerAddress}`],
  }))
  assert.deepEqual(await voters(checks), expected)
}

async function add(checks: ToolCluster): Promise<void> {
  const { cluster, tools } = checks
  const node = cluster.node(4)
  await node.start()
  await eventually(async () => {
    const replication = await tools().succeed('metadata-quorum', ['describe', '--replication'])
    assert.match(replication, /^4\s.*Observer\s*$/m)
  }, SETTLE_MS)
  await addController(checks, node)
  const found = (await voters(checks)).find(({ id }) => id === 4)
  assert.deepEqual(found, {
    id: 4,
    directoryId: node.readMeta('directory.id'),
    endpoints: [`CONTROLLER://${node.controllerAddress}`],
  })
  const again = ['--command-config', node.file, 'add-controller']
  await tools().fail('metadata-quorum', again, /DuplicateVoter|already/)
}

/** Adds a controller to the voters. The leader refuses until the new one has caught up. */
async function addController({ controllerTools }: ToolCluster, node: TestNode): Promise<void> {
  await eventually(async () => {
    await controllerTools().succeed('metadata-quorum', ['--command-config', node.file, 'add-controller'])
  }, SETTLE_MS)
}

async function remove(checks: ToolCluster, node: TestNode): Promise<void> {
  const { tools } = checks
  const flags = ['--controller-id', String(node.id), '--controller-directory-id']
  await tools().fail('metadata-quorum', ['remove-controller', ...flags, 'AAAAAAAAAAAAAAAAAAAAZQ'], /VoterNotFound|not/)
  await tools().succeed('metadata-quorum', ['remove-controller', ...flags, node.readMeta('directory.id')])
  await eventually(async () => {
    const left = (await voters(checks)).map(({ id }) => id)
    assert.ok(!left.includes(node.id), `voters ${left}`)
  }, SETTLE_MS)
}

async function removeLeader(checks: ToolCluster): Promise<void> {
  const { cluster, tools } = checks
  await cluster.node(4).stop()
  const node = await cluster.quorumLeader()
  await remove(checks, node)
  await eventually(async () => assert.notEqual((await cluster.quorumLeader()).id, node.id), SETTLE_MS)
  await addController(checks, node)
  assert.deepEqual(
    (await voters(checks)).map(({ id }) => id),
    [1, 2, 3],
  )
  await tools().succeed('topics', ['--create', '--topic', 'after', '--partitions', '3', '--replication-factor', '3'])
  await cluster.untilInSync(['after'], 3)
}
