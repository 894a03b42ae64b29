import { ErrorCode } from '#protocol/errors.js'
import { producerId as producerIdAt } from '#protocol/records/batch.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import {
  type AppendContext,
  type AppendPolicy,
  type CheckedRecords,
  newValidatedBatch,
  type ValidatedBatch,
  validateBatch,
} from '#protocol/records/validate.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { AppendInfo, AppendOptions } from '#storage/log/log-types.js'
import type { LocalBeginning } from '#storage/log/tiering-types.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { SHARE_TOPIC } from '../../controller/internal-topics.js'
import type { PartitionImage } from '../../metadata/image.js'
import type { Millis } from '../../runtime/ports.js'
import type { BrokerView } from '../broker-view.js'
import { alignCopy } from '../copied-log.js'
import { expectFollower, expectOrderedOffsets, expectSuccession } from '../invariants.js'
import { ConditionalAppends, isConditional } from '../produce/conditional-append.js'
import { guard } from '../replica-placement.js'
import { apiError } from '../replication-error.js'
import type { Tier } from '../tiered/tier.js'
import type { HostedTopic } from '../topic-index.js'
import type { IsrOutcome, IsrProposal, IsrResponse } from './isr.js'
import { LeaderState } from './leader.js'
import { type OffsetWaiter, OffsetWaiters } from './offset-waiters.js'
import { appendPolicyOf, type PartitionConfig } from './partition-config.js'
import { SyncProgress } from './sync-progress.js'
import { type WaitingFetch, WaitingFetches } from './waiting-fetches.js'

/** What a partition needs from the broker. */
export interface PartitionHost {
  readonly nodeId: number
  /** `replica.lag.time.max.ms`. */
  readonly replicaLagMsMax: Millis
  /** The other brokers, according to the latest metadata. */
  readonly brokers: BrokerView
  /** `transaction.partition.verification.enable`. */
  readonly verification: { readonly transactionVerification: boolean }
  /** Runs work on a batch that takes too long for the event loop. */
  readonly runJob?: RunBatchJob
  /** The broker's tiered storage, if it has an object store. */
  readonly tier?: Pick<Tier, 'reader'> | null
  /** Monotonic time. */
  now(): Millis
  /** Asks the host to call `partition.write` at the end of the turn, to write the gathered batches. */
  markGathered(partition: Partition): void
  /** Asks the host to wake the partition's waiting fetches, after the responses of this turn are sent. */
  markWaking(partition: Partition): void
  /** Asks the host to write the partition's high watermark with the next checkpoint. */
  markHighWatermarkMoved(partition: Partition): void
  /** Reports the failure of a background sync or a queued write. */
  onSyncFailure(partition: Partition, log: PartitionLog, error: unknown): void
}

/** The producer of a transactional batch. */
export interface TransactionalProducer {
  readonly producerId: number
  readonly producerEpoch: number
  /** The first sequence of the batch. Offset commits have none. */
  readonly baseSequence?: number
  /** The client uses transaction version 2 (Produce 12+, TxnOffsetCommit 5+). */
  readonly addsPartition?: boolean
}

/**
 * The limit for batches of coordinators that may exceed `max.message.bytes`. Recovery, the log cleaner and followers
 * accept at most 256 MiB.
 */
const COORDINATOR_BATCH_BYTES_MAX = 128 * 1024 * 1024

/** A reusable validation result. All partitions can share it, because validating and appending is synchronous. */
const validated: ValidatedBatch = newValidatedBatch()

/**
 * A replica of a partition on this broker: its log, its role as leader or follower, and the requests that wait for it.
 *
 *   log start        high watermark      counted end      log end
 *   |----- committed ------|------ not yet ---|-- not stored --|
 *
 * The counted end is the log end, unless records are still in the queue of the log directory, or `flush.messages`
 * requires a sync first (see SyncProgress).
 */
export class Partition {
  readonly topic: HostedTopic
  readonly index: number
  /** As in log lines and file names: `topic-0`. */
  readonly name: string
  log: PartitionLog
  directory: LogDirectory
  config: PartitionConfig
  policy: AppendPolicy
  /** The copy in another log directory that will replace the log (AlterReplicaLogDirs). */
  future: { readonly log: PartitionLog; readonly directory: LogDirectory } | null = null

