import type { SuiteContext } from '../../harness/checks.js'
import type { TestNode } from '../../harness/node.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { combinedNodes } from '../mixed/node.js'
import { installPrograms } from '../mixed/programs.js'

/** Formats a single-node Kafka cluster, which is removed when the part ends. */
export async function singleKafka(context: SuiteContext): Promise<TestNode> {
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
  const cluster = await MixedCluster.make(plan, await installPrograms())
  context.defer(() => cluster.remove())
  return cluster.node(1)
}
