import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { Millis, Random } from '../../runtime/ports.js'
import { ANONYMOUS, type Principal } from '../../security/principal.js'
import type { FetchPartition } from './fetch-partition.js'
import type { FetchRequestData, ForgottenPartition } from './fetch-request.js'
import { FollowerFetchSession } from './follower-fetch-session.js'

/** Session epochs with a special meaning (KIP-227). */
const INITIAL_EPOCH = 0
const FINAL_EPOCH = -1
const EPOCH_MAX = 0x7fffffff
const NO_SESSION = 0

/** After this much idle time, a session may be evicted to make room for any new session. */
const EVICTION_MS = 120_000
/** Maximum number of partitions in all sessions together. */
const CACHED_PARTITIONS_MAX = 500_000

/** The partitions that a client fetches repeatedly, so that its requests contain only changes. */
export interface FetchSession {
  readonly id: number
  /** The only principal that may use or close the session. Other users could otherwise learn its topic names. */
  readonly owner: Principal
  /** True for the session of a follower, which a consumer's session cannot evict. */
  readonly isPrivileged: boolean
  readonly usesTopicIds: boolean
  readonly createdAt: Millis
  usedAt: Millis
  /** The session epoch that the next request must have. */
  epoch: number
  /** The partitions in read order. A partition that returned records moves to the end, so that none starves. */
  readonly partitions: Map<string, FetchPartition>
  /** Tracks the changed partitions of a follower, so that a fetch need not check them all. Null for consumers. */
  readonly followerSession: FollowerFetchSession | null
}

/** The result of resolving a Fetch request against the session cache. */
export type FetchContext =
  /** The client wants no session, or closed it. */
  | { readonly kind: 'sessionless'; readonly partitions: readonly FetchPartition[] }
  /** The request contains all partitions and creates a session. */
  | {
      readonly kind: 'full'
      readonly partitions: readonly FetchPartition[]
      readonly usesTopicIds: boolean
      /** The broker id of a follower; -1 for a consumer. */
      readonly replicaId: number
      readonly owner: Principal
    }
  | {
      readonly kind: 'incremental'
      readonly partitions: Iterable<FetchPartition>
      readonly session: FetchSession
      readonly epoch: number
    }
  | { readonly kind: 'error'; readonly errorCode: number }

/** Builds a partition's key within a session. Uses the topic id if the request has one, otherwise the name. */
function sessionKey({ index, topicId, topicName, topic }: ForgottenPartition & Partial<FetchPartition>): string {
  if (topicId === ZERO_UUID) return `${index}:${topicName}`
  const waiting = topic?.id === topicId ? topic.hosted[index]?.waiting : undefined
  return waiting === undefined ? `${index}:${topicId}` : (waiting.sessionKey ??= `${index}:${topicId}`)
}

/**
 * The broker's fetch session cache, which holds at most `slots` sessions. A new session can evict a session that has
 * been idle for two minutes, or a smaller session that is over two minutes old. A follower session can also evict a
 * consumer session.
 */
export class FetchSessions {
  readonly #slots: number
  readonly #random: Random
  readonly #byId = new Map<number, FetchSession>()
  #cachedPartitions = 0
  evictions = 0

  /** `slots` is the maximum number of sessions (`max.incremental.fetch.session.cache.slots`). */
  constructor(slots: number, random: Random) {
    this.#slots = slots
    this.#random = random
  }

  get size(): number {
    return this.#byId.size
  }

  get cachedPartitions(): number {
    return this.#cachedPartitions
  }

  all(): IterableIterator<FetchSession> {
    return this.#byId.values()
  }

  /** Finds the partitions of a request. An incremental request updates its session. */
  open(request: FetchRequestData, usesTopicIds: boolean, now: Millis, owner = ANONYMOUS): FetchContext {
    const { sessionId, sessionEpoch } = request
    const found = this.#byId.get(sessionId)
    const session = found?.owner.name === owner.name && found.owner.type === owner.type ? found : undefined
    if (sessionEpoch !== INITIAL_EPOCH && sessionEpoch !== FINAL_EPOCH) {
      return this.#proceed(session, request, usesTopicIds, now)
    }
    if (session !== undefined) this.#remove(session)
    const partitions = withoutRepeats(request.partitions)
    if (sessionEpoch === FINAL_EPOCH) return { kind: 'sessionless', partitions }
    return { kind: 'full', partitions, usesTopicIds, replicaId: request.replicaId, owner }
  }

