import { canSpareReplica } from '../../metadata/demotion.js'
import { DirectoryId } from '../../metadata/directory-id.js'
import type { PartitionImage } from '../../metadata/image.js'
import type { Millis } from '../../runtime/ports.js'
import type { BrokerView } from '../broker-view.js'
import { type IsrProposal, IsrState } from './isr.js'

/** What a leader knows about a follower. */
export interface FollowerState {
  /** Log end offset of the follower at its last fetch; -1 before the first fetch. */
  logEndOffset: number
  logStartOffset: number
  /** Log end offset of the leader at the follower's last fetch. */
  leaderEndAtFetch: number
  lastFetchAt: Millis
  /** The time at which the follower was last fully caught up with the leader. */
  caughtUpAt: Millis
  /** Broker epoch of the last fetch: -1 if the fetch did not contain one, null before the first fetch. */
  brokerEpoch: number | null
}

/** The metadata that the leader of a partition uses. */
export type LeaderMetadata = Pick<PartitionImage, 'replicas' | 'isr' | 'leaderEpoch' | 'partitionEpoch'> &
  Partial<Pick<PartitionImage, 'directories' | 'elr'>>

/** Learns which writes a leader has accepted on its own, and may hold new ones before it gives the partition away. */
export interface SuccessionHooks {
  /** Resolves when new writes may go on; null unless they are held. */
  readonly hold: Promise<void> | null
  onAcksNone(): void
  onAccepted(endOffset: number): void
  release(): void
}

export const NO_SUCCESSION: SuccessionHooks = { hold: null, onAcksNone() {}, onAccepted() {}, release() {} }

export interface LeaderOptions {
  readonly nodeId: number
  readonly image: LeaderMetadata
  /** The log end offset at which this broker became leader. Default: 0. */
  readonly inheritedEnd?: number
  readonly succession?: SuccessionHooks
  /** `min.insync.replicas`. */
  readonly minInsyncReplicas: number
  /** `replica.lag.time.max.ms`. */
  readonly lagMsMax: Millis
  readonly brokers: BrokerView
  /** Monotonic time. */
  readonly now: Millis
}

/**
 * Calculates the high watermark and ISR changes of a partition from the fetches of its followers.
 *
 *   leader    ----------------+ log end offset
 *   in sync   -----------+    |
 *   in sync   --------------+ |
 *                        ^ high watermark: all in-sync replicas have the records before it
 *
 * The high watermark never decreases. It does not advance while the ISR is smaller than `min.insync.replicas`, so that
 * the eligible leader replicas (ELR, KIP-966) keep all committed records.
 *
 * Unlike in Kafka, if the ELR is empty, the high watermark may advance over the records that the leader already
 * had when it was elected. A new leader starts with an outdated high watermark, so those records may have been
 * acknowledged, and a sole surviving replica could otherwise never serve them. This is safe: with an empty ELR, no
 * replica outside the ISR can be elected cleanly, and no Produce request is waiting for those records.
 */
export class LeaderState {
  readonly isr: IsrState
  readonly succession: SuccessionHooks
  /** The log end offset at which this broker became leader. */
  readonly inheritedEnd: number
  readonly #nodeId: number
  readonly #lagMsMax: Millis
  readonly #brokers: BrokerView
  #replicas: readonly number[]
  /** The log directory id of each replica, in the order of `#replicas`. */
  #directories: readonly string[] | undefined
  #minInsyncReplicas: number
  /** The partition epoch of the latest metadata if it lists no eligible leader replicas (ELR); otherwise null. */
  #epochWithoutElr: number | null
  readonly #followers = new Map<number, FollowerState>()

  constructor(options: LeaderOptions) {
    const { image, now } = options
    this.#nodeId = options.nodeId
    this.#lagMsMax = options.lagMsMax
    this.#brokers = options.brokers
    this.#replicas = image.replicas
    this.#directories = image.directories
    this.isr = new IsrState(image.isr, image.leaderEpoch, image.partitionEpoch)
    this.#minInsyncReplicas = options.minInsyncReplicas
    this.inheritedEnd = options.inheritedEnd ?? 0
    this.succession = options.succession ?? NO_SUCCESSION
    this.#epochWithoutElr = image.elr?.length === 0 ? image.partitionEpoch : null
    this.#alignFollowers(now)
  }

  /** Applies a change of replicas or ISR in the same leader epoch. */
  update(image: LeaderMetadata, now: Millis): void {
    this.#replicas = image.replicas
    this.#directories = image.directories
    this.#epochWithoutElr = image.elr?.length === 0 ? image.partitionEpoch : null
    const before = this.isr.committed
    this.isr.learn(image.isr, image.leaderEpoch, image.partitionEpoch)
    for (const id of before) if (!this.isr.has(id)) this.stopWaitingFor(id)
    this.#alignFollowers(now)
  }

