import type { Millis } from '../runtime/ports.js'

/** The broker options that replication uses. Do not cache the values, because some change at runtime. */
export interface ReplicationConfig {
  /** Whether `registry.listener` is set. */
  readonly hasRegistry?: boolean
  /** The cap on a consumer's `maxWaitMs` (`consumer.fetch.max.wait.ms`); negative or omitted for no cap. */
  readonly consumerFetchWaitMsMax?: number
  /** `num.io.threads`, which includes the event loop. */
  readonly ioThreads: number
  /** `fetch.max.bytes`. */
  readonly fetchMaxBytes: number
  /** `max.incremental.fetch.session.cache.slots`. */
  readonly fetchSessionSlots: number
  /** `replica.lag.time.max.ms`. */
  readonly replicaLagMsMax: Millis
  /** `num.replica.fetchers`: connections per leader. */
  readonly replicaFetchers: number
  /** `replica.fetch.wait.max.ms`, `replica.fetch.min.bytes`. */
  readonly replicaFetchWaitMsMax: Millis
  readonly replicaFetchBytesMin: number
  /** `replica.fetch.max.bytes` (per partition), `replica.fetch.response.max.bytes`. */
  readonly replicaFetchBytesMax: number
  readonly replicaFetchResponseBytesMax: number
  /** `replica.fetch.backoff.ms`. */
  readonly replicaFetchBackoffMs: Millis
  /** `follower.fetch.last.tiered.offset.enable`. */
  readonly followerSkipsUploaded?: boolean
  /** `replica.socket.timeout.ms`. */
  readonly replicaSocketTimeoutMs: Millis
  /** `replica.selector.class`; null if consumers read only from leaders. */
  readonly replicaSelectorClass: string | null
  /** The leader and follower `*.replication.throttled.rate` options in bytes per second; Infinity for no limit. */
  readonly leaderBytesPerSecondMax: number
  readonly followerBytesPerSecondMax: number
  /** `replication.quota.window.num`, and `replication.quota.window.size.seconds` in ms. */
  readonly quotaWindowCount: number
  readonly quotaWindowMs: Millis
  /** `log.initial.task.delay.ms`: time from the start to the first run of retention, flush and offset checkpoints. */
  readonly initialTaskDelayMs: Millis
  /** `log.scrub.bytes.per.second`; 0 turns the background scrubber off. */
  readonly scrubBytesPerSecond: number
  /** `log.repair.enable`. */
  readonly isRepairEnabled: boolean
  /** `log.cleaner.tombstone.hold.ms`. */
  readonly tombstoneHoldMs: Millis
  /** `log.scrub.interval.ms`. */
  readonly scrubIntervalMs: Millis
  /** `log.retention.check.interval.ms`. */
  readonly retentionCheckMs: Millis
  /** `log.flush.scheduler.interval.ms`. If it is Infinity, each log is flushed as soon as its `flush.ms` is over. */
  readonly flushCheckMs: Millis
  /** `log.flush.offset.checkpoint.interval.ms`. */
  readonly recoveryPointCheckpointMs: Millis
  /** `log.flush.start.offset.checkpoint.interval.ms`. */
  readonly logStartCheckpointMs: Millis
  /** `replica.high.watermark.checkpoint.interval.ms`. */
  readonly highWatermarkCheckpointMs: Millis
  /** `producer.id.expiration.ms` and `producer.id.expiration.check.interval.ms`. */
  readonly producerExpirationMs: Millis
  readonly producerExpirationCheckMs: Millis
  /** `transaction.partition.verification.enable`. */
  readonly transactionVerification: boolean
  /** `producer.first.sequence.check.enable`. */
  readonly checksFirstSequence: boolean
  /** `producer.acks.one.check.enable`. */
  readonly checksAcksOne: boolean
  /** `add.partitions.to.txn.retry.backoff.ms` and `add.partitions.to.txn.retry.backoff.max.ms`. */
  readonly verificationRetryMs: Millis
  readonly verificationRetryMsMax: Millis
  /** `replica.alter.log.dirs.io.max.bytes.per.second`; Infinity for no limit. */
  readonly moveBytesPerSecondMax: number
  /** `log.cleaner.enable`. */
  readonly cleanerEnabled: boolean
  /** `log.cleaner.backoff.ms`. */
  readonly cleanerBackoffMs: Millis
  /** `log.cleaner.dedupe.buffer.size`: memory for the keys of one round. */
  readonly cleanerDedupeBytesMax: number
  /** `log.cleaner.io.buffer.load.factor`. */
  readonly cleanerLoadFactor: number
  /** `log.cleaner.io.max.bytes.per.second`; Infinity for no limit. */
  readonly cleanerBytesPerSecondMax: number
}
