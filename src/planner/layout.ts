/** The planner's view of a cluster. Commands read it over the protocol; the controller uses its metadata. */
import { defaultMinIsrFor } from '../config/replica-defaults.js'

export interface Layout {
  /** Each node that is registered as a broker. A node that has a replica but is not listed counts as down. */
  readonly nodes: readonly NodeLayout[]
  readonly partitions: readonly PartitionLayout[]
}

export interface NodeLayout {
  readonly id: number
  /** Nodes without a rack count as one rack, as in Kafka. */
  readonly rack: string | null
  readonly isUp: boolean
  /** The log directories. If the list is empty, the node counts as one directory of unlimited size. */
  readonly directories: readonly DirectoryLayout[]
}

export interface DirectoryLayout {
  /** Identifies the directory within its node. It need not be a real path. */
  readonly path: string
  readonly isOnline: boolean
  /** A cordoned directory keeps its replicas, but gets no more. */
  readonly isCordoned: boolean
  /** The size and free space of the directory's file system, or null if they are not known. */
  readonly space: { readonly totalBytes: number; readonly freeBytes: number } | null
}

export interface PartitionLayout {
  readonly topic: string
  readonly partition: number
  /** The replicas, with the preferred leader first. For a moving partition, these are the target replicas. */
  readonly replicas: readonly number[]
  /** The directory of each replica (the target directory during a move), or null if it is not known. */
  readonly directories: readonly (string | null)[]
  readonly leader: number | null
  readonly isr: readonly number[]
  readonly minIsr: number
  /** True if nobody has set the minimum, so that it falls to 1 when the partition has fewer than three replicas. */
  readonly isMinIsrDefault?: boolean
  /** The size of one replica. */
  readonly bytes: number
  /** Whether a move is in progress. The planner leaves moving partitions alone. */
  readonly isMoving: boolean
}

/** The min.insync.replicas that a partition has after a change to `factor` replicas. */
export function minIsrWith(partition: Pick<PartitionLayout, 'minIsr' | 'isMinIsrDefault'>, factor: number): number {
  return partition.isMinIsrDefault ? Math.min(partition.minIsr, defaultMinIsrFor(factor)) : partition.minIsr
}

/**
 * Whether a reassignment to `replicas` would leave too few replicas in sync. The minimum is min.insync.replicas or the
 * current ISR size, whichever is lower, but at least 1. New replicas count as in sync, because the reassignment waits
 * for them.
 */
export function endsBelowMinIsr(
  partition: Pick<PartitionLayout, 'replicas' | 'isr' | 'minIsr' | 'isMinIsrDefault'>,
  replicas: readonly number[],
): boolean {
  const { isr } = partition
  const minIsr = minIsrWith(partition, replicas.length)
  const inSync = replicas.filter(id => isr.includes(id) || !partition.replicas.includes(id)).length
  return inSync < Math.max(Math.min(minIsr, isr.length), 1)
}
