import type { ConfigMap } from '../../../config/layers.js'
import type { MetadataRecord } from '../../../metadata/record.js'

export interface RestoredPartition {
  readonly startOffset: number
  readonly endOffset: number
  /** The partition's leader epoch, which is at least that of every batch. */
  readonly leaderEpoch: number
  readonly bytes: number
  /** Batches that the restore generates, as for group offsets. Null if the batches come from the backup. */
  readonly batches: readonly Buffer[] | null
}

export interface UnplacedTopic {
  readonly name: string
  readonly id: string
  readonly options: ReadonlyMap<string, string>
  readonly replicationFactor: number
  readonly partitions: readonly RestoredPartition[]
}

export interface RestoredTopic extends UnplacedTopic {
  /** The node ids for each partition. */
  readonly replicas: readonly (readonly number[])[]
}

export interface RestoredBroker {
  readonly id: number
  readonly rack: string | null
}

/**
 * Describes the whole restored cluster. The plan depends only on the backup and the user's choices, never on time or
 * randomness. So nodes on different machines compute the same plan and write the same bytes.
 */
export interface RestorePlan {
  readonly clusterId: string
  /** The Unix timestamp in ms for records that the restore generates. */
  readonly timeMs: number
  /** The producer id for restore-generated markers that belong to no transaction. */
  readonly producerId: number
  /** The dynamic defaults of the cluster. */
  readonly defaults: ConfigMap
  readonly topics: readonly RestoredTopic[]
  /** All metadata records except the feature levels. */
  readonly records: readonly MetadataRecord[]
}
