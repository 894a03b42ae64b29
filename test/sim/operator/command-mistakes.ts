/** Mistakes with commands: they run twice, at the wrong time or against the wrong node. */
import { SimDisk } from '../../support/disks/sim-disk.js'
import { Violation } from '../checkers/history.js'
import { copyDisk } from '../disk-files.js'
import type { SimNode } from '../node.js'
import { type Operator, PROBE_TOPIC } from './operator.js'

/** Runs a command two times: one after the other, or in two terminals at once. */
async function twice(operator: Operator, command: () => Promise<boolean>): Promise<void> {
  const first = command()
  await (operator.tossCoin() ? first : operator.pause(0, 500))
  await Promise.all([first, command()])
}

/** Elects a replica that is behind or empty, although the complete one is only stopped. */
export async function hastyElection(operator: Operator): Promise<void> {
  const { truth, losses } = operator.world
  const [complete, behind] = operator.pickControllers() as [SimNode, SimNode]
  const probe = () => truth.image.topics.partition(PROBE_TOPIC, 0)!
  await operator.createProbe([complete, behind])
  await operator.stop([behind], false)
  await operator.writeProbe()
  await operator.stop([complete])
  await operator.start([behind])
  await operator.waitUntil('a partition has no leader', () => behind.state === 'up' && probe().leader < 0)
  // Without a topic, the command also elects for other partitions that have no leader just now.
  const topics = operator.tossCoin() ? [PROBE_TOPIC] : []
  const accept = (partitions: readonly string[]): void => {
    for (const partition of partitions) losses.accept(partition)
  }
  await operator.waitUntil('the partition has a leader', async () => {
    await twice(operator, () => operator.commands.electUnclean(topics, accept))
    return probe().leader >= 0
  })
  losses.withdrawConsent()
  if (operator.tossCoin()) await operator.writeProbe()
  await operator.start([complete])
}

/** Declares voters lost that still run. */
export async function needlessRecovery(operator: Operator): Promise<void> {
  const [node, ...others] = operator.pickControllers()
  if (operator.random.below(4) > 0) await operator.stop([node])
  await operator.pause(100, 3000)
  if (await operator.commands.recoverQuorum(node, others)) {
    throw new Violation(`harmful steps are refused: recover-quorum succeeds on node ${node.id} while the others run`)
  }
  await operator.start([node])
}

/**
 * Declares voters lost that are only stopped, on a node that is behind. They return, and must keep their records. As
 * their message says, the operator then moves the directories of the recovered node away, and starts them first.
 */
export async function prematureRecovery(operator: Operator): Promise<void> {
  const { world } = operator
  const [node, ...others] = operator.pickControllers()
  await operator.stop([node], false)
  await operator.createProbe(others.slice(0, 2))
  await operator.stop(world.nodes, true)
  const recovered = node.standIn(copyDisk(node.disk))
  if (!(await operator.commands.recoverQuorum(recovered, others))) {
    throw new Violation(`a mistake can be repaired: recover-quorum fails on node ${node.id}`)
  }
  world.network.admitOnly(world.nodes.map(({ hostName }) => hostName))
  await operator.tryStart(recovered, 1000)
  await Promise.all(others.map(other => operator.tryStart(other, 4000).then(() => operator.stop([other], true))))
  await operator.stop([recovered])
  world.network.admitOnly(null)
  node.replaceDisk(new SimDisk())
  await operator.start(world.nodes.filter(other => other !== node))
  await operator.waitUntil('the old voters run', () => others.every(({ state }) => state === 'up'))
  await operator.startEmpty(node)
}

/** All voters but one lose their disks. The operator follows the manual, but recovers twice. */
export async function repeatedRecovery(operator: Operator): Promise<void> {
  const { world, commands } = operator
  const [survivor, ...lost] = operator.pickControllers()
  await operator.waitForEqualMetadata()
  await operator.stop(world.nodes, true)
  for (const node of lost) node.replaceDisk(new SimDisk())
  if (!(await commands.recoverQuorum(survivor, lost))) {
    throw new Violation(`a mistake can be repaired: recover-quorum fails on node ${survivor.id}`)
  }
  await commands.recoverQuorum(survivor, lost)
  world.truth.recovered(survivor, survivor.disk, survivor.config.node.metadataLogDir)
  for (const node of [survivor, ...world.nodes.slice(world.plan.nodes), ...lost]) {
    await (lost.includes(node) ? operator.startEmpty(node) : operator.start([node]))
    await operator.waitUntil(`node ${node.id} runs`, () => node.state === 'up')
  }
}

/** Removes a healthy voter, perhaps instead of one that is down. The rest must still be a quorum. */
export async function wrongVoter(operator: Operator): Promise<void> {
  const { commands } = operator
  const [wrong, meant] = operator.pickControllers() as [SimNode, SimNode]
  if (operator.tossCoin()) await operator.stop([meant])
  await twice(operator, () => commands.removeVoter(wrong))
  expectQuorum(operator, 'remove-voter')
  await operator.start([meant])
  await twice(operator, () => commands.addVoter(wrong))
}

/** Removes a healthy node, perhaps instead of one that is down. If that succeeds, its disk is thrown away. */
export async function wrongNode(operator: Operator): Promise<void> {
  const { commands } = operator
  const [wrong, meant] = operator.pickControllers() as [SimNode, SimNode]
  await operator.createProbe([wrong])
  if (operator.tossCoin()) await operator.stop([meant])
  let isRemoved = false
  const removal = twice(operator, async () => {
    if (await commands.remove(wrong)) isRemoved = true
    return isRemoved
  })
  // A move may wait for the node that is down.
  await Promise.race([removal, operator.pause(5000)])
  await operator.start([meant])
  await operator.waitFor('cluster remove has ended', removal)
  await operator.stop([wrong])
  // The loss of this disk excuses nothing, because the command has promised that the node is no longer needed.
  if (isRemoved) wrong.unmountDisk()
  await operator.startEmpty(wrong)
}

/** Stops every node that safe-to-stop allows, and forgets to start it before the next one. */
export async function forgottenStart(operator: Operator): Promise<void> {
  const { nodes, truth } = operator.world
  for (const node of operator.shuffle(nodes)) {
    if (!(await operator.commands.safeToStop(node))) continue
    await operator.stop([node])
    expectQuorum(operator, 'safe-to-stop')
    for (const { name, partitions } of truth.image.topics.all()) {
      if (partitions.every(({ replicas }) => replicas.length < 3 || replicas.some(id => nodes[id - 1]!.isRunning)))
        continue
      throw new Violation(`harmful steps are refused: safe-to-stop lets all replicas of a partition of ${name} stop`)
    }
  }
  await operator.start(nodes.filter(node => !node.isRunning))
}

function expectQuorum({ world: { nodes, truth } }: Operator, command: string): void {
  const running = nodes.filter(node => node.isRunning && truth.isVoter(node)).length
  if (running > truth.voterCount / 2) return
  throw new Violation(`harmful steps are refused: after ${command}, ${running} of ${truth.voterCount} voters run`)
}
