import { ErrorCode } from '#protocol/errors.js'
import type { Channel, Response } from '../../request/raw-handler.js'
import type { Parkable } from '../../runtime/parked.js'
import type { Millis } from '../../runtime/ports.js'
import type { RequestBuffers, Reservation } from '../../runtime/request-buffers.js'
import { ColdWait } from './cold-wait.js'
import type { FetchHandler } from './fetch-handler.js'
import type { FetchPartition } from './fetch-partition.js'
import type { FetchPass } from './fetch-pass.js'
import { type FetchParameters, isEmptyEnd, needsLeader, readBound } from './fetch-reading.js'
import type { FetchContext } from './fetch-session.js'
import type { FollowerFetchSession } from './follower-fetch-session.js'
import type { FetchLoad, LoadWaiter } from './record-load.js'

export interface FetchOutcome {
  readonly results: readonly FetchPartition[]
  readonly sessionId: number
  readonly errorCode: number
  readonly throttleMs: number
}

/** A huge response waits this long for memory. It is then sent without records, and the client asks again. */
const RESERVATION_MS_MAX: Millis = 10_000

let lastNumber = 0

/** One Fetch request, from its arrival to its response. */
export class FetchOperation implements Parkable, LoadWaiter {
  readonly startedAt: Millis
  /** The time at which the request's `maxWaitMs` expires. */
  readonly waitsUntil: Millis
  /** The time at which the waiting fetch responds. Pending disk reads can make it differ from `waitsUntil`. */
  deadline: Millis
  parkedAt = -1
  readonly version: number
  readonly correlationId: number
  readonly parameters: FetchParameters
  readonly context: FetchContext
  /** The partitions to read, in order. Earlier partitions have first claim on the response size limit. */
  partitions: readonly FetchPartition[]
  /** Partitions that do not exist, or that the client may not read. They are last in the response. */
  unknown: readonly FetchPartition[]
  readonly channel: Channel
  /** The reserved slot in the connection's response queue, if the response is deferred. */
  response: Response | null = null
  /** The response's partitions and fetch session. They are computed once and then cached here. */
  outcome: FetchOutcome | null = null
  /** The memory of a huge response. Whoever ends the fetch releases it. */
  reservation: Reservation | null = null
  #reservedAt: Millis = 0
  /** Whether the fetch has waited for a long check. It does so only once, so that it always ends. */
  hasAwaitedCheck = false
  readonly #handler: FetchHandler
  /**
   * Identifies the latest count of readable bytes (`#countAll`). Each partition stores in `countedBy` which count it
   * was part of, so that we can ignore a `countedBytes` from an earlier count.
   */
  #number = 0
  #forgetClose: (() => void) | null = null
  /** The running total of readable bytes across all partitions; -1 before the first count. */
  #bytesReadable = -1
  /** Decides how long to wait for disk reads and remote reads. Null until the fetch needs such a read. */
  #cold: ColdWait | null = null

  constructor(
    handler: FetchHandler,
    channel: Channel,
    wire: Pick<FetchOperation, 'version' | 'correlationId' | 'startedAt' | 'waitsUntil'>,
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
    this.waitsUntil = wire.waitsUntil
    this.deadline = wire.waitsUntil
    this.parameters = parameters
    this.context = context
    this.partitions = partitions
    this.unknown = unknown
  }

