/** What several procedures on machines begin or end with. */

import type { Properties, TestNode } from '../../../harness/node.js'
import { freePort } from '../../../harness/ports.js'
import type { Site } from '../site.js'
import type { Operator } from './operator.js'

export const VOTERS = [1, 2, 3]

/** Starts the nodes that `change` has added or changed, with the topic `orders`. */
export async function startCluster(operator: Operator, change?: (site: Site) => unknown): Promise<Operator> {
  const { site } = operator
  await site.install(3, { 'offsets.topic.num.partitions': '3' })
  await change?.(site)
  await site.start()
  await operator.ledger.create('orders', site.nodes.length, 3)
  await operator.waitUntilInSync()
  return operator
}

/** Installs node 4, with the file of node 1 as its model. */
export async function installFourth(site: Site, roles: string, properties: Properties = {}): Promise<TestNode> {
  const node = site.add(4, await freePort(2))
  const controller = roles.includes('controller') ? `,CONTROLLER://${node.controllerAddress}` : ''
  node.configure({
    ...site.node(1).properties,
    'node.id': '4',
    'broker.rack': 'zone-4',
    'process.roles': roles,
    listeners: `PLAINTEXT://${node.address}${controller}`,
    'log.dirs': node.data,
    ...properties,
  })
  return node
}

export function launchVoters(operator: Operator): void {
  operator.launch(...VOTERS)
}

export function checkStop(operator: Operator, id: number, ...flags: string[]): Promise<string> {
  return operator.ottla(`cluster safe-to-stop ${id} --wait ${operator.patienceMs}ms`, ...flags)
}

export function electUnclean(operator: Operator): Promise<void> {
  return operator.confirm('cluster elect-leaders --unclean')
}

export function recoverOnFirst(operator: Operator, ...flags: string[]): Promise<void> {
  return operator.confirm('recover-quorum --lost 2,3', operator.site.node(1).file, ...flags)
}

/** The whole procedure for a lost quorum, for an operator who finds that nodes 2 and 3 have lost the cluster. */
export async function recoverLostQuorum(operator: Operator, ...flags: string[]): Promise<void> {
  await operator.site.kill()
  await recoverOnFirst(operator, ...flags)
  await operator.start(1)
  await operator.start(...operator.site.nodes.map(({ id }) => id).filter(id => !VOTERS.includes(id)))
  await electUnclean(operator)
}