  leaderId = -1
  leaderEpoch = -1
  partitionEpoch = -1
  replicas: readonly number[] = []
  isr: readonly number[] = []
  /** Null while this broker is a follower. */
  leader: LeaderState | null = null
  /** The log end offset when this broker became leader in this epoch; -1 on a follower. */
  leaderEpochStartOffset = -1
  highWatermark: number
  /** The log directory failed. */
  isOffline = false
  /** The topic was deleted, or the replica was reassigned to another broker. */
  isRemoved = false
  /** An unclean election chose another replica, and this one has not been in the ISR since. */
  isPassedOver = false

  /** Whether the partition is in the host's lists for the end of the turn or the next checkpoint. */
  isGathered = false
  isWaking = false
  isHighWatermarkMoved = false

  /** They are called when this broker stops leading, or when the log directory fails. */
  readonly lossListeners = new Set<() => void>()

  readonly #host: PartitionHost
  readonly #context: { topicPartition: string; nowMs: number; isFromClient: boolean }
  readonly #options: {
    readonly origin: AppendOptions['origin']
    readonly verification: { readonly transactionVerification: boolean }
    leaderEpoch: number
    nowMs: number
    guard: VerificationGuard | null
  }
  readonly #progress = new SyncProgress()
  /** Gathered records require a sync once they are written. */
  #wantsSync = false
  /** The same for records that go through the queue of the directory: they count once the system has them. */
  readonly #queued = new SyncProgress()
  #wantsWritten = false

  readonly #commits = new OffsetWaiters()
  readonly #syncs = new OffsetWaiters()
  readonly #fetches = new WaitingFetches()
  /** Whether the log's epoch history contains the epoch in which this broker leads. */
  #isEpochAssigned = true
  #conditional: ConditionalAppends | null = null
  /** The last leader epoch that `resign` ended. */
  #resignedEpoch = -1
  /** The high watermark of this follower includes its last change of the log, which may not be stored yet. */
  #isCatchingUp = false
  /** Pending while a new leader stores such a change. It serves nobody until then. */
  #storing: Promise<void> | null = null

  constructor(
    host: PartitionHost,
    topic: HostedTopic,
    index: number,
    place: { readonly log: PartitionLog; readonly directory: LogDirectory; readonly highWatermark: number },
    config: PartitionConfig,
  ) {
    this.#host = host
    this.topic = topic
    this.index = index
    this.name = `${topic.name}-${index}`
    this.log = place.log
    this.directory = place.directory
    this.config = config
    this.policy = appendPolicyOf(config)
    // The high watermark is at least the local start offset, because only committed records are uploaded.
    const { localStartOffset, logEndOffset } = place.log
    this.highWatermark = Math.min(Math.max(place.highWatermark, localStartOffset), logEndOffset)
    this.#context = { topicPartition: this.name, nowMs: 0, isFromClient: true }
    this.#options = { origin: 'client', verification: host.verification, leaderEpoch: -1, nowMs: 0, guard: null }
  }

  get runJob(): RunBatchJob | undefined {
    return this.#host.runJob
  }

  /** The reader for records in the object store. Throws ApiError if this broker has no tiered storage. */
  get remote(): Tier['reader'] {
    const reader = this.#host.tier?.reader
    if (reader === undefined) throw apiError('REPLICA_NOT_AVAILABLE', `The first records of ${this.name} are remote`)
    return reader
  }

  get isLeader(): boolean {
    return this.leader !== null
  }

  /** Whether this broker is the leader and is ready to answer clients. */
  get isServing(): boolean {
    return this.leader !== null && this.#storing === null
  }

  updateConfig(config: PartitionConfig): void {
    this.config = config
    this.policy = appendPolicyOf(config)
    const wasTiered = this.log.isTiered
    this.log.updateConfig(config)
    this.future?.log.updateConfig(config)
    if (this.log.isTiered !== wasTiered) {
      this.#wakeLater()
      this.#checkpointStart()
    }
    if (this.leader !== null) {
      this.leader.minInsyncReplicas = config.minInsyncReplicas
      this.advanceHighWatermark()
    }
  }

  /* ---- Role: leader or follower ---- */

  /**
   * Becomes leader or follower as the metadata says. Ignores metadata older than what the partition knows already.
   * Throws LogError if gathered records cannot be written.
   */
  apply(image: PartitionImage): void {
    if (image.partitionEpoch < this.partitionEpoch) return
    expectSuccession(this, image)
    const isNewEpoch = image.leaderEpoch !== this.leaderEpoch
    const leads = image.leader === this.#host.nodeId && image.leaderEpoch !== this.#resignedEpoch
    // Gathered records have offsets and the old epoch already, so write them before the epoch ends.
    if (isNewEpoch || !leads) this.log.writeGathered()
    this.leaderId = image.leader
    this.leaderEpoch = image.leaderEpoch
    this.partitionEpoch = image.partitionEpoch
    this.replicas = image.replicas
    if (leads) this.#lead(image, isNewEpoch)
    else this.#follow(isNewEpoch)
    this.isr = this.leader?.isr.committed ?? image.isr
    if (leads) this.advanceHighWatermark()
    this.#wakeLater()
  }

  #lead(image: PartitionImage, isNewEpoch: boolean): void {
    const now = this.#host.now()
    if (this.leader !== null && !isNewEpoch) {
      this.leader.update(image, now)
      return
    }
    this.leaderEpochStartOffset = this.log.logEndOffset
    this.#isEpochAssigned = false
    if (this.leader !== null) {
      this.leader.renew(image, this.log.logEndOffset, now)
      return
    }
    this.leader = new LeaderState({
      nodeId: this.#host.nodeId,
      image,
      inheritedEnd: this.log.logEndOffset,
      minInsyncReplicas: this.config.minInsyncReplicas,
      lagMsMax: this.#host.replicaLagMsMax,
      brokers: this.#host.brokers,
      now,
    })
    if (this.#isCatchingUp) this.#storeBeforeServing()
    if (!this.log.isWritten) {
      this.#queued.require(this.log.logEndOffset)
      this.#awaitWritten()
    }
    if (!this.log.needsSync) return
    // Records from a killed process, or from the time as a follower, may not be on the device yet.
    this.#progress.require(this.log.logEndOffset)
    this.#sync()
  }

  /**
   * Keeps a new leader from serving until its log is on the disk.
   *
   * A follower that is catching up receives records that are already committed, so its high watermark can be ahead of
   * its files. After an unclean election, it may have the only copy of those records. If it served them and then
   * crashed, it would reuse their offsets for other records.
   */
  #storeBeforeServing(): void {
    const { log } = this
    this.#isCatchingUp = false
    if (log.isWritten && !log.needsSync) return
    const storing = (log.needsSync ? log.sync() : log.whenWritten())
      .catch(error => this.#host.onSyncFailure(this, log, error))
      .then(() => {
        if (this.#storing === storing) this.#storing = null
      })
    this.#storing = storing
  }

  #follow(isNewEpoch: boolean): void {
    const wasLeader = this.leader !== null
    this.leader = null
    this.leaderEpochStartOffset = -1
    // Only a leader promises that records are synced.
    this.#progress.require(0)
    this.#queued.require(0)
    if (wasLeader || isNewEpoch) this.#failWaiters(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** Stops leading ahead of the metadata, because the controller has chosen another leader. Throws LogError. */
  resign(): void {
    this.#resignedEpoch = this.leaderEpoch
    this.#follow(false)
    this.log.writeGathered()
  }

  /** Applies the controller's response to an ISR change that this leader proposed. */
  settleIsr(proposal: IsrProposal, response: IsrResponse): IsrOutcome {
    const { leader } = this
    if (leader === null) return 'superseded'
    const outcome = leader.isr.settle(proposal, response)
    if (outcome === 'committed') {
      this.isr = leader.isr.committed
      this.partitionEpoch = leader.isr.partitionEpoch
    }
    if (outcome === 'committed' || outcome === 'rolled back') this.advanceHighWatermark()
    return outcome
  }

  /**
   * The log, with the current leader epoch in its epoch history. The epoch is assigned on first use, so that a broker
   * that starts with thousands of partitions does not read the history of each.
   */
  get logWithEpoch(): PartitionLog {
    if (!this.#isEpochAssigned) {
      if (this.leader !== null) this.log.assignEpoch(this.leaderEpoch)
      this.#isEpochAssigned = true
    }
    return this.log
  }

  /** Takes the replica offline after its log directory has failed, and fails the waiting requests. */
  goOffline(): void {
    if (this.isOffline) return
    this.isOffline = true
    this.#failWaiters(ErrorCode.KAFKA_STORAGE_ERROR)
  }

  /** Retires the replica after a topic deletion or a reassignment, and fails the waiting requests. */
  markRemoved(): void {
    this.isRemoved = true
    this.leader = null
    this.#failWaiters(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** Throws Kafka's ApiError unless this broker leads in `epoch`; -1 stands for any epoch. */
  requireLeader(epoch: number): void {
    this.requireEpoch(epoch, true)
  }

  /** Throws Kafka's ApiError if the replica is offline, has another epoch, or is a follower despite `onlyLeader`. */
  requireEpoch(epoch: number, onlyLeader: boolean): void {
    if (this.isOffline) throw apiError('KAFKA_STORAGE_ERROR', `Partition ${this.name} is in an offline log directory`)
    if (epoch !== -1 && epoch !== this.leaderEpoch) {
      throw apiError(epoch < this.leaderEpoch ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH')
    }
    if (this.leader === null ? onlyLeader : this.#storing !== null) throw apiError('NOT_LEADER_OR_FOLLOWER')
  }

  /* ---- The log of a follower ---- */

  /**
   * Adopts the leader's high watermark and log start offset, but not beyond the end of this log. `fetchOffset` is the
   * offset of the answered fetch; all records before it are already stored. Throws LogError.
   */
  followLeader(highWatermark: number, logStartOffset: number, fetchOffset = this.log.logEndOffset): void {
    const { log } = this
    if (logStartOffset > log.logStartOffset) {
      if (this.topic.name !== SHARE_TOPIC) log.advanceStart(Math.min(logStartOffset, log.logEndOffset))
      else if (highWatermark <= log.logEndOffset) this.#pruneAfterSync(logStartOffset)
    }
    this.#setHighWatermark(Math.min(Math.max(highWatermark, log.localStartOffset), log.logEndOffset))
    this.#isCatchingUp = this.highWatermark > fetchOffset
    this.#wakeLater()
  }

  /**
   * Syncs the log, and then raises its start offset. Without the sync, a power failure could lose new snapshots of
   * share state after the old ones are deleted.
   */
  #pruneAfterSync(offset: number): void {
    const { log } = this
    const { truncations } = this.#progress
    const prune = (): void => {
      if (this.log !== log || this.isRemoved || this.isOffline || this.leader !== null) return
      if (truncations === this.#progress.truncations) log.advanceStart(Math.min(offset, this.highWatermark))
    }
    log
      .sync()
      .then(prune)
      .catch(error => this.#host.onSyncFailure(this, log, error))
  }

  /** Loads the data that `truncateTo(offset)` needs from the disk. Returns null if it is in memory already. */
  prepareTruncation(offset: number): Promise<unknown> | null {
    const ofLog = this.log.prepareTruncation(offset)
    // Ignore a failure of the copy. Its directory reports it and cancels the move, while the follower continues.
    const ofCopy = this.future?.log.prepareTruncation(offset)?.catch(() => {}) ?? null
    return ofCopy === null ? ofLog : Promise.all([ofLog, ofCopy])
  }

  /** Truncates the log to `offset`, where it diverges from the leader's log. Throws LogError. */
  truncateTo(offset: number, cause: SetAsideCause | null = null): void {
    expectFollower(this)
    this.log.truncateTo(offset, cause)
    this.#alignCopy()
    this.#afterTruncation()
  }

  /** Deletes all records. The log restarts at an offset, or after its remote records. Throws LogError. */
  restartAt(start: number | LocalBeginning, cause: SetAsideCause | null = null): void {
    expectFollower(this)
    if (typeof start === 'number') this.log.truncateFullyAndStartAt(start, start, cause)
    else this.log.restartAt(start, cause)
    this.#alignCopy()
    this.#afterTruncation()
  }

  /** Trims the future replica to the offsets of the log. If its directory fails, the move is cancelled. */
  #alignCopy(): void {
    const copy = this.future?.log
    if (copy !== undefined) guard(() => alignCopy(copy, this.log))
  }

  #afterTruncation(): void {
    const { localStartOffset, logEndOffset } = this.log
    this.#progress.truncate(logEndOffset)
    this.#queued.truncate(logEndOffset)
    const highWatermark = Math.min(Math.max(this.highWatermark, localStartOffset), logEndOffset)
    this.#isCatchingUp ||= highWatermark > this.highWatermark
    if (highWatermark !== this.highWatermark) {
      this.highWatermark = highWatermark
      if (!this.isHighWatermarkMoved) this.#host.markHighWatermarkMoved(this)
    }
    this.#wakeLater()
  }

  /** Replaces the log with its copy in another directory, which has the same records, synced as far as required. */
  replaceLog(log: PartitionLog, directory: LogDirectory): void {
    log.adoptProducers(this.log)
    log.highestRemoteOffset = this.log.highestRemoteOffset
    this.log = log
    this.directory = directory
    this.future = null
    this.#isEpochAssigned = false
    // A copy that missed a truncation of the log may start later than the log did.
    this.#setHighWatermark(log.localStartOffset)
    guard(() => {
      // Until the copy's new name is synced, a power failure brings the old log back, without its unsynced records.
      directory.syncNames()
      this.#countWhenRenamed()
    })
    if (log.isTiered) this.#checkpointStart()
  }

  /** The records of a copy count when its rename is written, because that comes after them in the queue. */
  #countWhenRenamed(): void {
    const { log, directory } = this
    const endOffset = log.logEndOffset
    const { truncations } = this.#progress
    const count = (): void => {
      if (truncations !== this.#progress.truncations) return
      this.#queued.advance(endOffset)
      this.#advanceSynced(endOffset)
    }
    if (directory.io.isWritten(directory.path)) count()
    // A failed write takes the directory offline, and this replica with it.
    else directory.io.whenWritten(directory.path).then(count, () => {})
  }

  /* ---- Appending as leader ---- */

  /**
   * Call this before the append of a transactional batch, from a client or a coordinator (KIP-890):
   *
   * ```
   * const guard = partition.beginVerification(producer, nowMs)
   * if (guard !== null) await verifier.verify(...)              // append only if the result is NONE
   * partition.appendFromCoordinator(batch, nowMs, 0, guard)
   * ```
   *
   * Returns null if there is nothing to verify: the transaction has batches in this partition, or verification is
   * disabled. A marker or a truncation makes the guard invalid, and then the append throws INVALID_TXN_STATE. After a
   * new leader epoch it throws NOT_LEADER_OR_FOLLOWER, so that the client tries again. Throws ApiError or LogError
   * (INVALID_PRODUCER_EPOCH).
   */
  beginVerification(producer: TransactionalProducer, nowMs: number): VerificationGuard | null {
    this.requireLeader(-1)
    const { producerId, producerEpoch, baseSequence = -1, addsPartition = false } = producer
    if (!addsPartition && !this.#host.verification.transactionVerification) return null
    const { leaderEpoch } = this
    return this.log.beginVerification({ producerId, producerEpoch, baseSequence, addsPartition, leaderEpoch, nowMs })
  }

  /** Rejects a verification from another leader epoch, because a transaction marker may have been lost since then. */
  #requireCurrent(guard: VerificationGuard): void {
    if (guard.leaderEpoch !== this.leaderEpoch) throw apiError('NOT_LEADER_OR_FOLLOWER')
  }

  /**
   * Validates the batch at `start` and gathers it for the write at the end of the turn. `needsAll` means acks=all.
   * Throws ApiError, InvalidRecordError or LogError, and then the log is unchanged. After a LargeBatchError, validate
   * the batch in a job (see jobs.ts) and call this again with the result as `checked`.
   */
  appendFromClient(
    buffer: Buffer,
    start: number,
    nowMs: number,
    needsAll: boolean,
    checked: CheckedRecords | null = null,
    guard: VerificationGuard | null = null,
  ): AppendInfo {
    const leader = this.leader
    if (leader === null) throw apiError('NOT_LEADER_OR_FOLLOWER')
    if (guard !== null) this.#requireCurrent(guard)
    if (needsAll && leader.isUnderMinInsync) {
      const text =
        `The size of the current ISR ${this.isr.length} is insufficient to satisfy ` +
        `the min.isr requirement of ${leader.effectiveMinInsyncReplicas} for partition ${this.name}`
      throw apiError('NOT_ENOUGH_REPLICAS', text)
    }
    const context = this.#context
    context.nowMs = nowMs
    validateBatch(buffer, start, this.policy, context as AppendContext, validated, checked)
    if (isConditional(producerIdAt(buffer, start))) this.#admit(buffer, start)
    const options = this.#options
    options.leaderEpoch = this.leaderEpoch
    options.nowMs = nowMs
    options.guard = guard
    const from = validated.position
    const info = this.logWithEpoch.appendGathered(
      validated.buffer as Buffer,
      from,
      from + validated.sizeInBytes,
      options,
    )
    if (!info.isDuplicate) {
      this.#onStaged(info)
      if (!this.isGathered) this.#host.markGathered(this)
    }
    return info
  }

  #admit(buffer: Buffer, start: number): void {
    // Write the gathered batches first, because the log end offset does not include them.
    this.log.writeGathered()
    this.#conditional ??= new ConditionalAppends()
    this.#conditional.admit(buffer, start, this.log.logEndOffset, this.leaderEpoch)
  }

  /**
   * Appends a batch of a coordinator on this broker, or a transaction marker. `transactionVersion` is for markers, and
   * `guard` for transactional records (see `beginVerification`). Throws as `appendFromClient`.
   */
  appendFromCoordinator(
    batch: Buffer,
    nowMs: number,
    transactionVersion = 0,
    guard: VerificationGuard | null = null,
    isUnlimited = false,
  ): AppendInfo {
    this.requireLeader(-1)
    if (guard !== null) this.#requireCurrent(guard)
    if (this.leader!.isUnderMinInsync) throw apiError('NOT_ENOUGH_REPLICAS')
    const { leaderEpoch } = this
    const { verification } = this.#host
    const options: AppendOptions = {
      leaderEpoch,
      nowMs,
      origin: 'coordinator',
      isUnlimited: isUnlimited && batch.length <= COORDINATOR_BATCH_BYTES_MAX,
      transactionVersion,
      guard,
      verification,
    }
    const info = this.logWithEpoch.append(batch, 0, batch.length, options)
    this.#onStaged(info)
    this.#onWritten()
    return info
  }

  #onStaged({ baseOffset, lastOffset, byteCount, needsSync, isQueued }: AppendInfo): void {
    const { traffic } = this.topic
    traffic.recordsIn += lastOffset - baseOffset + 1
    traffic.bytesIn += byteCount
    if (needsSync) {
      this.#progress.require(lastOffset + 1)
      this.#wantsSync = true
    }
    if (isQueued) {
      this.#queued.require(lastOffset + 1)
      this.#wantsWritten = true
    }
  }

  /** Writes the gathered batches. Throws LogError, and then the directory is offline. */
  write(): void {
    this.log.writeGathered()
    this.#onWritten()
  }

  #onWritten(): void {
    if (this.#wantsSync) {
      this.#wantsSync = false
      this.#sync()
    }
    if (this.#wantsWritten) {
      this.#wantsWritten = false
      this.#awaitWritten()
    }
    this.#onStored()
  }

  #awaitWritten(): void {
    const { log } = this
    const endOffset = log.logEndOffset
    const { truncations } = this.#queued
    log.whenWritten().then(
      () => {
        if (truncations !== this.#queued.truncations) return
        this.#queued.advance(endOffset)
        this.#onStored()
      },
      error => this.#host.onSyncFailure(this, log, error),
    )
  }

  /** PartitionLog.sync combines calls: appends that arrive during a sync share the next one. */
  #sync(): void {
    const { log } = this
    const endOffset = log.logEndOffset
    const { truncations } = this.#progress
    log.sync().then(
      () => {
        if (truncations === this.#progress.truncations) this.#advanceSynced(endOffset)
      },
      error => this.#host.onSyncFailure(this, log, error),
    )
  }

  #advanceSynced(endOffset: number): void {
    this.#progress.advance(endOffset)
    this.#onStored()
  }

  #onStored(): void {
    if (this.#syncs.size > 0) this.#syncs.advance(this.#countedEnd(0))
    this.advanceHighWatermark()
    this.#wakeLater()
  }

  /** The end of the records that count, but at least `lowest`. */
  #countedEnd(lowest: number): number {
    return this.#queued.countedEnd(this.#progress.countedEnd(this.log.logEndOffset, lowest), lowest)
  }

  /* ---- High watermark, and the requests that wait for it ---- */

  /** Whether records before `endOffset` count at the end of this turn, without waiting for the queue or a sync. */
  isSynced(endOffset: number): boolean {
    return this.#progress.isSynced(endOffset) && this.#queued.isSynced(endOffset)
  }

  /** Whether written records are committed at once: there is no other replica, and nothing to wait for. */
  get commitsAtOnce(): boolean {
    return this.leader!.isAlone && this.#progress.isComplete && this.#queued.isComplete
  }

  /** Recalculates the high watermark of a leader. */
  advanceHighWatermark(): void {
    const { leader } = this
    if (leader === null || this.isOffline) return
    const countedEnd = this.#countedEnd(this.highWatermark)
    this.#setHighWatermark(leader.highWatermark(this.highWatermark, countedEnd, this.#host.now()))
  }

  /** Raises the high watermark and completes the requests that wait for it. A lower value is ignored. */
  #setHighWatermark(highWatermark: number): void {
    if (highWatermark <= this.highWatermark) return
    expectOrderedOffsets(this.log, highWatermark, highWatermark)
    this.highWatermark = highWatermark
    if (!this.isHighWatermarkMoved) this.#host.markHighWatermarkMoved(this)
    this.#commits.advance(highWatermark)
    this.#wakeLater()
  }

  /** Calls the waiter when its records are committed, at once if they are committed already. */
  whenCommitted(waiter: OffsetWaiter): void {
    if (waiter.endOffset <= this.highWatermark) waiter.onReached()
    else if (this.leader === null || this.isOffline) waiter.onLost(this.#lossCode)
    else this.#commits.add(waiter)
  }

  /** Calls the waiter when its records are written, and also synced if `flush.messages` asks for that. */
  whenSynced(waiter: OffsetWaiter): void {
    if (this.isSynced(waiter.endOffset)) waiter.onReached()
    else if (this.leader === null || this.isOffline) waiter.onLost(this.#lossCode)
    else this.#syncs.add(waiter)
  }

  get #lossCode(): ErrorCode {
    return this.isOffline ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  #failWaiters(code: ErrorCode): void {
    this.#syncs.lose(code)
    this.#commits.lose(code)
    for (const listener of this.lossListeners) listener()
    this.#wakeLater()
  }

  /** Adds a fetch that waits for records of this partition. */
  addWaiting(fetch: WaitingFetch): void {
    this.#fetches.add(fetch)
  }

  removeWaiting(fetch: WaitingFetch): void {
    this.#fetches.remove(fetch)
  }

  /** Makes the waiting fetches look again. */
  wake(): void {
    this.#fetches.wake()
  }

  #wakeLater(): void {
    if (!this.#fetches.isEmpty) this.#host.markWaking(this)
  }

  /** Read limit of read_committed consumers. */
  get lastStableOffset(): number {
    const offset = this.log.lastStableOffset(this.highWatermark)
    expectOrderedOffsets(this.log, offset, this.highWatermark)
    return offset
  }

  /* ---- Log start offset ---- */

  /** Checkpoints the log start offset at once. After a crash, a tiered log cannot derive it from its local segments. */
  #checkpointStart(): void {
    const { log, directory } = this
    if (directory.offline !== null || directory.isClosed) return
    directory.checkpointLogStartOffsets().catch(error => this.#host.onSyncFailure(this, log, error))
  }

  /** Retention raised the log start offset. */
  onLogStartMoved(): void {
    this.#wakeLater()
  }

  /**
   * Raises the log start offset to `offset`, or to the high watermark for -1 (DeleteRecords). Returns that offset.
   * Throws ApiError or LogError.
   */
  deleteRecords(offset: number): number {
    this.requireLeader(-1)
    // If the cleanup policy has neither compact nor delete, records are kept for ever, but clients may delete them.
    const { cleanupPolicy } = this.config
    if (cleanupPolicy.compact && !cleanupPolicy.delete) {
      throw apiError(
        'POLICY_VIOLATION',
        `Records of partition ${this.name} can not be deleted due to the configured policy`,
      )
    }
    const to = offset === -1 ? this.highWatermark : offset
    if (to < 0 || to > this.highWatermark) {
      throw apiError('OFFSET_OUT_OF_RANGE', `The offset ${to} for partition ${this.name} is not valid`)
    }
    this.log.advanceStart(to)
    // Advance the future replica too. The low watermark includes it, and it may need hours to catch up by itself.
    this.#alignCopy()
    this.#wakeLater()
    return to
  }

  /** The lowest log start offset of all live replicas, and of the copy in another log directory. */
  get lowWatermark(): number {
    const own = this.log.logStartOffset
    const start = this.future === null ? own : Math.min(own, this.future.log.logStartOffset)
    return this.leader?.lowWatermark(start) ?? start
  }
}
