import { hasOnlineReplica, isActiveBroker } from '../../controller/cluster-view.js'
import { DirectoryId } from '../../metadata/directory-id.js'
import { type ClusterImage, NO_LEADER, type PartitionImage } from '../../metadata/image.js'
import type { PartitionConfig } from '../partition/partition-config.js'
import type { Standing } from './standings.js'

/** A replica of this broker, as the metadata shows it. */
export interface ReplicaView {
  readonly nodeId: number
  readonly cluster: ClusterImage
  readonly image: PartitionImage
  readonly config: Pick<PartitionConfig, 'minInsyncReplicas' | 'uncleanLeaderElectionEnable'>
}

/** Whether the metadata has LOST as the directory of the replica. */
export function isMarked({ nodeId, image }: ReplicaView): boolean {
  return image.directories[image.replicas.indexOf(nodeId)] === DirectoryId.LOST
}

/** Whether the partition has no leader, and this replica could be elected. */
export function isAwaited({ nodeId, image }: ReplicaView): boolean {
  return image.leader === NO_LEADER && [image.isr, image.elr, image.lastKnownElr].some(ids => ids.includes(nodeId))
}

/**
 * Whether the partition is better off without this replica. `isLeavingCluster`: the broker wants to be fenced, which
 * would remove it from the ISR anyway.
 */
export function mayLeave(view: ReplicaView, isLeavingCluster: boolean): boolean {
  const { nodeId, cluster, image, config } = view
  const canLead = (id: number): boolean => isActiveBroker(cluster, id) && hasOnlineReplica(cluster, image, id)
  if (isAwaited(view)) return false
  // A replica outside of the ISR is marked too, so that it does not join while no records arrive.
  if (!image.isr.includes(nodeId)) return true
  if (!image.isr.some(id => id !== nodeId && canLead(id))) return false
  // If all in-sync replicas left at the same time, Kafka's controller would elect one that lacks records.
  const hasLaggard = image.replicas.some(id => !image.isr.includes(id) && canLead(id))
  if (hasLaggard && config.uncleanLeaderElectionEnable === true) return false
  // An ISR below min.insync.replicas commits nothing either, so a follower gains nothing by leaving it.
  return image.leader === nodeId || isLeavingCluster || image.isr.length > minIsrOf(view)
}

/** Whether a replica that has left should come back now. */
export function mustReturn(view: ReplicaView, standing: Standing): boolean {
  if (standing === 'in' || isAwaited(view)) return true
  const { isr } = view.image
  return standing === 'held' && (isr.length < minIsrOf(view) || isr.includes(view.nodeId))
}

function minIsrOf({ config, image }: ReplicaView): number {
  return Math.min(config.minInsyncReplicas, image.replicas.length)
}
