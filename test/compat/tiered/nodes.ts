import { join } from 'node:path'
import type { Kind, Programs } from '../../harness/node.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { combinedNodes } from '../mixed/node.js'
import { mavenJar } from '../mixed/programs.js'

const FIXTURES = 'org.apache.kafka:kafka-storage:4.4.0:jar:test-fixtures'

/** Options of both kinds. All tasks run often, and the script ends its transactions without a coordinator. */
const OPTIONS = {
  'default.replication.factor': '1',
  'min.insync.replicas': '1',
  'offsets.topic.replication.factor': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'transaction.partition.verification.enable': 'false',
  'log.initial.task.delay.ms': '100',
  'log.retention.check.interval.ms': '200',
  'remote.log.storage.system.enable': 'true',
  'remote.log.manager.task.interval.ms': '200',
  'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
  // On a busy machine, Kafka would drop a read after the default of 500 ms.
  'remote.fetch.max.wait.ms': '8000',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '3',
  'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
  'rlmm.config.remote.log.metadata.topic.min.isr': '1',
}

/** Installs Kafka's `LocalTieredStorage`, and returns the folder with its jar. */
export const localTieredStorage = () => mavenJar('kafka-storage-fixtures', FIXTURES)

/** The folder in which a node of this kind keeps its remote segments. */
export function storeOf(cluster: MixedCluster, kind: Kind): string {
  return kind === 'ottla' ? join(cluster.folder, 'bucket') : join(cluster.folder, 'kafka-tiered-storage')
}

/** Gives the node of the cluster the store of this kind, from its next start on. */
export async function useStore(cluster: MixedCluster, kind: Kind): Promise<void> {
  const ofKafka = {
    'remote.log.storage.manager.class.name': 'org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
    'remote.log.storage.manager.class.path': join(await localTieredStorage(), '*'),
    'rsm.config.dir': cluster.folder,
    'remote.log.storage.url': undefined,
  }
  cluster.node(1).configure(kind === 'kafka' ? ofKafka : { 'remote.log.storage.url': storeOf(cluster, kind) })
}

/** Formats a cluster of one node with tiered storage in a folder. */
export async function tieredNode(
  kind: Kind,
  programs: Programs,
  place: { folder?: string | undefined },
): Promise<MixedCluster> {
  const cluster = await MixedCluster.make({ ...combinedNodes(kind, 1), options: OPTIONS }, programs, place)
  await useStore(cluster, kind)
  return cluster
}