  #proceed(
    session: FetchSession | undefined,
    request: FetchRequestData,
    usesTopicIds: boolean,
    now: Millis,
  ): FetchContext {
    if (session === undefined) return { kind: 'error', errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND }
    if (session.epoch !== request.sessionEpoch)
      return { kind: 'error', errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH }
    if (session.usesTopicIds !== usesTopicIds)
      return { kind: 'error', errorCode: ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR }
    this.#update(session, request)
    if (session.partitions.size === 0) {
      this.#remove(session)
      return { kind: 'sessionless', partitions: [] }
    }
    session.usedAt = now
    session.epoch = nextEpoch(session.epoch)
    session.followerSession?.onFetch(now)
    const partitions = session.followerSession?.unsettled.values() ?? session.partitions.values()
    return { kind: 'incremental', partitions, session, epoch: session.epoch }
  }

  #update(session: FetchSession, request: FetchRequestData): void {
    const { partitions, followerSession } = session
    const before = partitions.size
    for (const asked of request.partitions) {
      const key = sessionKey(asked)
      const known = partitions.get(key)
      if (known === undefined) {
        partitions.set(key, asked)
        followerSession?.add(asked)
      } else {
        known.updateFrom(asked)
        followerSession?.touch(known)
      }
    }
    for (const forgotten of request.forgotten) {
      const key = sessionKey(forgotten)
      const known = partitions.get(key)
      if (known === undefined) continue
      partitions.delete(key)
      followerSession?.remove(known)
    }
    this.#cachedPartitions += partitions.size - before
  }

  /**
   * Returns the session id and top-level error code of the response. For an incremental fetch it also removes unchanged
   * partitions from `results`: those without records, errors, new offsets or a preferred read replica.
   */
  close(context: FetchContext, results: FetchPartition[], now: Millis): { sessionId: number; errorCode: number } {
    switch (context.kind) {
      case 'error':
        return { sessionId: NO_SESSION, errorCode: context.errorCode }
      case 'sessionless':
        return { sessionId: NO_SESSION, errorCode: ErrorCode.NONE }
      case 'full':
        return { sessionId: this.#create(context, results, now), errorCode: ErrorCode.NONE }
      case 'incremental': {
        const { session, epoch } = context
        if (session.epoch !== epoch) return { sessionId: session.id, errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH }
        let kept = 0
        for (const partition of results) {
          if (mustInclude(session, partition)) results[kept++] = partition
          session.followerSession?.settle(partition)
        }
        while (results.length > kept) results.pop()
        return { sessionId: session.id, errorCode: ErrorCode.NONE }
      }
    }
  }

  /** Returns the id of the new session, or 0 if the cache is full. */
  #create(context: FetchContext & { readonly kind: 'full' }, results: readonly FetchPartition[], now: Millis): number {
    const { usesTopicIds, replicaId, owner } = context
    const isFollower = replicaId >= 0
    if (isFollower) this.#removeStale(now)
    const size = results.length
    if (this.#cachedPartitions + size > CACHED_PARTITIONS_MAX) return NO_SESSION
    if (this.#byId.size >= this.#slots && !this.#evict(isFollower, size, now)) return NO_SESSION

    let id = 0
    do id = this.#random.below(EPOCH_MAX) + 1
    while (this.#byId.has(id))

    const partitions = new Map<string, FetchPartition>()
    const followerSession = isFollower && usesTopicIds ? new FollowerFetchSession(replicaId) : null
    followerSession?.onFetch(now)
    for (const partition of results) {
      partition.cachedHighWatermark = partition.isUnchecked ? -1 : partition.highWatermark
      partition.cachedLogStartOffset = partition.logStartOffset
      partitions.set(sessionKey(partition), partition)
      followerSession?.add(partition)
    }

    this.#byId.set(id, {
      id,
      owner,
      isPrivileged: isFollower,
      usesTopicIds,
      createdAt: now,
      usedAt: now,
      epoch: nextEpoch(INITIAL_EPOCH),
      partitions,
      followerSession,
    })
    this.#cachedPartitions += partitions.size
    return id
  }

  /** Evicts a session for a new one with `size` partitions. Returns false if no session may be evicted. */
  #evict(isPrivileged: boolean, size: number, now: Millis): boolean {
    let stalest: FetchSession | undefined
    let least: FetchSession | undefined
    for (const session of this.#byId.values()) {
      if (stalest === undefined || session.usedAt < stalest.usedAt) stalest = session
      const isOld = now - session.createdAt > EVICTION_MS
      if ((isOld || (isPrivileged && !session.isPrivileged)) && (least === undefined || isWorthLess(session, least))) {
        least = session
      }
    }
    if (stalest !== undefined && now - stalest.usedAt > EVICTION_MS) {
      this.#remove(stalest)
      this.evictions++
      return true
    }
    if (least === undefined) return false
    const isWorthMore =
      isPrivileged === least.isPrivileged ? size > least.partitions.size : isPrivileged && !least.isPrivileged
    if (!isWorthMore) return false
    this.#remove(least)
    this.evictions++
    return true
  }

  #remove(session: FetchSession): void {
    if (!this.#byId.delete(session.id)) return
    this.#cachedPartitions -= session.partitions.size
    for (const partition of session.partitions.values()) session.followerSession?.remove(partition)
  }

  /** Removes idle follower sessions. They would otherwise cost an update whenever one of their partitions changes. */
  #removeStale(now: Millis): void {
    for (const session of this.#byId.values()) {
      if (session.followerSession !== null && now - session.usedAt > EVICTION_MS) this.#remove(session)
    }
  }
}

