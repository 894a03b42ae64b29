import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { ClusterImage, PartitionImage } from '../../metadata/image.js'
import { LeaderRecovery } from '../../metadata/state/partition-state.js'
import { defaultDirectory, isActiveBroker, isCordoned } from '../cluster-view.js'

/**
 * Validates a partition's manual replica assignment. `replicationFactor` is the replica count of the preceding
 * partitions, or null for the first. The brokers in `holders` already have a replica, and may keep it even if cordoned.
 * Kafka refuses that, which blocks moving the partition's other replicas.
 */
export function checkManualAssignment(
  cluster: ClusterImage,
  replicas: readonly number[],
  replicationFactor: number | null,
  holders: readonly number[] = [],
): void {
  const refuse = (message: string): never => {
    throw new ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
  }
  if (replicas.length === 0) refuse('The manual partition assignment includes an empty replica list.')
  let previous: number | null = null
  for (const id of [...replicas].sort((a, b) => a - b)) {
    if (!cluster.brokers.has(id)) {
      refuse(`The manual partition assignment includes broker ${id}, but no such broker is registered.`)
    }
    if (isCordoned(cluster, id) && !holders.includes(id)) {
      refuse(`The manual partition assignment includes broker ${id}, but all its log directories are cordoned.`)
    }
    if (id === previous) refuse(`The manual partition assignment includes the broker ${id} more than once.`)
    previous = id
  }
  if (replicationFactor !== null && replicas.length !== replicationFactor) {
    refuse(
      `The manual partition assignment includes a partition with ${replicas.length} replica(s), but this is not ` +
        `consistent with previous partitions, which have ${replicationFactor} replica(s).`,
    )
  }
}

/** Builds a new partition. Its active replicas form the ISR, and the first leads. At least one must be active. */
export function newPartition(cluster: ClusterImage, replicas: readonly number[]): PartitionImage {
  const isr = activeReplicas(cluster, replicas)
  return {
    replicas,
    directories: replicas.map(replica => defaultDirectory(cluster, replica)),
    isr: isr.length === replicas.length ? replicas : isr,
    removingReplicas: [],
    addingReplicas: [],
    elr: [],
    lastKnownElr: [],
    leader: isr[0]!,
    leaderRecoveryState: LeaderRecovery.RECOVERED,
    leaderEpoch: 0,
    partitionEpoch: 0,
  }
}

export function activeReplicas(cluster: ClusterImage, replicas: readonly number[]): readonly number[] {
  return replicas.filter(replica => isActiveBroker(cluster, replica))
}
