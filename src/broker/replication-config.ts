import type { BrokerConfig } from '../config/broker-config.js'
import type { ReplicationConfig } from '../replication/replication-config.js'

const SECOND_MS = 1000

/** The current values of the options that replication uses. */
export class LiveReplicationConfig implements ReplicationConfig {
  readonly #config: () => BrokerConfig

  constructor(config: () => BrokerConfig) {
    this.#config = config
  }

  get consumerFetchWaitMsMax() {
    return this.#config().get('consumer.fetch.max.wait.ms')
  }

  get hasRegistry() {
    return Boolean(this.#config().get('registry.listener'))
  }

  get ioThreads() {
    return this.#config().get('num.io.threads')
  }

  get fetchMaxBytes() {
    return this.#config().get('fetch.max.bytes')
  }

  get fetchSessionSlots() {
    return this.#config().get('max.incremental.fetch.session.cache.slots')
  }

  get replicaLagMsMax() {
    return this.#config().get('replica.lag.time.max.ms')
  }

  get replicaFetchers() {
    return this.#config().get('num.replica.fetchers')
  }

  get replicaFetchWaitMsMax() {
    return this.#config().get('replica.fetch.wait.max.ms')
  }

  get replicaFetchBytesMin() {
    return this.#config().get('replica.fetch.min.bytes')
  }

  get replicaFetchBytesMax() {
    return this.#config().get('replica.fetch.max.bytes')
  }

  get replicaFetchResponseBytesMax() {
    return this.#config().get('replica.fetch.response.max.bytes')
  }

  get replicaFetchBackoffMs() {
    return this.#config().get('replica.fetch.backoff.ms')
  }

  get followerSkipsUploaded() {
    return this.#config().get('follower.fetch.last.tiered.offset.enable')
  }

  get replicaSocketTimeoutMs() {
    return this.#config().get('replica.socket.timeout.ms')
  }

  get replicaSelectorClass() {
    return this.#config().get('replica.selector.class')
  }

  get leaderBytesPerSecondMax() {
    return this.#config().get('leader.replication.throttled.rate')
  }

  get followerBytesPerSecondMax() {
    return this.#config().get('follower.replication.throttled.rate')
  }

  get quotaWindowCount() {
    return this.#config().get('replication.quota.window.num')
  }

  get quotaWindowMs() {
    return this.#config().get('replication.quota.window.size.seconds') * SECOND_MS
  }

  get initialTaskDelayMs() {
    return this.#config().get('log.initial.task.delay.ms')
  }

  get scrubBytesPerSecond() {
    return this.#config().get('log.scrub.bytes.per.second')
  }

  get isRepairEnabled() {
    return this.#config().get('log.repair.enable')
  }

  get tombstoneHoldMs() {
    return this.#config().get('log.cleaner.tombstone.hold.ms')
  }

  get scrubIntervalMs() {
    return this.#config().get('log.scrub.interval.ms')
  }

  get retentionCheckMs() {
    return this.#config().get('log.retention.check.interval.ms')
  }

  get flushCheckMs() {
    return this.#config().get('log.flush.scheduler.interval.ms')
  }

  get recoveryPointCheckpointMs() {
    return this.#config().get('log.flush.offset.checkpoint.interval.ms')
  }

  get logStartCheckpointMs() {
    return this.#config().get('log.flush.start.offset.checkpoint.interval.ms')
  }

  get highWatermarkCheckpointMs() {
    return this.#config().get('replica.high.watermark.checkpoint.interval.ms')
  }

  get moveBytesPerSecondMax() {
    return this.#config().get('replica.alter.log.dirs.io.max.bytes.per.second')
  }

  get producerExpirationMs() {
    return this.#config().get('producer.id.expiration.ms')
  }

  get transactionVerification() {
    return this.#config().get('transaction.partition.verification.enable')
  }

  get checksAcksOne() {
    return this.#config().get('producer.acks.one.check.enable')
  }

  get checksFirstSequence() {
    return this.#config().get('producer.first.sequence.check.enable')
  }

  get verificationRetryMs() {
    return this.#config().get('add.partitions.to.txn.retry.backoff.ms')
  }

  get verificationRetryMsMax() {
    return this.#config().get('add.partitions.to.txn.retry.backoff.max.ms')
  }

  get cleanerEnabled() {
    return this.#config().get('log.cleaner.enable')
  }

  get cleanerBackoffMs() {
    return this.#config().get('log.cleaner.backoff.ms')
  }

  get cleanerDedupeBytesMax() {
    return this.#config().get('log.cleaner.dedupe.buffer.size')
  }

  get cleanerLoadFactor() {
    return this.#config().get('log.cleaner.io.buffer.load.factor')
  }

  get cleanerBytesPerSecondMax() {
    return this.#config().get('log.cleaner.io.max.bytes.per.second')
  }

  get producerExpirationCheckMs() {
    return this.#config().get('producer.id.expiration.check.interval.ms')
  }
}