function isWorthLess(session: FetchSession, other: FetchSession): boolean {
  if (session.isPrivileged !== other.isPrivileged) return other.isPrivileged
  if (session.partitions.size !== other.partitions.size) return session.partitions.size < other.partitions.size
  return session.id < other.id
}

function nextEpoch(epoch: number): number {
  return epoch === EPOCH_MAX ? 1 : epoch + 1
}

/** Returns whether an incremental response must list the partition, and remembers the offsets that are sent. */
function mustInclude(session: FetchSession, partition: FetchPartition): boolean {
  if (partition.isUnchecked) return false
  const { highWatermark, logStartOffset, bytes, errorCode } = partition
  let must = bytes > 0 || partition.divergingEpoch !== -1 || partition.preferredReadReplica !== -1
  if (partition.cachedHighWatermark !== highWatermark) {
    partition.cachedHighWatermark = highWatermark
    must = true
  }
  if (partition.cachedLogStartOffset !== logStartOffset) {
    partition.cachedLogStartOffset = logStartOffset
    must = true
  }
  if (errorCode !== ErrorCode.NONE) {
    // Invalidate the cached value, so that the partition is sent again once the error has cleared.
    partition.cachedHighWatermark = -1
    must = true
  }
  if (bytes > 0 && session.followerSession === null) {
    const key = sessionKey(partition)
    session.partitions.delete(key)
    session.partitions.set(key, partition)
  }
  return must
}

let lastCheck = 0

/** Removes duplicate partitions. Each keeps the position of its first entry and the values of its last entry. */
export function withoutRepeats(partitions: FetchPartition[]): FetchPartition[] {
  // librdkafka and kafkajs name all their partitions in each fetch. Marking the replicas is much faster than a map.
  const check = ++lastCheck
  for (const { topic, index } of partitions) {
    const waiting = topic?.hosted[index]?.waiting
    if (waiting === undefined || waiting.lastCheck === check) return unique(partitions)
    waiting.lastCheck = check
  }
  return partitions
}

function unique(partitions: readonly FetchPartition[]): FetchPartition[] {
  const byKey = new Map<string, FetchPartition>()
  for (const partition of partitions) byKey.set(sessionKey(partition), partition)
  return [...byKey.values()]
}
