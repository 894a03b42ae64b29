/** Mistakes with which nodes start at the wrong time, or with the wrong options. */
import { SimDisk } from '../../support/disks/sim-disk.js'
import { Violation } from '../checkers/history.js'
import type { SimNode } from '../node.js'
import type { Operator } from './operator.js'

/** Stops all nodes, at once or one by one, and starts them in any order. So the first may have the oldest logs. */
export async function anyOrder(operator: Operator): Promise<void> {
  const { nodes } = operator.world
  for (const some of operator.tossCoin() ? [nodes] : operator.shuffle(nodes).map(node => [node])) {
    await operator.stop(some)
    await operator.pause(0, 1000)
  }
  await operator.start(nodes)
}

/** A new machine starts with the node id of a running node. It must not take its place. */
export async function duplicateId(operator: Operator): Promise<void> {
  const node = operator.random.pick(operator.world.nodes)
  const twin = node.standIn(new SimDisk(), 'twin')
  const refusal = await operator.tryStart(twin, 100)
  if (refusal !== null) await operator.startEmpty(twin)
  await operator.pause(4000)
  if (twin.state === 'up') throw new Violation(`harmful steps are refused: two processes serve as node ${node.id}`)
  await operator.stop([twin])
}

/** All nodes stop, and their files get other ports for the controllers. */
export async function newAddresses(operator: Operator): Promise<void> {
  const { nodes, plan } = operator.world
  // A change of the voters makes a static quorum dynamic, which then stores the addresses.
  if (plan.nodes > 1 && operator.tossCoin()) {
    await operator.commands.removeVoter(operator.pickControllers()[0])
    await operator.repair()
  }
  await operator.stop(nodes)
  for (const node of nodes) {
    node.configure(new Map([...node.properties].map(([name, value]) => [name, value.replaceAll(':9093', ':9193')])))
  }
  await operator.start(nodes)
}

/** The followers of the quorum advertise a port at which nobody listens. The operator notices when the leader stops. */
export async function wrongAddresses(operator: Operator): Promise<void> {
  const controllers = operator.pickControllers()
  const isLeader = ({ id, broker }: SimNode) => broker?.activeControllerId === id
  const correct = controllers.map(node => node.properties)
  for (const node of controllers.filter(one => !isLeader(one))) {
    await operator.stop([node])
    const advertised = node.properties.get('listeners')!.replace(':9093', ':9999')
    node.configure(new Map([...node.properties, ['advertised.listeners', advertised]]))
    await operator.tryStart(node, 1500)
  }
  await operator.stop(controllers.filter(isLeader))
  await operator.pause(100, 2000)
  await operator.stop(controllers, true)
  for (const [index, node] of controllers.entries()) node.configure(correct[index]!)
  await operator.start(controllers)
}

/**
 * Stops one node, and then cuts the power of the other nodes and restarts them. If the first node stopped long before
 * the power failure, the restarted nodes must accept writes without it.
 */
export async function longAbsence(operator: Operator): Promise<void> {
  const { nodes, truth } = operator.world
  const [absent, second, third] = operator.pickControllers()
  const others = nodes.filter(node => node !== absent)
  await operator.createProbe(operator.shuffle(operator.tossCoin() ? [absent, second!] : [absent, second!, third!]))
  await operator.stop([absent])
  await operator.waitUntil('a node is fenced', () => truth.image.cluster.broker(absent.id)!.fenced)
  const isLong = operator.tossCoin()
  await (isLong ? operator.pause(5000) : operator.pause(0, 1000, 1500))
  await operator.writeProbe()

  for (const node of others) {
    node.isHeld = true
    node.powerOff()
  }
  await operator.start(others)
  await (isLong ? operator.writeProbe() : operator.pause(8000))
  await operator.start([absent])
}
