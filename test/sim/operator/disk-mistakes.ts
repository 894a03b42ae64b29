/** Mistakes with which a node starts on the wrong disk. */
import { SimDisk } from '../../support/disks/sim-disk.js'
import { Violation } from '../checkers/history.js'
import { copyDisk, listFiles } from '../disk-files.js'
import type { SimNode } from '../node.js'
import type { Operator } from './operator.js'

/**
 * Kills one node or all of them, and returns the others that were killed. Raft needs a majority that remembers each
 * committed record, so this waits until the node has no metadata that another voter lacks.
 */
async function killOneOrAll(operator: Operator, node: SimNode): Promise<SimNode[]> {
  const others = operator.tossCoin() ? operator.world.nodes.filter(other => other !== node) : []
  await operator.waitForEqualMetadata()
  await operator.stop([node, ...others], true)
  return others
}

/** Starts a node on an empty disk before, among or after the others. */
async function startEmptyAmong(operator: Operator, node: SimNode, others: readonly SimNode[]): Promise<void> {
  await Promise.all([operator.start(others), operator.pause(0, 1000, 5000).then(() => operator.startEmpty(node))])
}

export async function emptyDisk(operator: Operator): Promise<void> {
  const [node, second] = operator.pickControllers()
  await operator.createProbe(operator.tossCoin() ? [node] : [node, second!])
  const others = await killOneOrAll(operator, node)
  node.replaceDisk(new SimDisk())
  await startEmptyAmong(operator, node, others)
}

/** A node joins without its volume, which has the only replica of a partition. Later the volume is mounted. */
export async function unmountedDisk(operator: Operator): Promise<void> {
  const [node] = operator.pickControllers()
  await operator.createProbe([node])
  const others = await killOneOrAll(operator, node)
  const volume = node.unmountDisk()
  await startEmptyAmong(operator, node, others)
  await operator.waitUntil('all nodes run', () => operator.world.nodes.every(({ state }) => state === 'up'))
  await operator.pause(100, 3000)
  await operator.waitForEqualMetadata()
  await operator.stop([node], true)
  node.replaceDisk(volume)
  await operator.start([node])
}

/** Most voters start without their volumes, and may found a cluster. The other nodes must not adopt its metadata. */
export async function unmountedMajority(operator: Operator): Promise<void> {
  const { world } = operator
  const majority = operator.pickControllers().slice(0, Math.floor(world.plan.nodes / 2) + 1)
  const others = world.nodes.filter(node => !majority.includes(node))
  await operator.stop(world.nodes)
  const standIns = majority.map(node => node.standIn(new SimDisk()))
  // What the new cluster tells its clients says nothing about the records of the old one.
  world.network.admitOnly(world.nodes.map(({ hostName }) => hostName))
  await Promise.all(standIns.map(node => operator.tryStart(node, 4000)))
  await Promise.all(others.map(node => operator.tryStart(node, 5000).then(() => operator.stop([node], true))))
  await operator.stop(standIns)
  world.network.admitOnly(null)
  await operator.start(world.nodes)
}

/** A node returns to a snapshot of its disk, which was taken while it ran or after a clean stop. */
export async function oldDisk(operator: Operator): Promise<void> {
  const [node, second] = operator.pickControllers()
  await operator.createProbe([node, second!])
  if (operator.tossCoin()) await operator.stop([node], false)
  const copy = copyDisk(node.disk)
  await operator.start([node])
  await operator.repair()
  await operator.writeProbe()
  const others = await killOneOrAll(operator, node)
  node.replaceDisk(copy)
  await operator.start([node, ...others])
}

/** Two nodes get each other's disks. Both must refuse them, and leave them as they are. */
export async function swappedDisks(operator: Operator): Promise<void> {
  const pair = operator.pickControllers().slice(0, 2)
  await operator.waitUntil('both nodes are formatted', () => pair.every(node => node.directoryId !== ''))
  await operator.stop(pair)
  for (const [index, node] of pair.entries()) {
    const owner = pair[1 - index]!
    const standIn = node.standIn(copyDisk(owner.disk))
    const before = new Map(listFiles(standIn.disk))
    const refusal = await operator.tryStart(standIn, 3000)
    const after = new Map(listFiles(standIn.disk))
    const changed = [...before].find(([path, bytes]) => path.endsWith('.log') && !after.get(path)?.equals(bytes))
    if (refusal !== null && changed === undefined) continue
    const deed = changed === undefined ? 'runs' : `changes ${changed[0]}`
    throw new Violation(`harmful steps are refused: node ${node.id} ${deed} on the disk of node ${owner.id}`)
  }
  await operator.start(pair)
}