  /**
   * Returns the time at which to respond, given the records that `pass` has found. A fetch that has already waited and
   * was woken (`isWoken`) does not wait for new records again, but only for its pending disk reads and remote reads.
   */
  deadlineAfter(pass: FetchPass, isWoken: boolean, now: Millis): Millis {
    const { startedAt, waitsUntil, parameters, partitions } = this
    if (this.#mustRespondNow || (partitions.length === 0 && this.followerSession === null)) return now
    this.#bytesReadable = -1
    if (pass.pending.length === 0) {
      if (isWoken || pass.bytes >= parameters.minBytes || pass.remoteBytes > 0) return now
      // We have read less than `minBytes`, but the logs may hold more: a read stops at the end of a segment, and skips
      // a batch that does not fit. If the logs hold `minBytes`, respond now, provided that we have read some records.
      // An empty response would make the client poll in a busy loop.
      return pass.bytes > 0 && waitsUntil > now && this.#countAll() >= parameters.minBytes ? now : waitsUntil
    }
    const terms = { startedAt, waitsUntil, minBytes: parameters.minBytes, isFollower: parameters.replicaId >= 0 }
    this.#cold ??= new ColdWait(terms, this, this.#handler.loads, now)
    this.#cold.watch(pass)
    return this.#cold.deadline
  }

  /** Asks for the memory of a huge response. Returns the time until which to wait for it, which may have passed. */
  reserve(buffers: RequestBuffers, bytes: number, now: Millis): Millis {
    if (this.reservation === null) {
      this.reservation = buffers.reserve(bytes, () => this.#handler.clock.soon(() => this.wake()))
      this.#reservedAt = now
    }
    return this.reservation.isGranted ? now : this.#reservedAt + RESERVATION_MS_MAX
  }

  /** Ends the wait of a parked fetch. */
  wake(): void {
    if (this.parkedAt !== -1) this.#finish(true)
  }

  releaseReservation(): void {
    this.reservation?.release()
    this.reservation = null
  }

  /** Parks the fetch until it has records or `deadline` passes. Returns false if too many requests are parked. */
  park(deadline: Millis): boolean {
    this.deadline = deadline
    if (!this.#handler.parking.park(this)) return false
    const { followerSession } = this
    if (followerSession !== null) followerSession.operation = this
    else for (const each of this.partitions) this.#waitAt(each)
    this.#forgetClose = this.channel.onceClosed(() => this.#abandon())
    return true
  }

  #waitAt(asked: FetchPartition): void {
    const partition = asked.topic?.hosted[asked.index]
    if (partition === undefined || asked.waitsAt !== null) return
    asked.operation = this
    asked.waitsAt = partition
    partition.waiting.addFetch(asked)
  }

  /** The session of a follower, which knows which partitions changed. */
  get followerSession(): FollowerFetchSession | null {
    return this.context.kind === 'incremental' ? this.context.session.followerSession : null
  }

  /** Called when a partition changes. Completes the fetch if it now has enough records. */
  onMoved(moved: FetchPartition): void {
    if (this.parkedAt === -1 || this.hasAwaitedCheck) return
    if (this.#isEnough(moved)) this.#finish(true)
  }

  onLoaded(load: FetchLoad): void {
    if (this.parkedAt === -1) return
    const cold = this.#cold!
    const { parking, clock } = this.#handler
    cold.onLoaded(load)
    const { deadline } = cold
    if (!cold.isPending || deadline <= clock.now()) {
      // Answer a follower even without records: the leader records its progress only when its next fetch arrives.
      this.#finish(this.parameters.replicaId >= 0)
    } else if (deadline !== this.deadline) {
      parking.leave(this)
      this.deadline = deadline
      parking.park(this)
    }
  }

  /** Whether the fetch must complete because of an error, a leader change, or enough data for `minBytes`. */
  #isEnough(moved: FetchPartition): boolean {
    const partition = moved.waitsAt!
    if (partition.isRemoved || partition.isOffline) return true
    const { parameters } = this
    if (!partition.isLeader && needsLeader(partition, parameters)) return true
    if (moved.currentLeaderEpoch !== -1 && moved.currentLeaderEpoch !== partition.leaderEpoch) return true
    if (moved.isLoading || awaitsRestore(moved)) return false
    const { log } = partition
    if (moved.fetchOffset > log.logEndOffset || !log.isHistoryLoaded) return true
    const bound = readBound(partition, parameters)
    const idleBound = isEmptyEnd(parameters, moved.bytes) ? moved.boundOffset : moved.fetchOffset
    if (bound <= idleBound || !this.#handler.mayGetRecords(partition, parameters)) return false
    if (parameters.minBytes <= 1 || moved.fetchOffset < log.localStartOffset) return true
    return this.#countReadable(moved) >= parameters.minBytes
  }

  /**
   * Returns how many bytes the fetch could read now. The first call counts all partitions, and later calls recount only
   * the changed one (`moved`). Otherwise a Produce request to all of these partitions would cause quadratic work.
   */
  #countReadable(moved: FetchPartition): number {
    if (this.#bytesReadable === -1) return this.#countAll()
    this.#count(moved)
    return this.#bytesReadable
  }

  #countAll(): number {
    this.#number = ++lastNumber
    this.#bytesReadable = 0
    for (const each of this.followerSession?.unsettled ?? this.partitions) this.#count(each)
    return this.#bytesReadable
  }

  #count(asked: FetchPartition): void {
    const before = asked.countedBy === this.#number ? asked.countedBytes : 0
    asked.countedBy = this.#number
    asked.countedBytes = this.#handler.bytesReadable(this, asked)
    this.#bytesReadable += asked.countedBytes - before
  }

  onDeadline(): void {
    this.#finish(true)
  }

  #finish(isWoken: boolean): void {
    this.#leave()
    this.#handler.resume(this, isWoken)
  }

  /** Stops waiting for background reads. Call this before the fetch responds or reads its partitions again. */
  leaveLoads(): void {
    this.#cold?.leave()
  }

  #leave(): void {
    this.leaveLoads()
    this.#handler.parking.leave(this)
    this.#forgetClose?.()
    this.#forgetClose = null
    const { followerSession } = this
    if (followerSession !== null) {
      if (followerSession.operation === this) followerSession.operation = null
      return
    }
    for (const each of this.partitions) {
      each.waitsAt?.waiting.removeFetch(each)
      each.waitsAt = null
      each.operation = null
    }
  }

  /** Drops the fetch because the client has closed the connection. */
  #abandon(): void {
    this.#leave()
    this.releaseReservation()
    this.response?.sendNothing()
  }

  /** Whether to respond without waiting, because of an error, a diverging epoch or a preferred read replica. */
  get #mustRespondNow(): boolean {
    return this.partitions.some(
      each =>
        (each.errorCode !== ErrorCode.NONE && !awaitsRestore(each)) ||
        each.divergingEpoch !== -1 ||
        each.preferredReadReplica !== -1,
    )
  }
}

/** Whether a partition is refused because it is being restored. The fetch then waits, or its consumer would spin. */
function awaitsRestore({ errorCode, topic, index }: FetchPartition): boolean {
  return errorCode === ErrorCode.REPLICA_NOT_AVAILABLE && topic?.hosted[index]?.isBeingRestored === true
}
