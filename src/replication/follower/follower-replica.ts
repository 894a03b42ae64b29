import { strict as assert } from 'node:assert'
import type { Millis } from '../../runtime/ports.js'
import type { FollowerEpochs } from '../partition/truncation-target.js'
import type { Reset } from './reset.js'

/** What FetcherMachine needs to know about a follower's log. */
export interface FollowerReplica extends FollowerEpochs {
  /** The name of the partition in log messages, such as `topic-0`. */
  readonly name: string
  readonly topicId: string
  readonly index: number
  readonly logStartOffset: number
  /** Leader epoch of the last batch; -1 for an empty log. */
  readonly latestEpoch: number
  /** Whether `flush.messages` requires a sync before the follower reports its new log end offset. */
  readonly needsSync: boolean
  /** True when the log's leader epochs are loaded and it has no queued writes. */
  readonly isReady?: boolean
  /** The replica is in `follower.replication.throttled.replicas`. */
  readonly isThrottled: boolean
  /** The replica never pauses for that throttle, although its bytes count. */
  readonly isExemptFromThrottle?: boolean
  readonly isTiered?: boolean
}

/**
 * What a follower is doing:
 * - fetching: the replica is in the fetch session, unless it is delayed;
 * - syncing: it waits for a queued write, for a sync (`flush.messages`), or for its busy log directory;
 * - resetting: its log end offset is out of the leader's range, and an offset lookup is pending;
 * - restoring: its next records are only in the object store, so it loads the epochs and producer state to skip them;
 * - failed: nothing is fetched until the metadata contains a new leader or epoch.
 */
export type FollowerFetchStage = 'fetching' | 'syncing' | 'resetting' | 'restoring' | 'failed'

const NEXT_STAGES: Readonly<Record<FollowerFetchStage, readonly FollowerFetchStage[]>> = {
  fetching: ['fetching', 'syncing', 'resetting', 'failed'],
  syncing: ['fetching', 'failed'],
  resetting: ['fetching', 'restoring', 'failed'],
  restoring: ['fetching', 'failed'],
  failed: ['failed'],
}

/** The fetch state of one follower replica. */
export class FollowerFetchState {
  readonly replica: FollowerReplica
  readonly leaderEpoch: number
  #stage: FollowerFetchStage = 'fetching'
  /** The sequence of offset lookups that runs in the stage `resetting`. */
  reset: Reset | null = null
  /** True once `fetchOffset`, `logStartOffset` and `lastFetchedEpoch` have been initialized from the log. */
  hasBegun = false
  fetchOffset = 0
  logStartOffset = 0
  lastFetchedEpoch = -1
  /** The high watermark in the leader's last response; -1 before the first response. */
  leaderHighWatermark = -1
  /** True if the leader's latest response had records, so that appending it should raise the log end offset. */
  expectsRecords = false
  /** The replica is not fetched before this time. */
  delayedUntil: Millis = 0
  /** The number of consecutive backoffs for this partition. Each backoff is twice as long as the previous one. */
  delays = 0
  /** True if the fetch state has changed since the last request. */
  isDirty = false
  /** True once the replica has stopped following this leader. */
  isOver = false
  /** True once the replica has appended batches from this leader in this leader epoch. */
  hasAppended = false
  /** True while FollowerSession must name the replica in its next request. */
  isChanged = false

  /** Whether the replica is in the fetch session. The `sent` fields hold the values last sent to the leader. */
  isInSession = false
  sentFetchOffset = -1
  sentLogStartOffset = -1
  sentLastFetchedEpoch = -1
  sentLeaderEpoch = -1

  constructor(replica: FollowerReplica, leaderEpoch: number) {
    this.replica = replica
    this.leaderEpoch = leaderEpoch
  }

  get stage(): FollowerFetchStage {
    return this.#stage
  }

  enter(stage: FollowerFetchStage): void {
    if (!NEXT_STAGES[this.#stage].includes(stage))
      assert.fail(`only written data counts: the follower ${this.replica.name} goes from ${this.#stage} to ${stage}`)
    this.#stage = stage
  }

  /** Reads the current offsets and epoch of the log. */
  refresh(): void {
    this.fetchOffset = this.replica.logEndOffset
    this.logStartOffset = this.replica.logStartOffset
    this.lastFetchedEpoch = this.replica.latestEpoch
  }

  /** Number of committed records that the follower lacks; -1 if unknown. */
  get lag(): number {
    return this.leaderHighWatermark === -1 ? -1 : Math.max(0, this.leaderHighWatermark - this.fetchOffset)
  }

  /** Whether the next request must contain the replica, because its values differ from those in the session. */
  get differs(): boolean {
    return (
      !this.isInSession ||
      this.sentFetchOffset !== this.fetchOffset ||
      this.sentLogStartOffset !== this.logStartOffset ||
      this.sentLastFetchedEpoch !== this.lastFetchedEpoch ||
      this.sentLeaderEpoch !== this.leaderEpoch
    )
  }

  markSent(): void {
    this.isInSession = true
    this.sentFetchOffset = this.fetchOffset
    this.sentLogStartOffset = this.logStartOffset
    this.sentLastFetchedEpoch = this.lastFetchedEpoch
    this.sentLeaderEpoch = this.leaderEpoch
  }

  /** Whether the response still applies: the replica is fetching at the offset and epoch of the last request. */
  get isResponseCurrent(): boolean {
    return (
      this.stage === 'fetching' &&
      this.isInSession &&
      this.sentFetchOffset === this.fetchOffset &&
      this.sentLeaderEpoch === this.leaderEpoch
    )
  }
}
