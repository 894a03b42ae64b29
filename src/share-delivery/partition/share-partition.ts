import { ErrorCode, errorName } from '#protocol/errors.js'
import type { ShareKey, ShareStateClient, StateResult } from '../../coordinator/share/share-state.js'
import type { StateAccount } from '../../coordinator/state-budget.js'
import type { FetchLoad, LoadWaiter } from '../../replication/fetch/record-load.js'
import { findOffset } from '../../replication/partition/offset-lookup.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { WaitingFetch } from '../../replication/partition/waiting-requests.js'
import { apiError, errorCodeOf, isExpectedError } from '../../replication/replication-error.js'
import type { OnceLog } from '../../runtime/once-log.js'
import type { Parkable, ParkingPlace } from '../../runtime/parked.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { DeadLetterRange, DeadLetters } from '../dead-letter/dead-letters.js'
import { type DeliveryConfig, LATEST, parseOffsetReset } from '../share-config.js'
import { type Acknowledgement, AcknowledgeType, acknowledge, notInFlight } from './acknowledge.js'
import {
  type AcquiredRange,
  acquire,
  canAcquire,
  type Demand,
  forgetLocks,
  type LogBatch,
  undoAcquire,
} from './acquire.js'
import { InFlight, type RecordRun, RecordState } from './in-flight.js'
import { archive, commit, expire, releaseAll, rollBack } from './transitions.js'

/** The estimated memory of a share partition, and of each RecordRun (adjacent records with the same state) in it. */
export const SHARE_PARTITION_BYTES = 1000
const RUN_BYTES = 150

/** The pause before a failed write of the start offset is repeated. */
const START_RETRY_MS: Millis = 1000
/** How often a share partition that stays loaded only for its dead letters checks that its group still exists. */
const VERIFY_INTERVAL_MS: Millis = 60_000

const INT32_MAX = 2 ** 31 - 1

export const SUCCESS: StateResult = { errorCode: ErrorCode.NONE, errorMessage: null }

export interface SharePartitionHost {
  readonly state: Pick<ShareStateClient, 'read' | 'write'>
  readonly deadLetters: Pick<DeadLetters, 'write' | 'drop'>
  /** The clock for the expiry of record locks. */
  readonly clock: Clock
  readonly locks: ParkingPlace
  readonly account: StateAccount
  readonly logger: Logger
  readonly warnings: OnceLog
  configOf(groupId: string): DeliveryConfig
  onClosed(share: SharePartition): void
}

export interface ShareWaiter {
  readonly config: DeliveryConfig
  /** Called when the share partition has records to deliver, has been loaded, or has been closed. */
  onChanged(share: SharePartition): void
}

/** State transitions that wait to be written to the share coordinator. */
interface Change {
  readonly runs: readonly RecordRun[]
  readonly done: ((result: StateResult) => void) | undefined
}

/**
 * The delivery state of one share group on one partition that this broker leads. The state is loaded from the share
 * coordinator. Acknowledgements and lock expiries are stored there before they take effect, so a later leader does not
 * redeliver acknowledged records. One write runs at a time; changes made meanwhile are batched into the next write.
 */
export class SharePartition implements WaitingFetch, Parkable, LoadWaiter {
  readonly key: ShareKey
  readonly partition: Partition
  /** The records in flight, or null until the state is loaded. */
  inFlight: InFlight | null = null
  /** The reason why the share partition was closed; NONE while it is open. */
  errorCode: ErrorCode = ErrorCode.NONE
  /** The waiting fetches, in the order of their arrival. */
  readonly waiters = new Set<ShareWaiter>()
  /** Whether a fetch is reading from the disk. Other fetches must not read now, as they would get the same records. */
  isReading = false
  /** True if the last read found no batch although unread offsets remain, because the log ends with an offset gap. */
  isAtGap = false
  nextWaiting: WaitingFetch | null = null
  previousWaiting: WaitingFetch | null = null
  deadline: Millis = Infinity
  parkedAt = -1

  readonly #host: SharePartitionHost
  #leaderEpoch: number
  #stateEpoch = -1
  /** The last start offset that the share coordinator is known to have stored. */
  #storedStart = -1
  #isVerifying = false
  #queued: Change[] = []
  #isWriting = false
  #deadLetterWrites = 0
  #isUsed = true
  /**
   * True while the initial start offset, chosen by `share.auto.offset.reset`, still has to be stored. Without it, the
   * next leader would choose again, and with 'latest' would skip records.
   */
  #mustStoreStart = false
  #bytes = 0

