import { ErrorCode } from '#protocol/errors.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LocalBeginning } from '#storage/log/tiering/tiering-types.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { SHARE_TOPIC } from '../../controller/internal-topics.js'
import { DirectoryId } from '../../metadata/directory-id.js'
import type { PartitionImage } from '../../metadata/image.js'
import type { Millis } from '../../runtime/ports.js'
import type { BrokerView } from '../broker-view.js'
import {
  expectElected,
  expectFollower,
  expectOrderedOffsets,
  expectReplicated,
  expectSuccession,
} from '../invariants.js'
import { apiError, ignoreLogError } from '../replication-error.js'
import { Durability } from './durability.js'
import type { FirstSequences } from './first-sequences.js'
import { alignFutureLog } from './future-log.js'
import type { IsrOutcome, IsrProposal, IsrResponse } from './isr.js'
import { LeaderState, type SuccessionHooks } from './leader.js'
import { LeaderAppender } from './leader-appender.js'
import { type OffsetWaiter, OffsetWaiters } from './offset-waiters.js'
import { buildAppendPolicy, type PartitionConfig } from './partition-config.js'
import type { RemoteLog } from './remote-log.js'
import type { HostedTopic } from './topic-index.js'
import { WaitingRequests } from './waiting-requests.js'

/** The part of HealthHooks that a partition calls. */
export interface LeaderHooks {
  /** Called when a replica becomes leader. An earlier leader may have accepted the records before `inheritedEnd`. */
  newSuccession(inheritedEnd: number): SuccessionHooks
  onAppended(partition: Partition): void
  isStalled(directory: LogDirectory): boolean
}

/** What a partition needs from the broker. */
export interface PartitionHost {
  readonly nodeId: number
  /** `replica.lag.time.max.ms`. */
  readonly replicaLagMsMax: Millis
  /** The other brokers, according to the latest metadata. */
  readonly brokers: BrokerView
  /** `transaction.partition.verification.enable`. */
  readonly verification: { readonly transactionVerification: boolean }
  readonly firstSequences: FirstSequences
  /** Runs CPU-heavy work on a record batch without blocking the event loop. */
  readonly runJob?: RunBatchJob
  readonly hooks: { readonly health: LeaderHooks; readonly tier: { readonly reader: RemoteLog } | null }
  /** Both are 0 while the brokers' clocks agree; see ClusterClock. */
  readonly expiryLagMs?: Millis
  readonly machineAheadMs?: Millis
  /** Whether the replica is handed over, or its broker is demoted. */
  isSidelined?(partition: Partition): boolean
  /** Monotonic time. */
  now(): Millis
  /** Reads the clock, so that `mayBeDeposed` knows of a pause of this process that has just ended. */
  checkForPause(): void
  /** Whether another broker may lead the partition although the metadata does not show it: after a pause or a stall. */
  mayBeDeposed(partition: Partition): boolean
  /** Asks the host to call `appender.write` at the end of the turn, to write the gathered batches. */
  markGathered(partition: Partition): void
  /** Asks the host to wake the partition's waiting fetches, after this event loop turn's responses are sent. */
  markWaking(partition: Partition): void
  /** Asks the host to write the partition's high watermark with the next checkpoint. */
  markHighWatermarkMoved(partition: Partition): void
  /** Tells the waiting requests and the fetcher that the log start offset has risen, or has been stored. */
  onLogStartMoved(partition: Partition): void
  /** Reports the failure of a background sync or a queued write. */
  onSyncFailure(partition: Partition, log: PartitionLog, error: unknown): void
}

interface LogPlace {
  readonly log: PartitionLog
  readonly directory: LogDirectory
}

type ControllerState = Pick<PartitionImage, 'leader' | 'leaderEpoch' | 'partitionEpoch' | 'replicas' | 'isr'>

/**
 * A replica of a partition on this broker: its log, its role as leader or follower, and the requests that wait for it.
 *
 *   log start        high watermark       stored end        log end
 *   |----- committed ------|-- being replicated --|-- being stored --|
 *
 * The stored end equals the log end, unless records still wait for a queued write or a sync (see Durability).
 */
export class Partition {
  readonly topic: HostedTopic
  readonly index: number
  /** The name in log messages and folder names, such as `topic-0`. */
  readonly name: string
  readonly appender: LeaderAppender
  readonly durability: Durability
  readonly waiting = new WaitingRequests()

