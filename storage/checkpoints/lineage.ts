/**
 * An unbroken series of runs of one node, all of which keep the logs' `integrity-checkpoint` files up to date. A run of
 * Kafka ends the series, because it deletes and compacts segments without updating those files. So such a file is valid
 * only in the lineage that wrote it. A directory from before these files existed is treated like one of Kafka.
 */
export interface Lineage {
  readonly id: string
  /** True if no earlier run has kept the `integrity-checkpoint` files up to date, so that none of them is valid. */
  readonly isNew: boolean
  /** True if the previous process was killed while its machine kept running, so that none of its writes were lost. */
  readonly wasKilled?: boolean
  /**
   * Identifies the operating system's page cache: two processes with the same id see each other's unsynced writes. The
   * id is empty or absent if it is unknown.
   */
  readonly pageCacheId?: string | undefined
  /**
   * Whether the state of a producer may have expired, given the timestamp of its last batch. If this method is absent,
   * assume that the answer is yes.
   */
  mayHaveExpired?(timestamp: number): boolean
  /** Whether the partition has no other replica, from which this one could get back what it drops. */
  isOnlyReplica?(topicId: string | null, partition: number): boolean
  /** Whether a mirror or a restore writes the topic. It puts lost records back at their old offsets. */
  isCopy?(topic: string): boolean
  /** The current leader epoch of a partition, which no batch exceeds; Infinity if the partition is unknown. */
  leaderEpochOf(topicId: string | null, partition: number): number
}
