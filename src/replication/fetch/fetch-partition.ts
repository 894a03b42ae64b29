import type { DeletionNotes } from '#protocol/ottla/deletion-notes-tag.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import type { AbortedTransaction } from '#storage/segment/aborted-index.js'
import type { FileRange } from '../../runtime/ports.js'
import type { LeaderHint } from '../partition/leader-hint.js'
import type { Partition } from '../partition/partition.js'
import type { RemoteRead } from '../partition/remote-log.js'
import type { HostedTopic } from '../partition/topic-index.js'
import type { WaitingFetch } from '../partition/waiting-requests.js'
import type { FetchOperation } from './fetch-operation.js'
import type { FollowerFetchSession } from './follower-fetch-session.js'
import type { RecordLoad } from './record-load.js'

/**
 * One partition of a fetch: the request, the state in the fetch session, and the result. They share one object,
 * so that a fetch of many idle partitions allocates and visits only one object for each.
 */
export class FetchPartition implements WaitingFetch {
  /** The name of the topic, or '' if the request has an unknown topic id. */
  topicName: string
  /** The id of the topic, or the zero uuid if the request identifies topics by name. */
  readonly topicId: string
  readonly index: number
  /** The cached result of looking up the topic; undefined if it did not exist. */
  topic: HostedTopic | undefined

  /** The leader epoch that the client expects; -1 accepts any epoch. */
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
  deletionNotes: DeletionNotes | null = null
  /** The replica that the consumer should read from; -1 for this broker. */
  preferredReadReplica = -1
  /** The size of the records to return. `location` is their position in the log. */
  bytes = 0
  location: ReadLocation | null = null
  /** The log that `location` belongs to. */
  log: PartitionLog | null = null
  /** The finished background read with the records, used instead of `location`. Valid for one event loop turn. */
  load: RecordLoad | null = null
  /** The local records, from their check until the response has been laid out. */
  records: Buffer | FileRange | null = null
  /** The finished read that holds records from the remote storage. `remoteNextOffset` is the offset after them. */
  remote: RemoteRead | null = null
  remoteNextOffset = -1
  /** True if the records come from the remote storage, or the fetch waits for a background read of this log. */
  isLoading = false
  /**
   * Whether the records are at `location`, and no election is expected to truncate them. Only such records are sent
   * from their file: a socket refers to the file's pages, which a truncation would overwrite after their check.
   */
  isFinal = false
  /** The fetch offset whose records were found to be cold while there was no room to load them; otherwise -1. */
  coldOffset = -1
  /** True if the fetch offset is not validated yet, because the log's epochs and producer state are not loaded. */
  isUnchecked = false
  /** The read limit: only records before this offset are readable. */
  boundOffset = -1
  /**
   * The base offset of the active segment at the last read. It shows whether the log has rolled while the fetch waited.
   */
  activeBaseOffset = 0

  operation: FetchOperation | null = null
  /** `countedBytes` caches the readable bytes. `countedBy` identifies the FetchOperation that counted them. */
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

  /** Copies the fetch parameters from a newer request in the same session. */
  updateFrom(other: FetchPartition): void {
    this.currentLeaderEpoch = other.currentLeaderEpoch
    this.fetchOffset = other.fetchOffset
    this.lastFetchedEpoch = other.lastFetchedEpoch
    this.followerLogStartOffset = other.followerLogStartOffset
    this.maxBytes = other.maxBytes
  }

  clearResult(): void {
    this.errorCode = 0
    this.highWatermark = -1
    this.lastStableOffset = -1
    this.logStartOffset = -1
    this.divergingEpoch = -1
    this.divergingEndOffset = -1
    this.abortedTransactions = null
    this.hint = null
    this.deletionNotes = null
    this.preferredReadReplica = -1
    this.bytes = 0
    this.load = null
    this.remote = null
    this.isLoading = false
    this.isFinal = false
    this.isUnchecked = false
    this.boundOffset = -1
  }

  fail(code: number): void {
    this.clearResult()
    this.errorCode = code
  }
}
