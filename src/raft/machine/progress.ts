import {
  describeReplica,
  hasDirectory,
  matchesVoter,
  type RaftEndpoint,
  type ReplicaKey,
  type VoterSet,
} from '../../metadata/voters.js'
import type { Millis } from '../../runtime/ports.js'
import { expectCommittable } from './log-invariants.js'
import type { QuorumReplica } from './raft-calls.js'

/** Observers that have not fetched for this long are forgotten. */
const OBSERVER_TIMEOUT_MS = 300_000
/** Maximum number of observers to track. The one with the oldest fetch is dropped. */
const OBSERVERS_MAX = 10_000
/** The leader resigns if no majority has fetched within this many fetch timeouts. */
const CHECK_QUORUM_FACTOR = 1.5

interface Replica {
  key: ReplicaKey
  endpoints: readonly RaftEndpoint[]
  /** Everything below this offset is on the replica's disk; -1 if unknown. */
  endOffset: number
  lastFetchTime: Millis
  /** The directory id in the replica's last fetch; null if the fetch had none. */
  fetchingDirectoryId: string | null
  /** The leader's log end offset at the replica's last fetch. */
  leaderEndAtFetch: number
  lastCaughtUpTime: Millis
  /** When to send the next BeginQuorumEpoch. */
  beginDueAt: Millis
}

/**
 * The leader's view of the replicas in its epoch: their log end offsets, the high watermark, and whether a
 * majority still follows.
 *
 * The high watermark is the offset that a majority has reached: 40, if three voters' logs end at 50, 40 and 30.
 *
 * The high watermark must be after the start of the leader's epoch. Records of earlier epochs alone may still be
 * replaced by another leader, even if a majority has them.
 */
export class LeaderProgress {
  readonly #local: ReplicaKey
  readonly #epochStartOffset: number
  readonly #fetchTimeoutMs: Millis
  #voters = new Map<number, Replica>()
  readonly #observers = new Map<string, Replica>()
  readonly #fetchedVoters = new Set<number>()
  #checkQuorumDeadline: Millis
  #localEndOffset = -1
  #highWatermark = -1
  /** The leader's own disk is stalled, so only the other voters can commit records. */
  isStalled = false

  constructor(local: ReplicaKey, voters: VoterSet, epochStartOffset: number, fetchTimeoutMs: Millis, now: Millis) {
    this.#local = local
    this.#epochStartOffset = epochStartOffset
    this.#fetchTimeoutMs = fetchTimeoutMs
    this.#checkQuorumDeadline = now + fetchTimeoutMs * CHECK_QUORUM_FACTOR
    this.setVoters(voters, now)
  }

  /** The high watermark; -1 until a record of this epoch is committed. */
  get highWatermark(): number {
    return this.#highWatermark
  }

  /** The time at which the leader resigns unless a majority has fetched. Infinity for a sole voter. */
  get checkQuorumDeadline(): Millis {
    return this.#voters.size === 1 && this.#isVoter(this.#local) ? Infinity : this.#checkQuorumDeadline
  }