  /**
   * Continues as leader in a new leader epoch. If epochs were skipped, another broker may have led in between and made
   * the followers truncate, so their log end offsets are forgotten. `leaderEnd` is this leader's log end offset.
   */
  renew(image: LeaderMetadata, leaderEnd: number, now: Millis): void {
    if (image.leaderEpoch !== this.isr.leaderEpoch + 1) this.#followers.clear()
    this.succession.release()
    this.update(image, now)
    for (const [id, state] of this.#followers) {
      const isInSync = this.isr.has(id)
      state.leaderEndAtFetch = leaderEnd
      state.lastFetchAt = isInSync ? now : -Infinity
      state.caughtUpAt = isInSync ? now : -Infinity
    }
  }

  set minInsyncReplicas(count: number) {
    this.#minInsyncReplicas = count
  }

  #alignFollowers(now: Millis): void {
    for (const id of this.#followers.keys()) {
      if (!this.#replicas.includes(id)) this.#followers.delete(id)
    }
    for (const id of this.#replicas) {
      if (id === this.#nodeId || this.#followers.has(id)) continue
      this.#followers.set(id, {
        logEndOffset: -1,
        logStartOffset: -1,
        leaderEndAtFetch: -1,
        lastFetchAt: -Infinity,
        // ISR members start as caught up.
        caughtUpAt: this.isr.has(id) ? now : -Infinity,
        brokerEpoch: null,
      })
    }
  }

  /** `min.insync.replicas`, but at most the number of replicas. */
  get effectiveMinInsyncReplicas(): number {
    return Math.min(this.#minInsyncReplicas, this.#replicas.length)
  }

  /** Whether the committed ISR is too small for acks=all. */
  get isUnderMinInsync(): boolean {
    return this.isr.committed.length < this.effectiveMinInsyncReplicas
  }

  /**
   * Whether a write with acks=1 must be refused like one with acks=all. Below the minimum ISR, an eligible leader
   * replica would lack the record, and could be elected even after a clean shutdown of this leader. A minimum that
   * needs every replica is exempt, because such a topic relies on acks=1 to write through an ordinary restart.
   */
  get endangersAcksOne(): boolean {
    const hasElr = this.#epochWithoutElr !== this.isr.partitionEpoch
    return hasElr && this.isUnderMinInsync && this.#minInsyncReplicas < this.#replicas.length
  }

  /** Whether the maximal ISR (committed plus proposed members) is too small for acks=all. */
  get isMaximalIsrUnderMin(): boolean {
    return this.isr.maximalSize < this.effectiveMinInsyncReplicas
  }

  /** Whether there is no other replica, so that records are committed as soon as they are in the leader's log. */
  get isAlone(): boolean {
    return this.#followers.size === 0
  }

  follower(id: number): FollowerState | undefined {
    return this.#followers.get(id)
  }

  followers(): IterableIterator<[number, FollowerState]> {
    return this.#followers.entries()
  }

  isDemoted(id: number): boolean {
    return this.#brokers.isDemoted?.(id) === true
  }

  /** Whether a fetch was sent before the broker's latest registration. `brokerEpoch` is -1 if the fetch has none. */
  isStaleFetch(id: number, brokerEpoch: number): boolean {
    return brokerEpoch !== -1 && this.#brokers.liveEpochOf(id) > brokerEpoch
  }

  /** Updates a follower's state after a fetch at `fetchOffset`. `leaderEnd` is the leader's log end offset. */
  onFollowerFetch(
    id: number,
    fetch: { readonly fetchOffset: number; readonly logStartOffset: number; readonly brokerEpoch: number },
    leaderEnd: number,
    now: Millis,
  ): void {
    const state = this.#followers.get(id)
    if (state === undefined) throw new Error(`broker ${id} is not a follower`)
    if (fetch.fetchOffset >= leaderEnd) state.caughtUpAt = Math.max(state.caughtUpAt, now)
    else if (fetch.fetchOffset >= state.leaderEndAtFetch) {
      state.caughtUpAt = Math.max(state.caughtUpAt, state.lastFetchAt)
    }
    state.logEndOffset = fetch.fetchOffset
    state.logStartOffset = fetch.logStartOffset
    state.brokerEpoch = fetch.brokerEpoch
    state.leaderEndAtFetch = leaderEnd
    state.lastFetchAt = now
  }

  /** Records that a follower was caught up at `fetchedAt`, because its fetch found no new records. */
  onIdleFollower(id: number, fetchedAt: Millis): void {
    const state = this.#followers.get(id)
    if (state === undefined || state.logEndOffset < state.leaderEndAtFetch || !this.isr.has(id)) return
    state.caughtUpAt = Math.max(state.caughtUpAt, fetchedAt)
    state.lastFetchAt = Math.max(state.lastFetchAt, fetchedAt)
  }

  /** Whether the high watermark waits for this follower. */
  waitsFor(id: number, leaderEnd: number, now: Millis): boolean {
    return this.isr.mayHave(id) || this.#isAboutToJoin(id, this.#followers.get(id)!, leaderEnd, now)
  }

  /** Keeps the high watermark from waiting for a follower outside the ISR, until a fetch shows it caught up again. */
  stopWaitingFor(id: number): void {
    const state = this.#followers.get(id)
    if (state === undefined) return
    state.caughtUpAt = -Infinity
    state.lastFetchAt = -Infinity
  }

  /** Computes the new high watermark, at least `current`. `leaderEnd` is the end of the leader's stored records. */
  highWatermark(current: number, leaderEnd: number, now: Millis): number {
    if (leaderEnd <= current) return current
    let lowest = leaderEnd
    if (this.isUnderMinInsync) {
      if (this.#epochWithoutElr !== this.isr.partitionEpoch) return current
      lowest = Math.min(leaderEnd, this.inheritedEnd)
    }
    for (const [id, state] of this.#followers) {
      if (state.logEndOffset >= lowest) continue
      if (this.isr.mayHave(id) || this.#isAboutToJoin(id, state, leaderEnd, now)) lowest = state.logEndOffset
    }
    return Math.max(current, lowest)
  }

  /**
   * Whether a follower is about to join the ISR. The high watermark waits for such a follower, or the follower might
   * never catch up with it. The result depends on time and on broker state, so the high watermark is also recalculated
   * periodically and whenever a broker changes.
   */
  #isAboutToJoin(id: number, state: FollowerState, leaderEnd: number, now: Millis): boolean {
    if (!this.#isCaughtUp(state, leaderEnd, now) || !this.#isEligible(id, state)) return false
    return this.#brokers.hasDirectory(id, this.#directories?.[this.#replicas.indexOf(id)] ?? DirectoryId.UNASSIGNED)
  }

  /** Whether the follower has all records, or had them within `replica.lag.time.max.ms`. */
  #isCaughtUp(state: FollowerState, leaderEnd: number, now: Millis): boolean {
    return state.logEndOffset === leaderEnd || now - state.caughtUpAt <= this.#lagMsMax
  }

  /**
   * Whether the controller would accept the follower in the ISR. Its broker must be unfenced and must not have
   * registered again since its last fetch, and the replica must not be handed over (see HandOver). A demoted broker
   * joins only an ISR that needs it.
   */
  #isEligible(id: number, { brokerEpoch }: FollowerState): boolean {
    if (brokerEpoch === null || !this.#brokers.isActive(id)) return false
    if (this.#directories?.[this.#replicas.indexOf(id)] === DirectoryId.LOST) return false
    if (this.isDemoted(id) && canSpareReplica(this.isr.committed.length, this.#minInsyncReplicas)) return false
    return brokerEpoch === -1 || brokerEpoch === this.#brokers.liveEpochOf(id)
  }

  /**
   * Proposes to add a follower to the ISR. Returns null if the follower is already in the ISR, is not eligible, or has
   * not reached both the high watermark and `epochStart`. Also returns null while another ISR change is pending,
   * and during a hand-over, because the new member could be elected without the records that the others have.
   */
  expand(id: number, highWatermark: number, epochStart: number): IsrProposal | null {
    const { isr } = this
    if (isr.pending !== null || isr.has(id) || this.succession.hold !== null) return null
    const state = this.#followers.get(id)
    if (state === undefined || state.logEndOffset < highWatermark || state.logEndOffset < epochStart) return null
    if (!this.#isEligible(id, state)) return null
    return isr.propose([...isr.committed, id])
  }

  /** Proposes to remove lagging followers from the ISR. Returns null if none lags or another change is pending. */
  shrink(leaderEnd: number, now: Millis): IsrProposal | null {
    const { isr } = this
    if (isr.pending !== null || isr.committed.length <= 1) return null
    const kept = isr.committed.filter(id => {
      const state = this.#followers.get(id)
      return state === undefined ? id === this.#nodeId : this.#isCaughtUp(state, leaderEnd, now)
    })
    return kept.length === isr.committed.length ? null : isr.propose(kept)
  }

  /** The lowest log start offset of all live replicas. DeleteRecords waits for it. */
  lowWatermark(leaderStart: number): number {
    let lowest = leaderStart
    for (const [id, state] of this.#followers) {
      if (this.#brokers.liveEpochOf(id) !== -1) lowest = Math.min(lowest, state.logStartOffset)
    }
    return lowest
  }
}