  constructor(host: SharePartitionHost, groupId: string, partition: Partition) {
    this.#host = host
    this.key = { groupId, topicId: partition.topic.id, partition: partition.index }
    this.partition = partition
    this.#leaderEpoch = partition.leaderEpoch
    partition.waiting.addFetch(this)
    this.#account(SHARE_PARTITION_BYTES)
    this.#load().catch(error => {
      if (!isExpectedError(error)) host.logger.error({ err: error }, 'unexpected error while loading a share partition')
      this.close(errorCodeOf(error))
    })
  }

  get #config(): DeliveryConfig {
    return this.#host.configOf(this.key.groupId)
  }

  async #load(): Promise<void> {
    const stored = await this.#host.state.read(this.key, this.#leaderEpoch)
    if (!this.isOpen) return
    if (stored.errorCode !== ErrorCode.NONE) return this.close(this.#failure('read', stored).errorCode)
    const startOffset = stored.startOffset === -1 ? await this.#resetOffset() : stored.startOffset
    // Load the producer state now, because the last stable offset depends on it.
    const preparing = this.isOpen ? this.partition.log.prepare() : null
    if (preparing !== null) await preparing
    if (!this.isOpen) return
    this.#stateEpoch = stored.stateEpoch
    this.#storedStart = stored.startOffset
    this.inFlight = new InFlight(startOffset, stored.stateBatches)
    const { deliveryCountLimit } = this.#config
    for (const run of this.inFlight.runs) {
      // The cause is not stored, so infer it: records below the delivery limit must have been rejected by a member.
      if (run.state === RecordState.ARCHIVING) this.#writeDeadLetters(run, run.deliveryCount < deliveryCountLimit)
    }
    if (this.#mustStoreStart) this.#store([])
    this.#afterChange()
    for (const waiter of [...this.waiters]) waiter.onChanged(this)
  }

  /** Closes the share partition if its offsets were reset or deleted since it was loaded. */
  async verify(): Promise<void> {
    if (this.inFlight === null || this.#isVerifying || !this.isOpen) return
    const storedStart = this.#storedStart
    this.#isVerifying = true
    const { errorCode, stateEpoch, startOffset } = await this.#host.state.read(this.key, this.#leaderEpoch)
    this.#isVerifying = false
    // Compare the start offset too, because a new group of the same name may have the same state epoch.
    const isCurrent = errorCode === ErrorCode.NONE && stateEpoch === this.#stateEpoch && startOffset >= storedStart
    if (!isCurrent) this.close(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  async #resetOffset(): Promise<number> {
    const { offsetReset } = this.#config
    const timestamp = parseOffsetReset(offsetReset, this.#host.clock.wallTime())
    const query = { currentLeaderEpoch: -1, reader: 'uncommitted', onlyLeader: true } as const
    const find = async (timestamp: number) => (await findOffset(this.partition, { ...query, timestamp })).offset
    // If no record is recent enough, start at the end. Read it first, because records may arrive during the search.
    const end = timestamp >= 0 ? await find(LATEST) : -1
    const found = await find(timestamp)
    const offset = found === -1 ? end : found
    if (offset === -1) throw apiError('OFFSET_NOT_AVAILABLE')
    this.#mustStoreStart = offsetReset !== 'earliest'
    return offset
  }

  /** Whether the share partition can be used. It is false as soon as the leadership ends, even before `onMoved`. */
  get isOpen(): boolean {
    const { isLeader, isOffline, leaderEpoch } = this.partition
    // If the leader epoch jumped by more than one, another broker may have led meanwhile and changed the state.
    return this.errorCode === ErrorCode.NONE && isLeader && !isOffline && leaderEpoch <= this.#leaderEpoch + 1
  }

  onMoved(): void {
    if (!this.isOpen) {
      this.close(this.partition.isOffline ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NOT_LEADER_OR_FOLLOWER)
      return
    }
    this.#leaderEpoch = this.partition.leaderEpoch
    this.wake()
  }

  /* ---- Fetching ---- */

  canAcquire(config: DeliveryConfig): boolean {
    return this.inFlight !== null && !this.isReading && this.isOpen && canAcquire(this.inFlight, config)
  }

  /** The offset up to which the group may read: the last stable offset or the high watermark. */
  readBound(config: DeliveryConfig): number {
    return config.isReadCommitted ? this.partition.lastStableOffset : this.partition.highWatermark
  }

  hasRecords(config: DeliveryConfig): boolean {
    return !this.isReading && this.hasUnreadRecords(config)
  }

  /** Whether there are records to acquire. Unlike `hasRecords`, it ignores a disk read in progress. */
  hasUnreadRecords(config: DeliveryConfig): boolean {
    if (this.inFlight === null || !this.isOpen || !canAcquire(this.inFlight, config)) return false
    return Math.max(this.inFlight!.fetchOffset, this.partition.log.logStartOffset) < this.readBound(config)
  }

  /** Wakes the waiting fetches when a read of remote records has finished or failed. */
  onLoaded(load: FetchLoad): void {
    load.waiters.delete(this)
    this.wake()
  }

  /** Serves waiting fetches as long as there are records. */
  wake(): void {
    for (const waiter of this.waiters) {
      if (!this.hasRecords(waiter.config)) return
      waiter.onChanged(this)
    }
  }

  acquire(batches: readonly LogBatch[], demand: Demand, config: DeliveryConfig): AcquiredRange[] {
    const acquired = acquire(this.inFlight!, batches, demand, config, this.#host.clock.now())
    this.#afterChange()
    return acquired
  }

  undoAcquire(memberId: string, acquired: readonly AcquiredRange[]): void {
    undoAcquire(this.inFlight!, memberId, acquired)
    this.#host.clock.soon(() => this.wake())
  }

  /* ---- Transitions ---- */

  /** Applies a member's acknowledgements. Calls `done`, perhaps at once, when they are stored or have failed. */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
    config: DeliveryConfig,
    done: (result: StateResult) => void,
  ): void {
    if (this.inFlight === null) {
      done(notInFlight())
      return
    }
    const outcome = acknowledge(this.inFlight, memberId, acknowledgements, config, this.#host.clock.now())
    if (!Array.isArray(outcome)) done(outcome)
    else if (outcome.length === 0) done(SUCCESS)
    else this.#store(outcome, done)
    this.#afterChange()
  }

  releaseAll(memberId: string): void {
    const runs = this.inFlight === null ? [] : releaseAll(this.inFlight, memberId, this.#config)
    if (runs.length > 0) this.#store(runs)
  }

  onDeadline(): void {
    this.deadline = Infinity
    const runs = expire(this.inFlight!, this.#config, this.#host.clock.now())
    if (runs.length > 0 || (this.#mustStoreStart && !this.#isWriting)) this.#store(runs)
    else if (!this.#isUsed) void this.verify()
    this.#afterChange()
  }

  #store(runs: readonly RecordRun[], done?: Change['done']): void {
    this.#queued.push({ runs, done })
    this.#write()
  }

  #write(): void {
    if (this.#isWriting || this.#queued.length === 0) return
    const changes = this.#queued
    this.#queued = []
    this.#isWriting = true

    const runs = changes.length === 1 ? changes[0]!.runs : changes.flatMap(change => change.runs)
    const { startOffset } = this.inFlight!
    const written = this.#host.state.write(this.key, {
      stateEpoch: this.#stateEpoch,
      leaderEpoch: this.#leaderEpoch,
      startOffset,
      deliveryCompleteCount: Math.min(this.inFlight!.completeCount, INT32_MAX),
      stateBatches: [...this.inFlight!.seal(), ...runs].map(
        ({ firstOffset, lastOffset, state, nextState, deliveryCount }) => ({
          firstOffset,
          lastOffset,
          deliveryState: nextState ?? state,
          deliveryCount,
        }),
      ),
    })

    void written.then(stored => {
      const result = stored.errorCode === ErrorCode.NONE ? SUCCESS : this.#failure('write', stored)
      this.#isWriting = false
      if (result === SUCCESS) {
        this.#storedStart = startOffset
        this.#reportDropped(runs)
      }

      // INVALID_REQUEST means that the state was deleted. Do not retry: that could hit a new group of the same name.
      if (stored.errorCode === ErrorCode.INVALID_REQUEST) this.close(result.errorCode)
      if (this.errorCode === ErrorCode.NONE) this.#settle(runs, result)

      this.#write()
      for (const { done } of changes) done?.(result)
      this.#afterChange()
      this.wake()
    })
  }

  #settle(runs: readonly RecordRun[], { errorCode }: StateResult): void {
    if (errorCode === ErrorCode.NONE) {
      this.#mustStoreStart = false
      commit(this.inFlight!, runs)
      for (const run of runs) if (run.state === RecordState.ARCHIVING) this.#writeDeadLetters(run, wasRejected(run))
    } else if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE || errorCode === ErrorCode.UNKNOWN_SERVER_ERROR) {
      rollBack(this.inFlight!, runs, this.#host.clock.now())
    } else this.close(errorCode)
  }

  /** Reports the records that a stored change archives although they were neither accepted nor sent as dead letters. */
  #reportDropped(runs: readonly RecordRun[]): void {
    for (const run of runs) {
      const isArchived = run.state === RecordState.ACQUIRED && run.nextState === RecordState.ARCHIVED
      if (!isArchived || run.acknowledgeType === AcknowledgeType.GAP) continue
      this.#host.deadLetters.drop(this.key, this.partition.topic.name, rangeOf(run, wasRejected(run)))
    }
  }

  #writeDeadLetters(run: RecordRun, isRejected: boolean): void {
    this.#deadLetterWrites++
    void this.#host.deadLetters.write(this.key, rangeOf(run, isRejected), this).then(isDone => {
      this.#deadLetterWrites--
      // If the dead letters were not written, leave the records in ARCHIVING. The next load of the partition retries.
      if (!isDone) this.close(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      else if (this.isOpen) this.#store(archive(run, this.#host.clock.now()))
    })
  }

  #failure(action: 'read' | 'write', { errorCode, errorMessage }: StateResult): StateResult {
    const clientCode = clientCodeOf(errorCode)
    const isOutdated =
      clientCode !== ErrorCode.UNKNOWN_SERVER_ERROR && clientCode !== ErrorCode.COORDINATOR_NOT_AVAILABLE
    if (!isOutdated && this.isOpen) {
      const fields = { group: this.key.groupId, partition: this.partition.name, reason: errorMessage }
      this.#host.warnings.warn(fields, `cannot ${action} the state of a share partition: ${errorName(errorCode)}`)
    }
    return {
      errorCode: clientCode,
      errorMessage: `Error in ${action} state RPC. ${errorMessage ?? errorName(errorCode)}`,
    }
  }

  /* ---- Timer, memory and closing ---- */

  #afterChange(): void {
    // Finish loading even without members, because the first fetch decides where the group starts.
    if (this.errorCode !== ErrorCode.NONE || this.inFlight === null) return
    if (!this.#isUsed && !this.#isWriting && this.#deadLetterWrites === 0 && !this.#mustStoreStart) {
      this.close(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      return
    }
    if (!this.#isWriting && (this.#mustStoreStart || !this.#isUsed)) {
      const dueAt = this.#host.clock.now() + (this.#mustStoreStart ? START_RETRY_MS : VERIFY_INTERVAL_MS)
      this.inFlight.deadline = Math.min(this.inFlight.deadline, dueAt)
    }
    this.#account(SHARE_PARTITION_BYTES + this.inFlight.runs.length * RUN_BYTES)
    if (this.inFlight.deadline >= this.deadline) return
    this.#host.locks.leave(this)
    this.deadline = this.inFlight.deadline
    this.#host.locks.park(this)
  }

  #account(bytes: number): void {
    this.#host.account.take(bytes - this.#bytes)
    this.#bytes = bytes
  }

  /**
   * Sets whether the group still has members on this broker. If not, the share partition closes once its writes finish.
   * Closing would lose the record locks, so they are dropped right away. A new member then gets the same records
   * whether it joins before or after the close.
   */
  setUsed(isUsed: boolean): void {
    this.#isUsed = isUsed
    if (!isUsed && this.inFlight !== null) forgetLocks(this.inFlight)
    this.#afterChange()
  }

  /** Drops the state in memory. The next fetch loads it again. */
  close(errorCode: ErrorCode): void {
    if (this.errorCode !== ErrorCode.NONE) return
    this.errorCode = errorCode
    this.#host.locks.leave(this)
    this.#account(0)
    this.#host.onClosed(this)
    // Defer the removal, because the partition may be iterating over its waiting fetches right now.
    this.#host.clock.soon(() => this.partition.waiting.removeFetch(this))
    for (const { done } of this.#queued.splice(0)) done?.({ errorCode, errorMessage: null })
    for (const waiter of [...this.waiters]) waiter.onChanged(this)
  }
}

function wasRejected(run: RecordRun): boolean {
  return run.acknowledgeType === AcknowledgeType.REJECT
}

function rangeOf({ firstOffset, lastOffset, deliveryCount }: RecordRun, isRejected: boolean): DeadLetterRange {
  return { firstOffset, lastOffset, deliveryCount, cause: isRejected ? 'rejected' : 'delivery-limit' }
}

/** Translates an error of the share coordinator into the error code for the member. */
function clientCodeOf(errorCode: ErrorCode): ErrorCode {
  switch (errorCode) {
    case ErrorCode.NOT_COORDINATOR:
    case ErrorCode.COORDINATOR_NOT_AVAILABLE:
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE
    case ErrorCode.FENCED_LEADER_EPOCH:
    case ErrorCode.FENCED_STATE_EPOCH:
      return ErrorCode.NOT_LEADER_OR_FOLLOWER
    case ErrorCode.GROUP_ID_NOT_FOUND:
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
      return errorCode
    default:
      return ErrorCode.UNKNOWN_SERVER_ERROR
  }
}
