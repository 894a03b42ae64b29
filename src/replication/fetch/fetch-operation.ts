import { ErrorCode } from '#protocol/errors.js'
import type { Channel, Response } from '../../request/raw-handler.js'
import type { Parkable } from '../../runtime/parked.js'
import type { Millis } from '../../runtime/ports.js'
import type { FetchHandler } from './fetch-handler.js'
import type { FetchParameters } from './fetch-parameters.js'
import type { FetchPartition } from './fetch-partition.js'
import { readBound } from './fetch-reading.js'
import type { FetchContext } from './fetch-session.js'
import type { FollowerFetchSession } from './follower-fetch-session.js'

export interface FetchOutcome {
  readonly results: readonly FetchPartition[]
  readonly sessionId: number
  readonly errorCode: number
  readonly throttleMs: number
}

let lastNumber = 0

/** One Fetch request, from its arrival to its response. */
export class FetchOperation implements Parkable {
  readonly startedAt: Millis
  readonly deadline: Millis
  parkedAt = -1
  readonly version: number
  readonly correlationId: number
  readonly parameters: FetchParameters
  readonly context: FetchContext
  /** Partitions to read, in the order in which they share the size limit. */
  partitions: readonly FetchPartition[]
  /** Partitions that do not exist, or that the client may not read. They are last in the response. */
  unknown: readonly FetchPartition[]
  readonly channel: Channel
  /** The place of a delayed response in the connection's queue. */
  response: Response | null = null
  /** Contents and session of the response, determined once. */
  outcome: FetchOutcome | null = null
  readonly #handler: FetchHandler
  /** Identifies the fetch in the counts that partitions keep (`countedBy`). */
  readonly #number = ++lastNumber
  #forgetClose: (() => void) | null = null
  /** Readable bytes of all partitions at their last change; -1 before the first count. */
  #bytesReadable = -1

  constructor(
    handler: FetchHandler,
    channel: Channel,
    wire: Pick<FetchOperation, 'version' | 'correlationId' | 'startedAt' | 'deadline'>,
    parameters: FetchParameters,
    context: FetchContext,
    partitions: readonly FetchPartition[],
    unknown: readonly FetchPartition[],
  ) {
    this.#handler = handler
    this.channel = channel
    this.version = wire.version
    this.correlationId = wire.correlationId
    this.startedAt = wire.startedAt
    this.deadline = wire.deadline
    this.parameters = parameters
    this.context = context
    this.partitions = partitions
    this.unknown = unknown
  }

  /** Waits for records. Returns false if too many requests are waiting. */
  park(): boolean {
    if (!this.#handler.parking.park(this)) return false
    this.#forgetClose = this.channel.onceClosed(() => this.#abandon())
    const { followerSession } = this
    if (followerSession !== null) {
      followerSession.operation = this
      return true
    }
    for (const each of this.partitions) {
      const partition = each.topic?.hosted[each.index]
      if (partition === undefined || each.waitsAt !== null) continue
      each.operation = this
      each.waitsAt = partition
      partition.addWaiting(each)
    }
    return true
  }

  /** The session of a follower, which knows which partitions changed. */
  get followerSession(): FollowerFetchSession | null {
    return this.context.kind === 'incremental' ? this.context.session.followerSession : null
  }

  /** A partition changed: completes the fetch if it has enough records now. */
  onMoved(moved: FetchPartition): void {
    if (this.parkedAt === -1) return
    if (this.#isEnough(moved)) this.#finish()
  }

  /**
   * Whether the fetch must complete: after an error, a change of leadership, or with `minBytes` readable. See Kafka's
   * DelayedFetch.
   */
  #isEnough(moved: FetchPartition): boolean {
    const partition = moved.waitsAt!
    if (partition.isRemoved || partition.isOffline) return true
    const { parameters } = this
    if (parameters.onlyLeader && !partition.isLeader) return true
    if (moved.currentLeaderEpoch !== -1 && moved.currentLeaderEpoch !== partition.leaderEpoch) return true
    const bound = readBound(partition, parameters)
    if (moved.fetchOffset > partition.log.logEndOffset) return true
    if (bound <= moved.fetchOffset || this.#handler.isThrottled(partition, parameters)) return false
    if (parameters.minBytes <= 1) return true
    return this.#countReadable(moved) >= parameters.minBytes
  }

  /**
   * Number of readable bytes. The first call counts all partitions, later calls only the one that changed. Otherwise a
   * request that writes to every partition of a fetch would count each of them as often as there are partitions.
   */
  #countReadable(moved: FetchPartition): number {
    if (this.#bytesReadable === -1) {
      this.#bytesReadable = 0
      for (const each of this.followerSession?.unsettled ?? this.partitions) this.#count(each)
    } else this.#count(moved)
    return this.#bytesReadable
  }

  #count(asked: FetchPartition): void {
    const before = asked.countedBy === this.#number ? asked.countedBytes : 0
    asked.countedBy = this.#number
    asked.countedBytes = this.#handler.bytesReadable(this, asked)
    this.#bytesReadable += asked.countedBytes - before
  }

  onDeadline(): void {
    this.#finish()
  }

  #finish(): void {
    this.#leave()
    this.#handler.complete(this)
  }

  #leave(): void {
    this.#handler.parking.leave(this)
    this.#forgetClose?.()
    this.#forgetClose = null
    const { followerSession } = this
    if (followerSession !== null) {
      if (followerSession.operation === this) followerSession.operation = null
      return
    }
    for (const each of this.partitions) {
      each.waitsAt?.removeWaiting(each)
      each.waitsAt = null
      each.operation = null
    }
  }

  /** The client closed the connection. */
  #abandon(): void {
    this.#leave()
    this.response?.sendNothing()
  }

  /** Whether the response has an error, a diverging epoch or a preferred replica, which must not wait. */
  get mustRespondNow(): boolean {
    return this.partitions.some(
      each => each.errorCode !== ErrorCode.NONE || each.divergingEpoch !== -1 || each.preferredReadReplica !== -1,
    )
  }
}
