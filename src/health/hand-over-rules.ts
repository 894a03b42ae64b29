import { hasOnlineReplica, isActiveBroker } from '../controller/cluster-view.js'
import { canSpareReplica } from '../metadata/demotion.js'
import { DirectoryId } from '../metadata/directory-id.js'
import { type ClusterImage, NO_LEADER, type PartitionImage } from '../metadata/image.js'
import type { PartitionConfig } from '../replication/partition/partition-config.js'
import type { ServingState } from './serving-states.js'

/** A replica of this broker, as the metadata shows it. */
export interface ReplicaMetadata {
  readonly nodeId: number
  readonly cluster: ClusterImage
  readonly image: PartitionImage
  readonly config: Pick<PartitionConfig, 'minInsyncReplicas' | 'uncleanLeaderElectionEnable'>
}

/** Whether the metadata assigns the replica to the LOST directory. */
export function isMarkedLost({ nodeId, image }: Pick<ReplicaMetadata, 'nodeId' | 'image'>): boolean {
  return image.directories[image.replicas.indexOf(nodeId)] === DirectoryId.LOST
}

/** Whether the partition has no leader, and this replica could be elected. */
export function isNeededAsLeader({ nodeId, image }: ReplicaMetadata): boolean {
  return image.leader === NO_LEADER && [image.isr, image.elr, image.lastKnownElr].some(ids => ids.includes(nodeId))
}

/** Whether the partition has enough replicas on other brokers for a new leader to be of use if this broker is sick. */
export function hasEnoughOthers({ nodeId, cluster, image, config }: ReplicaMetadata): boolean {
  const others = image.replicas.filter(id => id !== nodeId && isActiveBroker(cluster, id))
  return canSpareReplica(others.length, config.minInsyncReplicas)
}

/** Whether the metadata allows a replica to be handed over. */
export function mayLeave(view: ReplicaMetadata): boolean {
  const { nodeId, cluster, image, config } = view
  const canLead = (id: number): boolean => isActiveBroker(cluster, id) && hasOnlineReplica(cluster, image, id)
  if (isNeededAsLeader(view)) return false
  // Also hand over a replica that is outside the ISR. An idle partition needs no disk writes, so the replica could join
  // the ISR despite the stall, and would then block the next acks=all write.
  if (!image.isr.includes(nodeId)) return true
  if (!image.isr.some(id => id !== nodeId && canLead(id))) return false
  // Stay in the ISR if an out-of-sync replica could win an unclean election. The other ISR members may stall and leave
  // too, and that election would then lose committed records.
  const hasLaggard = image.replicas.some(id => !image.isr.includes(id) && canLead(id))
  if (hasLaggard && config.uncleanLeaderElectionEnable === true) return false
  // Removing a stalled follower unblocks acks=all writes only if min.insync.replicas other ISR members remain.
  return image.leader === nodeId || image.isr.length > minIsrOf(view)
}

/** Whether a replica that was handed over should be taken back now. */
export function mustReturn(view: ReplicaMetadata, servingState: ServingState): boolean {
  if (servingState === 'in' || isNeededAsLeader(view)) return true
  const { isr } = view.image
  return servingState === 'held' && (isr.length < minIsrOf(view) || isr.includes(view.nodeId))
}

function minIsrOf({ config, image }: ReplicaMetadata): number {
  return Math.min(config.minInsyncReplicas, image.replicas.length)
}
