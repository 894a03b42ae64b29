import assert from 'node:assert/strict'
import type { TestNode } from '../../harness/node.js'
import { describeEnd } from '../../harness/process.js'
import { BALANCE, balance } from './balance.js'
import { partitionsOf } from './metadata-log.js'
import { copiesSince, expectHalfway, RunningCommand } from './moves.js'
import type { Site } from './site.js'
import { rackViolations } from './spread.js'
import { expectVoters } from './upgrade.js'

const THROTTLED = ['--yes', '--throttle', 4 * 1024 * 1024, '--parallel', 6]

async function expectEmpty(site: Site, { id }: TestNode): Promise<void> {
  const partitions = partitionsOf((await site.metadata()).image)
  assert.deepEqual(
    partitions.filter(({ replicas }) => replicas.includes(id)),
    [],
  )
}

export async function drainAndReturn(site: Site, node: TestNode): Promise<void> {
  await site.ottla('cluster', 'drain', node.id, '--yes')
  await expectEmpty(site, node)
  assert.deepEqual(await rackViolations(site), [])
  await site.ottla(...BALANCE, '--yes')
  await expectEmpty(site, node)
  await site.ottla('cluster', 'uncordon', node.id, '--yes')
  await balance(site)
}

export async function addVoter(site: Site, node: TestNode): Promise<void> {
  const voters = (await site.voters()).map(({ id }) => id)
  await site.ottla('cluster', 'add-voter', node.id, '--yes')
  await expectVoters(site, [...voters, node.id])
}

/** Removes a running node, and stops it. */
export async function remove(site: Site, node: TestNode): Promise<void> {
  const voters = (await site.voters()).map(({ id }) => id).filter(id => id !== node.id)
  await site.ottla('cluster', 'remove', node.id, '--yes')
  // An unregistered broker of Kafka waits five minutes for a controller that allows it to stop.
  await (node.kind === 'kafka' ? node.kill() : node.stop())
  await expectEmpty(site, node)
  await expectVoters(site, voters)
  await expectRegistered(site)
}

/** Throws unless exactly the running nodes are registered as brokers. */
export async function expectRegistered(site: Site): Promise<void> {
  const { brokers } = (await site.metadata()).image.cluster
  assert.deepEqual(
    [...brokers.keys()].sort(),
    site.running.map(({ id }) => id),
  )
}

/** Removes a node. The active controller, which also has replicas, is killed halfway and started again. */
export async function removeWithKill(site: Site, node: TestNode): Promise<string> {
  const { end } = await site.metadata()
  const controller = await site.cluster.quorumLeader()
  const command = new RunningCommand(site, ['cluster', 'remove', node.id, ...THROTTLED])
  await command.untilHalfway(end)
  await controller.kill()
  const killedAt = Date.now()
  await site.cluster.quorumLeader()
  await controller.start()
  const finished = await command.ended
  assert.equal(finished.code, 0, `the command outlasts the controller, but it ${describeEnd(finished)}`)
  await remove(site, node)
  return `node ${controller.id} killed with ${expectHalfway(copiesSince(await site.metadata(), end), killedAt)}`
}
