import type { SuiteContext } from '../../harness/checks.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { combinedNodes } from '../mixed/node.js'
import { installPrograms } from '../mixed/programs.js'
import type { StartedCluster } from './started.js'

/** Starts three nodes of Apache Kafka, to validate the checks themselves. */
export async function startKafkaCluster(context: SuiteContext): Promise<StartedCluster> {
  const plan = { ...combinedNodes('kafka', 3), isUnderLoad: true, options: {} }
  const cluster = await MixedCluster.make(plan, await installPrograms())
  context.defer(() => cluster.remove())
  await cluster.startAll()
  const { nodes } = cluster
  return {
    name: 'Apache Kafka',
    addresses: nodes.map(({ address }) => address),
    kill: node => nodes[node]!.kill(),
    erase: node => {
      nodes[node]!.wipe()
      return cluster.format(nodes[node]!)
    },
    start: node => nodes[node]!.start(),
    stop: () => cluster.stopAll(),
    startAll: () => cluster.startAll(),
  }
}
