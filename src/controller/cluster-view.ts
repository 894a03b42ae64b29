import { topicConfigOf } from '../config/topic-config.js'
import { DirectoryId, isOnlineDirectory } from '../metadata/directory-id.js'
import { type ClusterImage, type MetadataImage, type PartitionImage, ResourceType } from '../metadata/image.js'
import { metadataAllows } from '../metadata/metadata-version.js'
import { isFormerBroker } from '../metadata/registration/former-broker.js'
import type { ControllerContext } from './command.js'

export const ELR_FEATURE = 'eligible.leader.replicas.version'

/** Whether eligible leader replicas (KIP-966) are finalized and the metadata version has records for them. */
export function isElrEnabled({ features }: MetadataImage): boolean {
  return metadataAllows(features.metadataVersion, 'eligibleLeaderReplicas') && features.level(ELR_FEATURE) > 0
}

/** Whether a broker is registered, unfenced and not shutting down: it may lead and may join an ISR. */
export function isActiveBroker(cluster: ClusterImage, brokerId: number): boolean {
  const broker = cluster.broker(brokerId)
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
}

/** Whether no directory of a broker accepts new replicas (KIP-1066). */
export function isCordoned(cluster: ClusterImage, brokerId: number): boolean {
  const broker = cluster.broker(brokerId)
  if (broker === undefined || broker.directories.length === 0) return false
  return broker.directories.every(directory => broker.cordonedDirectories?.includes(directory) ?? false)
}

/** Whether the controller may place new replicas on a registered broker. It may be down, as for a restart. */
export function takesReplicas(cluster: ClusterImage, brokerId: number): boolean {
  return !isCordoned(cluster, brokerId) && !isFormerBroker(cluster, brokerId)
}

/** The directory of a new replica: the broker's only directory, or UNASSIGNED if the broker must choose. */
export function defaultDirectory(cluster: ClusterImage, brokerId: number): string {
  const directories = cluster.broker(brokerId)?.directories
  if (directories === undefined) return DirectoryId.UNASSIGNED
  if (directories.length === 0) return DirectoryId.MIGRATING
  return directories.length === 1 ? directories[0]! : DirectoryId.UNASSIGNED
}

/** Whether the replica is in a directory that its broker has online. */
export function hasOnlineReplica(cluster: ClusterImage, partition: PartitionImage, brokerId: number): boolean {
  const at = partition.replicas.indexOf(brokerId)
  if (at === -1) return false
  return isOnlineDirectory(partition.directories[at]!, cluster.broker(brokerId)?.directories ?? [])
}

/** The directory that the metadata names for the replica on a broker. */
export function directoryOfReplica(partition: PartitionImage, brokerId: number): string {
  return partition.directories[partition.replicas.indexOf(brokerId)] ?? DirectoryId.UNASSIGNED
}

/** Whether a replica's directory is missing from its broker's `registered` directories, as after a disk failure. */
export function isDirectoryGone(
  cluster: ClusterImage,
  partition: PartitionImage,
  brokerId: number,
  registered: readonly string[] = cluster.broker(brokerId)?.directories ?? [],
): boolean {
  const directory = directoryOfReplica(partition, brokerId)
  return directory !== DirectoryId.LOST && !isOnlineDirectory(directory, registered)
}

/** min.insync.replicas of a topic, limited to its replication factor. */
export function effectiveMinIsr({ config, image }: ControllerContext, topicName: string): number {
  const { minInsyncReplicas } = topicConfigOf(config, image.configs.of(ResourceType.TOPIC, topicName))
  const replicationFactor = image.topics.partition(topicName, 0)?.replicas.length ?? minInsyncReplicas
  return Math.min(minInsyncReplicas, replicationFactor)
}

/** Whether the topic accepts the loss of records to stay available. */
export function allowsUncleanElection({ config, image }: ControllerContext, topicName: string): boolean {
  return topicConfigOf(config, image.configs.of(ResourceType.TOPIC, topicName)).uncleanLeaderElectionEnable
}

export function isReassigning({ addingReplicas, removingReplicas }: PartitionImage): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0
}
