import assert from 'node:assert/strict'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import type { TestNode } from '../../harness/node.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import type { Tools } from '../suites/tools/tools.js'
import { votersIn } from '../suites/tools/tools.js'
import { type MixedCluster, SETTLE_MS } from './mixed-cluster.js'
import { directoryIdOf } from './node.js'

const TOPIC_RESOURCE = 2
const SET = 0
/** This many changes are enough for a new snapshot. */
const CHANGES = 60
/** The response to the last fetch of a frozen follower may contain some of these changes, but never the last one. */
const UNSEEN_CHANGES = 4

/**
 * Makes sure that the leader of the metadata quorum is a node for which `isRight` returns true, and returns it. If
 * necessary, stops the current leader, and starts it again after the election.
 */
export async function moveQuorumLeader(
  cluster: MixedCluster,
  isRight: (leader: TestNode) => boolean,
): Promise<TestNode> {
  const leader = await cluster.quorumLeader()
  if (isRight(leader)) return leader
  const others = cluster.controllers.filter(node => node.isRunning && node !== leader)
  const wrong = others.filter(node => !isRight(node))
  assert.ok(wrong.length < others.length, 'no controller but the leader is right to lead')
  await (wrong.length === 0 ? leader.stop() : killWithout(leader, wrong))
  const next = await cluster.quorumLeader()
  assert.ok(isRight(next), `${next.name} leads the quorum after ${leader.name}`)
  await leader.start()
  return next
}

/**
 * Freezes some voters, commits records without them, and kills the leader. The remaining voters refuse to vote for the
 * frozen ones, whose logs are behind, and get their votes.
 */
async function killWithout(leader: TestNode, behind: readonly TestNode[]): Promise<void> {
  // Send the changes directly to the leader. A broker could forward them to an old leader, which may be frozen.
  const commit = (count: number) => changeRetention(leader.controllerAddress, count)
  // The leader of the quorum becomes the active controller a moment later.
  await eventually(() => commit(1), SETTLE_MS)
  for (const node of behind) node.freeze()
  try {
    await commit(UNSEEN_CHANGES)
    await leader.kill()
  } finally {
    for (const node of behind) node.thaw()
  }
}

/** Changes the configuration of a topic many times, so that all nodes take a snapshot. */
export async function changeMetadata(cluster: MixedCluster): Promise<void> {
  const broker = cluster.brokers.find(node => node.isRunning)
  await changeRetention(broker!.address, CHANGES)
}

/** Commits `count` records to the metadata log, one at a time, through a broker or a controller. */
async function changeRetention(address: string, count: number): Promise<void> {
  for (let change = 0; change < count; change++) {
    const configs = [{ name: 'retention.ms', configOperation: SET, value: String(1_000_000_000 + change) }]
    const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: 'placed', configs }]
    const response = await askAddress(address, IncrementalAlterConfigs, { resources, validateOnly: false })
    assert.equal(response.responses[0]?.errorCode, 0, JSON.stringify(response))
  }
}

/**
 * In a dynamic quorum, a controller with a new directory is a new voter. So remove the old voter and add the new one.
 */
export async function replaceVoter(tools: Tools, cluster: MixedCluster, node: TestNode): Promise<void> {
  const { quorum } = cluster.plan
  if (quorum.kind === 'static' || !quorum.voters.includes(node.id)) return
  const gone = ['--controller-id', String(node.id), '--controller-directory-id', directoryIdOf(node.id)]
  await tools.succeed('metadata-quorum', ['remove-controller', ...gone])
  await eventually(async () => {
    await tools.succeed('metadata-quorum', ['--command-config', node.file, 'add-controller'])
  }, SETTLE_MS)
  const status = await tools.succeed('metadata-quorum', ['describe', '--status'])
  const now = votersIn(status).find(({ id }) => id === node.id)
  assert.ok(now !== undefined && now.directoryId !== directoryIdOf(node.id), status)
}
