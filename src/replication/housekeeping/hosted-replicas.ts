import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { Millis } from '../../runtime/ports.js'
import type { Hooks } from '../hooks.js'
import type { Partition } from '../partition/partition.js'
import type { TopicIndex } from '../partition/topic-index.js'
import type { IsrManager } from '../reports/isr-manager.js'

/** What the periodic tasks need from ReplicaManager. */
export interface HostedReplicas {
  readonly directories: readonly LogDirectory[]
  readonly topics: TopicIndex
  readonly hooks: Hooks
  readonly runJob: RunBatchJob
  readonly cluster: { readonly isrManager: IsrManager } | null
  readonly retention: { enforce(partition: Partition): void }
  partitions(): Iterable<Partition>
  onlinePartitions(): Iterable<Partition>
  wallTime(): Millis
  expiryTime(): Millis
  onLogStartMoved(partition: Partition): void
  checkpointHighWatermarks(directory: LogDirectory): Promise<void>
}
