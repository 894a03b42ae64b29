import type { PartitionLog } from '#storage/log/log.js'
import type { AbortedTransaction, ReadLocation } from '#storage/log/log-types.js'
import type { LeaderHint } from '../partition/leader-hint.js'
import type { Partition } from '../partition/partition.js'
import type { WaitingFetch } from '../partition/waiting-fetches.js'
import type { RemoteLoad } from '../tiered/reading/remote-load.js'
import type { HostedTopic } from '../topic-index.js'
import type { FetchOperation } from './fetch-operation.js'
import type { FollowerFetchSession } from './follower-fetch-session.js'
import type { RecordLoad } from './record-load.js'

/** One partition of a fetch: the request, the state in the fetch session, and the result. */
export class FetchPartition implements WaitingFetch {
  /** '' if the request contains an unknown topic id. */
  topicName: string
  /** The zero uuid if the request contains topic names. */
  readonly topicId: string
  readonly index: number
  /** The topic at the last lookup. */
  topic: HostedTopic | undefined

  /** -1 for any epoch. */
  currentLeaderEpoch = -1
  fetchOffset = 0
  lastFetchedEpoch = -1
  /** Log start offset of a follower; -1 for consumers. */
  followerLogStartOffset = -1
  maxBytes = 0

  /** The offsets in the last response of the session. */
  cachedHighWatermark = -1
  cachedLogStartOffset = -1

  errorCode = 0
  highWatermark = -1
  lastStableOffset = -1
  logStartOffset = -1
  /** Where the reader's log diverges from this one. The epoch and its end offset are -1 unless the logs diverge. */
  divergingEpoch = -1
  divergingEndOffset = -1
  /** The aborted transactions in the returned records. It is null unless the isolation level is read_committed. */
  abortedTransactions: readonly AbortedTransaction[] | null = null
  hint: LeaderHint | null = null
  /** The replica that the consumer should read from; -1 for this broker. */
  preferredReadReplica = -1
  /** Size of the records in the response; `location` is their position. */
  bytes = 0
  location: ReadLocation | null = null
  /** The log that `location` belongs to. */
  log: PartitionLog | null = null
  /** The finished load that has the records, instead of `location`. Valid only until the end of the turn. */
  load: RecordLoad | null = null
  /** The same for records of the remote storage, and the offset behind them. */
  remote: RemoteLoad | null = null
  remoteNextOffset = -1
  /** The result has no records because they are remote, or a load is still reading them or the history of the log. */
  isLoading = false
  /** The history of the log was not loaded, so the fetch offset was not checked, and some offsets are unknown. */
  isUnchecked = false
  /** The read limit: only records before this offset are readable. */
  boundOffset = -1

  operation: FetchOperation | null = null
  /** The fetch that counted this partition last (see FetchOperation), and its count. */
  countedBy = 0
  countedBytes = 0
  /** The follower's fetch session that contains this partition. */
  followerSession: FollowerFetchSession | null = null
  /** The partition whose list of waiting fetches contains this object. */
  waitsAt: Partition | null = null
  nextWaiting: WaitingFetch | null = null
  previousWaiting: WaitingFetch | null = null

  constructor(topicName: string, topicId: string, index: number, topic: HostedTopic | undefined) {
    this.topicName = topicName
    this.topicId = topicId
    this.index = index
    this.topic = topic
  }

  onMoved(): void {
    if (this.followerSession !== null) this.followerSession.onMoved(this)
    else if (this.waitsAt !== null) this.operation?.onMoved(this)
  }

  /** Takes over the parameters of a new request in the session. */
  updateFrom(other: FetchPartition): void {
    this.currentLeaderEpoch = other.currentLeaderEpoch
    this.fetchOffset = other.fetchOffset
    this.lastFetchedEpoch = other.lastFetchedEpoch
    this.followerLogStartOffset = other.followerLogStartOffset
    this.maxBytes = other.maxBytes
  }

  /** Resets the result. */
  clearResult(): void {
    this.errorCode = 0
    this.highWatermark = -1
    this.lastStableOffset = -1
    this.logStartOffset = -1
    this.divergingEpoch = -1
    this.divergingEndOffset = -1
    this.abortedTransactions = null
    this.hint = null
    this.preferredReadReplica = -1
    this.bytes = 0
    this.load = null
    this.remote = null
    this.isLoading = false
    this.isUnchecked = false
    this.boundOffset = -1
  }

  fail(code: number): void {
    this.clearResult()
    this.errorCode = code
  }
}
