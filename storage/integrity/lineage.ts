/**
 * An unbroken series of processes on one node that all keep integrity records. Kafka and older versions of Ottla delete
 * and compact segments without updating those records. So a record is valid only in the lineage that wrote it.
 */
export interface Lineage {
  readonly id: string
  /** Whether this process is the first of the lineage, so that nothing is known about the logs. */
  readonly isNew: boolean
  /** True if the previous process was killed while its machine kept running, so that none of its writes were lost. */
  readonly wasKilled?: boolean
  /** Two processes with the same id see each other's unsynced writes. The id is empty or absent if it is unknown. */
  readonly pageCacheId?: string | undefined
  /** Whether a producer whose last batch has this timestamp may have expired. If absent, any producer may have. */
  mayHaveExpired?(timestamp: number): boolean
  /** The current leader epoch of a partition, which no batch exceeds; Infinity if the partition is unknown. */
  leaderEpochOf(topicId: string | null, partition: number): number
}