  /** Applies a new voter set, as soon as its record is appended. */
  setVoters(voters: VoterSet, now: Millis): void {
    const old = this.#voters
    // A sole voter gets no fetches that renew its deadline. Renew it now, or it would resign when a voter is added.
    if (this.checkQuorumDeadline === Infinity)
      this.#checkQuorumDeadline = now + this.#fetchTimeoutMs * CHECK_QUORUM_FACTOR
    this.#voters = new Map()
    for (const voter of voters) {
      const known = old.get(voter.key.id)
      let replica = known !== undefined && matchesVoter(known.key, voter.key) ? known : undefined
      if (replica !== undefined) old.delete(voter.key.id)
      const observerKey = describeReplica(voter.key)
      replica ??= this.#observers.get(observerKey)
      this.#observers.delete(observerKey)
      replica ??= newReplica(voter.key, now)
      replica.key = voter.key
      replica.endpoints = voter.endpoints
      if (matchesVoter(voter.key, this.#local)) replica.endOffset = this.#localEndOffset
      this.#voters.set(voter.key.id, replica)
    }
    for (const replica of old.values()) {
      this.#fetchedVoters.delete(replica.key.id)
      replica.endpoints = []
      if (!matchesVoter(replica.key, this.#local)) this.#observers.set(describeReplica(replica.key), replica)
    }
  }

  /** Records that the leader's own log is on disk up to `endOffset`. */
  setLocalEndOffset(endOffset: number): void {
    this.#localEndOffset = endOffset
    const replica = this.#voters.get(this.#local.id)
    if (replica !== undefined && matchesVoter(replica.key, this.#local)) replica.endOffset = endOffset
  }

  /** Records that a replica has all records below `fetchOffset`. `leaderEnd` is the leader's log end offset. */
  recordFetch(key: ReplicaKey, fetchOffset: number, leaderEnd: number, now: Millis): void {
    const replica = this.#replicaOf(key, now)
    if (this.#isDuplicate(replica, key, now)) return
    replica.fetchingDirectoryId = hasDirectory(key) ? key.directoryId : null
    if (fetchOffset >= leaderEnd) {
      replica.lastCaughtUpTime = Math.max(replica.lastCaughtUpTime, now)
    } else if (replica.leaderEndAtFetch > 0 && fetchOffset >= replica.leaderEndAtFetch) {
      replica.lastCaughtUpTime = Math.max(replica.lastCaughtUpTime, replica.lastFetchTime)
    }
    replica.leaderEndAtFetch = leaderEnd
    replica.lastFetchTime = Math.max(replica.lastFetchTime, now)
    replica.endOffset = fetchOffset
    this.recordContact(key, now)
  }

  /** Records a Fetch or FetchSnapshot from a replica as proof that it is alive and accepts this leader. */
  recordContact(key: ReplicaKey, now: Millis): void {
    const replica = this.#voters.get(key.id)
    if (replica === undefined || !matchesVoter(replica.key, key) || this.#isDuplicate(replica, key, now)) return
    replica.beginDueAt = now + this.#fetchTimeoutMs / 2
    this.#fetchedVoters.add(key.id)
    const majority = Math.floor(this.#voters.size / 2) + 1
    // A leader with a stalled disk does not count itself, so it resigns unless the other voters form a majority. With
    // only two voters it still counts, because there is no majority without it.
    const countsItself = this.#isVoter(this.#local) && (!this.isStalled || this.#voters.size === majority)
    if (this.#fetchedVoters.size >= (countsItself ? majority - 1 : majority)) {
      this.#fetchedVoters.clear()
      this.#checkQuorumDeadline = now + this.#fetchTimeoutMs * CHECK_QUORUM_FACTOR
    }
  }

  /** Recomputes the high watermark and returns whether it increased. It never decreases, even when voters change. */
  advance(): boolean {
    const ends = [...this.#voters.values()].map(replica => replica.endOffset).sort((a, b) => b - a)
    const candidate = ends[Math.floor(ends.length / 2)] ?? -1
    if (candidate <= this.#epochStartOffset || candidate <= this.#highWatermark) return false
    expectCommittable(candidate, ends, this.#epochStartOffset)
    this.#highWatermark = candidate
    return true
  }

  /** Voters that need a BeginQuorumEpoch request. */
  votersToNotify(now: Millis): readonly { readonly key: ReplicaKey; readonly endpoints: readonly RaftEndpoint[] }[] {
    return [...this.#voters.values()].filter(replica => replica.key.id !== this.#local.id && replica.beginDueAt <= now)
  }

  /** Notes that BeginQuorumEpoch was sent to a voter, and schedules the next one. */
  notified(id: number, now: Millis): void {
    const replica = this.#voters.get(id)
    if (replica !== undefined) replica.beginDueAt = now + this.#fetchTimeoutMs / 2
  }

  /** When the next voter needs a BeginQuorumEpoch request; Infinity if none will. */
  nextNotificationAfter(now: Millis): Millis {
    let next = Infinity
    for (const replica of this.#voters.values()) {
      if (replica.key.id !== this.#local.id && replica.beginDueAt > now) next = Math.min(next, replica.beginDueAt)
    }
    return next
  }

  /** The other voters, in descending order of their log end offsets. */
  get successors(): readonly ReplicaKey[] {
    return [...this.#voters.values()]
      .filter(replica => replica.key.id !== this.#local.id)
      .sort((a, b) => b.endOffset - a.endOffset || a.key.id - b.key.id)
      .map(replica => replica.key)
  }

  /** Whether an observer has reached the end of the log and fetched within the last hour. */
  isCaughtUp(key: ReplicaKey, now: Millis): boolean {
    const observer = this.#observers.get(describeReplica(key))
    return observer !== undefined && observer.lastCaughtUpTime >= 0 && observer.lastFetchTime > now - 3_600_000
  }

  /** Lists the replicas for DescribeQuorum. The leader's own entry always shows it as caught up right now. */
  view(
    leaderEnd: number,
    now: Millis,
  ): { readonly voters: readonly QuorumReplica[]; readonly observers: readonly QuorumReplica[] } {
    this.#forgetSilentObservers(now)
    const show = (replica: Replica): QuorumReplica => {
      const isLocal = matchesVoter(replica.key, this.#local)
      return {
        key: replica.key,
        endOffset: isLocal ? leaderEnd : replica.endOffset,
        lastFetchTime: isLocal ? now : replica.lastFetchTime,
        lastCaughtUpTime: isLocal ? now : replica.lastCaughtUpTime,
      }
    }
    return { voters: [...this.#voters.values()].map(show), observers: [...this.#observers.values()].map(show) }
  }

  /**
   * Whether a fetch comes from a second process that uses a static voter's id. That process does not vote, so its log
   * must not count towards the high watermark. A new directory id is accepted once fetches with the old one have
   * stopped.
   */
  #isDuplicate({ fetchingDirectoryId, lastFetchTime }: Replica, key: ReplicaKey, now: Millis): boolean {
    const isOtherDisk = fetchingDirectoryId !== null && hasDirectory(key) && key.directoryId !== fetchingDirectoryId
    return isOtherDisk && now < lastFetchTime + this.#fetchTimeoutMs
  }

  #isVoter(key: ReplicaKey): boolean {
    const replica = this.#voters.get(key.id)
    return replica !== undefined && matchesVoter(replica.key, key)
  }

  #replicaOf(key: ReplicaKey, now: Millis): Replica {
    const voter = this.#voters.get(key.id)
    if (voter !== undefined && matchesVoter(voter.key, key)) return voter
    const name = describeReplica(key)
    let observer = this.#observers.get(name)
    if (observer === undefined) {
      if (this.#observers.size >= OBSERVERS_MAX) this.#forgetOldestObserver()
      observer = newReplica(key, now)
      this.#observers.set(name, observer)
    }
    return observer
  }

  #forgetSilentObservers(now: Millis): void {
    for (const [name, observer] of this.#observers) {
      if (now - observer.lastFetchTime >= OBSERVER_TIMEOUT_MS) this.#observers.delete(name)
    }
  }

  #forgetOldestObserver(): void {
    let oldest: string | null = null
    let time = Infinity
    for (const [name, observer] of this.#observers) {
      if (observer.lastFetchTime < time) {
        oldest = name
        time = observer.lastFetchTime
      }
    }
    if (oldest !== null) this.#observers.delete(oldest)
  }
}

function newReplica(key: ReplicaKey, now: Millis): Replica {
  return {
    key,
    endpoints: [],
    endOffset: -1,
    lastFetchTime: -1,
    fetchingDirectoryId: null,
    leaderEndAtFetch: -1,
    lastCaughtUpTime: -1,
    beginDueAt: now,
  }
}
