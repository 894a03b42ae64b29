import type { SuiteContext } from '../../harness/checks.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { combinedNodes, type MixedNode } from '../mixed/node.js'
import { installPrograms } from '../mixed/programs.js'

/** Formats a single-node Kafka cluster, which is removed when the part ends. Its controller listens on `port` + 1. */
export async function singleKafka(context: SuiteContext): Promise<{ node: MixedNode; port: number }> {
  const options = {
    'default.replication.factor': '1',
    'min.insync.replicas': '1',
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    'transaction.state.log.num.partitions': '5',
    'share.coordinator.state.topic.replication.factor': '1',
    'share.coordinator.state.topic.min.isr': '1',
  }
  const plan = { ...combinedNodes('kafka', 1), options }
  const cluster = await MixedCluster.make(plan, await installPrograms(), {})
  context.defer(() => cluster.remove())
  const node = cluster.node(1)
  return { node, port: Number(node.address.split(':')[1]) }
}
