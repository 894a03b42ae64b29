/** What the planner knows of a cluster. Commands read it over the protocol; the controller takes it from its image. */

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
  /** Empty if they are not known. The node then counts as one directory with room for everything. */
  readonly directories: readonly DirectoryLayout[]
}

export interface DirectoryLayout {
  /** Any name that is unique within the node. */
  readonly path: string
  readonly isOnline: boolean
  /** A cordoned directory keeps its replicas, but gets no more. */
  readonly isCordoned: boolean
  /** Of the file system; null if not known. */
  readonly space: { readonly totalBytes: number; readonly freeBytes: number } | null
}

export interface PartitionLayout {
  readonly topic: string
  readonly partition: number
  /** The preferred leader comes first. While the partition is moving, these are the replicas that it will have. */
  readonly replicas: readonly number[]
  /** The directory of each replica, or that to which it is moving; null if not known. */
  readonly directories: readonly (string | null)[]
  readonly leader: number | null
  readonly isr: readonly number[]
  readonly minIsr: number
  /** The size of one replica. */
  readonly bytes: number
  /** A plan leaves such a partition alone. Plan again when it has arrived, or after you have cancelled its move. */
  readonly isMoving: boolean
}

/**
 * Whether a reassignment to `replicas` would end with too few of them in sync: fewer than min.insync.replicas and than
 * now, or none. New replicas count, because a reassignment ends only when they are in sync.
 */
export function endsBelowMinIsr(
  partition: Pick<PartitionLayout, 'replicas' | 'isr' | 'minIsr'>,
  replicas: readonly number[],
): boolean {
  const { isr, minIsr } = partition
  const inSync = replicas.filter(id => isr.includes(id) || !partition.replicas.includes(id)).length
  return inSync < Math.max(Math.min(minIsr, isr.length), 1)
}