  #log: PartitionLog
  #directory: LogDirectory
  #config: PartitionConfig
  #future: LogPlace | null = null
  #leader: LeaderState | null = null
  #leaderEpochStartOffset = -1
  #highWatermark: number
  #acceptedEnd = 0
  #isOffline = false
  #isRemoved = false
  #isPassedOver = false
  #isBeyondRepair = false
  #isLeftDamaged = false
  #areUploadsKnown = false
  #copiedCleanedBelow = 0
  /** True while the high watermark waits for the next checkpoint. */
  #isCheckpointDue = false
  readonly #host: PartitionHost
  /** The latest leader and ISR from the controller. Epochs never decrease, and each leader epoch has one leader. */
  #state: ControllerState = { leader: -1, leaderEpoch: -1, partitionEpoch: -1, replicas: [], isr: [] }
  /** The replicas that are outside the ISR since a demotion or a hand-over, with their broker epochs. */
  #sidelinedEpochs: Map<number, number> | null = null
  /** False while the current leader epoch may be missing in the log's epoch history. See `logWithEpoch`. */
  #isEpochAssigned = true
  /** The last leader epoch that `resign` ended. This broker never leads in that epoch again. */
  #resignedEpoch = -1

  constructor(
    host: PartitionHost,
    topic: HostedTopic,
    index: number,
    place: LogPlace & { readonly highWatermark: number },
    config: PartitionConfig,
  ) {
    this.#host = host
    this.topic = topic
    this.index = index
    this.name = `${topic.name}-${index}`
    this.#log = place.log
    this.#directory = place.directory
    this.#config = config
    this.appender = new LeaderAppender(this, host)
    this.durability = new Durability(this, host)
    // The high watermark is at least the local start offset, because only committed records are uploaded.
    const { localStartOffset, logEndOffset } = place.log
    this.#highWatermark = Math.min(Math.max(place.highWatermark, localStartOffset), logEndOffset)
    this.log.noteHighWatermark(this.#highWatermark)
  }

  /** The replica's log. A directory move replaces it and the directory, so reread both after any await. */
  get log(): PartitionLog {
    return this.#log
  }

  get directory(): LogDirectory {
    return this.#directory
  }

  /** The options of the topic. `updateConfig` passes each change on to the logs, the appender and the leader. */
  get config(): PartitionConfig {
    return this.#config
  }

  /** The future replica during a directory move. It is never ahead of the log. */
  get future(): LogPlace | null {
    return this.#future
  }

  /** The state of the leader. It is null on a follower, after `resign`, and after the replica is removed. */
  get leader(): LeaderState | null {
    return this.#leader
  }

  /** The log end offset when this broker became leader in this epoch; -1 on a follower. */
  get leaderEpochStartOffset(): number {
    return this.#leaderEpochStartOffset
  }

  /** Always between the log start offset and the log end offset. Only the truncation of a follower lowers it. */
  get highWatermark(): number {
    return this.#highWatermark
  }

  /** The end of the records that this process has accepted as leader with acks=0 or acks=1, and still has. */
  get acceptedEnd(): number {
    return this.#acceptedEnd
  }

  /** True once the log or its directory has failed. It never becomes false again. */
  get isOffline(): boolean {
    return this.#isOffline
  }

  /** True once the topic is deleted or the replica is reassigned. If the replica returns, it gets a new Partition. */
  get isRemoved(): boolean {
    return this.#isRemoved
  }

  /** True if another replica won an unclean election, until this one rejoins the ISR. */
  get isPassedOver(): boolean {
    return this.#isPassedOver
  }

  /** True while this replica has damaged records, and no other replica has an intact copy. */
  get isBeyondRepair(): boolean {
    return this.#isBeyondRepair
  }

  /** Whether this is the only replica, and its damage stays until an operator acts. */
  get isLeftDamaged(): boolean {
    return this.#isLeftDamaged
  }

  /** True once `log.highestRemoteOffset` comes from the loaded metadata of tiered storage. */
  get areUploadsKnown(): boolean {
    return this.#areUploadsKnown
  }

  /** If this follower has copied all its records from compacted logs, the offset up to which all of them were; or 0. */
  get copiedCleanedBelow(): number {
    return this.#copiedCleanedBelow
  }

  get runJob(): RunBatchJob | undefined {
    return this.#host.runJob
  }

  /** The reader for records in the object store. Throws ApiError if this broker has no tiered storage. */
  get remote(): RemoteLog {
    const reader = this.#host.hooks.tier?.reader
    if (reader === undefined) throw apiError('REPLICA_NOT_AVAILABLE', `The first records of ${this.name} are remote`)
    return reader
  }

  get leaderId(): number {
    return this.#state.leader
  }

  get leaderEpoch(): number {
    return this.#state.leaderEpoch
  }

  get replicas(): readonly number[] {
    return this.#state.replicas
  }

  get isr(): readonly number[] {
    return this.#state.isr
  }

  get isLeader(): boolean {
    return this.leader !== null
  }

  /** Whether this broker is the leader and is ready to answer clients. */
  get isServing(): boolean {
    return this.leader !== null && !this.durability.blocksServing
  }

  /** Whether another replica may lead although the metadata does not show it. */
  get isLeadershipInDoubt(): boolean {
    this.#host.checkForPause()
    return this.leader?.isAlone !== true && this.#host.mayBeDeposed(this)
  }

  /** Whether another broker can serve the clients of this replica if this broker is fenced. */
  get canMove(): boolean {
    return this.leader === null || this.isr.length > 1
  }

  /** Whether this replica follows because it is sick. It may copy nothing, so consumers must go to the leader. */
  get isSidelined(): boolean {
    return this.leader === null && this.#host.isSidelined?.(this) === true
  }

  /** Whether consumers must wait, because they would take a part of the records for all of them. */
  get isBeingRestored(): boolean {
    return this.config.copyWriter?.kind === 'restore'
  }

  updateConfig(config: PartitionConfig): void {
    this.#config = config
    this.appender.policy = buildAppendPolicy(config)
    const wasTiered = this.log.isTiered
    this.log.updateConfig(config)
    this.future?.log.updateConfig(config)
    if (this.log.isTiered !== wasTiered) {
      this.wakeLater()
      this.checkpointStart()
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
  apply(image: PartitionImage, isPassedOver = false): void {
    this.#isPassedOver = isPassedOver
    if (image.partitionEpoch < this.#state.partitionEpoch) return
    expectSuccession(this, image)
    const isNewEpoch = image.leaderEpoch !== this.leaderEpoch
    const leads = image.leader === this.#host.nodeId && image.leaderEpoch !== this.#resignedEpoch
    // Write the staged records before the epoch ends, because they already have offsets and the old epoch.
    if (isNewEpoch || !leads) this.log.writeGathered()
    this.#trackSidelined(image)
    const { leader, leaderEpoch, partitionEpoch, replicas } = image
    this.#state = { leader, leaderEpoch, partitionEpoch, replicas, isr: this.isr }
    if (leads) this.#copiedCleanedBelow = 0
    if (leads) this.#lead(image, isNewEpoch)
    else this.#follow(isNewEpoch)
    this.#state = { ...this.#state, isr: this.leader?.isr.committed ?? image.isr }
    this.#expectConsistent()
    if (leads) this.advanceHighWatermark()
    this.wakeLater()
  }

  #expectConsistent(): void {
    expectOrderedOffsets(this.log, this.highWatermark, this.highWatermark)
    if (this.leader !== null) expectElected(this, this.#host.nodeId, this.leader.isr, this.#state.partitionEpoch)
  }

  #trackSidelined({ replicas, isr, directories }: PartitionImage): void {
    const { brokers } = this.#host
    for (const id of this.isr) {
      const isSick = brokers.isDemoted?.(id) || directories[replicas.indexOf(id)] === DirectoryId.LOST
      if (isSick) (this.#sidelinedEpochs ??= new Map()).set(id, brokers.liveEpochOf(id))
    }
    for (const id of this.#sidelinedEpochs?.keys() ?? []) {
      if (isr.includes(id) || !replicas.includes(id)) this.#sidelinedEpochs!.delete(id)
    }
  }

  /**
   * Replication throttles spare the ISR, and a replica that has left it by a demotion or a hand-over. Kafka would
   * have kept that one in the ISR, and under a throttle below the write rate it could never return.
   */
  isExemptFromThrottle(brokerId: number): boolean {
    return (
      this.isr.includes(brokerId) || this.#sidelinedEpochs?.get(brokerId) === this.#host.brokers.liveEpochOf(brokerId)
    )
  }

  #lead(image: PartitionImage, isNewEpoch: boolean): void {
    const now = this.#host.now()
    if (this.leader !== null && !isNewEpoch) {
      this.leader.update(image, now)
      return
    }
    this.#leaderEpochStartOffset = this.log.logEndOffset
    this.#isEpochAssigned = false
    if (this.leader !== null) {
      this.leader.renew(image, this.log.logEndOffset, now)
      return
    }
    this.#leader = new LeaderState({
      nodeId: this.#host.nodeId,
      image,
      inheritedEnd: this.log.logEndOffset,
      succession: this.#host.hooks.health.newSuccession(this.log.logEndOffset),
      minInsyncReplicas: this.config.minInsyncReplicas,
      lagMsMax: this.#host.replicaLagMsMax,
      brokers: this.#host.brokers,
      now,
    })
    this.durability.onLeading()
  }

  #follow(isNewEpoch: boolean): void {
    const wasLeader = this.leader !== null
    this.#leader = null
    this.#leaderEpochStartOffset = -1
    this.durability.onFollowing()
    if (wasLeader || isNewEpoch) this.#failWaiters(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** Stops leading without waiting for the metadata, once the controller has chosen a new leader. Throws LogError. */
  resign(): void {
    this.#resignedEpoch = this.leaderEpoch
    this.#follow(false)
    this.log.writeGathered()
  }

  /** Call this when the leader has appended records whose producer does not wait for the followers. */
  onAccepted(endOffset: number): void {
    if (endOffset > this.#acceptedEnd) this.#acceptedEnd = endOffset
    this.leader!.succession.onAccepted(endOffset)
  }

  /** Applies the controller's response to an ISR change that this leader proposed. */
  settleIsr(proposal: IsrProposal, response: IsrResponse): IsrOutcome {
    const { leader } = this
    if (leader === null) return 'superseded'
    const outcome = leader.isr.settle(proposal, response)
    if (outcome === 'committed') {
      this.#state = { ...this.#state, isr: leader.isr.committed, partitionEpoch: leader.isr.partitionEpoch }
    }
    this.#expectConsistent()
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
    this.#isOffline = true
    this.#failWaiters(ErrorCode.KAFKA_STORAGE_ERROR)
  }

  /** Retires the replica after a topic deletion or a reassignment, and fails the waiting requests. */
  markRemoved(): void {
    this.#isRemoved = true
    this.#leader = null
    this.#failWaiters(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** Throws ApiError unless this broker is the leader in the given leader epoch; -1 accepts any epoch. */
  requireLeader(epoch: number): void {
    this.requireEpoch(epoch, true)
  }

  /** Throws ApiError if the replica is offline, `epoch` does not match, or `onlyLeader` is set on a follower. */
  requireEpoch(epoch: number, onlyLeader: boolean): void {
    if (this.isOffline) throw apiError('KAFKA_STORAGE_ERROR', `Partition ${this.name} is in an offline log directory`)
    if (epoch !== -1 && epoch !== this.leaderEpoch) {
      throw apiError(epoch < this.leaderEpoch ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH')
    }
    if (this.leader === null ? onlyLeader : this.durability.blocksServing) throw apiError('NOT_LEADER_OR_FOLLOWER')
  }

  /** Throws a retriable ApiError while the partition is being restored. */
  requireReadable(): void {
    if (this.isBeingRestored) throw apiError('REPLICA_NOT_AVAILABLE', `Partition ${this.name} is being restored`)
  }

  /* ---- The log of a follower ---- */

  /** Whether the leader tracks which gaps its log should have, and tells us in Fetch responses (see DeletionNotes). */
  get isLeaderAccounting(): boolean {
    return this.#host.brokers.keepsIntegrityRecords?.(this.leaderId) ?? false
  }

  /**
   * Adopts the leader's high watermark and log start offset, capped at this log's end offset. `fetchOffset` is the
   * offset that this follower requested, so all records before it are already stored. Throws LogError.
   */
  followLeader(
    highWatermark: number,
    logStartOffset: number,
    fetchOffset = this.log.logEndOffset,
    deletedBelow = logStartOffset,
  ): void {
    expectFollower(this)
    const { log } = this
    if (logStartOffset > log.logStartOffset) {
      if (this.topic.name !== SHARE_TOPIC) log.advanceStart(Math.min(logStartOffset, log.logEndOffset), deletedBelow)
      else if (highWatermark <= log.logEndOffset) this.#pruneAfterSync(logStartOffset)
    }
    void this.storeStart()
    this.#setHighWatermark(Math.min(Math.max(highWatermark, log.localStartOffset), log.logEndOffset))
    this.durability.isCatchingUp = this.highWatermark > fetchOffset
    this.#expectConsistent()
    this.wakeLater()
  }

  /**
   * Syncs a follower's `__share_group_state` log, then raises its start offset. That deletes old state snapshots, so
   * the newer ones must be on disk first. Otherwise a power failure could lose both.
   */
  #pruneAfterSync(offset: number): void {
    const { log } = this
    const { truncations } = this.durability
    const prune = (): void => {
      if (this.log !== log || this.isRemoved || this.isOffline || this.leader !== null) return
      if (truncations === this.durability.truncations) log.advanceStart(Math.min(offset, this.highWatermark))
      void this.storeStart()
    }
    log
      .sync()
      .then(prune)
      .catch(error => this.#host.onSyncFailure(this, log, error))
  }

  /** Loads the data that `truncateTo(offset)` needs from the disk. Returns null if it is in memory already. */
  prepareTruncation(offset: number): Promise<unknown> | null {
    const ofLog = this.log.prepareTruncation(offset)
    // Ignore a failure of the future replica. That failure cancels the move, but must not stop the follower.
    const ofCopy = this.future?.log.prepareTruncation(offset)?.catch(() => {}) ?? null
    return ofCopy === null ? ofLog : Promise.all([ofLog, ofCopy])
  }

  /** Truncates the log to `offset`, where it diverges from the leader's log. Throws LogError. */
  truncateTo(offset: number, cause: SetAsideCause | null = null): void {
    expectFollower(this)
    this.log.truncateTo(offset, cause)
    this.#alignFutureLog()
    this.#afterTruncation()
  }

  /**
   * Deletes all local records and restarts the log at `start`. For a tiered log, `start` can include the leader epochs
   * and producer state of the remote records before it. Throws LogError.
   */
  restartAt(start: number | LocalBeginning, cause: SetAsideCause | null = null): void {
    expectFollower(this)
    if (typeof start === 'number') this.log.truncateFullyAndStartAt(start, start, cause)
    else this.log.restartAt(start, cause)
    this.#alignFutureLog()
    this.#afterTruncation()
  }

  /** Removes records from the future replica that the log no longer has. A disk failure there only cancels the move. */
  #alignFutureLog(): void {
    const copy = this.future?.log
    if (copy !== undefined) ignoreLogError(() => alignFutureLog(copy, this.log))
  }

  #afterTruncation(): void {
    const { localStartOffset, logEndOffset } = this.log
    this.durability.onTruncated(logEndOffset)
    this.#acceptedEnd = Math.min(this.#acceptedEnd, logEndOffset)
    const highWatermark = Math.min(Math.max(this.highWatermark, localStartOffset), logEndOffset)
    this.durability.isCatchingUp ||= highWatermark > this.highWatermark
    if (highWatermark !== this.highWatermark) {
      this.#highWatermark = highWatermark
      this.requestCheckpoint()
    }
    this.#expectConsistent()
    this.wakeLater()
  }

  /** Call this before a follower appends batches from a log that is compacted up to `cleanedBelow`. */
  noteCopying(cleanedBelow: number): void {
    this.#copiedCleanedBelow = cleanedBelow
  }

  /* ---- Moves between directories, damage and uploads ---- */

  beginMove(future: LogPlace): void {
    this.#future = future
  }

  cancelMove(): void {
    this.#future = null
  }

  /** Switches to the log's copy in another directory. The copy must be complete, and synced if that is required. */
  replaceLog(log: PartitionLog, directory: LogDirectory): void {
    log.takeOver(this.log)
    this.#log = log
    this.#directory = directory
    this.#future = null
    this.#isEpochAssigned = false
    // Keep the high watermark within the new log, which can start later than the old one if it missed a truncation.
    this.#setHighWatermark(log.localStartOffset)
    this.#expectConsistent()
    const syncName = (): void => {
      // Sync the rename. Until then, a power failure would restore the old log, which may lack the latest records.
      directory.syncNameOf(log)
      if (log.integrity.isThinned) log.storeIntegrity()
      this.durability.onRenamed()
    }
    ignoreLogError(syncName)
    void this.storeStart()
  }

  /** Records how far a repair has got. `isBlocked` means that it waits for an operator, although it has a source. */
  noteDamage(isBeyondRepair: boolean, isBlocked: boolean): void {
    this.#isBeyondRepair = isBeyondRepair
    this.#isLeftDamaged = this.replicas.length === 1 && (isBeyondRepair || isBlocked)
  }

  /** Records whether the metadata of tiered storage is loaded. */
  noteUploads(areKnown: boolean): void {
    this.#areUploadsKnown = areKnown
  }

  get expiryLagMs(): Millis {
    return this.#host.expiryLagMs ?? 0
  }

  /* ---- High watermark, and the requests that wait for it ---- */

  /** Whether written records are committed at once: there is no other replica, and nothing to wait for. */
  get commitsAtOnce(): boolean {
    return this.leader!.isAlone && this.durability.synced.isComplete && this.durability.written.isComplete
  }

  /** Completes the requests whose records are stored or committed now. Durability calls this when it advances. */
  onStored(): void {
    const { stores } = this.waiting
    if (stores.size > 0) stores.advance(this.durability.storedEnd(0))
    this.advanceHighWatermark()
    this.wakeLater()
  }

  advanceHighWatermark(): void {
    const { leader } = this
    if (leader === null || this.isOffline) return
    const storedEnd = this.durability.storedEnd(this.highWatermark)
    if (storedEnd <= this.highWatermark) return
    // Followers keep a deposed leader from committing, because they stop fetching. An ISR of one lacks that protection.
    if (!leader.isAlone && leader.isr.maximalSize === 1) {
      this.#host.checkForPause()
      if (this.#host.mayBeDeposed(this)) return
    }
    const highWatermark = leader.highWatermark(this.highWatermark, storedEnd, this.#host.now())
    if (highWatermark > this.highWatermark && !leader.isAlone) expectReplicated(this.name, leader, highWatermark)
    this.#setHighWatermark(highWatermark)
  }

  /** Raises the high watermark and completes the requests that wait for it. A lower value is ignored. */
  #setHighWatermark(highWatermark: number): void {
    if (highWatermark <= this.highWatermark) return
    expectOrderedOffsets(this.log, highWatermark, highWatermark)
    this.#highWatermark = highWatermark
    this.log.noteHighWatermark(highWatermark)
    this.requestCheckpoint()
    this.waiting.commits.advance(highWatermark)
    this.waiting.confirmations?.advance(highWatermark)
    this.wakeLater()
  }

  /** Has the host write the high watermark with its next checkpoint. The host then calls `onCheckpointing`. */
  requestCheckpoint(): void {
    if (this.#isCheckpointDue) return
    this.#isCheckpointDue = true
    this.#host.markHighWatermarkMoved(this)
  }

  onCheckpointing(): void {
    this.#isCheckpointDue = false
  }

  /** Calls the waiter when its records are committed, at once if they are committed already. */
  whenCommitted(waiter: OffsetWaiter): void {
    if (waiter.endOffset <= this.highWatermark) waiter.onReached()
    else if (this.leader === null || this.isOffline) waiter.onLost(this.#lossCode)
    else this.waiting.commits.add(waiter)
  }

  /** Calls the waiter when its records are written, and also synced if `flush.messages` asks for that. */
  whenStored(waiter: OffsetWaiter): void {
    if (this.durability.isStored(waiter.endOffset)) waiter.onReached()
    else if (this.leader === null || this.isOffline) waiter.onLost(this.#lossCode)
    else this.waiting.stores.add(waiter)
  }

  /**
   * After an unclean start, the high watermark comes from an old checkpoint, and stays there until the log is synced.
   * Returns a promise for that moment, or null if it has passed. The promise also resolves if the leadership is lost.
   */
  whenInheritedStored(): Promise<unknown> | null {
    const endOffset = this.leader?.inheritedEnd ?? 0
    if (endOffset <= this.highWatermark || this.durability.isStored(endOffset)) return null
    return new Promise<unknown>(done => this.whenStored({ endOffset, onReached: () => done(null), onLost: done }))
  }

  /**
   * The high watermark that Fetch responses show. While the only replica syncs the log that it has found at its start,
   * this is the end of that log. With a lower value, consumers would conclude that they have read everything.
   */
  get shownHighWatermark(): number {
    const { leader, highWatermark } = this
    return leader !== null && leader.inheritedEnd > highWatermark && leader.isAlone
      ? leader.inheritedEnd
      : highWatermark
  }

  /** Whether the records before `endOffset` could be lost if another replica had become the leader meanwhile. */
  dependsOnLeadership(endOffset: number): boolean {
    const { leader } = this
    return leader !== null && !leader.isAlone && (endOffset > this.highWatermark || leader.isr.maximalSize === 1)
  }

  /** While the leadership is in doubt, calls the waiter when it is confirmed or in-sync followers have the records. */
  whenConfirmed(waiter: OffsetWaiter): void {
    if (this.leader === null || this.isOffline) waiter.onLost(this.#lossCode)
    else if (!this.dependsOnLeadership(waiter.endOffset)) waiter.onReached()
    else (this.waiting.confirmations ??= new OffsetWaiters()).add(waiter)
  }

  /** Completes what has waited for a confirmation, unless the leadership is still in doubt for another reason. */
  onConfirmed(): void {
    if (this.#host.mayBeDeposed(this)) return
    this.waiting.confirmations?.advance(Infinity)
    this.advanceHighWatermark()
  }

  get #lossCode(): ErrorCode {
    return this.isOffline ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  #failWaiters(code: ErrorCode): void {
    this.waiting.failWrites(code)
    this.wakeLater()
  }

  /** Makes the waiting fetches check this partition again at the end of the turn. */
  wakeLater(): void {
    if (this.waiting.hasFetches) this.#host.markWaking(this)
  }

  /** The offset up to which read_committed consumers may read. */
  get lastStableOffset(): number {
    const offset = this.log.lastStableOffset(this.highWatermark)
    expectOrderedOffsets(this.log, offset, this.highWatermark)
    return offset
  }

  /* ---- Log start offset ---- */

  /** Checkpoints the log start offset at once. After a crash, a tiered log cannot derive it from its local segments. */
  checkpointStart(): void {
    const { log, directory } = this
    if (directory.offline !== null || directory.isClosed) return
    directory.checkpointLogStartOffsets().catch(error => this.#host.onSyncFailure(this, log, error))
  }

  /**
   * Makes the log start offset survive a crash, without holding up appends. Returns null if it would survive already.
   * The promise never rejects, because a failure takes the replica offline.
   */
  storeStart(): Promise<void> | null {
    const { log, directory } = this
    if (log.storedStartOffset === log.logStartOffset || log.isClosed || this.isOffline) return null
    return directory.storeLogStart(log).then(
      () => this.#host.onLogStartMoved(this),
      error => this.#host.onSyncFailure(this, log, error),
    )
  }

  /**
   * Implements DeleteRecords: raises the log start offset to `offset`, where -1 means the high watermark. Returns the
   * resolved offset. Throws ApiError or LogError.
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
    this.advanceStart(to)
    return to
  }

  /** Raises the leader's log start offset to `offset`, which is at most the high watermark. Throws LogError. */
  advanceStart(offset: number): void {
    expectOrderedOffsets(this.log, Math.max(offset, this.log.logStartOffset), this.highWatermark)
    this.log.advanceStart(offset)
    // Raise the future replica's start offset too. DeleteRecords waits for it, and the move may take hours.
    this.#alignFutureLog()
    this.wakeLater()
  }

  /** The lowest stored log start offset among all live replicas, including this broker's future replica. */
  get lowWatermark(): number {
    const own = this.log.storedStartOffset
    const start = this.future === null ? own : Math.min(own, this.future.log.logStartOffset)
    return this.leader?.lowWatermark(start) ?? start
  }
}
