import type { Limiter } from '#storage/queue/limiter.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import type { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis, Random } from '../../runtime/ports.js'
import type { MetadataTopic } from '../metadata/metadata-topic.js'
import type { Tier } from '../tier.js'
import type { UploadQuota } from './upload-quota.js'

/** The services and settings that all tiering tasks of a broker share. */
export interface TieringContext {
  readonly nodeId: number
  readonly store: ObjectStore
  readonly metadata: MetadataTopic
  readonly replicas: Pick<ReplicaManager, 'onLogStartMoved' | 'wallTime' | 'expiryTime'>
  /** Schedules local retention for a partition. */
  readonly enforceRetention: (partition: Partition) => void
  readonly count: Tier['count']
  readonly quota: UploadQuota
  /** The limits on concurrent uploads and on concurrent deletions. */
  readonly copiers: Limiter
  readonly deleters: Limiter
  /** `remote.log.manager.task.interval.ms`. */
  readonly intervalMs: Millis
  /** The minimum age at which unused remote objects may be deleted (`remote.log.sweep.min.age.ms`). */
  readonly safeAgeMs: Millis
  /**
   * Waits until this broker has all metadata that the controller has committed, or rejects. Call this before a
   * deletion: a broker that is cut off from the cluster may still reach the store, and must not act on old metadata.
   */
  readonly confirmMetadata: () => Promise<void>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly warnings: OnceLog
}
